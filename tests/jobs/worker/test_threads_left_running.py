"""Work in a thread pool that outlasts the time limit of its job."""

import asyncio
import threading

import pytest
from asgiref.sync import sync_to_async

from acemq import RetryPolicy, Saga
from acemq.jobs import JobIdempotency
from tests.jobs.cluster import end_of
from tests.jobs.program import times
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async


@pytest.fixture
def bank():
    answers = threading.Event()
    yield answers
    answers.set()


IN_THREAD = {
    "to_thread": asyncio.to_thread,
    "run_in_executor": lambda call: asyncio.get_running_loop().run_in_executor(None, call),
    "sync_to_async": lambda call: sync_to_async(call, thread_sensitive=False)(),
}


@pytest.mark.parametrize(("how", "is_saga"), full_after(1, [*((how, False) for how in IN_THREAD), ("to_thread", True)]))
async def test_no_retry_runs_beside_the_thread(jobs, bank, how, is_saga):
    events, retry = [], RetryPolicy.fixed(2, 0.001)

    def book():
        events.append("begin")
        bank.wait()
        events.append("end")

    async def post(account: str) -> None:
        try:
            await IN_THREAD[how](book)
        except asyncio.CancelledError:
            events.append("cancelled")
            raise

    if is_saga:
        task = jobs.saga(Saga("post", str).step("post", post, timeout=0.5), retry=retry)
    else:
        task = jobs.task("post", timeout=0.5, retry=retry)(post)
    async with jobs.work("default", **times(stop_grace=15)):
        handle = await task.enqueue("a-1")
        await until(lambda: "cancelled" in events)
        await asyncio.sleep(0.2)
        bank.set()
        await handle.wait()
    assert events[:4] == ["begin", "cancelled", "end", "begin"]


async def test_a_thread_that_hangs_needs_an_inspection_and_its_twin_waits_for_that(jobs, bank):
    payments = []

    @jobs.task("pay", timeout=0.5, idempotency=JobIdempotency(key=lambda invoice: invoice, retention=60))
    async def pay(invoice: str) -> None:
        await asyncio.to_thread(lambda: (payments.append(invoice), bank.wait()))

    async with jobs.work("default", **times(stop_grace=0.05)):
        first = await pay.enqueue("i-9")
        assert (await end_of(first), (await first.get()).abandoned) == (("timeout", 1), True)
        twin = await pay.enqueue("i-9")
        await until_async(lambda: jobs.read.attempts(twin.id))
        run = (await jobs.read.attempts(twin.id))[0]
    assert (run.outcome, first.id in run.text, payments) == ("snoozed", True, ["i-9"])
