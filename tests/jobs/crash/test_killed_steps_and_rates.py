"""Recorded steps and rate limits hold when workers are killed."""

import random
from collections import Counter
from datetime import timedelta

import pytest

from acemq.jobs import Jobs, Place
from tests.crash.process import Workers
from tests.jobs.cluster import AheadClock
from tests.jobs.databases import DATABASES, job_store, new_database
from tests.jobs.program import Plan, times
from tests.jobs.steps_program import NAMES, POINTS, register
from tests.support.waiting import until, until_async

STORES = (*DATABASES, "redis")
PROGRAM = "tests.jobs.steps_program"


@pytest.fixture
def url(request):
    return new_database(request, request.param)


@pytest.fixture
def workers(url, tmp_path):
    with Workers(tmp_path) as workers:
        yield workers


@pytest.mark.full
@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    ("url", "task"),
    [("sqlite", "async"), ("redis", "async"), *((each, "plain") for each in STORES)],
    indirect=["url"],
)
async def test_five_steps_killed_at_each_point_repeat_no_finished_step(url, workers, task):
    """JC-02."""
    clock = AheadClock()
    async with Jobs(job_store(url, create_schema=True)) as jobs:
        five_steps = register(jobs, workers.recorder)[task]
        handles = await jobs.enqueue_many(five_steps.options(queue=point).call() for point in POINTS)
    killed = workers.run(PROGRAM, Plan(url, workers.record, queues=tuple(POINTS), dies_at_each=True))
    assert await killed.ended(within=200) == 0, killed.last_words()

    async def recovered():
        await jobs.store.recover(100)
        return not any(queue.running for queue in await jobs.queues.all())

    async with Jobs(job_store(url, clock=clock)) as jobs:
        five_steps = register(jobs, workers.recorder)[task]
        clock.ahead += timedelta(minutes=10)
        await until_async(recovered)
        clock.ahead += timedelta(minutes=1)
        await jobs.work(*POINTS, **times())
        assert {await five_steps.handle(each.id).result(timedelta(seconds=60)) for each in handles} == {NAMES}

    # Only a step between its effect and its record runs again, with the same key.
    assert Counter(workers.recorder.ids("step")) == {
        f"{each.id}/{name}": 2 if each.queue == f"after-call-{name}" else 1 for each in handles for name in NAMES
    }


async def start_times(jobs):
    found = {}
    for place in Place:
        pages = [await jobs.read.page(place, most=200)]
        while pages[-1].next is not None:
            pages.append(await jobs.read.page(place, after=pages[-1].next, most=200))
        found |= {job.id: job.started_at for page in pages for job in page.rows if job.attempt}
    return found


@pytest.mark.full
@pytest.mark.timeout(400)
@pytest.mark.parametrize("url", STORES, indirect=True)
async def test_no_second_has_101_starts_while_eight_workers_are_killed(url, workers):
    """JC-47."""
    async with Jobs(job_store(url, create_schema=True)) as jobs:
        limited = register(jobs, workers.recorder)["limited"]
        alive = [workers.run(PROGRAM, Plan(url, workers.record)) for _ in range(8)]
        for worker in alive:
            await worker.ready(within=200)
        await jobs.enqueue_many([limited.call()] * 2_000)
        for worker, count in zip(alive, [*sorted(random.sample(range(300, 900), 7)), 1_000], strict=True):
            await until(lambda count=count: len(workers.recorder.ids("began")) >= count, within=100)
            worker.kill()
        started = await start_times(jobs)

    assert Counter(workers.recorder.ids("began")) <= Counter(started.keys())
    starts = sorted(started.values())
    shortest = min(later - first for first, later in zip(starts, starts[100:], strict=False))
    print(f"{len(starts)} starts in {starts[-1] - starts[0]}; 101 starts took at least {shortest}")
    assert shortest >= timedelta(seconds=1)
