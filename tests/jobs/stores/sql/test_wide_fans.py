"""The end of many jobs on PostgreSQL: the rows that it reads and writes, without statistics of the burst."""

import pytest
import sqlalchemy as sa

from acemq.jobs.stores.sql import cancels, dependants
from acemq.jobs.values import DeadReason, FencedId
from acemq.testing.conformance.jobs.bench import OPERATOR
from tests.jobs.databases import execute, new_database

pytestmark = [pytest.mark.full, pytest.mark.ci]

WAITS_READ = sa.text("""
SELECT sum(pg_stat_get_xact_tuples_returned(oid)) FROM pg_class WHERE relname LIKE 'acemq\\_job\\_waits%'""")
JOBS_UPDATED = sa.text("""
SELECT sum(pg_stat_get_xact_tuples_updated(oid)) FROM pg_class WHERE relname LIKE 'acemq\\_jobs%'""")


@pytest.fixture
def url(request):
    return new_database(request, "postgresql")


@pytest.fixture
async def bench(opened, url):
    return await opened(url)


async def growth_of(counter, bench, step):
    def count(tx):
        before = tx.connection.scalar(counter)
        step(tx)
        return tx.connection.scalar(counter) - before

    return await bench.store._runner.run(count)


def cancel(ids):
    return lambda tx: cancels.cancel_pending(tx, [FencedId(job_id, 0) for job_id in ids], OPERATOR, "why")


async def test_the_cancel_of_children_reads_no_wait_for_other_jobs(bench, url):
    def cancel_and_tell(tx):
        dependants.update_waits(tx, cancel(children)(tx))

    children = await bench.add(500)
    (parent,) = await bench.add(after=tuple(children), after_end=True)
    execute(url, "INSERT INTO acemq_job_waits SELECT 'other', md5(n::text), 0 FROM generate_series(1, 5000) n")
    assert await growth_of(WAITS_READ, bench, cancel_and_tell) <= 3 * len(children)
    assert (await bench.get(parent)).view != "waiting"
    assert execute(url, "SELECT count(*) FROM acemq_job_waits WHERE failed = 0") == [5000]


async def test_a_cancel_writes_each_dead_job_once(bench):
    ids = await bench.add(3)
    assert await growth_of(JOBS_UPDATED, bench, cancel(ids)) == 0
    for job_id in ids:
        job = await bench.get(job_id)
        assert (job.reason, job.cancel_requested_by, job.cancel_note) == (DeadReason.CANCELLED, OPERATOR.by, "why")


async def test_a_job_that_was_stored_twice_has_the_reason_of_its_last_death(bench, url):
    (job_id,) = await bench.add()
    execute(url, "CREATE TABLE copy AS SELECT * FROM acemq_jobs")
    await bench.bury(await bench.run_one())
    execute(url, "INSERT INTO acemq_jobs SELECT * FROM copy")
    await bench.store.cancel(job_id, OPERATOR)
    assert (await bench.get(job_id)).reason is DeadReason.CANCELLED
