"""A running job may not wait for a job that its own worker could run."""

import asyncio

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import App, RetryPolicy
from acemq.jobs import BlockingJobs, JobContext, Jobs
from acemq.testing import JobsHarness, MessageHarness
from tests.jobs import child_tasks


@pytest.fixture
def price(jobs):
    @jobs.task("price", keep_result=60)
    async def price(item: int) -> int:
        return item

    return price


def is_refused(job):
    return job.reason == "fatal" and all(each in job.last_error for each in ("wait_for_jobs", "after=", "a queue"))


@pytest.mark.parametrize("queue", ["default", "other"])
@pytest.mark.parametrize("is_plain", [False, True])
async def test_parents_that_fill_their_worker_are_refused_and_their_children_run(jobs, price, is_plain, queue):
    children = []

    async def awaiting() -> None:
        children.append(child := await price.options(queue=queue, delay=3600).enqueue(1))
        await price.handle(child.id).result()

    def plain() -> None:
        children.append(child := price.options(queue=queue, delay=3600).enqueue_sync(1))
        BlockingJobs(jobs).result(child)

    parent = jobs.task("parent")(plain if is_plain else awaiting)
    async with jobs.work("default", "other", concurrency=2):
        parents = await jobs.enqueue_many([parent.call()] * 3)
        assert [is_refused(await each.wait()) for each in parents] == [True] * 3
        for child in children:
            record = await child.get()
            await jobs.edit(child.id, revision=record.revision, by="test", run_at=record.created_at)
        assert [await each.result() for each in children] == [1] * 3


@pytest.mark.parametrize("method", ["wait", "result"])
async def test_a_timeout_that_is_shorter_than_a_read_does_not_hide_the_refusal(jobs, price, method, monkeypatch):
    read = jobs.store.get

    async def read_slowly(*args, **kwargs):
        await asyncio.sleep(0.05)
        return await read(*args, **kwargs)

    @jobs.task("parent", retry=RetryPolicy.none())
    async def parent() -> None:
        await getattr(await price.options(delay=3600).enqueue(1), method)(0.001)

    monkeypatch.setattr(jobs.store, "get", read_slowly)
    async with jobs.work("default"):
        assert is_refused(await (await parent.enqueue()).wait())


async def test_a_job_may_wait_for_another_worker_another_store_and_an_ended_job(jobs, price):
    elsewhere = Jobs("memory://")
    namesake = elsewhere.task("price", keep_result=60)(price.function)

    @jobs.task("parent", keep_result=60)
    async def parent(ended: str) -> list[int]:
        own_queue = await price.options(queue="prices", delay=0.1).enqueue(2)
        own_store = await namesake.options(delay=0.2).enqueue(3)
        return await asyncio.gather(price.handle(ended).result(), own_queue.result(), own_store.result())

    async with elsewhere, elsewhere.work("default"), jobs.work("default"), jobs.work("prices"):
        ended = await (await price.enqueue(1)).wait()
        assert await (await parent.enqueue(ended.id)).result() == [1, 2, 3]


async def test_a_job_may_wait_for_a_task_that_its_worker_lacks(jobs):
    other_program = Jobs(jobs.store)
    foreign = other_program.task("foreign")(lambda: None)

    @jobs.task("parent")
    async def parent() -> None:
        with pytest.raises(TimeoutError):
            await (await foreign.options(delay=3600).enqueue()).wait(0.05)

    async with other_program, jobs.work("default"):
        assert (await (await parent.enqueue()).wait()).state == "succeeded"


async def test_code_that_outlasts_its_job_and_a_direct_call_may_wait(jobs, price):
    has_ended, left = asyncio.Event(), []

    @jobs.task("quote")
    async def quote(job: JobContext) -> int:
        return await job.step("ask", ask)

    async def ask() -> int:
        await has_ended.wait()
        return await (await price.options(delay=0.1).enqueue(1)).result()

    @jobs.task("parent")
    async def parent() -> None:
        left.append(asyncio.create_task(ask()))

    async with jobs.work("default"):
        await (await parent.enqueue()).wait()
        has_ended.set()
        assert [await left[0], await quote()] == [1, 1]


async def test_a_harness_refuses_only_a_job_of_the_same_queue(jobs, price):
    @jobs.task("parent")
    async def parent(queue: str) -> None:
        await (await price.options(queue=queue).enqueue(1)).result()

    async with JobsHarness(jobs, patience=0.1) as h:
        assert is_refused(await h.run(await parent.enqueue("default")))
        assert (await h.run(await parent.enqueue("prices"))).state == "succeeded"


@pytest.mark.full
async def test_a_child_process_is_refused_only_a_job_of_the_same_queue(tmp_path):
    jobs = Jobs(url := f"sqlite:///{tmp_path / 'jobs.db'}")
    jobs.task("price")(child_tasks.pid)
    parent = jobs.task("parent", process=True, keep_result=60)(child_tasks.wait_for_child)
    async with jobs, jobs.work("default"), jobs.work("prices"):
        assert is_refused(await (await parent.enqueue(url, "default")).wait())
        assert await (await parent.enqueue(url, "prices")).result() == "succeeded"


@pytest.mark.parametrize("has_own_worker", [False, True])
async def test_the_harness_of_an_app_refuses_a_wait_as_the_workers_of_that_app_do(has_own_worker, tmp_path):
    app = App(name="shop", database=create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db"))
    jobs = app.jobs()
    if has_own_worker:
        app.work(jobs, "prices")

    @jobs.task("price", queue="prices", keep_result=60)
    async def price() -> int:
        return 5

    @jobs.task("parent")
    async def parent() -> None:
        await (await price.options(delay=1).enqueue()).result()

    async with MessageHarness(app) as harness:
        handle = await parent.enqueue()
        await harness.advance(10)
        job = await handle.get()
    assert job.state == "succeeded" if has_own_worker else is_refused(job)
