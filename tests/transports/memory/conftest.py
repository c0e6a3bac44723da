from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any

import pytest

from acemq.core.clock import MovableClock
from acemq.transports.memory import MemoryBroker
from tests.support.clock import clock as clock
from tests.transports.memory.client import SECOND, Client

type Connect = Callable[..., Awaitable[Client]]


@pytest.fixture
def broker(clock: MovableClock) -> MemoryBroker:
    return MemoryBroker(clock=clock)


@pytest.fixture
async def connect(clock: MovableClock) -> AsyncIterator[Connect]:
    """Another open client of a broker; all are closed at the end."""
    clients: list[Client] = []

    async def connect(broker: MemoryBroker, **options: Any) -> Client:
        client = Client(broker, clock, **options)
        await client.port.open(within=SECOND)
        clients.append(client)
        return client

    yield connect
    for client in clients:
        await client.port.close()


@pytest.fixture
async def client(connect: Connect, broker: MemoryBroker) -> Client:
    """With a queue `orders`."""
    client = await connect(broker)
    await client.declare("orders")
    return client
