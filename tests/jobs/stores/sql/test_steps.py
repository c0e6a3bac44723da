"""The frequent steps of the job store on a server: what they read, and whom they wait for."""

import asyncio
from datetime import UTC, datetime, timedelta

import asyncpg
import pytest
import sqlalchemy as sa

from acemq import DbJobStore, MovableClock
from acemq._drivers.sql import lock_waits
from acemq.jobs.stores.sql import duplicates
from acemq.jobs.values import (
    Actor,
    Bury,
    CompletedKey,
    DeadReason,
    Dedupe,
    Inserted,
    JobFetchRequest,
    NewJob,
    Start,
    Succeed,
    Until,
)
from tests.jobs.databases import async_engine, changed, execute, new_database
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT_SECONDS, until, until_async

LEASE = timedelta(minutes=10)
on_postgresql = pytest.mark.parametrize("url", full_after(1, ["postgresql", "postgresql+psycopg"]), indirect=True)


@pytest.fixture(params=["postgresql", "mariadb"])
def url(request):
    url = new_database(request, request.param.partition("+")[0])
    return url if request.param == "mariadb" else changed(url, drivername=request.param)  # MySQL may stand in.


@pytest.fixture
async def store(url):
    store = DbJobStore(url, create_schema=True)
    await store.open()
    yield store
    await store.close()


def job(id, task="a", **options):
    return NewJob(id=str(id), task=task, queue="q", payload="{}", **options)


def transaction(url, **options):
    return async_engine(url, poolclass=sa.NullPool, **options).begin()


async def work_off(store, most):
    request = JobFetchRequest(fetch_id="f", worker="w", queues=("q",), tasks=frozenset("ab"), most=most, lease=LEASE)
    runs = [each.job for each in (await store.fetch(request)).jobs]
    terms = {"lease": LEASE, "max_attempts": 1, "max_age": None, "retry_after_crash": False}
    assert all(await store.start([Start(job=run, **terms) for run in runs]))
    assert all(await store.settle([Succeed(job=run) for run in runs]))
    return [run.id for run in runs]


@pytest.mark.full
async def test_first_job_of_a_task_in_an_open_transaction_delays_no_other(store, url):
    async with transaction(url) as within:
        await store.insert_in(within, [job(1)])
        await store.insert([job(2), job(3)])
        assert await work_off(store, 1) == ["2"]
    assert [(view.name, view.pending) for view in await store.queues()] == [("q", 2)]
    assert sorted(await work_off(store, 5) + await work_off(store, 5)) == ["1", "3"]


@pytest.mark.full
async def test_insert_that_waits_for_a_dedupe_key_delays_no_other(store, url):
    key = Dedupe("k", Until.DONE)
    async with transaction(url) as within:
        await store.insert_in(within, [job(1, dedupe=key)])
        waiting = asyncio.create_task(store.insert([job(2, dedupe=key)]))
        await asyncio.create_task(store.insert([job(3)]))
    assert [(each.id, each.was_new) for each in await waiting] == [("1", False)]


@pytest.mark.full
async def test_locked_job_does_not_hide_those_of_other_tasks(store, url):
    await store.insert([job(1, "a"), job(2, "b")])
    async with transaction(url) as within:
        await within.exec_driver_sql("SELECT id FROM acemq_jobs WHERE id = '1' FOR UPDATE")
        assert await work_off(store, 1) == ["2"]


@on_postgresql
async def test_of_inserts_that_share_a_commit_only_the_refused_one_fails(store):
    await store.insert([job(2)])
    results = await asyncio.gather(*(store.insert([job(id)]) for id in (1, 2, 3)), return_exceptions=True)
    assert [isinstance(each, Exception) for each in results] == [False, True, False]


@pytest.mark.full
@on_postgresql
async def test_time_before_1970_means_now(store):
    await store.insert([job(1, run_at=datetime(1960, 1, 1, tzinfo=UTC))])
    assert await work_off(store, 1) == ["1"]


@pytest.mark.full
@on_postgresql
async def test_job_that_commits_late_is_fetched_while_the_backlog_lasts(store, url):
    numbers = iter(range(1_000_000))

    async def late_one_is_next():
        await store.insert([job(next(numbers))])
        return await work_off(store, 1) == ["late"]

    async with transaction(url) as within:
        await store.insert_in(within, [job("late")])
        assert not await late_one_is_next()
    await until_async(late_one_is_next)


@pytest.mark.full
@on_postgresql
async def test_burst_into_empty_tables_beside_an_old_snapshot_is_not_read_again_and_again(store, url, monkeypatch):
    monkeypatch.setattr("acemq.jobs.stores.sql.postgresql_fetch.BOOKMARK_SECONDS", 600)
    async with transaction(url, isolation_level="AUTOCOMMIT") as connection:
        await connection.exec_driver_sql("VACUUM ANALYZE")
    for number in range(10):
        await store.insert([job(f"early {number}")])
        await work_off(store, 2)
    async with transaction(url, isolation_level="REPEATABLE READ") as old:
        await old.exec_driver_sql("SELECT 1")
        await store.insert([job(f"{number:04}", "ab"[number % 2]) for number in range(2_000)])
        assert [id for _ in range(100) for id in await work_off(store, 20)] == [f"{n:04}" for n in range(2_000)]
    await store.close()

    def counted(column, view="tables"):
        return execute(url, f"SELECT sum({column}) FROM pg_stat_user_{view} WHERE relname = 'acemq_jobs'")[0]

    await until(lambda: counted("n_tup_upd + n_tup_del") == 3 * 2_010)
    assert counted("seq_tup_read") + counted("idx_tup_read", "indexes") < 20 * 2_000


@pytest.mark.full
@on_postgresql
async def test_idle_fetches_beside_an_old_snapshot_skip_finished_jobs_and_still_find_a_late_one(
    store, url, monkeypatch
):
    monkeypatch.setattr("acemq.jobs.stores.sql.postgresql_fetch.SLOW_LOOK_SECONDS", 0)
    request = JobFetchRequest(fetch_id="f", worker="w", queues=("q",), tasks=frozenset("a"), most=5, lease=LEASE)
    await store.insert([job(1, delay=LEASE)])

    async def skips_old_entries():
        found = await store.fetch(request)
        return found.is_partial and found.next_due - found.now <= timedelta(seconds=1)

    async def finds_a_job():
        return bool((await store.fetch(request)).jobs)

    await until_async(skips_old_entries)
    execute(url, "UPDATE acemq_jobs SET due_at = 1")
    await until_async(finds_a_job)


@on_postgresql
async def test_fetch_that_loses_an_urgent_job_to_another_worker_does_not_skip_the_backlog(store, url, monkeypatch):
    monkeypatch.setattr("acemq.jobs.stores.sql.postgresql_fetch.SLOW_LOOK_SECONDS", -1)
    await store.insert([job("backlog")])
    execute(url, "UPDATE acemq_jobs SET due_at = 1")
    await store.insert([job("urgent", "b", priority=5)])
    async with transaction(url) as other_worker:
        await other_worker.exec_driver_sql("DELETE FROM acemq_jobs WHERE id = 'urgent'")
        request = JobFetchRequest(fetch_id="f", worker="w", queues=("q",), tasks=frozenset("ab"), most=1, lease=LEASE)
        (instead,) = (await store.fetch(request)).jobs
        await store.release([instead.job])
    await store.insert([job("idle", "b", priority=-5)])
    assert await work_off(store, 1) == ["backlog"]


@pytest.mark.full
@on_postgresql
@pytest.mark.parametrize("horizon_age", [3_600, 0])
async def test_late_commit_does_not_wait_for_the_end_of_a_long_floor(store, url, monkeypatch, horizon_age):
    monkeypatch.setattr("acemq.jobs.stores.sql.postgresql_fetch.SLOW_LOOK_SECONDS", -1)
    monkeypatch.setattr("acemq.jobs.stores.sql.postgresql_fetch._MAX_HORIZON_AGE_SECONDS", horizon_age)
    for name in ("SHORTEST_PAUSE_SECONDS", "LONGEST_PAUSE_SECONDS"):
        monkeypatch.setattr(f"acemq._drivers.sql.looks.{name}", 3_600)
    request = JobFetchRequest(fetch_id="f", worker="w", queues=("q",), tasks=frozenset("a"), most=5, lease=LEASE)
    await store.insert([job(1, delay=LEASE)])
    await work_off(store, 5)  # It has other tasks, and so a floor of its own.

    async def finds_a_job():
        return bool((await store.fetch(request)).jobs)

    async with transaction(url) as within:
        await store.insert_in(within, [job("late")])
        await asyncio.sleep(1.1)
        assert not await finds_a_job()
        found = await store.fetch(request)
        assert (found.next_due - found.now > timedelta(seconds=1)) == bool(horizon_age)
    await until_async(finds_a_job)


@pytest.mark.full
@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
async def test_first_try_of_an_insert_that_arrives_after_the_end_stores_nothing(store, url, monkeypatch):
    sent, fetch = [], asyncpg.Connection.fetch

    async def note(connection, *call):
        sent.append(call)
        return await fetch(connection, *call)

    with monkeypatch.context() as patch:
        patch.setattr(asyncpg.Connection, "fetch", note)
        await store.insert([job(1)])
    assert await work_off(store, 1) == ["1"]
    async with transaction(url, isolation_level="AUTOCOMMIT") as connection:
        await (await connection.get_raw_connection()).driver_connection.fetch(*sent[-1])
    assert await work_off(store, 1) == []


@pytest.mark.full
@on_postgresql
async def test_job_that_was_stored_twice_can_end_twice(store, url):
    await store.insert([job(1)])
    execute(url, "CREATE TABLE copy AS SELECT * FROM acemq_jobs")
    assert await work_off(store, 1) == ["1"]
    execute(url, "INSERT INTO acemq_jobs SELECT * FROM copy")
    assert await work_off(store, 1) == ["1"]
    assert execute(url, "SELECT id FROM acemq_jobs") == []


@pytest.mark.full
@on_postgresql
async def test_engine_that_sees_a_copy_of_the_tables_writes_those_of_the_workers(store, url):
    copy = DbJobStore(url, schema="copy")
    await copy.create()
    await copy.close()
    execute(url, "DELETE FROM copy.acemq_job_meta", "INSERT INTO copy.acemq_job_meta SELECT * FROM acemq_job_meta")
    async with transaction(url, connect_args={"server_settings": {"search_path": "copy"}}) as within:
        await store.insert_in(within, [job(1)])
    assert await work_off(store, 1) == ["1"]


@pytest.mark.full
async def test_second_address_of_the_database_is_accepted_before_the_store_is_open(store, url):
    unopened = DbJobStore(url)
    async with transaction(changed(url, host="127.1")) as within:
        await unopened.insert_in(within, [job(1)])
    await unopened.close()
    assert await work_off(store, 1) == ["1"]


@pytest.mark.full
async def test_victim_of_a_deadlock_gets_the_error_of_its_driver(store, url):
    both = asyncio.Barrier(2)

    async def enqueue(first, second):
        async with transaction(url) as within:
            await store.insert_in(within, [job(first * 2, dedupe=Dedupe(first, Until.DONE))])
            await both.wait()
            await store.insert_in(within, [job(first + second, dedupe=Dedupe(second, Until.DONE))])

    (error,) = filter(None, await asyncio.gather(enqueue("x", "y"), enqueue("y", "x"), return_exceptions=True))
    assert isinstance(error, sa.exc.DBAPIError)


@pytest.mark.full
@pytest.mark.parametrize("url", ["mariadb"], indirect=True)
async def test_job_is_finished_in_a_snapshot_from_before_it(url, opened):
    bench = await opened(url)
    async with transaction(url) as within:
        await within.exec_driver_sql("/*M!101108 SET innodb_snapshot_isolation = OFF */")
        await within.exec_driver_sql("SELECT * FROM acemq_jobs")
        await bench.add(dedupe=Dedupe("k", Until.DONE))
        assert await bench.store.finish_in(within, Succeed(job=await bench.run_one()))
    assert execute(url, "SELECT id FROM acemq_jobs UNION SELECT job_id FROM acemq_job_dedupe_keys") == []


@pytest.mark.full
@pytest.mark.parametrize("url", ["mariadb"], indirect=True)
async def test_completed_key_stays_out_of_the_log(url, opened, caplog):
    bench = await opened(url)
    await bench.add()
    run = await bench.run_one()
    await bench.store.claim((await bench.get(run)).task, "amy@example.org", run)
    assert await bench.store.settle([Succeed(job=run, completed=CompletedKey("amy@example.org", LEASE))]) == [True]
    assert "amy@" not in caplog.text


@pytest.mark.full
async def test_jobs_finished_on_one_connection_share_a_row_of_the_series(url, opened):
    bench = await opened(url)
    await bench.add(3)
    async with async_engine(url, poolclass=sa.NullPool).connect() as connection:
        for run in await bench.run(3):
            assert await bench.store.finish_in(connection, Succeed(job=run))
            await connection.commit()
    assert execute(url, "SELECT n FROM acemq_job_series") == [3]


async def starts_of_keyed_jobs(store, keys):
    await store.insert([job(key, dedupe=Dedupe(key, Until.STARTED)) for key in keys])
    request = JobFetchRequest(fetch_id="f", worker="w", queues=("q",), tasks=frozenset("a"), most=9, lease=LEASE)
    terms = {"lease": LEASE, "max_attempts": 1, "max_age": None, "retry_after_crash": False}
    return [Start(job=each.job, **terms) for each in (await store.fetch(request)).jobs]


async def is_duplicate(store, within, key):
    (inserted,) = await store.insert_in(within, [job(f"second-{key}", dedupe=Dedupe(key, Until.STARTED))])
    return not inserted.was_new


@pytest.mark.full
async def test_start_leaves_out_a_job_with_an_uncommitted_duplicate(store, url):
    starts = await starts_of_keyed_jobs(store, "abc")
    async with transaction(url) as within:
        assert await is_duplicate(store, within, "b")
        for _ in range(2):  # A start is safe to repeat.
            assert await store.start(starts) == [True, False, True]
        assert not await is_duplicate(store, within, "a")
    assert await store.start(starts) == [True] * 3


@on_postgresql
async def test_start_waits_for_one_key_if_all_its_jobs_have_uncommitted_duplicates(store, url, monkeypatch):
    monkeypatch.setattr(lock_waits, "WAIT_SECONDS", int(LIMIT_SECONDS))

    async def is_waiting():
        waits = "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()"
        async with transaction(url) as other:
            return await other.scalar(sa.text(waits))

    starts = await starts_of_keyed_jobs(store, "ab")
    async with transaction(url) as longer:
        assert await is_duplicate(store, longer, "b")
        async with transaction(url) as within:
            assert await is_duplicate(store, within, "a")
            starting = asyncio.create_task(store.start(starts))
            await until_async(is_waiting)
        assert await starting == [True, False]


@pytest.mark.full
@pytest.mark.parametrize("url", ["postgresql", "postgresql+psycopg", "mariadb"], indirect=True)
async def test_jobs_with_duplicates_in_a_long_transaction_give_way_and_cost_one_wait_in_five_seconds(url, monkeypatch):
    waits, lock, clock = [], duplicates.lock_briefly, MovableClock()
    monkeypatch.setattr(duplicates, "lock_briefly", lambda *given: waits.append(clock.now()) or lock(*given))
    store = DbJobStore(url, create_schema=True, clock=clock)

    async def start_two():
        request = JobFetchRequest(fetch_id="f", worker="w", queues=("q",), tasks=frozenset("a"), most=2, lease=LEASE)
        runs = [each.job for each in (await store.fetch(request)).jobs]
        terms = {"lease": LEASE, "max_attempts": 1, "max_age": None, "retry_after_crash": False}
        started = dict(zip(runs, await store.start([Start(job=run, **terms) for run in runs]), strict=True))
        await store.release([run for run in runs if not started[run]])
        return {run.id: is_started for run, is_started in started.items()}

    await store.open()
    try:
        await store.insert([*(job(key, dedupe=Dedupe(key, Until.STARTED)) for key in "abcd"), job("mail")])
        async with transaction(url) as within:
            assert all([await is_duplicate(store, within, key) for key in "abcd"])
            fetches = [await start_two() for _ in range(4)]
            assert fetches == [{"a": False, "b": False}, {"c": False, "d": False}, {"mail": True}, {}]
            assert len(waits) == 1
            await clock.advance(timedelta(seconds=5))
            assert (await start_two(), len(waits)) == ({"a": False, "b": False}, 2)
        await clock.advance(timedelta(seconds=2))
        assert await start_two() | await start_two() == dict.fromkeys("abcd", True)
    finally:
        await store.close()


@pytest.fixture
async def clocked(url):
    clock = MovableClock()
    store = DbJobStore(url, create_schema=True, clock=clock)
    await store.open()
    yield store, clock
    await store.close()


@pytest.mark.full
async def test_a_job_runs_although_long_transactions_with_its_key_follow_without_a_break(clocked, url):
    store, clock = clocked
    key = Dedupe("k", Until.STARTED)
    (start,) = await starts_of_keyed_jobs(store, "k")
    async with transaction(url) as within:
        assert await is_duplicate(store, within, "k")
        assert await store.start([start]) == [False]
        await store.release([start.job])
    async with transaction(url) as within:
        await store.insert_in(within, [job("next", dedupe=key, delay=LEASE), job("same", dedupe=key)])
    await clock.advance(timedelta(seconds=2))
    async with transaction(url) as within:
        (third,) = await store.insert_in(within, [job("third", dedupe=key)])
        assert await work_off(store, 5) == ["k"]
    assert (third.id, third.was_new) == ("next", False)
    await clock.advance(LEASE)
    assert await work_off(store, 5) == ["next"]


@pytest.mark.full
@pytest.mark.parametrize("reason", [DeadReason.EXPIRED, DeadReason.CANCELLED, DeadReason.DEPENDENCY])
async def test_a_worker_does_not_wait_to_end_a_job_with_an_uncommitted_duplicate(clocked, url, reason):
    store, clock = clocked
    request = JobFetchRequest(fetch_id="f", worker="w", queues=("q",), tasks=frozenset("a"), most=9, lease=LEASE)

    async def work():
        runs = [each.job for each in (await store.fetch(request)).jobs]
        await store.settle([Bury(job=run, reason=DeadReason.EXPIRED) for run in runs])

    await store.insert([job("parent")])
    after = ("parent",) if reason is DeadReason.DEPENDENCY else ()
    await store.insert([job("k", dedupe=Dedupe("k", Until.STARTED), after=after)])
    if reason is DeadReason.CANCELLED:  # The cancel of a fetched job is left to the next fetch.
        await store.fetch(request)
        async with transaction(url) as within:
            await within.run_sync(store.cancel_in_sync, "k", Actor(by="amy"), "")
    async with transaction(url) as within:
        assert await is_duplicate(store, within, "k")
        async with asyncio.timeout(LIMIT_SECONDS):
            await work()
        assert (await store.get("k")).reason is None
    await clock.advance(timedelta(seconds=2))
    await work()
    assert (await store.get("k")).reason is reason
    assert await store.insert([job("new", dedupe=Dedupe("k", Until.STARTED))]) == [Inserted("new", True)]


@pytest.mark.full
async def test_a_brief_wait_for_a_lock_leaves_the_limit_of_its_connection_as_it_was(url):
    is_postgresql = url.startswith("postgresql")
    name = "lock_timeout" if is_postgresql else "innodb_lock_wait_timeout"
    show = sa.text(f"SHOW {name}" if is_postgresql else f"SELECT @@{name}")
    async with transaction(url) as within:
        await within.exec_driver_sql(f"SET {name} = 7000")
        before = await within.scalar(show)
        assert await within.run_sync(lock_waits.lock_briefly, lambda: None)
        assert await within.scalar(show) == before
