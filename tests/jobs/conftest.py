"""Jobs in memory, on the clock of the system or on a movable one."""

from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack
from pathlib import Path

import pytest

from acemq import Diagnostic
from acemq.jobs import Jobs
from acemq.jobs.stores.memory import MemoryJobStore
from acemq.testing.conformance import JobStoreConformance
from acemq.testing.conformance.jobs.bench import Bench
from tests.jobs.cluster import BUG, SERVERS, Cluster, ProgramsOnRedis
from tests.jobs.databases import DATABASES, job_store, new_database
from tests.jobs.simulation import Simulation
from tests.jobs.workflows.kills import open_world
from tests.services import Server
from tests.support.tiers import full_after


@pytest.fixture
def told() -> list[Diagnostic]:
    """The diagnostics of `jobs`."""
    return []


@pytest.fixture
async def jobs(told: list[Diagnostic]) -> AsyncIterator[Jobs]:
    async with Jobs(MemoryJobStore(), on_diagnostic=told.append) as jobs:
        yield jobs


@pytest.fixture
def names_of(told: list[Diagnostic]) -> Callable[[], set[str]]:
    return lambda: {each.name for each in told}


@pytest.fixture
async def sim() -> AsyncIterator[Simulation]:
    simulation = Simulation()
    yield simulation
    await simulation.close()


@pytest.fixture(params=full_after(1, DATABASES))
def cluster_url(request: pytest.FixtureRequest) -> str:
    return new_database(request, request.param)


@pytest.fixture
async def cluster(cluster_url: str, tmp_path: Path, caplog: pytest.LogCaptureFixture) -> AsyncIterator[Cluster]:
    kind = ProgramsOnRedis if cluster_url.startswith("redis") else Cluster
    async with kind(cluster_url, tmp_path) as cluster:
        yield cluster
    assert not [each.exc_info for each in caplog.get_records("call") if BUG in each.getMessage()]


@pytest.fixture(params=SERVERS)
def server(request: pytest.FixtureRequest) -> Server:
    """A database server that the test may kill."""
    return request.getfixturevalue(f"start_{request.param}")()


@pytest.fixture
async def opened():
    """Opens a store, and returns the steps of the suite for it."""
    async with AsyncExitStack() as stores:

        async def opened(engine, **options):
            bench = Bench(JobStoreConformance())
            bench.store = job_store(engine, **{"clock": bench.clock, "create_schema": True, **options})
            stores.push_async_callback(bench.store.close)
            await bench.store.open()
            return bench

        yield opened


@pytest.fixture
async def bench(opened, cluster_url):
    return await opened(cluster_url)


@pytest.fixture
def runs():
    return []


@pytest.fixture
async def world(request):
    kind = getattr(request, "param", "memory")
    async with open_world(None if kind == "memory" else new_database(request, kind)) as world:
        yield world
