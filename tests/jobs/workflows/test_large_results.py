"""Results of up to 1 MB, the limits of other stores, and long lists of handles."""

import asyncio

import pytest
from msgspec.structs import replace

from acemq import JobFailedError, MemoryJobStore
from acemq.jobs import JobContext, JobLimits, Jobs
from acemq.jobs.stores.shared_calls import SharedCalls
from acemq.jobs.values import MAX_ENTRY_BYTES, MAX_RESULT_BYTES
from tests.support.waiting import LIMIT

HOUR = 3_600
AROUND = len('{"result":""}')


async def text(size: int) -> str:
    return "x" * (size - AROUND)


def store_with(max_result):
    store = MemoryJobStore()
    store.capabilities = replace(store.capabilities, max_result=max_result)
    return store


async def test_steps_and_children_keep_the_largest_results_across_a_wait(world, jobs, start):
    child = jobs.task("child", keep_result=HOUR)(text)

    async def handler(job: JobContext) -> int:
        own = await job.step("own", text, MAX_RESULT_BYTES)
        children = await job.step("start", jobs.enqueue_many, [child.call(MAX_RESULT_BYTES - n) for n in range(6)])
        results = await job.wait_for_jobs("children", children)
        await job.sleep("pause", 60)
        return sum(len(each) + AROUND for each in (own, *results))

    handle = await start(handler)
    await world.advance(120)
    assert await world.result(handle) == 7 * MAX_RESULT_BYTES - 15


@pytest.mark.parametrize(
    ("payload", "of_store", "most"),
    [
        (100, MAX_RESULT_BYTES, MAX_ENTRY_BYTES),
        (200_000, MAX_RESULT_BYTES, 200_000),
        (5_000_000, MAX_RESULT_BYTES, MAX_RESULT_BYTES),
        (1_000_000, MAX_ENTRY_BYTES, MAX_ENTRY_BYTES),
    ],
)
async def test_a_result_has_the_limit_of_arguments_and_of_its_store(payload, of_store, most):
    jobs = Jobs(store_with(of_store), limits=JobLimits(payload=payload))
    task = jobs.task("text", keep_result=HOUR)(text)
    async with jobs, jobs.work("default"):
        assert len(await (await task.enqueue(most)).result(LIMIT)) == most - AROUND
        with pytest.raises(JobFailedError, match=f"and may have {most:,}"):
            await (await task.enqueue(most + 1)).result(LIMIT)


async def start_one_by_one(jobs, count):
    """Return what a workflow returns whose step enqueues each child in a call of its own."""
    child = jobs.task("child", queue="unserved")(text)

    async def enqueue_each():
        return [await child.enqueue(number) for number in range(count)]

    @jobs.task("parent", keep_result=HOUR)
    async def parent(job: JobContext) -> int:
        return len({each.id for each in await job.step("start", enqueue_each)})

    async with jobs, jobs.work("default"):
        return await (await parent.enqueue()).result(LIMIT)


@pytest.mark.full
@pytest.mark.parametrize("limits", [JobLimits(), JobLimits(payload=1_000)])
async def test_a_step_returns_the_handles_of_4000_separate_calls(limits):
    assert await start_one_by_one(Jobs("memory://", limits=limits), 4_000) == 4_000


async def test_handles_that_a_store_cannot_keep_get_advice_that_fits():
    with pytest.raises(JobFailedError, match="more handles than fit into 1,000 bytes; divide the jobs"):
        await start_one_by_one(Jobs(store_with(1_000)), 100)


async def test_a_worker_divides_a_settlement_by_its_bytes(monkeypatch):
    jobs, sizes, settle = Jobs("memory://"), [], MemoryJobStore.settle

    async def counted(store, outcomes):
        sizes.append(len(outcomes))
        return await settle(store, outcomes)

    monkeypatch.setattr(MemoryJobStore, "settle", counted)
    task = jobs.task("text", keep_result=HOUR)(text)
    async with jobs:
        await jobs.enqueue_many([task.call(MAX_RESULT_BYTES)] * 6)
        await jobs.run("default", concurrency=6, until_idle=True)
    assert sizes == [2, 2, 2]


async def test_shared_writes_are_divided_by_their_bytes():
    sent = []

    async def send(sizes):
        sent.append(sizes)
        return sizes

    shared = SharedCalls(send, 100, size_of=int)
    await asyncio.gather(*(shared([size]) for size in (1, 1_500_000, 1_500_000, 2, 3)))
    assert sent == [[1, 1_500_000, 1_500_000], [2, 3]]
