"""Group A: accepted jobs, dedupe keys, limits, and the caller's transaction."""

from datetime import timedelta

import pytest

from acemq._util.inspection import implements
from acemq.errors import JobRefusedError, StoreFullError, WrongDatabaseError
from acemq.jobs.stores import JobStore, TransactionalJobWriter
from acemq.jobs.stores.signals import CANCEL_TASK
from acemq.jobs.values import Dedupe, Inserted, JobFilter, JobState, JobView, Place, Until
from acemq.testing.conformance.jobs.bench import DAY, HOUR, MINUTE, SECOND, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario

KEY = Dedupe("k", until=Until.DONE)


async def _was_new(bench: Bench, dedupe: Dedupe = KEY, task: str = "t") -> bool:
    """Insert a job in a queue of its own, which no worker serves."""
    (inserted,) = await bench.insert(bench.job(dedupe=dedupe, task=task, queue="later"))
    return inserted.was_new


class EnqueueScenarios(JobStoreHooks):
    @job_scenario("J-001", "a job comes back as it was stored")
    async def test_j001_round_trip(self, bench: Bench) -> None:
        job = bench.job(
            task="mail.send.v1",
            queue="mail-out",
            node="web-1",
            priority=-7,
            run_at=START + HOUR + timedelta(microseconds=123_457),
            payload='{"to": "Łucja 🎈", "n": 1}',
            content_type="application/json; v=2",
            headers={"traceparent": f"00-{'a' * 32}-{'b' * 16}-01", "x": "é"},
            tags=tuple(f"tag {number} ü" for number in range(16)),
            created_by="Zoë",
            dedupe=KEY,
            max_attempts=4,
            max_age=3 * HOUR,
            retry_after_crash=True,
        )
        assert await bench.insert(job) == [Inserted(job.id, was_new=True)]
        record = await bench.get(job.id)
        for name in ("task", "queue", "node", "priority", "payload", "content_type", "headers", "created_by"):
            assert getattr(record, name) == getattr(job, name), name
        assert sorted(record.tags) == sorted(job.tags)
        assert (record.max_attempts, record.max_age, record.retry_after_crash) == (4, 3 * HOUR, True)
        assert (record.state, record.view, record.until) == (JobState.PENDING, JobView.DELAYED, job.run_at)
        assert record.due_at == record.eligible_since == job.run_at
        assert (record.fence, record.attempt, record.revision, record.dedupe_key) == (0, 0, 1, "k")
        assert record.created_at == START
        for moment in (record.created_at, record.due_at):
            assert moment.utcoffset() == timedelta()

    @job_scenario("J-002", "an accepted job is there for others")
    async def test_j002_accepted(self, bench: Bench) -> None:
        (job,) = await bench.add()
        other = await bench.open()
        assert (await bench.get(job, other)).id == job
        if bench.store.capabilities.durable:
            await bench.close()
            bench.store = await bench.open()
        assert await bench.fetch_ids() == [job]

    @job_scenario("J-003", "results in the order of the batch")
    async def test_j003_results(self, bench: Bench) -> None:
        jobs = [bench.job(task=f"t{number % 7}", dedupe=KEY if number % 70 == 0 else None) for number in range(500)]
        results = await bench.insert(*jobs)
        for number, (job, result) in enumerate(zip(jobs, results, strict=True)):
            is_repeat = number > 0 and number % 70 == 0
            assert result == Inserted(jobs[0].id if is_repeat else job.id, was_new=not is_repeat)

    @job_scenario("J-004", "a batch is stored whole or not at all")
    async def test_j004_all_or_none(self, bench: Bench) -> None:
        jobs = [bench.job(dedupe=Dedupe(f"k{number}", until=Until.DONE), tags=("red",)) for number in range(50)]
        jobs[29] = bench.job(payload="x" * (bench.store.capabilities.max_payload + 1))
        with pytest.raises(JobRefusedError):
            await bench.insert(*jobs)
        assert (await bench.store.count(Place.ACTIVE, JobFilter(), 10)).value == 0
        assert (await bench.store.page(Place.ACTIVE, JobFilter(tag="red"), None, 10)).rows == []
        assert await _was_new(bench, Dedupe("k0", until=Until.DONE))

    @job_scenario("J-005", "an insert whose response was lost")
    async def test_j005_repeated(self, bench: Bench) -> None:
        jobs = [bench.job(), bench.job(dedupe=KEY), bench.job()]
        for ends in (0, 1, 2):
            results = await bench.insert(*jobs, repeated=bool(ends))
            assert [result.id for result in results] == [job.id for job in jobs]
            if ends < 2:
                run = await bench.run_one()
                await (bench.bury(run) if ends else bench.succeed(run))
        assert len(await bench.fetch(10)) == 1, "those that have ended do not run again"

    @job_scenario("J-006", "a dedupe key until the job is done")
    async def test_j006_until_done(self, bench: Bench) -> None:
        (job,) = await bench.add(dedupe=KEY)
        other = bench.job(dedupe=KEY, payload='{"n": 2}', delay=HOUR)

        async def refuse(state: str) -> None:
            assert await bench.insert(other) == [Inserted(job, was_new=False)], state

        await refuse("pending")
        (fetched,) = await bench.fetch()
        await refuse("fetched")
        await bench.start(fetched.job)
        await refuse("running")
        await bench.fail(fetched.job)
        await refuse("retrying")
        assert await _was_new(bench, task="u"), "the key of another task"
        record = await bench.get(job)
        assert (record.payload, record.due_at) == ('{"n": 1}', START + 10 * SECOND)
        await bench.forward(10 * SECOND)
        await bench.succeed(await bench.run_one())
        (second,) = await bench.insert(bench.job(dedupe=KEY))
        assert second.was_new
        await bench.bury(await bench.run_one())
        assert await _was_new(bench)

    @job_scenario("J-007", "a dedupe key until the job has started")
    async def test_j007_until_started(self, bench: Bench) -> None:
        key = Dedupe("k", until=Until.STARTED)
        await bench.add(dedupe=key)
        assert not await _was_new(bench, key)
        (fetched,) = await bench.fetch()
        assert not await _was_new(bench, key)
        await bench.start(fetched.job)
        assert await _was_new(bench, key)
        await bench.fail(fetched.job)
        await bench.forward(10 * SECOND)
        (later,) = await bench.run(1, queues=("later",))
        assert await _was_new(bench, key), "the retry has not taken the key again"
        await bench.succeed(later)

    @job_scenario("J-008", "a dedupe key for a time")
    async def test_j008_for_a_time(self, bench: Bench) -> None:
        key = Dedupe("k", until=10 * MINUTE)
        (job,) = await bench.add(dedupe=key)
        await bench.forward(MINUTE)
        await bench.succeed(await bench.run_one())
        await bench.forward(8 * MINUTE)
        assert await bench.insert(bench.job(dedupe=key)) == [Inserted(job, was_new=False)]
        await bench.forward(MINUTE + SECOND)
        assert await _was_new(bench, key)

    @job_scenario("J-009", "one key at once from many")
    async def test_j009_one_key(self, bench: Bench) -> None:
        short = Dedupe("short", until=MINUTE)
        await bench.add(dedupe=short)
        await bench.forward(HOUR)
        for key in (KEY, short):

            async def insert(store: JobStore, place: int, key: Dedupe = key) -> Inserted:
                (inserted,) = await bench.insert(bench.job(dedupe=key), store=store)
                return inserted

            results = await bench.at_once(2 * bench.many, insert)
            assert len({result.id for result in results}) == 1
            assert [result.was_new for result in results].count(True) == 1

    @job_scenario("J-010", "the first jobs of a queue at once")
    async def test_j010_first_use(self, bench: Bench) -> None:
        await bench.at_once(4 * bench.many, lambda store, _: bench.insert(bench.job(queue="new"), store=store))
        (view,) = await bench.store.queues()
        assert (view.name, view.pending, view.revision) == ("new", 4 * bench.many, 1)

    @job_scenario("J-011", "the longest payload")
    async def test_j011_payload(self, bench: Bench) -> None:
        most = bench.store.capabilities.max_payload
        await bench.add(payload="x" * most)
        await bench.add(payload="x" * (most - 6), headers={"é": "abcd"})
        for fields in ({"payload": "x" * (most + 1)}, {"payload": "x" * (most - 6), "headers": {"é": "abcde"}}):
            with pytest.raises(JobRefusedError):
                await bench.add(1, **fields)
        assert (await bench.store.count(Place.ACTIVE, JobFilter(), 10)).value == 2

    @job_scenario("J-122", "a full store refuses, and keeps what it has", "max_active")
    async def test_j122_full(self, bench: Bench) -> None:
        small = await self.make_small(bench.clock, 5)
        await small.open()

        async def insert(store: JobStore, place: int) -> bool:
            try:
                await small.insert([bench.job()])
            except StoreFullError:
                return False
            return True

        assert (await bench.at_once(25, insert)).count(True) == 5
        with pytest.raises(StoreFullError):
            await small.insert([bench.job()])
        assert len(await bench.run(10, store=small)) == 5
        await small.close()

    @job_scenario("J-226", "a full store takes the jobs that cancel children", "max_active")
    async def test_j226_cancel_in_full_store(self, bench: Bench) -> None:
        small = await self.make_small(bench.clock, 1)
        await small.open()
        await small.insert([first := bench.job()])
        await small.insert([bench.job(task=CANCEL_TASK), bench.job(task=CANCEL_TASK)])
        await small.insert([first], repeated=True)
        with pytest.raises(StoreFullError):
            await small.insert([bench.job(task=CANCEL_TASK), bench.job()])
        assert (await small.count(Place.ACTIVE, JobFilter(), 10)).value == 3
        await small.close()

    @job_scenario("J-012", "enqueueing in the caller's transaction", "transactional")
    async def test_j012_transaction(self, bench: Bench) -> None:
        store = bench.store
        assert implements(store, TransactionalJobWriter)
        undone, done, inner, outer, sync = (bench.job(dedupe=KEY if place < 2 else None) for place in range(5))
        engine = self.engine()
        async with engine.connect() as connection:
            async with connection.begin() as transaction:
                assert await store.insert_in(connection, [undone]) == [Inserted(undone.id)]
                if not self.one_writer:
                    assert await bench.store.get(undone.id) is None, "not committed"
                await transaction.rollback()
            async with connection.begin():
                assert await store.insert_in(connection, [done]) == [Inserted(done.id)], "the key is free"
            async with connection.begin():
                savepoint = await connection.begin_nested()
                await store.insert_in(connection, [inner])
                await savepoint.rollback()
                await store.insert_in(connection, [outer])
        await engine.dispose()
        engine_in_threads = self.sync_engine()
        with engine_in_threads.connect() as within:
            with within.begin() as rolled_back:
                store.insert_in_sync(within, [bench.job()])
                rolled_back.rollback()
            with within.begin():
                assert store.insert_in_sync(within, [sync]) == [Inserted(sync.id)]
        engine_in_threads.dispose()
        bench.accepted |= {done.id, outer.id, sync.id}
        assert await bench.fetch_ids(10) == [done.id, outer.id, sync.id]

    @job_scenario("J-013", "no job in another database", "transactional")
    async def test_j013_wrong_database(self, bench: Bench) -> None:
        store = bench.store
        engine = self.other_engine()
        assert implements(store, TransactionalJobWriter)
        try:
            async with engine.begin() as connection:
                with pytest.raises(WrongDatabaseError):
                    await store.insert_in(connection, [bench.job()])
        finally:
            await engine.dispose()

    @job_scenario("J-014", "a delay counts on the clock of the store")
    async def test_j014_clock(self, bench: Bench) -> None:
        await bench.forward(10 * DAY)  # The time must differ from the clocks of this machine and of the server.
        (job,) = await bench.add(delay=HOUR)
        assert (await bench.get(job)).due_at == START + 10 * DAY + HOUR
        (past,) = await bench.add(run_at=START)
        assert (await bench.get(past)).due_at == START + 10 * DAY, "in the past means now"
