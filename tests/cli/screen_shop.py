"""The shop of the screen `explain`. Its broker and its database are files in the folder `SHOP_FOLDER`."""

import asyncio
import logging
import os

from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from acemq import App, FatalError, Topology, UnitOfWork
from tests.support.waiting import until_async

FOLDER = os.environ["SHOP_FOLDER"]

engine = create_async_engine(f"sqlite+aiosqlite:///{FOLDER}/orders.db?timeout=30")
app = App(f"sqlite:///{FOLDER}/broker.db", database=engine)
app.declare(Topology().queue("orders").queue("mails"))
outbox = app.outbox()
jobs = app.jobs()


class NoCourier(FatalError):
    pass


async def check(order: dict) -> dict:
    return order


@app.once()
async def price(order: dict, unit: UnitOfWork) -> dict:
    return order | {"cents": 2489}


@app.once()
async def ship(order: dict, unit: UnitOfWork) -> None:
    raise NoCourier("none for 10115")


review = app.pipeline("review", dict).step("check", check).step("price", price).step("ship", ship)


@app.consume("mails", dict)
async def mail(letter: dict) -> None: ...


@jobs.task("invoice.send")
async def send_invoice(order: int) -> None: ...


@app.consume("orders", dict)
@app.once()
async def take(order: dict, unit: UnitOfWork) -> None:
    await unit.send(review, order, message_id="review-42")
    await unit.send("mails", {"to": "amy@example.org"})
    await send_invoice.enqueue_in(unit.session, order["id"])


async def order_in_vain() -> None:
    async def has_ended():
        return await app.mq.replay("review.ship.dlq").pending() and (await jobs.read.count("archive")).value

    await app.create_tables()
    async with app.lifespan():
        async with async_sessionmaker(engine).begin() as session:
            await outbox.bind(session).send("orders", {"id": 42}, message_id="order-42")
        await until_async(has_ended)


if __name__ == "__main__":
    from tests.cli import screen_shop  # The place of an error has the name under which its module is imported.

    logging.disable(logging.ERROR)
    asyncio.run(screen_shop.order_in_vain())
