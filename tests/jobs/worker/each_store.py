"""The steps of the conformance suite, and jobs, on each job store."""

import pytest

from acemq import MemoryJobStore
from acemq.jobs import Jobs
from acemq.testing.conformance import JobStoreConformance
from acemq.testing.conformance.jobs.bench import Bench
from tests.jobs.databases import job_store, new_database
from tests.support.tiers import full_after

STORES = ["memory", "sqlite", "postgresql", "mariadb", "redis"]


@pytest.fixture(params=full_after(1, STORES))
async def stored_jobs(request, told):
    kind = request.param
    store = MemoryJobStore() if kind == "memory" else job_store(new_database(request, kind), create_schema=True)
    async with Jobs(store, on_diagnostic=told.append) as jobs:
        yield jobs


@pytest.fixture(params=full_after(1, STORES))
async def bench(request):
    bench = Bench(JobStoreConformance())
    if request.param == "memory":
        bench.store = MemoryJobStore(clock=bench.clock)
    else:
        bench.store = job_store(new_database(request, request.param), bench.clock, create_schema=True)
    await bench.store.open()
    yield bench
    await bench.store.close()
