"""anyio cancels a task at every wait of a cancelled scope, until it has left the scope. FastAPI stands on anyio."""

import asyncio
import socket
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any

import anyio
import pytest

import acemq
from acemq import AceMQ, Message
from acemq.patterns.saga import Saga
from tests.engine.queues import all_back
from tests.support.waiting import until

type Handle = Callable[[Message[int]], Any]


@asynccontextmanager
async def consuming(kind: str, url: str, mq: AceMQ, queue: str, handle: Handle) -> AsyncIterator[None]:
    if kind == "connection":
        async with acemq.connect(url) as its_own:
            await its_own.consume(queue, int, handle)
            yield
    elif kind == "consumer":
        async with mq.consume(queue, int, handle):
            yield
    else:
        async with mq.consume_group(queue, int, handle, size=2):
            yield


@pytest.mark.parametrize("kind", ["connection", "consumer", "group"])
async def test_a_block_that_is_left_in_a_cancelled_scope_leaves_no_handler_behind(
    url: str, mq: AceMQ, queue: str, kind: str
) -> None:
    running = 0

    async def slow(message: Message[int]) -> None:
        nonlocal running
        running += 1
        try:
            await asyncio.sleep(60)
        finally:
            running -= 1

    await mq.send_many(queue, range(2))
    with anyio.CancelScope() as scope:
        async with consuming(kind, url, mq, queue, slow):
            await until(lambda: running == 2)
            scope.cancel()
            await anyio.sleep_forever()
    assert scope.cancelled_caught
    assert running == 0
    await all_back(mq, queue, 2)


@pytest.mark.parametrize("scheme", ["amqp", "postgresql", "mysql"])
async def test_a_dial_that_is_given_up_in_a_cancelled_scope_leaves_no_task_behind(scheme: str) -> None:
    before = asyncio.all_tasks()
    with socket.create_server(("127.0.0.1", 0)) as mute:
        host, port = mute.getsockname()
        with anyio.move_on_after(0.2) as scope:
            await acemq.connect(f"{scheme}://user:password@{host}:{port}/there")
    assert scope.cancelled_caught
    assert asyncio.all_tasks() == before


@pytest.mark.parametrize("stop", [None, asyncio.Event()], ids=["alone", "with a stop"])
async def test_a_saga_that_undoes_its_steps_in_a_cancelled_scope_does_not_answer_each_cancellation(
    stop: asyncio.Event | None,
) -> None:
    undone: list[int] = []

    async def book(trip: int) -> int:
        return trip

    async def cancel(trip: int, booking: int) -> None:
        await asyncio.sleep(0.1)
        undone.append(booking)

    async def pay(trip: int) -> None:
        try:
            await asyncio.sleep(60)
        finally:
            await asyncio.sleep(0.1)

    saga = Saga("trip", int).step("book", book).undo(cancel).step("pay", pay)
    task = asyncio.current_task()
    assert task is not None
    with anyio.move_on_after(0.1) as scope:
        try:
            await saga.run(1, stop=stop)
        finally:
            told = task.cancelling()
    assert told < 10
    assert scope.cancelled_caught
    assert undone == [1]
