"""Programs with schedules and workers, on one store and one movable clock."""

import asyncio
from contextlib import AsyncExitStack
from datetime import timedelta

import pytest

from acemq import MemoryJobStore, MovableClock
from acemq.jobs import Cron, JobContext, JobFilter, Jobs, Place
from tests.jobs.databases import job_store
from tests.jobs.schedules.reference import utc
from tests.support.tiers import full_after

SECOND, MINUTE, HOUR, DAY = timedelta(seconds=1), timedelta(minutes=1), timedelta(hours=1), timedelta(days=1)
NO_TIMERS = {"heartbeat": 900 * DAY, "heartbeat_timeout": 2_700 * DAY, "recovery_interval": DAY, "poll": DAY}
"""A heartbeat that is under way while the clock jumps would tell a wrong time."""


def on(*stores):
    """Choose the stores of the fixture `fleet`, of which `make test` runs the first. Default: memory and SQLite."""
    return pytest.mark.parametrize("fleet", full_after(1, stores), indirect=True)


def store_at(url, clock=None):
    quick = {"durability": "process"} if url.startswith("sqlite") else {}
    return job_store(url, clock=clock, create_schema=True, **quick)


class JumpingClock(MovableClock):
    """Fires timers at the end of a move only. A worker has one each second, which would make a day slow."""

    async def advance(self, by):
        self._elapsed += by.total_seconds()
        await super().advance(timedelta())


class Fleet(AsyncExitStack):
    """`jobs` is an operator's program. `runs` has the schedule, due time and node of each run."""

    def __init__(self, url):
        super().__init__()
        self.url, self.clock, self.runs, self.told, self._nodes = url, JumpingClock(), [], [], {}
        self._memory = MemoryJobStore(clock=self.clock)
        self.jobs, _ = self.program()

    def program(self, node=""):
        store = self._memory if self.url is None else store_at(self.url, self.clock)
        jobs = Jobs(store, clock=self.clock, node=node, on_diagnostic=self.told.append)
        self.push_async_callback(jobs.close)

        @jobs.task("note")
        async def note(job: JobContext) -> None:
            self.runs.append((job.occurrence.split(":")[0], job.scheduled_for, node))

        return jobs, note

    async def start(self, cron, *, node="", queue="default", **options):
        """Start a worker with the schedule `s`, or with a mapping of names to expressions."""
        jobs, note = self.program(node)
        for name, expression in ({"s": cron} if isinstance(cron, str) else cron).items():
            jobs.schedule(name, expression, note.call(), **options)
        return await self.work(jobs, node, queue)

    async def work(self, jobs, node="", queue="default"):
        worker = await jobs.work(queue, **NO_TIMERS)
        self._nodes[worker] = node
        await self.advance(timedelta())
        return worker

    async def stop(self, worker):
        del self._nodes[worker]
        await worker.close()

    async def go_to(self, time):
        await self.advance(utc(time) - self.clock.now())

    async def advance(self, by, *, active=0):
        """Return when all due occurrences are recorded, and at most so many jobs are active."""
        await self.clock.advance(by)
        async with asyncio.timeout(60):
            while await self._is_due() or (await self.jobs.read.count(Place.ACTIVE, JobFilter())).value > active:
                await asyncio.sleep(0.002)

    async def _is_due(self):
        found = [each for node in set(self._nodes.values()) for each in await self.jobs.store.schedules(None, 9, node)]
        return any(
            each.checked_until is None or Cron(each.cron, each.zone).count(each.checked_until, self.clock.now())
            for each in found
            if each.enabled
        )

    def ran(self, name="s", node=""):
        return sorted(at for of, at, where in self.runs if (of, where) == (name, node))

    async def history(self):
        return (await self.jobs.schedules.occurrences("s", most=200)).rows[::-1]
