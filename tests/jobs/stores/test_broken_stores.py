"""The conformance suite for job stores finds faults: each broken store fails the scenario that is about its fault."""

import asyncio
import time

import pytest
from msgspec.structs import replace

from acemq.core.clock import SYSTEM
from acemq.jobs.stores.memory import MemoryJobStore
from acemq.jobs.values import FencedId
from acemq.testing.conformance import JobStoreConformance
from acemq.testing.conformance.jobs.runner import run_job_scenario
from acemq.testing.conformance.runner import SCENARIO_SECONDS, scenarios_of
from acemq.testing.conformance.timing import time_factor

SCENARIOS = scenarios_of(JobStoreConformance)


class WithoutFenceGuard(MemoryJobStore):
    async def settle(self, outcomes):
        known = [await self.get(outcome.job.id) for outcome in outcomes]
        return await super().settle(
            [
                outcome if job is None else replace(outcome, job=FencedId(job.id, job.fence))
                for outcome, job in zip(outcomes, known, strict=True)
            ]
        )


class CountsBeforeItFetches(MemoryJobStore):
    async def fetch(self, request):
        queue = next(view for view in await self.queues() if view.name == request.queues[0])
        if queue.cap is None:
            return await super().fetch(request)
        room = queue.cap - queue.fetched - queue.running
        await asyncio.sleep(0)  # another worker counts the same jobs
        row = self._data.active.queues[queue.name]
        row.cap = None
        try:
            return await super().fetch(replace(request, most=max(0, min(request.most, room))))
        finally:
            row.cap = queue.cap


class LosesNotifications(MemoryJobStore):
    async def wait(self, queues, timeout, *, since=None):
        await asyncio.sleep(timeout.total_seconds() / 5)
        return False


class LosesRetriedJobs(MemoryJobStore):
    async def settle(self, outcomes):
        settled = await super().settle(outcomes)
        for outcome in outcomes:
            row = self._data.active.rows.get(outcome.job.id)
            if row is not None and row.attempt == 2:
                self._data.active.remove(row)
        return settled


class FailsBeforeAChange(MemoryJobStore):
    failpoint = None

    def pass_failpoint(self):
        if self.failpoint is not None:
            self.failpoint("between two statements")

    async def settle(self, outcomes):
        self.pass_failpoint()
        return await super().settle(outcomes)

    async def requeue(self, ids, how, actor):
        self.pass_failpoint()
        return await super().requeue(ids, how, actor)


class FailsAfterAChange(FailsBeforeAChange):
    async def settle(self, outcomes):
        settled = await MemoryJobStore.settle(self, outcomes)
        self.pass_failpoint()
        return settled


def skip_time(seconds):
    """Move the clock of the event loop, which measures the time limit of a scenario."""
    loop = asyncio.get_running_loop()
    ahead = loop.time() - time.monotonic() + seconds
    loop.time = lambda: time.monotonic() + ahead


class Slow(MemoryJobStore):
    async def fetch(self, request):
        skip_time(10)
        await asyncio.sleep(0)
        return await super().fetch(request)


class HangsLate(MemoryJobStore):
    fetches = 0

    async def fetch(self, request):
        self.fetches += 1
        if self.fetches == 100:
            skip_time(SCENARIO_SECONDS * time_factor() + 1)
            await asyncio.Event().wait()
        return await super().fetch(request)


BROKEN = {
    "J-025": CountsBeforeItFetches,
    "J-034": WithoutFenceGuard,
    "J-051": FailsAfterAChange,
    "J-069": LosesRetriedJobs,
    "J-110": LosesNotifications,
}


def run(id, kind):
    class Suite(JobStoreConformance):
        async def make(self, clock):
            stores = self.__dict__.setdefault("stores", {})
            return stores.setdefault(clock, kind(clock=clock or SYSTEM))

    return run_job_scenario(Suite(), *SCENARIOS[id])


@pytest.mark.parametrize("id", BROKEN)
def test_a_broken_store_fails_its_scenario(id):
    result = run(id, BROKEN[id])
    assert result.outcome == "failed"
    assert isinstance(result.error, AssertionError | BaseExceptionGroup), result.error


@pytest.mark.parametrize("id", BROKEN)
def test_without_its_fault_the_store_passes(id):
    result = run(id, FailsBeforeAChange)
    assert result.outcome == "passed", result.reason


def test_a_slow_store_passes_the_random_steps():
    result = run("J-118", Slow)
    assert result.outcome == "passed", result.reason


def test_a_store_that_hangs_in_one_of_the_random_steps_fails():
    assert run("J-118", HangsLate).reason.startswith("AssertionError: J-118 hangs")
