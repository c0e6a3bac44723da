from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Annotated

from fastapi import Depends, FastAPI

# [lifespan]
from acemq import AceMQ, App, Topology
from acemq.contrib.fastapi import health_router, messaging

app = App(name="shop")
app.declare(Topology().queue("searches"))


@asynccontextmanager
async def lifespan(web: FastAPI) -> AsyncIterator[None]:
    async with app.lifespan(web, wait=False):
        yield


web = FastAPI(lifespan=lifespan)
web.include_router(health_router(app))


# [publish]
@web.post("/searches", status_code=204)
async def record_search(
    term: str, mq: Annotated[AceMQ, Depends(messaging(app))]
) -> None:
    await mq.send("searches", term)
