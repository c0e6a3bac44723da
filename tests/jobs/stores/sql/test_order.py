"""Locks and dependencies in a database: beside open transactions, and against the store in memory."""

import asyncio
import os
import random

import pytest
import sqlalchemy as sa

from acemq import MemoryJobStore
from acemq.errors import JobRefusedError
from acemq.jobs.values import JobFilter, Place, Requeue, Retention, Succeed
from acemq.testing.conformance import JobStoreConformance
from acemq.testing.conformance.jobs.bench import OPERATOR, SECOND, Bench
from acemq.testing.conformance.jobs.dependencies import states
from acemq.testing.conformance.jobs.locks import work_off
from tests.jobs.cluster import SERVERS, on
from tests.jobs.databases import async_engine, execute
from tests.support.waiting import until_async

STEPS = int(os.environ.get("ACEMQ_ORDER_STEPS", "200"))


@pytest.fixture
async def bench(cluster_url, opened):
    """Each test ends all its jobs, which must leave no row behind."""
    yield await opened(cluster_url)
    for table in ("jobs", "job_locks", "job_waits", "job_followups"):
        assert execute(cluster_url, f"SELECT * FROM acemq_{table}") == [], table


@pytest.fixture
async def engine(cluster_url):
    yield (engine := async_engine(cluster_url))
    await engine.dispose()


async def waits_for_lock(url):
    waits = "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()"
    return await asyncio.to_thread(execute, url, waits)


async def end_first_job_with_lock(bench):
    """From now on, the store ends jobs with the statement that passes locks on."""
    await bench.add(lock="first")
    await work_off(bench)


@pytest.mark.full
@on("postgresql")
async def test_a_lock_is_passed_on_without_the_general_step(bench, monkeypatch):
    await end_first_job_with_lock(bench)
    ids = [await bench.add(lock="a") for _ in range(3)]
    monkeypatch.delattr("acemq.jobs.stores.sql.locks.pass_on")
    assert await work_off(bench) == ids


@pytest.mark.full
@on("postgresql")
async def test_jobs_with_a_lock_in_transactions_of_the_caller_need_no_general_step(bench, engine, monkeypatch):
    jobs = [bench.job(lock=key) for key in "aab"]
    for job in jobs:
        async with engine.begin() as caller:
            await bench.store.insert_in(caller, [job])
    monkeypatch.delattr("acemq.jobs.stores.sql.fetching.fetch")
    statements = []
    sa.event.listen(engine.sync_engine, "before_cursor_execute", lambda *call: statements.append(call[2]))

    for due in ([jobs[0], jobs[2]], [jobs[1]], []):
        runs = await bench.run(9)
        assert [run.id for run in runs] == [job.id for job in due]
        for run in runs:
            statements.clear()
            async with engine.begin() as caller:
                assert await bench.store.finish_in(caller, Succeed(job=run))
            assert len([each for each in statements if "pg_notify" not in each]) == 1


@pytest.mark.full
@on("postgresql")
@pytest.mark.parametrize("held", ["acemq_jobs", "acemq_job_locks"])
async def test_a_fetch_that_meets_a_locked_row_strands_no_job(bench, engine, cluster_url, held):
    await bench.add(lock="a")
    run = await bench.run_one()
    async with engine.begin() as caller:
        await bench.store.insert_in(caller, [second := bench.job(lock="a")])
        assert await bench.store.finish_in(caller, Succeed(job=run))

    async def has_met_the_row():
        return fetching.done() or await waits_for_lock(cluster_url)

    async with engine.begin() as other:
        await other.exec_driver_sql(f"SELECT 1 FROM {held} FOR UPDATE")
        fetching = asyncio.create_task(bench.run(9))
        await until_async(has_met_the_row)
    (run,) = await fetching or await bench.run(9)
    assert run.id == second.id
    await bench.succeed(run)
    assert await bench.fetch(9) == []


@pytest.mark.full
@on("postgresql")
async def test_an_end_misses_no_job_whose_followup_was_handled_after_its_snapshot(bench, engine, cluster_url):
    await end_first_job_with_lock(bench)
    await bench.add(lock="a")
    run = await bench.run_one()
    async with engine.begin() as other:
        await other.exec_driver_sql("SELECT id FROM acemq_jobs FOR UPDATE")
        ending = asyncio.create_task(bench.succeed(run))
        await until_async(lambda: waits_for_lock(cluster_url))
        async with engine.begin() as caller:
            await bench.store.insert_in(caller, [late := bench.job(lock="a")])
        assert await bench.fetch(9) == []
    await ending
    assert await work_off(bench) == [[late.id]]


@pytest.mark.full
@on("postgresql")
async def test_workers_that_pass_locks_on_at_once_keep_their_order(bench, engine, cluster_url, opened):
    async def produce(key):
        for _ in range(STEPS // 8):
            sent[key].append(job := bench.job(lock=key))
            async with engine.begin() as caller:
                await bench.store.insert_in(caller, [job])

    async def work(worker, dice):
        while True:
            is_last = producing.done()
            for run in (runs := await worker.run(2)):
                key = next(key for key, jobs in sent.items() if run.id in [job.id for job in jobs])
                assert sent[key][len(ended[key])].id == run.id
                async with engine.begin() as caller:
                    is_finished = dice.random() < 0.7 and await worker.store.finish_in(caller, Succeed(job=run))
                    ended[key].append(run.id)
                if not is_finished:
                    await worker.succeed(run)
            if is_last and not runs:
                return

    sent, ended = {key: [] for key in "abc"}, {key: [] for key in "abc"}
    workers = [await opened(cluster_url) for _ in range(3)]
    producing = asyncio.gather(*map(produce, sent))
    await asyncio.gather(producing, *(work(each, random.Random(seed)) for seed, each in enumerate(workers)))
    await work(bench, random.Random(0))
    assert ended == {key: [job.id for job in jobs] for key, jobs in sent.items()}


@pytest.mark.full
@on("postgresql")
async def test_a_job_that_is_enqueued_after_the_snapshot_of_an_end_gets_the_lock(bench, engine, cluster_url):
    await end_first_job_with_lock(bench)
    await bench.add(lock="a")
    run = await bench.run_one()
    async with engine.begin() as other:
        await other.exec_driver_sql("SELECT id FROM acemq_jobs FOR UPDATE")
        ending = asyncio.create_task(bench.succeed(run))
        await until_async(lambda: waits_for_lock(cluster_url))
        late = await bench.add(lock="a")
    await ending
    assert await work_off(bench) == [late]


@pytest.mark.full
@on(*SERVERS)
async def test_a_job_that_ends_during_an_open_enqueue_waits_for_nothing_and_strands_nothing(bench, engine):
    """JC-41."""
    for level in ("READ COMMITTED", "REPEATABLE READ"):
        await bench.add(lock="a")
        await bench.add()
        head, parent = await bench.run(9)
        jobs = [bench.job(lock="a"), bench.job(after=(head.id,)), bench.job(after=(parent.id,)), bench.job(lock="b")]
        async with engine.execution_options(isolation_level=level).begin() as caller:
            await bench.store.insert_in(caller, jobs)
            await bench.succeed(head)
            await bench.bury(parent)
            await bench.add(lock="b")
            (other,) = await bench.run(9)
        assert await states(bench, *(job.id for job in jobs)) == ["unserved", "unserved", "dependency", "locked"]
        await bench.succeed(other)
        await bench.store.requeue([parent.id], Requeue(), OPERATOR)
        await work_off(bench)


@pytest.mark.full
@on(*SERVERS)
async def test_jobs_that_are_enqueued_during_an_open_finish_run_after_its_commit(bench, engine):
    """JC-10."""
    for commits in (True, False):
        await bench.add(lock="a")
        run = await bench.run_one()
        async with engine.connect() as caller:
            await caller.begin()
            assert await bench.store.finish_in(caller, Succeed(job=run))
            ids = await bench.add(lock="a") + await bench.add(after=(run.id,))
            plain = await bench.add()
            assert await work_off(bench) == [plain]
            assert (await bench.request()).next_due <= bench.clock.now() + SECOND
            await (caller.commit() if commits else caller.rollback())
        if not commits:
            assert await bench.fetch(9) == []
            await bench.succeed(run)
        assert await work_off(bench) == [ids]


@pytest.mark.full
async def test_one_transaction_finishes_a_job_and_enqueues_its_successors(bench, engine):
    (first,) = await bench.add(lock="a")
    (waiting,) = await bench.add(after=(first,))
    run, second = await bench.run_one(), bench.job(lock="a", after=(first,))
    third = bench.job(after=(second.id,))
    async with engine.connect() as caller:
        for end in (caller.rollback, caller.commit):
            assert await bench.fetch(9) == []
            await caller.begin()
            await bench.store.insert_in(caller, [second])
            assert await bench.store.finish_in(caller, Succeed(job=run))
            await bench.store.insert_in(caller, [third])
            await end()
    assert await work_off(bench) == [[waiting, second.id], [third.id]]


@pytest.mark.full
@on(*SERVERS)
async def test_a_dependency_is_refused_only_if_the_transaction_could_see_it(bench, engine):
    orphan = bench.job(after=("unknown",))
    async with engine.execution_options(isolation_level="READ COMMITTED").begin() as caller:
        with pytest.raises(JobRefusedError, match="'unknown' is not in the store"):
            await bench.store.insert_in(caller, [orphan])
    async with engine.execution_options(isolation_level="REPEATABLE READ").begin() as caller:
        await caller.execute(sa.text("SELECT id FROM acemq_jobs"))
        (newer,) = await bench.add()
        await bench.store.insert_in(caller, [child := bench.job(after=(newer,)), orphan])
    assert await work_off(bench) == [[newer], [child.id]]
    assert await states(bench, orphan.id) == ["dependency"]
    await bench.store.purge(Place.DEAD, [orphan.id], OPERATOR)


@pytest.mark.full
async def test_plain_jobs_cause_no_statement_for_locks_or_dependencies(bench):
    def note(connection, cursor, statement, *rest):
        statements.append(statement)

    statements = []
    sa.event.listen(sa.Engine, "before_cursor_execute", note)
    try:
        await bench.add(2)
        await bench.bury(await bench.run_one())
        await work_off(bench)
    finally:
        sa.event.remove(sa.Engine, "before_cursor_execute", note)
    assert statements
    assert not [each for each in statements if "job_locks" in each or "job_waits" in each]
    assert all("job_subqueues" in each for each in statements if "job_followups" in each)


@pytest.mark.full
async def test_the_repair_releases_the_jobs_behind_one_that_was_deleted_by_hand(bench, cluster_url):
    first, second = await bench.add(2, lock="a")
    (waiting,) = await bench.add(after=(first,), after_end=True)
    execute(cluster_url, f"DELETE FROM acemq_jobs WHERE id = '{first}'")
    await bench.store.purge_expired(Retention(), 100)
    assert await work_off(bench) == [[second, waiting]]


@pytest.mark.full
@on(*SERVERS)
async def test_no_step_reads_the_blocked_jobs_after_a_burst_into_empty_tables(cluster_url, opened):
    """JC-49."""

    async def make_every_step():
        await bench.add(lock="a")
        await bench.add(after=delayed)
        await bench.succeed(await bench.run_one())
        await bench.succeed(await bench.run_one(queues=["parents"]))

    async def rows_read():
        async with engine.begin() as connection:
            if engine.name != "postgresql":
                return sum(int(n) for _, n in await connection.execute(sa.text("SHOW STATUS LIKE 'Handler_read%'")))
            await connection.execute(sa.text("SELECT pg_stat_force_next_flush()"))
        reads = "SELECT sum(pg_stat_get_tuples_returned(oid)) FROM pg_class WHERE starts_with(relname, 'acemq')"
        async with engine.begin() as connection:
            return await connection.scalar(sa.text(reads))

    engine = async_engine(cluster_url, pool_size=1, max_overflow=0)  # one session has all plans and counts
    try:
        bench = await opened(engine)
        delayed = tuple(await bench.add(delay=SECOND))
        await bench.add(after=tuple(await bench.add(12, queue="parents")), queue="other")
        if engine.name == "postgresql":
            off = (f"ALTER TABLE acemq_{table} SET (autovacuum_enabled = false)" for table in ("jobs", "job_waits"))
            execute(cluster_url, *off, "ANALYZE")
        for _ in range(12):  # from its sixth call on, a statement keeps its plan
            await make_every_step()
        await bench.add(2_000, lock="a")
        await bench.add(2_000, after=delayed)
        await bench.add(after=tuple(await bench.add(2_000, queue="parents")), queue="other")
        before = await rows_read()
        await make_every_step()
        assert 0 < await rows_read() - before < 1_000
    finally:
        await engine.dispose()


def random_job(bench, dice, ids):
    after = tuple(dice.sample(ids[-8:], min(len(ids), dice.randrange(3))))
    return bench.job(lock=dice.choice([None, "a", "b"]), after=after, after_end=bool(after) and dice.random() < 0.3)


async def rows_of(bench, place):
    return (await bench.store.page(place, JobFilter(), None, 200)).rows


async def requeue_and_work_off(bench):
    for _ in range(2):  # the first follow-ups may still bury jobs
        await bench.store.requeue(sorted(bench.accepted), Requeue(), OPERATOR)
        await work_off(bench)
    assert await rows_of(bench, Place.DEAD) == []


@pytest.mark.full
@on("sqlite", *SERVERS)
async def test_random_steps_have_the_same_effect_as_in_memory(bench):
    """JC-68."""

    async def step(bench, dice):
        active, dead = [sorted(row.id for row in await rows_of(bench, place)) for place in (Place.ACTIVE, Place.DEAD)]
        match dice.choice(["add", "add", "add", "succeed", "succeed", "bury", "cancel", "requeue", "requeue", "purge"]):
            case "add":
                await bench.insert(random_job(bench, dice, sorted(active + dead)))
            case "succeed":
                await bench.succeed(*await bench.run())
            case "bury":
                await bench.bury(*await bench.run())
            case "cancel" if active:
                await bench.store.cancel(dice.choice(active), OPERATOR)
            case "requeue":
                await bench.store.requeue(dice.sample(dead, len(dead) // 2), Requeue(), OPERATOR)
            case "purge" if dead:
                await bench.store.purge(Place.DEAD, [dice.choice(dead)], OPERATOR)
        await bench.fetch(tasks=["none"])
        return {row.id: row.view for row in await rows_of(bench, Place.ACTIVE)}

    model = Bench(JobStoreConformance())
    await model.begin(MemoryJobStore(clock=model.clock))
    for seed in range(STEPS):
        assert await step(bench, random.Random(seed)) == await step(model, random.Random(seed)), seed
    await requeue_and_work_off(bench)


@pytest.mark.full
@on(*SERVERS)
async def test_concurrent_steps_of_every_kind_strand_no_job(bench, engine):
    """JC-28, JC-64."""

    async def produce(dice):
        for _ in range(STEPS // 3):
            job = random_job(bench, dice, list(jobs))
            known[job.id] = job
            if dice.random() < 0.5:
                await bench.insert(job)
            else:
                async with engine.begin() as caller:
                    await bench.store.insert_in(caller, [job])
            jobs.append(job.id)

    async def operate(dice):
        while not producing.done():
            await bench.store.requeue([row.id for row in await rows_of(bench, Place.DEAD)], Requeue(), OPERATOR)
            await bench.store.cancel(dice.choice(jobs[-8:] or ["none"]), OPERATOR)

    async def work(dice):
        while not producing.done():
            for run in [each.job for each in await bench.fetch(2)]:
                if await bench.start(run) == [True]:
                    await check_and_end(run, dice.random())

    async def check_and_end(run, chance):
        job = known[run.id]
        active = await rows_of(bench, Place.ACTIVE)
        free = [row.id for row in active if row.lock == job.lock and row.view not in ("locked", "waiting")]
        assert job.lock is None or set(free) <= {run.id}
        assert job.after_end or succeeded >= set(job.after)
        if chance < 0.2:
            await bench.bury(run)
            return
        succeeded.add(run.id)
        if chance < 0.6:
            await bench.succeed(run)
            return
        async with engine.begin() as caller:
            assert await bench.store.finish_in(caller, Succeed(job=run))

    jobs, known, succeeded = [], {}, set()
    producing = asyncio.gather(produce(random.Random(1)), produce(random.Random(2)))
    await asyncio.gather(producing, operate(random.Random(3)), *(work(random.Random(seed)) for seed in range(4, 8)))
    bench.accepted.update(jobs)
    await requeue_and_work_off(bench)
    assert (await bench.store.count(Place.ARCHIVE, JobFilter(), 100_000)).value == len(jobs)


@pytest.mark.full
@on(*SERVERS)
async def test_a_job_whose_dependency_was_committed_too_late_runs_after_a_requeue(bench, engine):
    parent = bench.job()
    async with engine.execution_options(isolation_level="REPEATABLE READ").begin() as caller:
        await bench.store.insert_in(caller, [child := bench.job(after=(parent.id,))])
    assert await states(bench, child.id) == ["dependency"]
    await bench.insert(parent)
    assert await work_off(bench) == [[parent.id]]
    await bench.store.requeue([child.id], Requeue(), OPERATOR)
    assert await work_off(bench) == [[child.id]]
