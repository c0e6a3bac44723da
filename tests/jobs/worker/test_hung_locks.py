"""A job keeps its lock for as long as its handler runs."""

import asyncio
import threading
from contextlib import suppress

import pytest

from acemq import Ack, RetryPolicy
from acemq.jobs import JobContext
from acemq.jobs.worker.handling.threads import MAX_ABANDONED_THREADS
from acemq.testing import JobsHarness
from tests.jobs.worker.children import ONCE
from tests.jobs.worker.each_store import stored_jobs as stored_jobs
from tests.support.waiting import LIMIT, until, until_async


class Account:
    def __init__(self):
        self.cents, self.calls, self.answers = 0, [], threading.Event()

    def book(self, cents: int) -> None:
        balance = self.cents
        self.calls.append(cents)
        if cents == 100:
            self.answers.wait()
        self.cents = balance + cents


@pytest.fixture
def account():
    account = Account()
    yield account
    account.answers.set()


def reports(told):
    return [each.message for each in told if each.name == "acemq.job.abandoned"]


@pytest.mark.parametrize("cause", ["timeout", "cancel"])
async def test_the_next_job_of_the_lock_waits_for_the_thread_and_others_run(stored_jobs, account, told, cause):
    jobs = stored_jobs
    post = jobs.task("post", retry=ONCE)(account.book).options(lock="account:7")
    slow = await post.options(timeout=0.1 if cause == "timeout" else 600).enqueue(100)
    following = await post.enqueue(20)
    async with jobs.work("default", concurrency=1, stop_grace=0.05) as worker:
        await until(lambda: account.calls)
        if cause == "cancel":
            await slow.cancel()
        other = await jobs.task("other")(lambda: None).enqueue()
        assert (await other.wait(LIMIT)).state == "succeeded"
        assert ((await slow.get()).state, (await following.get()).view) == ("running", "locked")
        assert (worker.health().status, "'account:7'" in worker.health().detail) == ("degraded", True)

        account.answers.set()
        assert [(await each.wait(LIMIT)).state for each in (slow, following)] == ["succeeded"] * 2
        assert (account.cents, worker.health().status) == (120, "up")
    assert ["keeps the lock 'account:7'" in text for text in reports(told)] == [True]


async def test_a_thread_of_a_pool_keeps_the_lock_too_and_is_not_repeated(jobs, account, told):
    @jobs.task("post", timeout=0.1, retry=RetryPolicy.fixed(5, 0))
    async def post(cents: int) -> None:
        await asyncio.to_thread(account.book, cents)

    slow, following = [await post.options(lock="a").enqueue(cents) for cents in (100, 20)]
    async with jobs.work("default", stop_grace=0.05):
        await until(lambda: reports(told))
        assert (await following.get()).view == "locked"
        account.answers.set()
        await following.wait(LIMIT)
    job = await slow.get()
    assert (account.cents, job.reason, job.abandoned) == (120, "timeout", True)


async def test_a_stop_buries_a_job_only_when_the_thread_of_its_pool_has_ended(jobs, account):
    @jobs.task("post", retry=ONCE)
    async def post(cents: int) -> None:
        try:
            await asyncio.to_thread(account.book, cents)
        finally:
            ends.append(cents)

    ends = []
    slow, following = [await post.options(lock="a").enqueue(cents) for cents in (100, 20)]
    worker = await jobs.work("default", drain=LIMIT.total_seconds() + 0.001, stop_grace=LIMIT)
    await until(lambda: account.calls)
    closing = asyncio.ensure_future(worker.close())
    await until(lambda: ends)
    async with jobs.work("default"):
        await (await jobs.task("other")(lambda: None).enqueue()).wait(LIMIT)
        assert (await following.get()).view == "locked"
        account.answers.set()
        await following.wait(LIMIT)
    await closing
    assert (account.cents, (await slow.get()).reason) == (120, "interrupted")


async def test_a_step_that_ends_late_is_recorded_and_not_repeated(stored_jobs, account, told):
    @stored_jobs.task("post", timeout=0.5, retry=RetryPolicy.fixed(5, 0))
    async def post(job: JobContext) -> None:
        await job.step("book", account.book, 100)

    handle = await post.options(lock="a").enqueue()
    async with stored_jobs.work("default", stop_grace=0.05):
        await until(lambda: account.calls and reports(told))
        account.answers.set()
        assert ((await handle.wait(LIMIT)).state, account.calls) == ("succeeded", [100])


async def test_threads_that_hang_with_locks_count_among_those_that_may_hang(jobs, account):
    post, problems = jobs.task("post", timeout=0.05)(account.book), []
    async with jobs.work("default", stop_grace=0.05) as worker:
        worker.on_stuck = problems.append
        await jobs.enqueue_many(post.options(lock=f"a{number}").call(100) for number in range(MAX_ABANDONED_THREADS))
        await until(lambda: problems)
        assert worker.health().status == "down"
        account.answers.set()
    assert len(problems) == 1


@pytest.fixture
async def stubborn(sim):
    """Enqueues a job with a lock, whose handler ignores its cancellations until the test sets the event."""
    may_end = asyncio.Event()

    @sim.jobs.task("post", timeout=10, retry=ONCE)
    async def post():
        while not may_end.is_set():
            with suppress(asyncio.CancelledError):
                await may_end.wait()
        return Ack.accept()

    yield await post.options(lock="a").enqueue(), may_end
    may_end.set()


async def test_the_lease_is_renewed_also_after_an_outage_at_the_end_of_the_grace(sim, stubborn):
    handle, may_end = stubborn
    await sim.jobs.work("default")
    await sim.program().work("default")
    sim.link.refused.add("get")
    await sim.advance(30)
    assert (await sim.state(handle), sim.said("abandoned")) == (("running", 1), [])
    sim.link.refused.clear()
    await sim.advance(300)
    assert (await sim.state(handle), len(sim.said("abandoned"))) == (("running", 1), 1)
    may_end.set()
    await sim.advance(1)
    assert await sim.state(handle) == ("succeeded", 1)


async def test_a_worker_that_has_lost_such_a_job_forgets_it(sim, stubborn):
    handle, _ = stubborn
    worker = await sim.jobs.work("default")
    await sim.program().work("default")
    await sim.advance(30)
    sim.link.refused.add("*")
    await sim.advance(200)
    sim.link.refused.clear()
    await sim.advance(40)
    assert (await sim.state(handle), worker.in_flight, len(sim.said("abandoned"))) == (("zombie", 1), 0, 1)
    assert worker.health().status == "up"


async def test_a_harness_keeps_the_lock_as_a_worker_does(jobs, account):
    post = jobs.task("post", timeout=10)(account.book).options(lock="a")
    async with JobsHarness(jobs, patience=0.05) as harness:
        slow, following = await post.enqueue(100), await post.enqueue(20)
        await harness.advance(60)
        assert ((await slow.get()).state, (await following.get()).view) == ("running", "locked")
        account.answers.set()

        async def has_ended():
            await harness.advance(0)
            return (await following.get()).finished_at

        await until_async(has_ended)
    assert account.cents == 120
