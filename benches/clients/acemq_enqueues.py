"""Counts the round trips of an enqueue with a lock or a dedupe key, on its own and in the caller's transaction."""

from collections.abc import Awaitable, Callable
from statistics import median_low
from typing import Any
from uuid import uuid4

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from acemq.jobs import Dedupe
from benches.clients.acemq_jobs import define, jobs_of
from benches.order import new_order
from benches.running import Figures, Task, serve
from benches.traffic import counting

_WARM_CALLS = 8
"""Not counted: they connect, and prepare their statements."""


async def count(task: Task) -> Figures:
    with counting(task) as counted:
        return await _count(*counted)


async def _count(task: Task, round_trips: Callable[[], int]) -> Figures:
    engine = create_async_engine(task.url.replace("postgresql:", "postgresql+asyncpg:"))

    async def trips_of(call: Awaitable[object]) -> int:
        before = round_trips()
        await call
        return round_trips() - before

    async def alone(handle: Any) -> int:
        return await trips_of(handle.enqueue(new_order()))

    async def in_transaction(handle: Any) -> int:
        """Neither the begin nor the commit counts."""
        async with AsyncSession(engine) as session, session.begin():
            await session.execute(text("SELECT 1"))
            return await trips_of(handle.enqueue_in(session, new_order()))

    figures: Figures = {}
    async with jobs_of(task) as jobs:
        handle = define(jobs, task)
        kinds: dict[str, Callable[[str], Any]] = {
            "lock": lambda key: handle.options(lock=key),
            "dedupe": lambda key: handle.options(dedupe=Dedupe(key, until=3_600)),
        }
        for kind, with_key in kinds.items():
            for figure, enqueue in ((kind, alone), (f"{kind}_in_transaction", in_transaction)):
                laps = [await enqueue(with_key(uuid4().hex)) for _ in range(_WARM_CALLS + task.count)]
                figures[figure] = median_low(laps[_WARM_CALLS:])
    await engine.dispose()
    return figures


if __name__ == "__main__":
    serve({"count": count})
