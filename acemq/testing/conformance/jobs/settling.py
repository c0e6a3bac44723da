"""Group D: how a run ends."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from acemq._util.inspection import implements
from acemq.errors import WrongDatabaseError
from acemq.jobs.stores import JobStore, TransactionalJobWriter
from acemq.jobs.values import (
    Bury,
    CompletedKey,
    DeadReason,
    Dedupe,
    FencedId,
    GiveBack,
    JobFilter,
    JobOutcome,
    JobState,
    JobView,
    Place,
    Requeue,
    Snooze,
    Succeed,
    Until,
)
from acemq.testing.conformance.hooks import Impossible
from acemq.testing.conformance.jobs.bench import (
    DAY,
    FAILURE,
    MINUTE,
    OPERATOR,
    SECOND,
    START,
    Bench,
    retry,
)
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario
from acemq.testing.conformance.timing import time_factor

KEY = Dedupe("k", until=Until.DONE)


class OutcomeScenarios(JobStoreHooks):
    @job_scenario("J-043", "a success is archived")
    async def test_j043_success(self, bench: Bench) -> None:
        (job,) = await bench.add(dedupe=KEY, tags=("red",))
        run = await bench.run_one()
        await bench.forward(7 * SECOND)
        assert await bench.settle(Succeed(job=run, note="12 pages")) == [True]
        record = await bench.get(job)
        assert (record.state, record.outcome, record.note) == (JobState.SUCCEEDED, "succeeded", "12 pages")
        assert (record.fence, record.attempt, record.worker) == (1, 1, "w")
        assert (record.started_at, record.finished_at) == (START, START + 7 * SECOND)
        assert (await bench.store.count(Place.ACTIVE, JobFilter(), 10)).value == 0
        (found,) = (await bench.store.page(Place.ARCHIVE, JobFilter(tag="red"), None, 10)).rows
        assert found == record
        (point,) = await bench.store.series(START, MINUTE, "q")
        assert (point.outcome, point.count, point.total) == ("succeeded", 1, 7 * SECOND)
        (again,) = await bench.insert(bench.job(dedupe=KEY))
        assert again.was_new, "the key is free"

    @job_scenario("J-044", "a retry waits, and counts")
    async def test_j044_retry(self, bench: Bench) -> None:
        (job,) = await bench.add()
        await bench.fail(await bench.run_one(), 90 * SECOND)
        record = await bench.get(job)
        assert (record.state, record.view, record.attempt) == (JobState.PENDING, JobView.RETRYING, 1)
        assert record.due_at == record.until == START + 90 * SECOND
        assert (record.reason, record.last_error) == (DeadReason.TRANSIENT, FAILURE.text)
        (attempt,) = await bench.store.attempts(job)
        assert (attempt.outcome, attempt.counted, attempt.retry_at) == ("retried", True, record.due_at)
        assert (attempt.error_type, attempt.text, attempt.traceback) == (
            FAILURE.error_type,
            FAILURE.text,
            FAILURE.traceback,
        )
        await bench.forward(89 * SECOND)
        assert await bench.fetch() == []
        await bench.forward(SECOND)
        await bench.run_one()
        assert (await bench.get(job)).attempt == 2

    @job_scenario("J-119", "beyond its attempts or its age a job is dead")
    async def test_j119_limits(self, bench: Bench) -> None:
        (job,) = await bench.add()
        for _ in range(3):
            run = await bench.run_one()
            await bench.fail(run)
            await bench.forward(10 * SECOND)
        record = await bench.get(job)
        assert (record.state, record.reason, record.attempt) == (JobState.DEAD, DeadReason.TRANSIENT, 3)
        (job,) = await bench.add()
        run = await bench.run_one()
        await bench.fail(run, DAY + SECOND)
        record = await bench.get(job)
        assert (record.state, record.reason, record.last_error) == (JobState.DEAD, DeadReason.EXPIRED, FAILURE.text)
        (job,) = await bench.add()
        await bench.fail(await bench.run_one(), DAY)
        assert await bench.state(job) is JobState.PENDING, "due at exactly its maximum age"

    @job_scenario("J-045", "a job given back loses no attempt, twenty times")
    async def test_j045_give_back(self, bench: Bench) -> None:
        (job,) = await bench.add()
        for interruptions in range(1, 21):
            run = await bench.run_one()
            assert await bench.settle(GiveBack(job=run)) == [True]
            record = await bench.get(job)
            assert (record.state, record.attempt, record.interruptions) == (JobState.PENDING, 0, interruptions)
            assert record.due_at == START
        attempts = await bench.store.attempts(job)
        assert [(each.outcome, each.counted) for each in attempts] == [("given_back", False)] * 20
        assert await bench.settle(GiveBack(job=await bench.run_one())) == [True]
        record = await bench.get(job)
        assert (record.state, record.reason) == (JobState.DEAD, DeadReason.INTERRUPTED)

    @job_scenario("J-046", "a snooze loses no attempt")
    async def test_j046_snooze(self, bench: Bench) -> None:
        (job,) = await bench.add()
        assert await bench.settle(Snooze(job=await bench.run_one(), delay=5 * SECOND)) == [True]
        record = await bench.get(job)
        assert (record.state, record.view, record.attempt) == (JobState.PENDING, JobView.BUSY, 0)
        assert record.until == START + 5 * SECOND
        await bench.forward(5 * SECOND)
        assert await bench.settle(Snooze(job=await bench.run_one(), delay=DAY)) == [True]
        record = await bench.get(job)
        assert (record.state, record.reason) == (JobState.DEAD, DeadReason.EXPIRED)

    @job_scenario("J-047", "a dead job keeps everything")
    async def test_j047_dead(self, bench: Bench) -> None:
        fields: dict[str, Any] = {
            "priority": 7,
            "tags": ("a", "b"),
            "payload": '{"n": 2}',
            "headers": {"h": "v"},
            "created_by": "me",
        }
        (job,) = await bench.add(dedupe=KEY, **fields)
        before = await bench.get(job)
        await bench.forward(SECOND)
        run = await bench.run_one()
        await bench.forward(SECOND)
        outcome = Bury(job=run, reason=DeadReason.TIMEOUT, failure=FAILURE, abandoned=True)
        assert await bench.settle(outcome) == [True]
        record = await bench.get(job)
        assert (record.state, record.reason, record.abandoned) == (JobState.DEAD, DeadReason.TIMEOUT, True)
        assert (record.error_type, record.last_error) == (FAILURE.error_type, FAILURE.text)
        assert (record.traceback, record.fault) == (FAILURE.traceback, FAILURE.fault)
        assert record.finished_at == START + 2 * SECOND
        assert (record.fence, record.attempt, record.started_at) == (1, 1, START + SECOND)
        for name in (*fields, "created_at", "content_type", "max_attempts", "revision", "dedupe_key"):
            assert getattr(record, name) == getattr(before, name), name
        (again,) = await bench.insert(bench.job(dedupe=KEY))
        assert again.was_new, "the key is free"

    @job_scenario("J-120", "what shows before the start ends a fetched job")
    async def test_j120_unstarted(self, bench: Bench) -> None:
        await bench.add(2)
        for reason in (DeadReason.UNREADABLE, DeadReason.EXHAUSTED):
            (fetched,) = await bench.fetch()
            assert await bench.settle(Bury(job=fetched.job, reason=reason, failure=FAILURE)) == [True]
            record = await bench.get(fetched.job)
            assert (record.state, record.reason, record.attempt) == (JobState.DEAD, reason, 0)

    @job_scenario("J-048", "a mixed batch")
    async def test_j048_mixed(self, bench: Bench) -> None:
        await bench.add(49)
        jobs = await bench.run(49)
        old = [FencedId(job.id, job.fence - 1) for job in jobs[:2]]
        unknown = FencedId(bench.job().id, 1)
        outcomes: list[JobOutcome] = [Succeed(job=old[0]), retry(old[1]), Succeed(job=unknown)]
        for place, job in enumerate(jobs[2:]):
            each: tuple[JobOutcome, ...] = (
                Succeed(job=job),
                retry(job),
                GiveBack(job=job),
                Snooze(job=job, delay=SECOND),
                Bury(job=job, reason=DeadReason.REJECTED, failure=FAILURE),
            )
            outcomes.append(each[place % 5])
        assert await bench.settle(*outcomes) == [False] * 3 + [True] * 47
        wanted = (JobState.SUCCEEDED, *[JobState.PENDING] * 3, JobState.DEAD)
        states = [await bench.state(job) for job in jobs]
        assert states == [JobState.RUNNING] * 2 + [wanted[place % 5] for place in range(47)]

    @job_scenario("J-049", "a cancelled job does not run again")
    async def test_j049_cancelled(self, bench: Bench) -> None:
        await bench.add(4)
        jobs = await bench.run(4)
        for job in jobs:
            await bench.store.cancel(job.id, OPERATOR, "not wanted")
        first, second, third, last = jobs
        outcomes = (retry(first), GiveBack(job=second), Snooze(job=third, delay=SECOND), Succeed(job=last))
        assert await bench.settle(*outcomes) == [True] * 4
        for job in jobs[:3]:
            record = await bench.get(job)
            assert (record.state, record.reason) == (JobState.DEAD, DeadReason.CANCELLED)
            assert (record.cancel_requested_by, record.cancel_note) == ("amy", "not wanted")
        assert await bench.state(last) is JobState.SUCCEEDED

    @job_scenario("J-050", "a repeated settlement is refused")
    async def test_j050_repeated(self, bench: Bench) -> None:
        await bench.add(2)
        done, dead = await bench.run(2)
        await bench.succeed(done)
        await bench.bury(dead)
        assert await bench.settle(Succeed(job=done), Bury(job=dead, reason=DeadReason.FATAL)) == [False, False]
        assert [(await bench.get(job)).fence for job in (done, dead)] == [done.fence, dead.fence]
        again = Succeed(job=await self._run_new(bench))
        assert await bench.settle(again, again) == [True, False], "twice in one batch"

    async def _run_new(self, bench: Bench) -> FencedId:
        await bench.add()
        return await bench.run_one()

    @job_scenario("J-051", "a move that fails in the middle changes nothing")
    async def test_j051_failpoints(self, bench: Bench) -> None:
        store: Any = bench.store
        if not hasattr(store, "failpoint"):
            raise Impossible("the store has no failpoints")
        moves: dict[str, Callable[[FencedId], Awaitable[object]]] = {
            "succeed": lambda run: bench.settle(Succeed(job=run, completed=CompletedKey("key", DAY))),
            "dead-letter": lambda run: bench.settle(Bury(job=run, reason=DeadReason.FATAL)),
            "retry": lambda run: bench.settle(retry(run)),
            "requeue": lambda run: store.requeue([run.id], Requeue(), OPERATOR),
        }
        for name, move in moves.items():
            await bench.add(dedupe=KEY)
            run = await bench.run_one()
            await bench.claim("key", run)
            if name == "requeue":
                await bench.bury(run)
            before = await self._picture(bench, run.id)
            place = 0
            while point := await self._fail_at(store, place, partial(move, run)):
                assert await self._picture(bench, run.id) == before, f"{name} failed at {point}"
                place += 1
            assert place, f"{name} has passed no failpoint"
            assert await self._picture(bench, run.id) != before, f"{name} did nothing"
            if name in ("retry", "requeue"):
                await bench.store.cancel(run.id, OPERATOR)

    async def _fail_at(self, store: Any, place: int, move: Callable[[], Awaitable[object]]) -> str | None:
        """Fail at one failpoint of a call, and return its name. `None`: the call passed fewer, and is done."""
        points: list[str] = []

        def fail(point: str) -> None:
            points.append(point)
            if len(points) > place:
                raise RuntimeError(f"on purpose, at {point}")

        store.failpoint = fail
        try:
            await move()
        except Exception:
            if len(points) <= place:
                raise
            return points[place]
        finally:
            store.failpoint = None
        return None

    async def _picture(self, bench: Bench, job: str) -> tuple[object, ...]:
        points = await bench.store.series(START, DAY, None)
        return await bench.get(job), await bench.store.attempts(job), sum(point.count for point in points)

    @job_scenario("J-052", "totals after many workers")
    async def test_j052_totals(self, bench: Bench) -> None:
        jobs = await bench.add(400, max_attempts=2)

        async def work(store: JobStore, worker: int) -> None:
            while fetched := await bench.fetch(10, f"w{worker}", store=store):
                runs = [job.job for job in fetched]
                assert all(await bench.start(*runs, store=store))
                outcomes: list[JobOutcome] = [
                    Succeed(job=run) if place % 2 else Bury(job=run, reason=DeadReason.FATAL)
                    for place, run in enumerate(runs)
                ]
                assert all(await bench.settle(*outcomes, store=store))

        await bench.at_once(20, work)
        archived, dead = [
            (await bench.store.count(place, JobFilter(), 1_000)).value for place in (Place.ARCHIVE, Place.DEAD)
        ]
        assert archived + dead == len(jobs)
        points = await bench.store.series(START, DAY, None)
        assert {point.outcome: point.count for point in points} == {"succeeded": archived, "dead": dead}

    @job_scenario("J-053", "finishing in the caller's transaction", "transactional")
    async def test_j053_finish_in(self, bench: Bench) -> None:
        store = bench.store
        assert implements(store, TransactionalJobWriter)
        engine = self.engine()
        await bench.add(3)
        job, other, lost = await bench.run(3, limits={"retry_after_crash": True})
        async with engine.connect() as connection:
            async with connection.begin() as transaction:
                assert await store.finish_in(connection, Succeed(job=job))
                await transaction.rollback()
            assert await bench.state(job) is JobState.RUNNING
            async with connection.begin():
                assert await store.finish_in(connection, Succeed(job=job))
                if not self.one_writer:
                    async with asyncio.timeout(10 * time_factor()):
                        assert (await bench.heartbeat(other, lost)).kept == {other, lost}
            assert await bench.state(job) is JobState.SUCCEEDED
            async with connection.begin():
                assert not await store.finish_in(connection, Succeed(job=FencedId(lost.id, lost.fence - 1)))
                if not self.one_writer:
                    async with asyncio.timeout(10 * time_factor()):
                        await bench.succeed(lost)
        await engine.dispose()
        sync = self.sync_engine()
        with sync.begin() as within:
            assert store.finish_in_sync(within, Succeed(job=other))
        sync.dispose()
        assert await bench.state(other) is JobState.SUCCEEDED
        if self.one_writer:
            await bench.succeed(lost)

    @job_scenario("J-121", "no finish in another database", "transactional")
    async def test_j121_wrong_database(self, bench: Bench) -> None:
        store = bench.store
        assert implements(store, TransactionalJobWriter)
        await bench.add()
        job = await bench.run_one()
        engine = self.other_engine()
        try:
            async with engine.begin() as connection:
                try:
                    await store.finish_in(connection, Succeed(job=job))
                except WrongDatabaseError:
                    pass
                else:
                    raise AssertionError("the other database was taken for that of the jobs")
        finally:
            await engine.dispose()
        assert await bench.state(job) is JobState.RUNNING
