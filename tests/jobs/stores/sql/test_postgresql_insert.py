"""The statement that stores jobs on PostgreSQL: it equals the general step, also beside open transactions."""

import asyncio
from datetime import timedelta
from enum import Enum

import asyncpg
import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import create_async_engine

from acemq.errors import StoreUnavailableError
from acemq.jobs.stores.changes import ANY_QUEUE
from acemq.jobs.stores.sql.notifications import channel_of
from acemq.jobs.stores.sql.postgresql import FastSteps
from acemq.jobs.stores.sql.tables import shared_tables
from acemq.jobs.values import GROUP_HEADER, Dedupe, Inserted, Snooze, Succeed, Until
from acemq.testing.conformance.jobs.bench import HOUR, SECOND
from tests.jobs.databases import changed, execute
from tests.support.tiers import full_after
from tests.support.waiting import until

ODD = ' {a, "b"} \\ é :x %s'
OPTIONS = {
    "lock": {"lock": ODD},
    "key": {"dedupe": Dedupe(ODD, Until.DONE)},
    "group": {"headers": {GROUP_HEADER: ODD}},
    "tags": {"tags": (ODD, "NULL", ODD)},
    "all": {"lock": "l", "dedupe": Dedupe("k", HOUR), "headers": {GROUP_HEADER: "g"}, "tags": ("t",), "delay": HOUR},
    "debounce": {"dedupe": Dedupe("d", Until.STARTED, replace=True)},
}
WAITS = """SELECT count(*) FROM pg_stat_activity
WHERE datname = current_database() AND wait_event = 'transactionid' AND query_start < now() - interval '0.2 s'"""


@pytest.fixture(params=full_after(1, ["asyncpg", "psycopg"]))
def url(request, postgres_url):
    return changed(postgres_url, drivername=f"postgresql+{request.param}")


@pytest.fixture
async def engine(url):
    yield (engine := create_async_engine(url))
    await engine.dispose()


@pytest.fixture
def sent(engine):
    statements = []
    sa.event.listen(engine.sync_engine, "before_cursor_execute", lambda *call: statements.append(call[2]))
    return statements


@pytest.fixture
async def heard(postgres_url):
    """Returns the queues that were announced since its last call."""
    queues, channel = asyncio.Queue(), channel_of(shared_tables("postgresql", "acemq_", None))
    listener = await asyncpg.connect(postgres_url)
    await listener.add_listener(channel, lambda *notification: queues.put_nowait(notification[-1]))

    async def heard():
        await listener.execute(f"NOTIFY {channel}, 'the end'")
        found = []
        while (queue := await queues.get()) != "the end":
            found.append(queue)
        return found

    yield heard
    await listener.close()


async def take_rows(engine):
    """Return what the tables hold, and empty them."""
    found = {}
    async with engine.begin() as connection:
        for name in ("jobs", "job_dedupe_keys", "job_tags", "job_locks", "job_followups", "job_subqueues"):
            rows = await connection.scalars(sa.text(f"DELETE FROM acemq_{name} t RETURNING to_jsonb(t) - 'nonce'"))
            found[name] = sorted(map(str, rows))
    return found


@pytest.mark.parametrize("is_callers", [False, True])
async def test_it_writes_the_rows_of_the_general_step(url, engine, opened, monkeypatch, is_callers):
    bench = await opened(url)
    batches = [[bench.job(payload=ODD, **options)] for options in OPTIONS.values()]
    keyless = [options for options in OPTIONS.values() if "dedupe" not in options]
    batches.append([bench.job(queue=queue, **options) for queue in "qr" for options in ({}, *keyless, *keyless)])
    batches.append([bench.job(), bench.job(queue="s", headers={GROUP_HEADER: "g"}), bench.job(queue="t")])
    batches.append([bench.job(queue="u")] * 2)

    async def store_all():
        answers = []
        for jobs in batches:
            async with engine.begin() as connection:
                answers += await (bench.store.insert_in(connection, jobs) if is_callers else bench.store.insert(jobs))
        return answers, await take_rows(engine)

    at_once = await store_all()
    monkeypatch.setattr("acemq.jobs.stores.sql.postgresql_insert.JobBatch.of", lambda jobs, now: None)
    assert at_once == await store_all()


class OrderId(str):
    __slots__ = ()


Region = Enum("Region", {"NORTH": "north"}, type=str)


@pytest.mark.parametrize("is_callers", [False, True])
@pytest.mark.parametrize(("text", "stored"), [(OrderId("o-1"), "o-1"), (Region.NORTH, "north")])
async def test_a_subclass_of_str_is_stored_as_its_text(url, engine, opened, is_callers, text, stored):
    bench = await opened(url)
    jobs = [bench.job(queue=text, lock=text, dedupe=Dedupe(text, Until.DONE), tags=(text,))]
    async with engine.begin() as connection:
        await (bench.store.insert_in(connection, jobs) if is_callers else bench.store.insert(jobs))
    for column in ("queue", "lock_key", "dedupe_key", "tag"):
        assert execute(url, f"SELECT {column} FROM acemq_jobs, acemq_job_tags") == [stored]


async def test_an_ordinary_job_or_its_duplicate_adds_one_statement_to_a_transaction(url, engine, sent, opened):
    bench = await opened(url)
    async with engine.begin() as connection:
        await bench.store.insert_in(connection, [bench.job()])
        sent.clear()
        jobs = {name: bench.job(**options) for name, options in OPTIONS.items()}
        for job in jobs.values():
            assert await bench.store.insert_in(connection, [job]) == [Inserted(job.id)]
        for name in ("key", "all"):
            answer = await bench.store.insert_in(connection, [bench.job(**OPTIONS[name])])
            assert answer == [Inserted(jobs[name].id, was_new=False)]
    assert len(sent) == len(jobs) + 2


async def test_the_planner_expects_too_little_work_to_compile_the_statement(url, engine, opened):
    """A caller's transaction has PostgreSQL's default of `jit_above_cost`, which is 100,000."""
    bench, calls = await opened(url), []
    async with engine.begin() as connection:
        await bench.store.insert_in(connection, [bench.job()])
        sa.event.listen(connection.sync_connection, "before_cursor_execute", lambda *call: calls.append(call[2:4]))
        for options in OPTIONS.values():
            await bench.store.insert_in(connection, [bench.job(**options)])
            statement, values = calls[-1]
            plan = (await connection.exec_driver_sql(f"EXPLAIN (FORMAT JSON) {statement}", values)).scalar_one()
            assert plan[0]["Plan"]["Total Cost"] < 10_000


async def test_a_key_that_has_expired_is_taken_over_and_then_found_in_one_statement(url, engine, sent, opened):
    bench = await opened(url)
    first, second, third = (bench.job(dedupe=Dedupe("k", HOUR)) for _ in range(3))
    await bench.store.insert([first])
    await bench.forward(HOUR)
    async with engine.begin() as connection:
        assert await bench.store.insert_in(connection, [second]) == [Inserted(second.id)]
    sent.clear()
    async with engine.begin() as connection:
        assert await bench.store.insert_in(connection, [third]) == [Inserted(second.id, was_new=False)]
    assert len(sent) == 1


@pytest.mark.parametrize("commits", [False, True])
@pytest.mark.parametrize("is_callers", [False, True])
async def test_a_duplicate_waits_for_the_open_transaction_of_its_key_and_holds_up_no_other_job(
    url, engine, opened, commits, is_callers
):
    bench = await opened(url)
    first, second = (bench.job(dedupe=Dedupe("k", Until.DONE), tags=("t",)) for _ in range(2))
    async with engine.connect() as one, engine.connect() as other:
        await one.begin()
        await other.begin()
        await bench.store.insert_in(one, [first])
        call = bench.store.insert_in(other, [second]) if is_callers else bench.store.insert([second])
        waiting = asyncio.create_task(call)
        await until(lambda: execute(url, WAITS) == [1])
        for job in (bench.job(), bench.job(dedupe=Dedupe("another", Until.DONE))):
            assert await bench.store.insert([job]) == [Inserted(job.id)]
        assert not waiting.done()
        await (one.commit() if commits else one.rollback())
        owner = first if commits else second
        assert await waiting == [Inserted(owner.id, was_new=not commits)]
        await other.commit()
    assert execute(url, "SELECT id FROM acemq_jobs WHERE dedupe_key = 'k'") == [owner.id]
    assert execute(url, "SELECT job_id FROM acemq_job_tags") == [owner.id]


async def test_a_duplicate_names_the_job_that_has_taken_the_key_during_its_wait(url, engine, opened):
    bench = await opened(url)
    first, second, third = (bench.job(dedupe=Dedupe("k", Until.DONE)) for _ in range(3))
    await bench.store.insert([first])
    run = await bench.run_one()
    async with engine.begin() as other:
        async with engine.begin() as one:
            assert await bench.store.finish_in(one, Succeed(job=run))
            await bench.store.insert_in(one, [second])
            waiting = asyncio.create_task(bench.store.insert_in(other, [third]))
            await until(lambda: execute(url, WAITS) == [1])
        assert await waiting == [Inserted(second.id, was_new=False)]


async def test_a_late_statement_takes_no_key_for_a_job_that_has_ended(url, opened):
    bench = await opened(url)
    job = bench.job(dedupe=Dedupe("k", Until.DONE))
    await bench.store.insert([job])
    await bench.succeed(await bench.run_one())
    assert await bench.store._runner.fast.insert(None, [job]) is None
    assert await bench.store.key_holder(job.task, "k") is None


async def test_a_job_is_stored_although_its_lock_cannot_be_passed_on(url, opened, monkeypatch):
    async def fail(self, now):
        raise StoreUnavailableError("the connection is lost")

    monkeypatch.setattr(FastSteps, "pass_on_new_locks", fail)
    bench = await opened(url)
    job = bench.job(lock="a")
    assert await bench.store.insert([job]) == [Inserted(job.id)]
    assert await bench.fetch_ids() == [job.id]


async def test_a_duplicate_wakes_no_worker(url, engine, opened, heard):
    bench = await opened(url)
    await bench.store.insert([bench.job(**OPTIONS["key"])])
    assert await heard() == ["q"]
    await bench.store.insert([bench.job(**OPTIONS["key"])])
    async with engine.begin() as connection:
        await bench.store.insert_in(connection, [bench.job(**OPTIONS["key"])])
    assert await heard() == []


async def test_the_end_of_a_job_with_a_lock_in_a_transaction_wakes_only_its_own_worker(url, engine, opened, heard):
    bench = await opened(url)
    _, second = await bench.add(2, lock="a")
    done = Succeed(job=await bench.run_one(), ends_run=True)
    await heard()
    async with engine.begin() as connection:
        assert await bench.store.finish_in(connection, done)
    assert await heard() == []
    changes = bench.store._notifications.changes
    before = changes.latest
    await bench.store.settle([done])
    assert changes.latest > before
    assert await bench.fetch_ids() == [second]


async def test_the_end_of_a_job_with_a_lock_wakes_all_workers_if_its_handler_may_go_on(url, engine, opened, heard):
    bench = await opened(url)
    await bench.add(2, lock="a")
    done = Succeed(job=await bench.run_one())
    await heard()
    async with engine.begin() as connection:
        assert await bench.store.finish_in(connection, done)
    assert await heard() == [ANY_QUEUE]


async def test_only_a_short_suspension_is_announced(url, opened, heard):
    bench = await opened(url)
    await bench.add(3)
    runs = await bench.run(3)
    await heard()
    for run, delay, expected in zip(runs, (HOUR, SECOND, timedelta()), ([], ["q"], ["q"]), strict=True):
        assert await bench.store.settle([Snooze(job=run, delay=delay, suspends=True)]) == [True]
        assert await heard() == expected
