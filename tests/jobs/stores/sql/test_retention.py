"""Each transaction of the retention does a bounded amount of work."""

import pytest
import sqlalchemy as sa

from acemq.jobs import Jobs, Place, Retention
from acemq.jobs.values import DeadReason, EncodedResult, Purged
from acemq.testing.conformance.jobs.bench import DAY, OPERATOR, SECOND
from tests.jobs.cluster import on
from tests.jobs.databases import execute


@pytest.mark.full
async def test_jobs_with_many_steps_are_deleted_in_several_transactions(opened, cluster_url, monkeypatch):
    monkeypatch.setattr("acemq.jobs.stores.sql.retaining.MAX_DETAILS_PER_TRANSACTION", 3)
    bench = await opened(cluster_url)
    await bench.add(5)
    for run in await bench.run(5):
        for name in "ab":
            await bench.store.record_step(run, name, EncodedResult("{}", "application/json"))
        await bench.succeed(run)
    await bench.forward(7 * DAY + SECOND)

    assert await bench.store.purge_expired(Retention(), 100) == Purged(done=2, is_cut_short=True)
    async with Jobs(bench.store) as jobs:
        jobs.task("t")(lambda: None)
        await (await jobs.work("default", until_idle=True)).stopped()
        assert (await jobs.read.count(Place.ARCHIVE)).value == 0
    assert execute(cluster_url, "SELECT name FROM acemq_job_steps") == []


@on("sqlite")
async def test_the_jobs_of_a_queue_with_a_long_retention_are_not_read(opened, cluster_url):
    def count_instructions(connection):
        connection.connection.driver_connection.set_progress_handler(lambda: instructions.append(1), 1)

    bench, instructions, counts = await opened(cluster_url), [], []
    for number in (1, 900):
        await bench.add(number)
        await bench.succeed(*await bench.run(number))
        await bench.store.keep("q", 365 * DAY, 365 * DAY, OPERATOR)
        await bench.forward(30 * DAY)
        await bench.store.purge_expired(Retention(), 100)
        instructions.clear()
        sa.event.listen(sa.Engine, "before_cursor_execute", note := lambda each, *_: count_instructions(each))
        try:
            assert await bench.store.purge_expired(Retention(), 100) == Purged()
        finally:
            sa.event.remove(sa.Engine, "before_cursor_execute", note)
        counts.append(len(instructions))
    assert 0 < counts[1] < counts[0] + 900


@on("sqlite")
async def test_a_transaction_deletes_the_steps_of_few_compensated_sagas(opened, cluster_url, monkeypatch):
    monkeypatch.setattr("acemq.jobs.stores.sql.retaining.MAX_DETAILS_PER_TRANSACTION", 3)
    bench = await opened(cluster_url)
    await bench.add(4)
    for job in await bench.run(4):
        for step in "abc":
            await bench.store.record_step(job, step, EncodedResult("1", "application/json"))
        await bench.bury(job, reason=DeadReason.COMPENSATED)
    await bench.forward(30 * DAY)
    calls = [await bench.store.purge_expired(Retention(), 100) for _ in range(2)]
    assert [(each.dead, each.is_cut_short) for each in calls] == [(2, True), (2, False)]
    assert execute(cluster_url, "SELECT name FROM acemq_job_steps") == []
