from collections.abc import AsyncIterator
from functools import cache
from typing import Annotated

from sqlalchemy.ext.asyncio import (
    AsyncEngine,
    AsyncSession,
    create_async_engine,
)

from acemq import Depends

from shop.settings import get_settings


# [engine]
@cache
def get_engine() -> AsyncEngine:
    return create_async_engine(get_settings().database_url)


async def get_session() -> AsyncIterator[AsyncSession]:
    async with AsyncSession(get_engine()) as session, session.begin():
        yield session


Transaction = Annotated[AsyncSession, Depends(get_session)]
