"""Group C: leases, and fencing tokens that keep a run that has lost its job from changing it."""

from itertools import pairwise
from typing import Any

from acemq.jobs.stores import JobStore
from acemq.jobs.values import (
    Bury,
    DeadReason,
    FencedId,
    GiveBack,
    JobOutcome,
    JobState,
    Progress,
    Requeue,
    Snooze,
    Succeed,
)
from acemq.testing.conformance.jobs.bench import (
    DAY,
    FETCH_LEASE,
    HEARTBEAT_TIMEOUT,
    HOUR,
    MINUTE,
    OPERATOR,
    SECOND,
    START,
    Bench,
    retry,
)
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario
from acemq.testing.conformance.runner import Undeclared

IDEMPOTENT = {"retry_after_crash": True}


def every_outcome(job: FencedId) -> list[JobOutcome]:
    return [
        Succeed(job=job),
        retry(job),
        Bury(job=job, reason=DeadReason.FATAL),
        GiveBack(job=job),
        Snooze(job=job, delay=SECOND),
    ]


async def _check_old_run(bench: Bench, old: FencedId, store: JobStore) -> None:
    """Each write of a run that has lost its job is refused, and changes no field."""
    before = await bench.get(old)
    assert await bench.start(old, store=store) == [False]
    assert await store.release([old]) == [False]
    beat = await bench.heartbeat(old, worker="A", store=store, progress={old: Progress(99, "old")})
    assert beat.kept == set()
    for outcome in every_outcome(old):
        assert await bench.settle(outcome, store=store) == [False], outcome
    assert await bench.get(old) == before


class FencingScenarios(JobStoreHooks):
    @job_scenario("J-031", "a start counts the attempt, once")
    async def test_j031_start(self, bench: Bench) -> None:
        await bench.add()
        (fetched,) = await bench.fetch()
        await bench.forward(SECOND)
        limits: dict[str, Any] = {"max_attempts": 7, "max_age": HOUR, "retry_after_crash": True}
        assert await bench.start(fetched.job, **limits) == [True]
        record = await bench.get(fetched.job)
        assert (record.state, record.attempt, record.started_at) == (JobState.RUNNING, 1, START + SECOND)
        assert (record.max_attempts, record.max_age, record.retry_after_crash) == (7, HOUR, True)
        await bench.forward(SECOND)
        assert await bench.start(fetched.job, **limits) == [True], "a repeated start"
        assert (await bench.get(fetched.job)).attempt == 1

    @job_scenario("J-032", "no start after a release")
    async def test_j032_released(self, bench: Bench) -> None:
        await bench.add()
        (fetched,) = await bench.fetch()
        assert await bench.store.release([fetched.job]) == [True]
        assert await bench.store.release([fetched.job]) == [False]
        assert await bench.start(fetched.job) == [False]
        (again,) = await bench.fetch()
        assert await bench.start(fetched.job) == [False]
        await bench.forward(FETCH_LEASE + SECOND)
        assert (await bench.store.recover(10)).released == 1
        assert await bench.start(again.job) == [False]
        assert (await bench.get(again.job)).attempt == 0

    @job_scenario("J-033", "the fence grows with each fetch")
    async def test_j033_fence(self, bench: Bench) -> None:
        (job,) = await bench.add()
        fences = [(await bench.get(job)).fence]
        (fetched,) = await bench.fetch()
        fences.append(fetched.job.fence)
        await bench.store.release([fetched.job])
        run = await bench.run_one(store=await bench.open())
        fences.append(run.fence)
        await bench.fail(run)
        await bench.forward(10 * SECOND)
        run = await bench.run_one()
        fences.append(run.fence)
        await bench.bury(run)
        await bench.store.requeue([job], Requeue(), OPERATOR)
        assert (await bench.get(job)).fence == run.fence
        (fetched,) = await bench.fetch(store=await bench.open())
        fences.append(fetched.job.fence)
        assert all(later == earlier + 1 for earlier, later in pairwise(fences)), fences

    @job_scenario("J-034", "a run that lost its job changes nothing")
    async def test_j034_old_fence(self, bench: Bench) -> None:
        await bench.add()
        old = await bench.run_one("A", limits=IDEMPOTENT)
        await bench.forward(HEARTBEAT_TIMEOUT + SECOND)
        assert (await bench.store.recover(10)).retried == 1
        await _check_old_run(bench, old, bench.store)
        await bench.forward(MINUTE)
        new = await bench.run_one("B", store=await bench.open())
        await _check_old_run(bench, old, bench.store)
        await bench.succeed(new)
        await _check_old_run(bench, old, bench.store)

    @job_scenario("J-035", "an old run stays refused when the same worker has the job again")
    async def test_j035_same_worker(self, bench: Bench) -> None:
        await bench.add()
        old = await bench.run_one("A", limits=IDEMPOTENT)
        await bench.forward(HEARTBEAT_TIMEOUT + SECOND)
        await bench.store.recover(10)
        await bench.forward(MINUTE)
        new = await bench.run_one("A")
        await _check_old_run(bench, old, bench.store)
        assert (await bench.heartbeat(new, worker="A")).kept == {new}
        await bench.succeed(new)

    @job_scenario("J-036", "a write in the wrong state is refused")
    async def test_j036_wrong_state(self, bench: Bench) -> None:
        await bench.add(2)
        (fetched,) = await bench.fetch()
        before = await bench.get(fetched.job)
        for outcome in every_outcome(fetched.job):
            assert await bench.settle(outcome) == [False], outcome
        assert (await bench.heartbeat(fetched.job)).kept == set()
        assert await bench.get(fetched.job) == before
        running = await bench.run_one()
        assert await bench.store.release([running]) == [False]
        assert await bench.state(running) is JobState.RUNNING

    @job_scenario("J-037", "a heartbeat says which jobs the worker still has")
    async def test_j037_heartbeat(self, bench: Bench) -> None:
        await bench.add(3)
        lost, cancelled, kept = await bench.run(3)
        await bench.forward(MINUTE / 2)
        await bench.heartbeat(cancelled, kept)
        await bench.forward(MINUTE / 2 + SECOND)
        assert (await bench.store.recover(10)).zombie == 1
        await bench.store.cancel(cancelled.id, OPERATOR)
        beat = await bench.heartbeat(lost, cancelled, kept)
        assert beat.kept == {cancelled, kept}
        assert beat.cancels == {cancelled: "amy"}
        assert beat.now == await bench.store.now() == START + MINUTE + SECOND
        await bench.forward(HEARTBEAT_TIMEOUT)
        assert (await bench.store.recover(10)).total == 0
        await bench.forward(SECOND)
        assert (await bench.store.recover(10)).zombie == 2

    @job_scenario("J-038", "heartbeats keep the lease")
    async def test_j038_kept(self, bench: Bench) -> None:
        await bench.add()
        job = await bench.run_one()
        for _ in range(30):
            await bench.forward(20 * SECOND)
            assert (await bench.store.recover(10)).total == 0
            assert (await bench.heartbeat(job)).kept == {job}
        await bench.succeed(job)

    @job_scenario("J-039", "a late success counts unless the job was recovered")
    async def test_j039_late_success(self, bench: Bench) -> None:
        await bench.add(2)
        late, lost = await bench.run(2)
        await bench.forward(HOUR)
        await bench.succeed(late)
        assert (await bench.store.recover(10)).zombie == 1
        assert await bench.settle(Succeed(job=lost)) == [False]
        assert await bench.state(late) is JobState.SUCCEEDED
        record = await bench.get(lost)
        assert (record.state, record.reason) == (JobState.DEAD, DeadReason.ZOMBIE)

    @job_scenario("J-040", "a run has one end")
    async def test_j040_one_end(self, bench: Bench) -> None:
        runs = 0
        for _ in range(bench.rounds):
            await bench.add()
            job = await bench.run_one()
            await bench.forward(HEARTBEAT_TIMEOUT + SECOND)
            outcomes: list[JobOutcome] = [
                Succeed(job=job),
                retry(job, DAY / 2),
                Bury(job=job, reason=DeadReason.FATAL),
            ]

            async def end(store: JobStore, place: int, outcomes: list[JobOutcome] = outcomes) -> bool:
                if place % 4 == 3:
                    return (await store.recover(10)).total == 1
                return await bench.settle(outcomes[place % 4], store=store) == [True]

            assert (await bench.at_once(8, end)).count(True) == 1
            runs += 1
            record = await bench.get(job)
            assert record.state in (JobState.SUCCEEDED, JobState.PENDING, JobState.DEAD)
            assert len(await bench.store.attempts(job.id)) == (record.state is not JobState.SUCCEEDED)
        points = await bench.store.series(START, DAY, None)
        assert sum(point.count for point in points) == runs

    @job_scenario("J-041", "progress is the run's own")
    async def test_j041_progress(self, bench: Bench) -> None:
        await bench.add()
        old = await bench.run_one(limits=IDEMPOTENT)
        for percent, note in ((0, "began"), (100, None), (40, "a page")):
            await bench.heartbeat(old, progress={old: Progress(percent, note)})
            record = await bench.get(old)
            assert (record.progress, record.progress_note) == (percent, note)
        await bench.fail(old)
        await bench.forward(10 * SECOND)
        new = await bench.run_one()
        record = await bench.get(new)
        assert (record.progress, record.progress_note) == (None, None)
        await bench.heartbeat(old, new, progress={old: Progress(90, "late"), new: Progress(5)})
        assert (await bench.get(new)).progress == 5

    @job_scenario("J-127", "a success keeps the last progress, if the store follows `Succeed.progress`")
    async def test_j127_last_progress(self, bench: Bench) -> None:
        await bench.add(2)
        run, other = await bench.run(2)
        await bench.heartbeat(run, other, progress=dict.fromkeys((run, other), Progress(40, "old")))
        assert await bench.settle(Succeed(job=run, progress=Progress(note="new\0")), Succeed(job=other)) == [True, True]
        last, kept = [(job.progress, job.progress_note) for job in (await bench.get(run), await bench.get(other))]
        if last == kept:
            raise Undeclared("Succeed.progress")
        assert (last, kept) == ((None, "new\ufffd"), (40, "old"))

    @job_scenario("J-042", "a fetched job that is not started returns soon")
    async def test_j042_short_lease(self, bench: Bench) -> None:
        await bench.add()
        (fetched,) = await bench.fetch()
        await bench.forward(16 * SECOND)
        assert (await bench.store.recover(10)).released == 1
        record = await bench.get(fetched.job)
        assert (record.state, record.attempt, record.worker) == (JobState.PENDING, 0, None)
        assert await bench.start(fetched.job) == [False]
