"""A client of the suite `drivers`. Its first task names the library, and that of each burst what to measure."""

import asyncio
import time
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager, nullcontext
from functools import partial
from statistics import median_low
from uuid import uuid4

from benches.bursts import Burst, RunBurst, serve_bursts
from benches.clients.job_libraries import Acemq, Library, Pgqueuer, Procrastinate
from benches.order import now
from benches.running import Task
from benches.traffic import counting

_BATCH = 1_000
_WARM_CALLS = 8
"""Not measured: psycopg prepares a statement at its sixth call."""
_PAUSE_SECONDS, _COUNTED_PAUSE_SECONDS = 0.03, 0.15
"""After a lone job, for its end and the fetches behind it."""


class Client:
    def __init__(self, library: type[Library], task: Task, round_trips: Callable[[], int]) -> None:
        self.library = library(task, self._note_run)
        self._round_trips = round_trips
        self._latencies: list[float] = []
        self._awaited = 0
        self._have_run = asyncio.Event()
        self._at_first_run = self._meters()

    async def run(self, task: Task) -> Burst:
        """`task.job` is `backlog`, or `lone` or `enqueue` and the kind of the job."""
        what, *kind = task.job.split()
        self._latencies.clear()
        burst = await {"backlog": self._backlog, "lone": self._lone, "enqueue": self._enqueue}[what](task, *kind)
        if len(self._latencies) != self._awaited:
            raise SystemExit(f"{len(self._latencies)} runs for {self._awaited} jobs")
        return burst

    async def _backlog(self, task: Task) -> Burst:
        for first in range(0, task.count, _BATCH):
            await self.library.enqueue_many(min(_BATCH, task.count - first))
        await self.library.analyze()
        async with self.library.working(task.prefetch):
            await self._wait_for_runs(task.count)
            end = self._meters()
        seconds, cpu, trips = _used(self._at_first_run, self._meters() if self.library.is_stop_timed else end)
        return Burst(messages=task.count, seconds=seconds, cpu=cpu, round_trips=round(trips / task.count, 3))

    async def _lone(self, task: Task, kind: str) -> Burst:
        """Each job is enqueued while the worker is idle. Its latency ends when its handler begins."""
        laps = []
        await self.library.analyze()
        async with self.library.working(task.prefetch):
            for number in range(_WARM_CALLS + task.count):
                before = self._meters()
                await self.library.enqueue(kind)
                await self._wait_for_runs(number + 1)
                await asyncio.sleep(_COUNTED_PAUSE_SECONDS if task.is_counted else _PAUSE_SECONDS)
                laps.append((self._latencies[-1], *_used(before, self._meters())[1:]))
        return _burst_of(laps[_WARM_CALLS:])

    async def _enqueue(self, task: Task, kind: str) -> Burst:
        """No worker runs meanwhile. In a transaction, neither its begin nor its commit counts."""
        laps = []
        for _ in range(_WARM_CALLS + task.count):
            alone = nullcontext(partial(self.library.enqueue, kind, uuid4().hex))
            async with self.library.transaction() if kind == "transaction" else alone as enqueue:
                before = self._meters()
                await enqueue()
                laps.append(_used(before, self._meters()))
        async with self.library.working(task.prefetch):
            await self._wait_for_runs(len(laps))
        return _burst_of(laps[_WARM_CALLS:])

    def _note_run(self, enqueued: int) -> None:
        if not self._latencies:
            self._at_first_run = self._meters()
        self._latencies.append((now() - enqueued) / 1_000_000)
        if len(self._latencies) == self._awaited:
            self._have_run.set()

    async def _wait_for_runs(self, count: int) -> None:
        self._awaited = count
        self._have_run.clear()
        if len(self._latencies) < count:
            await self._have_run.wait()

    def _meters(self) -> tuple[float, ...]:
        return time.perf_counter(), time.process_time(), self._round_trips()


def _used(before: tuple[float, ...], after: tuple[float, ...]) -> tuple[float, ...]:
    return tuple(end - start for start, end in zip(before, after, strict=True))


def _burst_of(laps: list[tuple[float, ...]]) -> Burst:
    """The median of the round trips leaves out the heartbeats and polls that fall into some laps."""
    seconds, cpu, trips = zip(*laps, strict=True)
    return Burst(
        messages=len(laps), seconds=sum(seconds), cpu=sum(cpu), latencies=seconds, round_trips=median_low(trips)
    )


@asynccontextmanager
async def _serving(library: type[Library], task: Task) -> AsyncIterator[RunBurst]:
    async with AsyncExitStack() as stack:
        client = Client(library, *stack.enter_context(counting(task)))
        await client.library.open(stack)
        yield client.run


if __name__ == "__main__":
    serve_bursts({each.__name__.lower(): partial(_serving, each) for each in (Acemq, Procrastinate, Pgqueuer)})
