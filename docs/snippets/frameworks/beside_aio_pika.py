from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from aio_pika.abc import AbstractConnection
from shop_services import book_carrier

from acemq import Topology
from acemq.contrib.aio_pika import connect


async def ship(order: str) -> None:
    await book_carrier(order)


@asynccontextmanager
async def shipping(connection: AbstractConnection) -> AsyncIterator[None]:
    async with connect(connection) as mq:
        await mq.declare(Topology().queue("shipments"))
        async with mq.consume("shipments", str, ship):
            yield  # your aio-pika consumers run meanwhile
