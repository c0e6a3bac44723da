from datetime import timedelta

from clients import search
from shop_db import engine
from shop_types import Login

from acemq import App, DbOffsetStore, From, Topology

app = App(name="audit")
app.declare(Topology().stream("audit", max_age=timedelta(days=7)))
audit = app.stream("audit", Login)
offsets = DbOffsetStore(engine, "search-index")


@audit.read(start=From.first(), offsets=offsets)
async def index(login: Login) -> None:
    await search.index(login)


async def record(user: str) -> None:
    await audit.publish(Login(user))
