import pytest

from tests.jobs.workflows.kills import open_world


@pytest.fixture
async def world():
    async with open_world() as world:
        yield world


@pytest.fixture
def jobs(world):
    return world.jobs


@pytest.fixture
def start(jobs):
    """Makes a task of a handler, and enqueues it."""
    return lambda handler, **options: jobs.task("t", keep_result=86_400, **options)(handler).enqueue()
