"""The rows from which workers learn where to fetch, and the counts of queues."""

import pytest
import sqlalchemy as sa

from acemq.jobs import Retention
from acemq.testing.conformance.jobs.bench import DAY, HOUR
from tests.jobs.cluster import SERVERS, on
from tests.jobs.databases import async_engine, execute


@pytest.fixture
def tasks_after(bench, cluster_url):
    async def tasks_after(time):
        await bench.forward(time)
        await bench.store.purge_expired(Retention(), 10)
        return execute(cluster_url, "SELECT task FROM acemq_job_subqueues ORDER BY task")

    return tasks_after


@pytest.mark.full
async def test_unused_rows_are_deleted_and_missing_ones_restored(bench, cluster_url, tasks_after):
    for task in ("done", "running", "t"):
        await bench.add(task=task)
    await bench.succeed(await bench.run_one(tasks=["done"]))
    await bench.run_one(tasks=["running"])
    assert await tasks_after(HOUR) == await tasks_after(HOUR) == ["done", "running", "t"]
    assert await tasks_after(DAY) == ["running", "t"]

    execute(cluster_url, "DELETE FROM acemq_job_subqueues")
    assert await tasks_after(HOUR / 2) == await bench.fetch() == []
    assert await tasks_after(HOUR / 2) == ["running", "t"]
    assert await bench.fetch()


@pytest.mark.full
@on(*SERVERS)
async def test_a_job_that_commits_after_its_subqueue_seemed_unused_is_fetched(bench, cluster_url, tasks_after):
    await bench.add()
    for time in (HOUR, DAY):  # the row is marked, and then deleted
        await bench.succeed(await bench.run_one())
        async with async_engine(cluster_url, poolclass=sa.NullPool).begin() as within:
            await bench.store.insert_in(within, [bench.job()])
            left = await tasks_after(time)
    assert left == []
    assert await bench.fetch()


@on("sqlite", *SERVERS)
async def test_the_count_of_a_long_backlog_stops_and_says_so(bench):
    await bench.add(queue="r")
    for more, is_exact in ((10_000, True), (5, False)):
        await bench.add(more)
        assert [(each.pending, each.is_exact) for each in await bench.store.queues()] == [(10_000, is_exact), (1, True)]
