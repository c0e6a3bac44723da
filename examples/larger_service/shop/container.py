from collections.abc import AsyncIterator
from typing import Annotated, Any

from dishka import AsyncContainer, Provider, Scope, make_async_container
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import Depends

from shop.billing import Billing
from shop.database import Transaction
from shop.settings import Settings, get_settings

# [container]
provider = Provider(scope=Scope.REQUEST)
provider.provide(lambda: get_settings(), provides=Settings, scope=Scope.APP)
provider.from_context(AsyncSession)
provider.provide(Billing)
container = make_async_container(provider)


async def get_scope(session: Transaction) -> AsyncIterator[AsyncContainer]:
    async with container({AsyncSession: session}) as scope:
        yield scope


def from_dishka(kind: type[object]) -> Any:
    async def get(
        scope: Annotated[AsyncContainer, Depends(get_scope)],
    ) -> object:
        return await scope.get(kind)

    return Depends(get)
