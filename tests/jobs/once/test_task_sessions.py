"""A workflow that keeps a session: what its steps may do there, in a worker and in a harness."""

import pytest

from acemq.jobs import JobContext
from acemq.testing import JobsHarness
from tests.jobs.once.conftest import entry, on_each_database

REFUSAL = (
    "step 'book' leaves a write or a lock in the transaction of its task, so a rollback could lose it; "
    "give the step once(), and call other services in another step, or flush before the step; then requeue the job"
)


@on_each_database
@pytest.mark.parametrize("is_in_harness", [False, True])
@pytest.mark.parametrize("write", ["row", "message", "job"])
async def test_a_step_that_writes_in_the_session_of_its_task_is_told_to_take_once(shop, write, is_in_harness):
    @shop.jobs.task("receipt", queue="receipts")
    async def receipt() -> None: ...

    async def book(session) -> None:
        if write == "row":
            await session.execute(entry("lost"))
        elif write == "message":
            await shop.outbox.bind(session).send("booked", "lost")
        else:
            await receipt.enqueue_in(session)

    @shop.jobs.task("flow")
    async def flow(job: JobContext, session=shop.session) -> None:
        await job.step("book", book, session)

    if is_in_harness:
        async with JobsHarness(shop.jobs) as harness:
            job = await harness.run(await flow.enqueue())
    else:
        job = await shop.run(flow)
    assert (job.state, job.attempt, job.last_error.removeprefix("FatalError: ")) == ("dead", 1, REFUSAL)
    assert [shop.count(each) for each in ("entries", "acemq_outbox", "acemq_jobs")] == [0, 0, 0]


@on_each_database
async def test_a_step_with_once_may_write_beside_the_session_of_its_task(shop):
    book = shop.booking("async")

    @shop.jobs.task("flow")
    async def flow(job: JobContext, session=shop.session) -> None:
        await job.step("book", book, "step")
        await session.execute(entry("task"))

    assert ((await shop.run(flow)).state, shop.entries()) == ("succeeded", ["step", "task"])


@on_each_database
async def test_a_step_may_end_the_job_in_the_session_of_its_task(shop):
    async def book(job, session) -> None:
        await session.execute(entry("last"))
        await job.finish_in(session)

    @shop.jobs.task("flow")
    async def flow(job: JobContext, session=shop.session) -> None:
        await job.step("book", book, job, session)

    assert ((await shop.run(flow)).state, shop.entries()) == ("succeeded", ["last"])
