"""Messages in a database, for the suite `drivers`: a replay of one fault, and the backlog of an ordered queue."""

import asyncio
import time
from collections.abc import Awaitable, Callable

import acemq
from acemq import Message, Topology
from benches.running import Figures, Meter, Task, serve
from benches.traffic import counting

EVERY = 100
"""One of this many dead-lettered messages has the fault."""


async def replay(task: Task, round_trips: Callable[[], int]) -> Figures:
    def has_fault(message: Message[bytes]) -> bool:
        return int(message.body) % EVERY == 0

    async with acemq.connect(f"{task.url}?create_schema=true") as mq:
        await mq.declare(Topology().queue(task.queue, dead_letter=True))
        await mq.send_many(f"{task.queue}.dlq", range(task.count))
        described = mq.replay(f"{task.queue}.dlq").into(task.queue)
        at_first = round_trips()
        await described.dry_run(where=has_fault)
        before, began = round_trips(), time.perf_counter()
        result = await described.run(where=has_fault)
        ms, trips, of_dry_run = (time.perf_counter() - began) * 1_000, round_trips() - before, before - at_first
    if result.replayed != task.count // EVERY:
        raise SystemExit(f"{result.replayed} messages were replayed")
    return {
        "ms": round(ms),
        "round_trips": trips,
        "dry_round_trips": of_dry_run,
        "further_round_trips": round((trips - 2 * of_dry_run) / result.replayed, 2),
    }


async def ordered(task: Task, round_trips: Callable[[], int]) -> Figures:
    """The time and the round trips are those from the first handler to the last."""
    meter, trips = Meter(task.count, task.limit), list[int]()

    async def handle(number: int) -> None:
        meter.hit()
        trips.append(round_trips())

    async with acemq.connect(f"{task.url}?create_schema=true") as mq:
        ledger = await mq.ordered(task.queue, int).keyed_by(str).declare()
        await ledger.send_many(range(task.count))
        async with ledger.consume(handle):
            await asyncio.wait_for(meter.over.wait(), 2 * task.limit)
    return {"rate": meter.figures()["rate"], "round_trips": round((trips[-1] - trips[0]) / len(trips), 2)}


def _counted(job: Callable[[Task, Callable[[], int]], Awaitable[Figures]]) -> Callable[[Task], Awaitable[Figures]]:
    async def run(task: Task) -> Figures:
        with counting(task) as counted:
            return await job(*counted)

    return run


if __name__ == "__main__":
    serve({job.__name__: _counted(job) for job in (replay, ordered)})
