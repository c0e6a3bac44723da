"""`options(group=…)`, and the calls of an operator for groups."""

from enum import Enum

import pytest

from acemq import ConfigurationError, DbJobStore, JobRefusedError
from acemq.jobs import JobContext, Jobs
from tests.jobs.databases import async_engine


class Tenant(str, Enum):  # noqa: UP042
    ACME = "acme"


@pytest.mark.parametrize("name", ["", "x" * 129, 7, b"acme", "a\0b", "\ud800"], ids=ascii)
async def test_a_wrong_name_is_refused(sim, name):
    with pytest.raises(JobRefusedError, match=r"^group "):
        sim.jobs.task("t")(lambda: None).options(group=name)


async def test_the_group_stays_beside_other_options_and_in_a_schedule(sim):
    seen = []

    @sim.jobs.task("t")
    async def task(job: JobContext) -> None:
        seen.append((job.group, job.headers.get("h")))

    await task.options(group=Tenant.ACME).options(headers={"h": "1"}).enqueue()
    await sim.jobs.enqueue_many([task.options(group="é" * 128, delay=1).call(), task.options(delay=2).call()])
    sim.jobs.schedule("s", "* * * * *", task.options(group="of schedule").call())
    await sim.jobs.work("default")
    await sim.advance(70)
    assert seen == [("acme", "1"), ("é" * 128, None), (None, None), ("of schedule", None)]


async def test_a_job_from_a_callers_transaction_has_its_group(tmp_path):
    engine = async_engine(f"sqlite:///{tmp_path}/jobs.db")
    async with Jobs(DbJobStore(engine, create_schema=True)) as jobs:
        async with engine.begin() as connection:
            await jobs.task("t")(lambda: None).options(group="acme").enqueue_in(connection)
        assert [(each.name, each.pending) for each in await jobs.queues.groups("default")] == [("acme", 1)]
    await engine.dispose()


@pytest.mark.parametrize("most", [0, -1, 1.5, True, "2"])
async def test_a_wrong_number_is_refused(sim, most):
    for call in (sim.jobs.queues.cap_groups, sim.jobs.queues.groups):
        with pytest.raises(ConfigurationError, match="most="):
            await call("default", most)
