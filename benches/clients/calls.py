"""Counts the functions of acemq that one publish, one delivery and one job call."""

import asyncio
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median_low
from types import FrameType

import acemq
from acemq import Message, Topology
from acemq.jobs import Jobs
from benches.order import Order, new_order, orders
from benches.running import Figures, Task, serve

_PACKAGE = str(Path(acemq.__file__).parent)


class Calls:
    """Calls between two laps. A coroutine counts each time that it is resumed."""

    def __init__(self) -> None:
        self._count = 0
        self._laps: list[int] = []

    @contextmanager
    def counting(self) -> Iterator[None]:
        sys.setprofile(self._note)
        try:
            yield
        finally:
            sys.setprofile(None)

    def _note(self, frame: FrameType, event: str, _: object) -> None:
        code = frame.f_code
        if event == "call" and code.co_filename.startswith(_PACKAGE):
            self._count += 1

    def lap(self) -> int:
        """Return the number of laps so far."""
        self._laps.append(self._count)
        return len(self._laps)

    def figures(self) -> Figures:
        """Return the calls of the usual lap. Some laps also have those of a heartbeat.

        Laps count in pairs, as the answer to a settlement may come a lap late. Short and long laps then alternate.
        """
        pairs = zip(self._laps, self._laps[2:], strict=False)
        return {"calls": median_low(after - before for before, after in pairs) / 2}


async def publish(task: Task) -> Figures:
    calls, order = Calls(), new_order()
    async with acemq.connect(task.url) as mq:
        await mq.declare(Topology().queue(task.queue, type=task.queue_type))
        with calls.counting():
            while calls.lap() < task.count:
                await mq.send(task.queue, order)
    return calls.figures()


async def deliver(task: Task) -> Figures:
    """With a prefetch of 1, so that no two deliveries share a read or an acknowledgement."""
    calls, over = Calls(), asyncio.Event()

    async def handle(message: Message[Order]) -> None:
        assert message.id
        if calls.lap() == task.count:
            over.set()

    async with acemq.connect(task.url) as mq:
        await mq.declare(Topology().queue(task.queue, type=task.queue_type))
        await mq.send_many(task.queue, orders(task.count))
        with calls.counting():
            async with mq.consume(task.queue, Order, handle, prefetch=1):
                await over.wait()
    return calls.figures()


async def job(task: Task) -> Figures:
    """From its fetch to its settlement, with no other job at the same time."""
    calls, over = Calls(), asyncio.Event()

    async def handle(order: Order) -> None:
        if calls.lap() == task.count:
            over.set()

    async with Jobs(acemq.DbJobStore(task.url, create_schema=True)) as jobs:
        declared = jobs.task("job", queue=task.queue)(handle)
        await jobs.enqueue_many(map(declared.call, orders(task.count)))
        with calls.counting():
            async with jobs.work(task.queue, concurrency=1):
                await over.wait()
    return calls.figures()


if __name__ == "__main__":
    serve({"publish": publish, "deliver": deliver, "job": job})
