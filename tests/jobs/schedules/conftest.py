import pytest

from tests.jobs.databases import new_database
from tests.jobs.schedules.fleet import Fleet


@pytest.fixture(params=["memory", "sqlite"])
async def fleet(request):
    async with Fleet(None if request.param == "memory" else new_database(request, request.param)) as fleet:
        yield fleet
