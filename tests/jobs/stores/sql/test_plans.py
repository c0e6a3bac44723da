"""The steps of workers and operators use indexes. Some filters of unfinished jobs read all of them."""

import asyncio
import re

import pytest
import sqlalchemy as sa

from acemq import DbJobStore
from acemq.jobs.values import DeadReason, Dedupe, JobFilter, Place, Requeue, Retention, Until
from acemq.testing.conformance import JobStoreConformance
from acemq.testing.conformance.jobs import schedule_steps
from acemq.testing.conformance.jobs.bench import HOUR, OPERATOR, Bench
from tests.jobs.databases import DATABASES, new_database, sync_engine
from tests.support.tiers import full_after
from tests.transports.sql.engines import explain_on

LARGE = ("acemq_jobs", "acemq_jobs_done", "acemq_jobs_dead")
ANY_LARGE = r"acemq_jobs(_done|_dead)?\b"
HOURLY_REPAIR = r"SELECT DISTINCT (\w+\.)?acemq_jobs\.queue, (\w+\.)?acemq_jobs\.task"
"""It looks for jobs that no sub-queue leads to, and so reads all."""


def fill(connection, table):
    """Copy the one row of the table 100,000 times."""
    digit = " UNION ALL ".join(f"SELECT '{number}' AS d" for number in range(10))
    digits = ", ".join(f"({digit}) {name}" for name in "abcde")
    parts = [f"'{table}'", *(f"{name}.d" for name in "abcde")]
    id = " || ".join(parts) if connection.dialect.name == "sqlite" else f"CONCAT({', '.join(parts)})"
    columns = ", ".join(column["name"] for column in sa.inspect(connection).get_columns(table)[1:])
    connection.exec_driver_sql(f"INSERT INTO {table} (id, {columns}) SELECT {id}, {columns} FROM {table}, {digits}")
    if connection.dialect.name != "sqlite":  # which never collects statistics by itself
        connection.exec_driver_sql(f"ANALYZE {'' if connection.dialect.name == 'postgresql' else 'TABLE'} {table}")


def scans(connection, statement, values):
    """Whether the statement reads all rows of a large table, or all of their primary keys."""
    explain = explain_on(connection.dialect.name)
    plan = connection.exec_driver_sql(f"{explain} {statement}", values).all()
    if connection.dialect.name == "postgresql":
        return any(re.search(f"Seq Scan on {ANY_LARGE}", row[0]) for row in plan)
    is_first_page = "WHERE" not in statement and "LIMIT" in statement
    if connection.dialect.name == "sqlite":
        found = [row.detail for row in plan if re.match(f"SCAN {ANY_LARGE}", row.detail)]
        return any("INDEX" not in each or ("autoindex" in each and not is_first_page) for each in found)
    whole = ("ALL",) if is_first_page else ("ALL", "index")
    return any(row.table in LARGE and row.type in whole and row.select_type != "INSERT" for row in plan)


async def make_every_step(bench):
    store = bench.store
    await bench.insert(bench.job(dedupe=Dedupe("k", until=Until.DONE), tags=("red",)), repeated=True)
    await store.cap("q", 50, 1, OPERATOR)
    done, failed, dead, lost = await bench.run(4)
    await bench.heartbeat(done, lost)
    await bench.claim("k", done)
    await store.cancel(lost.id, OPERATOR)
    await store.watch("w", ["q"])
    await bench.succeed(done)
    await bench.fail(failed)
    await bench.bury(dead)
    first, _ = await bench.fetch(2, fetch_id="lost")
    await store.fetched("lost")
    await store.release([first.job])
    await store.pause("q", OPERATOR)
    await schedule_steps.save(bench)
    await schedule_steps.next_minute(bench)
    await bench.add(node="web-1")
    (cancelled,) = await bench.add()
    await bench.add(after=(cancelled,))
    await store.cancel(cancelled, OPERATOR)
    await bench.forward(HOUR)
    await store.recover(100)
    await store.requeue([dead.id], Requeue(), OPERATOR)
    await store.purge(Place.ARCHIVE, [done.id], OPERATOR)
    assert (await store.purge_expired(Retention(dead=None, cancelled=HOUR), 1_000)).dead == 2
    await store.get(dead.id)
    for read in (store.get, store.state_of_job):
        await asyncio.gather(read(dead.id), read(failed.id))
    await store.queues()
    for match in (JobFilter(), JobFilter(tag="red")):
        for place in Place:
            await store.page(place, match, None, 50)
    await store.page(Place.DEAD, JobFilter(queue="r"), None, 50)
    await store.page(Place.ARCHIVE, JobFilter(task="u"), None, 50)
    await store.faults(JobFilter(reason=DeadReason.ZOMBIE), 100)


@pytest.mark.full
@pytest.mark.timeout(600)
@pytest.mark.parametrize("database", DATABASES)
async def test_no_step_reads_a_whole_table_of_100_000_jobs(request, database):
    """JC-49"""
    engine = sync_engine(new_database(request, database))
    request.addfinalizer(engine.dispose)
    bench, statements = Bench(JobStoreConformance()), {}
    await bench.begin(DbJobStore(engine, clock=bench.clock))
    await bench.add(3)
    await bench.succeed(await bench.run_one())
    await bench.bury(await bench.run_one())
    with engine.begin() as connection:
        for table in LARGE:
            fill(connection, table)

    def note(connection, cursor, statement, values, context, is_many):
        if re.search(ANY_LARGE, statement) and not re.match(HOURLY_REPAIR, statement):
            statements[statement] = values[0] if is_many else values

    sa.event.listen(sa.Engine, "before_cursor_execute", note)
    try:
        await make_every_step(bench)
    finally:
        sa.event.remove(sa.Engine, "before_cursor_execute", note)
        await bench.close()
    with engine.connect() as connection:
        assert scans(connection, "SELECT id FROM acemq_jobs WHERE payload = 'x'", ())
        assert len(statements) > 30
        found = [each for each, values in statements.items() if scans(connection, each, values)]
    assert not found, "\n".join(found)


@pytest.mark.parametrize("database", full_after(1, DATABASES))
async def test_the_ended_jobs_of_a_key_are_read_by_its_index(request, database):
    engine = sync_engine(new_database(request, database))
    request.addfinalizer(engine.dispose)
    bench, statements = Bench(JobStoreConformance()), []
    await bench.begin(DbJobStore(engine, clock=bench.clock))
    await bench.add(2)
    await bench.succeed(await bench.run_one())
    await bench.bury(await bench.run_one())
    with engine.begin() as connection:
        for table in LARGE[1:] if database != "sqlite" else ():  # SQLite plans without statistics.
            fill(connection, table)

    def note(connection, cursor, statement, values, context, is_many):
        if "dedupe_key =" in statement:
            statements.append((statement, values))

    sa.event.listen(sa.Engine, "before_cursor_execute", note)
    try:
        for place in (Place.ARCHIVE, Place.DEAD):
            await bench.store.page(place, JobFilter(task="t", dedupe_key="k"), None, 1)
    finally:
        sa.event.remove(sa.Engine, "before_cursor_execute", note)
        await bench.close()
    with engine.connect() as connection:
        explain = explain_on(connection.dialect.name)
        plans = [connection.exec_driver_sql(f"{explain} {text}", values).all() for text, values in statements]
    for table, plan in zip(LARGE[1:], plans, strict=True):
        assert f"{table}_key" in str(plan[0].key if database == "mariadb" else plan)
