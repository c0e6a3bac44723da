from functools import partial
from uuid import uuid4

from fastapi import FastAPI
from sqlalchemy.ext.asyncio import AsyncSession

from shop.app import outbox
from shop.database import get_engine
from shop.main import app
from shop.models import Order, Payment

web = FastAPI(lifespan=partial(app.lifespan, consume=False, wait=False))


@web.post("/orders", status_code=201)
async def place(cents: int) -> str:
    id = str(uuid4())
    async with AsyncSession(get_engine()) as session, session.begin():
        session.add(Order(id=id))
        await outbox.bind(session).send("payments", Payment(id, cents))
    return id


@web.get("/orders/{id}")
async def show(id: str) -> str | None:
    async with AsyncSession(get_engine()) as session:
        order = await session.get(Order, id)
        return None if order is None else order.state
