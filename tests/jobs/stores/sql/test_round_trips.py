"""A call of the store with a batch takes few round trips, and as many for many jobs as for a few."""

import asyncio
from contextlib import closing, suppress
from datetime import timedelta
from functools import partial

import pytest
import sqlalchemy as sa

from acemq.jobs.values import (
    Bury,
    CompletedKey,
    DeadReason,
    Dedupe,
    EncodedResult,
    FailureText,
    KeptResult,
    Place,
    Progress,
    Requeue,
    Retention,
    Retry,
    Snooze,
    Succeed,
    Until,
)
from acemq.testing.conformance.jobs.bench import HOUR, OPERATOR, SECOND
from tests.jobs.databases import changed

FEW, MANY = 2, 30


@pytest.fixture
async def counted(cluster_url):
    """The URL of a database, and a list that grows with each round trip. A file has statements instead."""
    trips, url = [], sa.make_url(cluster_url)
    if url.get_backend_name() == "sqlite":

        def note(*statement):
            trips.append(None)

        sa.event.listen(sa.Engine, "before_cursor_execute", note)
        yield cluster_url, trips
        sa.event.remove(sa.Engine, "before_cursor_execute", note)
        return

    async def forward(from_client, to_client):
        from_server, to_server = await asyncio.open_connection(url.host, url.port)
        last = None

        async def copy(source, sink):
            nonlocal last
            with closing(sink), suppress(OSError):
                while data := await source.read(1 << 20):
                    if source is from_client and last is from_server:
                        trips.append(None)
                    last = source
                    sink.write(data)

        with suppress(asyncio.CancelledError):  # by the end of the test
            await asyncio.gather(copy(from_client, to_server), copy(from_server, to_client))

    server = await asyncio.start_server(forward, "127.0.0.1", 0)
    yield changed(cluster_url, host="127.0.0.1", port=server.sockets[0].getsockname()[1]), trips
    server.close()


async def trips_of_each_call(bench, trips, size, name):
    store, used = bench.store, {}

    async def count(step, call):
        before, result = len(trips), await call
        used[step] = len(trips) - before
        return result

    def keyed(until):
        return [
            bench.job(dedupe=Dedupe(f"{name} {until} {n}", until), lock=f"{name} {n}", tags=("t",)) for n in range(size)
        ]

    def failure(run):
        return FailureText(error_type="OSError", text=run.id, traceback="", fault="f")

    parents = keyed(Until.DONE)
    ids = [job.id for job in parents]
    assert all(each.was_new for each in await count("new keys", store.insert(parents)))
    assert [each.id for each in await count("held keys", store.insert(keyed(Until.DONE)))] == ids
    children = [bench.job(after=(id,), dedupe=Dedupe(id, Until.STARTED)) for id in ids]
    await count("dependencies", store.insert(children))
    fetched = await count("fetch", bench.fetch(size))
    assert all(await count("release", store.release([each.job for each in fetched])))
    runs = await count("start", bench.run(size))
    await count("progress", bench.heartbeat(*runs, progress={run: Progress(1, run.id) for run in runs}))
    failed = [Retry(job=run, delay=SECOND, reason=DeadReason.TRANSIENT, failure=failure(run)) for run in runs]
    assert all(await count("retry", store.settle(failed)))
    await bench.forward(SECOND)
    buried = [Bury(job=run, reason=DeadReason.FATAL, failure=failure(run)) for run in await bench.run(size)]
    assert all(await count("bury", store.settle(buried)))
    assert [(await store.get(id)).last_error for id in ids] == ids
    assert (await count("requeue", store.requeue(ids, Requeue(per_second=100), OPERATOR))).affected == size
    await bench.forward(SECOND)
    done = [Succeed(job=run, completed=CompletedKey(run.id, HOUR)) for run in await bench.run(size)]
    assert all(await count("succeed", store.settle(done)))
    await count("results", store.results(ids))
    await count("start with keys", bench.run(size))
    await bench.forward(HOUR)
    assert (await count("recover", store.recover(size))).zombie == size
    assert (await count("purge", store.purge(Place.DEAD, [job.id for job in children], OPERATOR))).affected == size
    await count("retention", store.purge_expired(Retention(done=SECOND), 1_000))
    return used


@pytest.mark.full
async def test_round_trips_do_not_grow_with_the_batch(counted, opened):
    url, trips = counted
    bench = await opened(url)
    few, many = [await trips_of_each_call(bench, trips, size, size) for size in (FEW, MANY)]
    # A driver prepares each new statement in a round trip of its own.
    assert {name: (few[name], many[name]) for name in few if many[name] > few[name] + (MANY - FEW) / 2} == {}


@pytest.mark.full
async def test_later_calls_add_nothing_to_the_engines_cache_of_statements(cluster_url, opened):
    """A value in the text of a statement would push the program's own statements out of that cache."""
    bench, compiled = await opened(cluster_url), []

    def note(connection, cursor, statement, parameters, context, executemany):
        if context.cache_hit is context.dialect.CACHE_MISS:
            compiled.append(statement)

    for run in ("first", "second"):
        await trips_of_each_call(bench, [], FEW, run)
    sa.event.listen(sa.Engine, "before_cursor_execute", note)
    try:
        await trips_of_each_call(bench, [], FEW, "third")
    finally:
        sa.event.remove(sa.Engine, "before_cursor_execute", note)
    assert compiled == []


async def test_runs_of_sagas_share_the_read_of_their_attempts(counted, opened):
    url, trips = counted
    bench = await opened(url)
    await bench.add(MANY)
    failed, *others = runs = await bench.run(MANY)
    await bench.fail(failed)
    before = len(trips)
    found = await asyncio.gather(*(bench.store.attempts(run.id) for run in runs))
    assert len(trips) - before < MANY / 2
    assert [[each.fence for each in attempts] for attempts in found] == [[failed.fence], *([] for _ in others)]


async def test_the_watches_of_one_workflow_share_their_reads(counted, opened):
    url, trips = counted
    bench = await opened(url)
    children = await bench.add(3)
    (wake,) = await bench.add(after=tuple(children), after_end=True)

    async def read():
        return await bench.store.count_dependencies(wake), sorted(await bench.store.statuses(children))

    before = len(trips)
    assert await asyncio.gather(*(read() for _ in range(MANY))) == [((3, 0), children)] * MANY
    assert len(trips) - before < MANY


@pytest.mark.parametrize("name", ["state_of_job", "get", "results"])
async def test_callers_that_wait_for_jobs_share_their_reads(counted, opened, name):
    url, trips = counted
    bench = await opened(url)
    ids = [*await bench.add(2 * MANY), "unknown"]
    dead, _running, *done = await bench.run(MANY)
    await bench.bury(dead)
    await bench.settle(
        *(Succeed(job=run, result=KeptResult(EncodedResult(f'"{run.id}"', "text/json"), HOUR)) for run in done)
    )

    def read(job_id):
        return getattr(bench.store, name)([job_id] if name == "results" else job_id)

    alone = [await read(job_id) for job_id in ids]
    assert len([*filter(None, alone)]) == (len(done) if name == "results" else 2 * MANY)
    before = len(trips)
    assert await asyncio.gather(*map(read, ids)) == alone
    assert len(trips) - before < MANY


@pytest.mark.parametrize("cluster_url", ["postgresql"], indirect=True)
async def test_a_step_is_recorded_in_one_round_trip_also_after_a_failure(counted, opened):
    url, trips = counted
    bench, result = await opened(url), EncodedResult("null", "application/json")
    await bench.add()
    failed = await bench.run_one()
    assert await bench.store.record_step(failed, "first", result)
    await bench.fail(failed)
    await bench.forward(HOUR)
    run = await bench.run_one()
    assert (await bench.get(run)).attempt == 2
    before = len(trips)
    assert await bench.store.record_step(run, "second", result)
    assert len(trips) - before == 1
    assert (await bench.get(run)).attempt == 1
    both = bench.store.record_step(failed, "stale", result), bench.store.record_step(run, "third", result)
    assert await asyncio.gather(*both) == [False, True]
    assert set(await bench.store.steps(run.id)) == {"first", "second", "third"}


@pytest.mark.parametrize("cluster_url", ["postgresql"], indirect=True)
@pytest.mark.parametrize("driver", ["postgresql+asyncpg", "postgresql+psycopg"])
async def test_a_plain_read_takes_one_round_trip(counted, opened, driver):
    url, trips = counted
    bench = await opened(changed(url, drivername=driver), clock=None)
    store, (job,) = bench.store, await bench.add()
    for read in (store.now, partial(store.state_of_job, job), partial(store.results, [job])):
        for _ in range(8):  # psycopg prepares a statement at its sixth use.
            before = len(trips)
            await read()
        assert len(trips) - before == 1


async def test_old_attempts_are_looked_for_only_when_a_job_has_too_many(cluster_url, opened, monkeypatch):
    monkeypatch.setattr("acemq.jobs.stores.sql.ending.ATTEMPTS_KEPT", 2)
    bench, searches, counts = await opened(cluster_url, clock=None), [], []

    def note(connection, cursor, statement, *rest):
        if "row_number() OVER" in statement and "job_attempts" in statement:
            searches.append(statement)

    await bench.add()
    sa.event.listen(sa.Engine, "before_cursor_execute", note)
    try:
        for _ in range(4):
            run = await bench.run_one()
            assert await bench.store.settle([Snooze(job=run, delay=timedelta())]) == [True]
            counts.append((len(searches), len(await bench.store.attempts(run.id))))
    finally:
        sa.event.remove(sa.Engine, "before_cursor_execute", note)
    assert counts == [(0, 1), (0, 2), (1, 2), (2, 2)]


async def trips_of_one_job(bench, trips, name):
    store, used = bench.store, {}

    async def count(step, call):
        before, result = len(trips), await call
        used[step] = len(trips) - before
        return result

    await count("insert", store.insert([bench.job()]))
    await count("dedupe", store.insert([bench.job(dedupe=Dedupe(name, Until.DONE))]))
    await count("lock", store.insert([bench.job(lock=name)]))
    fetched = await count("fetch", bench.fetch(3))
    runs = [each.job for each in fetched]
    assert await count("start", bench.start(*runs)) == [True] * 3
    assert not await count("idle", bench.fetch())
    result = KeptResult(EncodedResult("1", "application/json"), HOUR)
    assert all(await count("result", store.settle([Succeed(job=runs[0], result=result)])))
    await bench.succeed(*runs[1:])
    assert await count("get", store.get(runs[0].id))
    return used


@pytest.mark.ci
@pytest.mark.parametrize(
    ("cluster_url", "expected"),
    [
        ("postgresql", {"dedupe": 1, "lock": 2, "result": 1, "get": 1}),
        ("mariadb", {"insert": 4, "dedupe": 5, "lock": 8, "fetch": 5, "start": 5, "idle": 3, "result": 6, "get": 3}),
    ],
    indirect=["cluster_url"],
)
async def test_the_round_trips_of_a_single_job(counted, opened, expected):
    """On MariaDB, the read drops the idle limit and the insert sets it again. MySQL needs both for each write."""
    url, trips = counted
    if url.startswith("mysql"):
        pytest.skip("MySQL has no limit that spares an idle session")
    bench = await opened(url, clock=None)
    *_, used = [await trips_of_one_job(bench, trips, name) for name in "abc"]
    assert {step: used[step] for step in expected} == expected


@pytest.mark.ci
@pytest.mark.parametrize("cluster_url", ["postgresql"], indirect=True)
async def test_the_end_of_a_run_causes_a_fetch_only_if_a_job_may_be_held_back(cluster_url, opened):
    bench = await opened(cluster_url)
    changes = bench.store._notifications.changes

    async def end_wakes(run):
        assert not await bench.fetch()
        before = changes.latest
        await bench.succeed(run)
        return changes.latest > before

    await bench.add()
    assert not await end_wakes(await bench.run_one())
    await bench.store.cap("q", 1, 1, OPERATOR)
    await bench.add(2)
    assert await end_wakes(await bench.run_one())
    assert not await end_wakes(await bench.run_one())
    for _ in range(2):
        await bench.store.insert([bench.job(lock="a")])
    await bench.store.cap("q", None, 2, OPERATOR)
    for _ in range(2):
        assert await end_wakes(await bench.run_one())


@pytest.mark.parametrize("cluster_url", ["postgresql"], indirect=True)
@pytest.mark.parametrize(
    ("driver", "listen"), [("postgresql+asyncpg", True), ("postgresql+psycopg", True), ("postgresql", False)]
)
async def test_a_plain_job_is_stored_fetched_started_and_ended_in_one_round_trip_each(counted, opened, driver, listen):
    url, trips = counted
    bench = await opened(changed(url, drivername=driver), listen=listen)
    for _ in range(8):  # psycopg prepares a statement at its sixth use.
        before = len(trips)
        await bench.store.insert([bench.job()])
        await bench.succeed(await bench.run_one())
    assert len(trips) - before == 4
