"""The web service, which places orders. It needs the database, and neither the broker nor the handlers."""

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Any
from uuid import uuid4

from fastapi import Body, FastAPI, HTTPException

from database import Order, Transaction, engine
from messages import ORDERS, OrderPlaced, outbox


@asynccontextmanager
async def lifespan(web: FastAPI) -> AsyncGenerator[None]:
    yield
    await engine.dispose()


web = FastAPI(lifespan=lifespan)


@web.post("/orders", status_code=201)
async def place(session: Transaction, item: str = Body(embed=True)) -> dict[str, str]:
    order = str(uuid4())
    session.add(Order(id=order, item=item))
    await outbox.bind(session).send(ORDERS, OrderPlaced(order))  # committed together with the order
    return {"id": order}


@web.get("/orders/{order}")
async def show(order: str, session: Transaction) -> dict[str, Any]:
    found = await session.get(Order, order)
    if found is None:
        raise HTTPException(404, "no such order")
    return {"id": order, "item": found.item, "shipped_at": found.shipped_at}
