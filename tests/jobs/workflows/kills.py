"""A harness whose runs can be killed at their records, and a service that notes the effects of steps."""

import asyncio
from contextlib import asynccontextmanager
from datetime import timedelta

from acemq import MemoryJobStore, MovableClock
from acemq.jobs import DeadReason, Jobs, current_job
from acemq.jobs.tasks.context import CancelReason, run_of
from acemq.jobs.values import FailureText, Retry
from acemq.testing import JobsHarness
from tests.jobs.databases import job_store
from tests.jobs.simulation import Link

KILLED = FailureText(error_type="", text="killed")


class KillingLink(Link):
    """A killed run has used an attempt, and never gets the response. Its job is due at once, to keep the times."""

    def __init__(self, store, kills):
        super().__init__(store)
        self._kills, self.killed, self._writing = kills, set(), asyncio.Lock()

    async def record_step(self, job, name, result):
        async with self._writing:
            if job not in self.killed:
                is_stored = await self.store.record_step(job, name, result)
                if not self._kills(name):
                    return is_stored
                await self.kill(job)
        return False

    async def kill(self, job):
        self.killed.add(job)
        await self.store.settle([Retry(job=job, delay=timedelta(), reason=DeadReason.TRANSIENT, failure=KILLED)])
        run_of(current_job()).cancel(CancelReason.LEASE_LOST)
        await asyncio.sleep(0)


class World:
    def __init__(self, jobs, harness, link, told):
        self.jobs, self.link, self.told, self.clock = jobs, link, told, harness.clock
        self.advance, self.run, self.run_until_idle = harness.advance, harness.run, harness.run_until_idle
        self.calls = []

    async def do(self, what: str) -> str:
        self.calls.append(what)
        return what

    async def result(self, handle, bound=timedelta(days=7)):
        job = await self.run(handle, bound)
        assert job.state == "succeeded", job.traceback or job.last_error
        return await handle.result()

    def said(self, name):
        return [each.message.partition(" [")[0] for each in self.told if each.name == f"acemq.job.{name}"]


@asynccontextmanager
async def open_world(url=None, kills=lambda name: False, own_store=None, **options):
    clock, told = MovableClock(), []
    store = MemoryJobStore(clock=clock) if url is None else job_store(url, clock=clock, create_schema=True)
    jobs, link = Jobs(own_store or MemoryJobStore(), on_diagnostic=told.append, **options), KillingLink(store, kills)
    async with JobsHarness(jobs, clock=clock, store=link, patience=60) as harness:
        yield World(jobs, harness, link, told)
