import pytest

from acemq.testing import JobsHarness


@pytest.fixture
async def harness(jobs):
    async with JobsHarness(jobs) as harness:
        yield harness
