"""Draws the life of a subscription: its restarts, deploys that add steps, kills, and orders that race its writes."""

import asyncio
from collections import defaultdict
from datetime import timedelta
from itertools import count
from random import Random
from typing import NamedTuple

from acemq import MemoryJobStore, MovableClock, RetryPolicy
from acemq.jobs import DeadReason, JobContext, JobRestart, Jobs, current_job
from acemq.jobs.values import Retry
from acemq.testing import JobsHarness
from tests.jobs.workflows.kills import KILLED, KillingLink

DAY = timedelta(days=1)
MONTH = 30 * DAY
MONTHS = 8
FEES = ("tax", "tip")
CARELESS_TIME = timedelta(minutes=5)


class Build(NamedTuple):
    until: timedelta
    version: int = 1
    fees: tuple[str, ...] = ()
    careless: str | None = None
    """This fee is not under `job.changed`."""


class RacingLink(KillingLink):
    """Calls `race` before each write of a run. A kill can also come before a restart is stored."""

    def __init__(self, store, kills, race):
        super().__init__(store, kills)
        self._race = race

    async def record_step(self, job, name, result):
        await self._race(0.05)
        return await super().record_step(job, name, result)

    async def settle(self, outcomes):
        (outcome,) = outcomes
        if getattr(outcome, "restart", None):
            await self._race(0.8)
            if self._kills("restart"):
                outcome = Retry(job=outcome.job, delay=timedelta(), reason=DeadReason.TRANSIENT, failure=KILLED)
        return await self.store.settle([outcome])


class Life:
    def __init__(self, random):
        self._random = random
        self.has_branches = random.random() < 0.3
        self.last_months = {month for month in range(MONTHS) if random.random() < 0.4}
        """The job restarts after these months."""
        self.deployed_in = dict(zip(FEES, sorted(random.sample(range(MONTHS - 1), len(FEES))), strict=True))
        self.builds = self._draw_builds()
        self.keys = defaultdict(set)
        """The keys with which the provider has got each booking."""
        self.orders = []

    def _draw_builds(self):
        builds, current = [], Build(timedelta())
        for fee, month in self.deployed_in.items():
            builds.append(current._replace(until=month * MONTH + 5 * DAY))
            version = current.version + self._random.randrange(2)
            current = current._replace(version=version, fees=(*current.fees, fee))
            if not self.has_branches and self._random.random() < 0.6:
                builds.append(current._replace(until=month * MONTH + 5 * DAY + CARELESS_TIME, careless=fee))
        return [*builds, current._replace(until=MONTHS * MONTH + DAY)]

    async def book(self, what: str, number: int) -> None:
        self.keys[what, number].add(current_job().step_key)

    def declare(self, jobs, build):
        async def charge(job, turn, month):
            await job.step(f"plan {turn}", self.book, "plan", month)
            for fee in build.fees:
                if fee == build.careless or await job.changed(f"{fee} {turn}"):
                    await job.step(f"{fee} {turn}", self.book, fee, month)

        async def report(job, turn, month):
            for page in ("cover", "sums"):
                await job.step(f"{page} {turn}", self.book, page, month)

        async def obey_orders(job, turn, month):
            for number in count():
                left = job.created_at + (month + 1) * MONTH - await job.now(f"now {turn}.{number}")
                try:
                    order = await job.wait_for(f"order {turn}.{number}", int, signal="order", timeout=left)
                except TimeoutError:
                    return
                await job.step(f"obey {turn}.{number}", self.book, "order", order)

        @jobs.task("subscription", version=build.version, retry=RetryPolicy.fixed(99, 1))
        async def subscription(job: JobContext, first: int) -> JobRestart | None:
            for turn, month in enumerate(range(first, MONTHS)):
                if self.has_branches:
                    await asyncio.gather(charge(job, turn, month), report(job, turn, month))
                else:
                    await charge(job, turn, month)
                await obey_orders(job, turn, month)
                if month in self.last_months:
                    return JobRestart(subscription.call(month + 1))
            return None

        return subscription

    def check(self):
        def booked(kind):
            return [number for what, number in self.keys if what == kind]

        assert booked("plan") == [*range(MONTHS)]
        assert booked("order") == self.orders
        for fee, month in self.deployed_in.items():
            may_be_at_once = any(build.careless == fee for build in self.builds)
            later = [*range(month + 1, MONTHS)]
            assert booked(fee) == later or (may_be_at_once and booked(fee) == [month, *later]), fee
        keys = [key for each in self.keys.values() for key in each]
        assert len(self.keys) == len(keys) == len(set(keys)), "each booking has one key of its own"


async def check_years(seed):
    async def race(share):
        if handle and clock.now() < began_at + (MONTHS - 1) * MONTH and random.random() < share:
            life.orders.append(order := len(life.orders))
            assert await jobs.signal(handle.id, "order", order, id=str(order))
            repeated = random.choice(life.orders)
            assert not await jobs.signal(handle.id, "order", repeated, id=str(repeated))

    life, clock = Life(random := Random(seed)), MovableClock()
    store = MemoryJobStore(clock=clock)
    share, began_at, handle = random.choice((0, 0.1, 0.4)), clock.now(), None
    link = RacingLink(store, lambda name: not name.startswith("acemq.version") and random.random() < share, race)
    for build in life.builds:
        task = life.declare(jobs := Jobs(MemoryJobStore()), build)
        async with JobsHarness(jobs, clock=clock, store=link, patience=60) as harness:
            handle = handle or await task.enqueue(0)
            await race(1 if build.careless else 0.5)
            await harness.advance(began_at + build.until - clock.now())
            job = await jobs.get(handle.id)
    assert job.state == "succeeded", job.traceback or job.last_error
    life.check()
