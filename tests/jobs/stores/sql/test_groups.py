"""Groups in a database: concurrent fetches, the transactions of callers, and the rows that a fetch reads."""

import asyncio
from collections import Counter

import pytest
import sqlalchemy as sa

from acemq import DbJobStore
from acemq.errors import SchemaMissingError
from acemq.jobs.stores.signals import as_entry
from acemq.jobs.values import GROUP_HEADER, Signal, Succeed
from acemq.testing.conformance.jobs.bench import HOUR, OPERATOR, SECOND
from tests.jobs.databases import async_engine, execute, job_store, sync_engine

pytestmark = pytest.mark.full
on_postgresql = pytest.mark.parametrize("url", ["postgresql"], indirect=True)


def of(group):
    return {"headers": {GROUP_HEADER: group}}


def groups_of(fetched):
    return Counter(each.headers.get(GROUP_HEADER) for each in fetched)


async def test_concurrent_fetches_fill_the_cap_of_each_group_and_never_pass_it(url, opened):
    bench, *others = [await opened(url) for _ in range(4)]
    await bench.insert(*(bench.job(**of(group)) for group in "abc" for _ in range(20)))
    await bench.store.cap_groups("q", 3, OPERATOR)
    fetched = await asyncio.gather(*(each.fetch(2) for each in (bench, *others) for _ in range(3)))
    assert groups_of(job for jobs in fetched for job in jobs) == {"a": 3, "b": 3, "c": 3}


@pytest.mark.parametrize("url", ["postgresql", "mariadb"], indirect=True)
async def test_the_locked_jobs_of_a_group_hide_no_others(url, opened):
    bench = await opened(url)
    ids = await bench.add(30, **of("a"))
    await bench.fetch(1)
    with sync_engine(url, poolclass=sa.NullPool).begin() as connection:
        for id in ids[1:21]:
            connection.execute(sa.text("SELECT id FROM acemq_jobs WHERE id = :id FOR UPDATE"), {"id": id})
        assert await bench.fetch_ids(3) + await bench.fetch_ids(3) == ids[21:27]


async def test_jobs_of_a_callers_transaction_take_turns_with_a_backlog(url, opened):
    bench = await opened(url)
    await bench.add(300, **of("a"))
    await bench.fetch(1)
    engine = async_engine(url)
    for fields in ({}, of("b")):
        async with engine.begin() as connection:
            await bench.store.insert_in(connection, [bench.job(**fields)])
    await engine.dispose()
    assert groups_of(await bench.fetch(3)) == {"a": 1, "b": 1, None: 1}


async def test_jobs_that_were_stored_without_a_turn_get_it_from_their_header(url, opened):
    """As those of an older version, far behind in the backlog of a group at its cap."""
    bench = await opened(url)
    await bench.add(300, **of("a"))
    await bench.store.cap_groups("q", 1, OPERATOR)
    await bench.run(1)
    late = await bench.add(2, **of("b")) + await bench.add(2)
    execute(url, f"UPDATE acemq_jobs SET turn = NULL WHERE id IN {tuple(late)}")
    await bench.forward(2 * SECOND)
    assert groups_of(await bench.fetch(10)) == {"b": 1, None: 2}


async def test_a_flood_of_jobs_that_become_due_hides_none_that_is_due_after_it(url, opened):
    bench = await opened(url)
    for _ in range(12):
        await bench.store.insert([bench.job(delay=HOUR, **of("a")) for _ in range(1_000)])
    await bench.add(delay=HOUR + SECOND, **of("b"))
    await bench.forward(2 * HOUR)
    assert groups_of(await bench.fetch(2)) == {"a": 1, "b": 1}
    await bench.fetch(1)
    with sync_engine(url, poolclass=sa.NullPool).begin() as connection:
        assert connection.scalar(sa.text("SELECT max(waiting) FROM acemq_jobs")) == 0


async def test_one_fetch_gives_turns_to_thousands_of_jobs_without_a_group(url, opened):
    bench = await opened(url)
    await bench.store.insert([bench.job() for _ in range(2_500)])
    await bench.add(**of("a"))
    assert groups_of(await bench.fetch(2)) == {"a": 1, None: 1}
    with sync_engine(url, poolclass=sa.NullPool).begin() as connection:
        assert connection.scalar(sa.text("SELECT count(turn) FROM acemq_jobs")) == 2_501


async def test_tables_without_the_indexes_of_groups_are_refused_until_they_are_upgraded(url, opened):
    """As in the middle of a migration on MariaDB, which commits each statement."""
    await (await opened(url)).store.close()
    for name in ("turns", "later"):
        execute(url, f"DROP INDEX acemq_jobs_{name}" + (" ON acemq_jobs" if url.startswith(("maria", "mysql")) else ""))
    with pytest.raises(SchemaMissingError, match="needs an upgrade"):
        await opened(url, create_schema=False)
    store = DbJobStore(url, create_schema=False)
    assert [await store.create() for _ in range(2)] == [True, False]
    await store.close()
    bench = await opened(url, create_schema=False)
    assert await bench.add(**of("a")) == await bench.fetch_ids()


@on_postgresql
async def test_a_fetch_from_few_groups_reads_few_entries_for_each_job(url, opened):
    bench, engine = await opened(url), async_engine(url)
    await bench.store.insert([bench.job(**of(str(n % 40))) for n in range(2_000)])
    await bench.fetch(1)
    assert set(groups_of(await bench.fetch(80)).values()) == {2}
    await bench.store.close()  # its connections report what they have read when they end
    read = "SELECT idx_tup_read FROM pg_stat_user_indexes WHERE indexrelname = 'acemq_jobs_turns'"
    entries = 0
    while entries < 80:
        async with engine.connect() as connection:
            entries = await connection.scalar(sa.text(read))
    await engine.dispose()
    assert entries < 5 * 80


def statements_of(engine):
    """Return a list that gets the parameters of each statement."""
    seen = []
    sa.event.listen(engine.sync_engine, "before_cursor_execute", lambda *details: seen.append(details[3]))
    return seen


@pytest.mark.parametrize("url", ["postgresql", "mariadb"], indirect=True)
async def test_groups_at_their_cap_cost_a_fetch_no_statement_each(url, opened):
    engine = async_engine(url)
    bench = await opened(engine)
    await bench.store.insert([bench.job(**of(str(n % 100))) for n in range(200)])
    await bench.store.cap_groups("q", 1, OPERATOR)
    assert len(await bench.fetch(200)) == 100
    await bench.insert(bench.job(**of("a")), bench.job(**of("b")), bench.job())
    statements = statements_of(engine)
    assert groups_of(await bench.fetch(5)) == {"a": 1, "b": 1, None: 1}
    assert 0 < len(statements) < 40
    await bench.store.close()
    await engine.dispose()


TENANT = "SET LOCAL search_path = tenant, public"


async def with_tenant(url, opened):
    await opened(url, schema="tenant")
    return await opened(url)


@on_postgresql
@pytest.mark.parametrize("is_open", [False, True])
async def test_a_caller_on_the_schema_of_a_tenant_writes_the_tables_of_the_workers(url, opened, is_open):
    bench, engine = await with_tenant(url, opened), async_engine(url)
    store, job = job_store(engine, bench.clock), bench.job()
    if is_open:
        await store.open()
    async with engine.begin() as connection:
        await connection.exec_driver_sql(TENANT)
        await store.insert_in(connection, [job])
        assert await store.signal_in(connection, Signal(job_id=job.id, name="go", value=as_entry(1)))
    assert set(await bench.store.steps(job.id)) == {"acemq.signal go\n1", "acemq.receipt go\n1"}
    run = await bench.run_one()
    async with engine.begin() as connection:
        await connection.exec_driver_sql(TENANT)
        assert await store.finish_in(connection, Succeed(job=run))
    assert await bench.state(job.id) == "succeeded"
    await store.close()
    await engine.dispose()


@on_postgresql
async def test_a_store_that_was_never_open_asks_a_new_connection_for_its_schema(url, opened):
    bench, engine = await with_tenant(url, opened), sync_engine(url, poolclass=sa.NullPool)
    store = job_store(engine, bench.clock)

    def enqueue(*statements):
        with engine.begin() as connection:
            for statement in statements:
                connection.exec_driver_sql(statement)
            return store.insert_in_sync(connection, [bench.job()])[0].id

    assert [enqueue(TENANT), enqueue()] == await bench.fetch_ids(5)


@pytest.mark.parametrize("url", ["mariadb"], indirect=True)
async def test_a_caller_that_uses_another_database_writes_the_tables_of_the_workers(url, opened):
    bench, engine = await opened(url), sync_engine(url, poolclass=sa.NullPool)
    with engine.begin() as connection:
        connection.exec_driver_sql("USE information_schema")
        (stored,) = job_store(engine, bench.clock).insert_in_sync(connection, [bench.job()])
    assert await bench.fetch_ids() == [stored.id]
