import pytest

from acemq import RetryPolicy
from acemq.jobs import JobContext


@pytest.fixture
def jobs(world):
    return world.jobs


@pytest.fixture
def start(jobs):
    """Makes a task of a handler, and enqueues it."""
    return lambda handler, **options: jobs.task("t", keep_result=86_400, **options)(handler).enqueue()


@pytest.fixture
def replayed(world, start):
    """Runs code three times in one job, and returns its results."""

    async def replayed(code):
        async def handler(job: JobContext):
            results.append(await code(job))
            for name in "ab":
                await job.sleep(name, 60)

        results = []
        await world.result(await start(handler, retry=RetryPolicy.none()))
        return results

    return replayed
