"""Group E: jobs of lost workers."""

import asyncio

from acemq.jobs.stores import JobStore
from acemq.jobs.values import DeadReason, JobState, JobView, Succeed
from acemq.testing.conformance.jobs.bench import DAY, HEARTBEAT_TIMEOUT, OPERATOR, SECOND, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario

IDEMPOTENT = {"retry_after_crash": True}
EXPIRED = HEARTBEAT_TIMEOUT + SECOND


class LostWorkerScenarios(JobStoreHooks):
    @job_scenario("J-054", "a job whose worker was lost does not run again")
    async def test_j054_zombie(self, bench: Bench) -> None:
        (job,) = await bench.add()
        await bench.run_one()
        await bench.forward(HEARTBEAT_TIMEOUT)
        assert (await bench.store.recover(10)).total == 0
        await bench.forward(SECOND)
        assert (await bench.store.recover(10)).zombie == 1
        record = await bench.get(job)
        assert (record.state, record.reason, record.attempt) == (JobState.DEAD, DeadReason.ZOMBIE, 1)
        (attempt,) = await bench.store.attempts(job)
        assert (attempt.outcome, attempt.counted, attempt.worker) == ("lost", True, "w")

    @job_scenario("J-055", "a lost job of an idempotent task runs again")
    async def test_j055_idempotent(self, bench: Bench) -> None:
        (job,) = await bench.add()
        for attempt in (1, 2):
            await bench.run_one(limits=IDEMPOTENT)
            await bench.forward(EXPIRED)
            assert (await bench.store.recover(10)).retried == 1
            record = await bench.get(job)
            assert (record.state, record.view, record.attempt) == (JobState.PENDING, JobView.RETRYING, attempt)
            assert record.due_at == await bench.store.now() + 10 * SECOND * attempt
            await bench.forward(10 * SECOND * attempt)
        await bench.run_one(limits=IDEMPOTENT)
        await bench.forward(EXPIRED)
        assert (await bench.store.recover(10)).exhausted == 1
        assert [each.outcome for each in await bench.store.attempts(job)] == ["lost"] * 3
        (old,) = await bench.add()
        await bench.run_one(limits=IDEMPOTENT)
        await bench.forward(DAY)
        assert (await bench.store.recover(10)).expired == 1
        (cancelled,) = await bench.add()
        await bench.run_one(limits=IDEMPOTENT)
        await bench.store.cancel(cancelled, OPERATOR)
        await bench.forward(EXPIRED)
        assert (await bench.store.recover(10)).cancelled == 1
        reasons = [(await bench.get(each)).reason for each in (job, old, cancelled)]
        assert reasons == [DeadReason.EXHAUSTED, DeadReason.EXPIRED, DeadReason.CANCELLED]

    @job_scenario("J-056", "jobs of live workers are safe")
    async def test_j056_alive(self, bench: Bench) -> None:
        await bench.add(200)
        jobs = await bench.run(200)
        await bench.forward(HEARTBEAT_TIMEOUT / 2)
        assert (await bench.heartbeat(*jobs[::2])).kept == set(jobs[::2])
        await bench.forward(HEARTBEAT_TIMEOUT / 2 + SECOND)
        assert [(await bench.store.recover(50)).total for _ in range(3)] == [50, 50, 0]
        assert (await bench.heartbeat(*jobs)).kept == set(jobs[::2])

    @job_scenario("J-057", "recovery at once from several workers")
    async def test_j057_at_once(self, bench: Bench) -> None:
        jobs = await bench.add(300)
        await bench.run(100)
        await bench.run(100, limits=IDEMPOTENT)
        await bench.fetch(100)
        await bench.forward(EXPIRED)

        async def recover(store: JobStore, place: int) -> int:
            total = 0
            while found := (await store.recover(20)).total:
                total += found
            return total

        total = sum(await bench.at_once(6, recover))
        total += await recover(bench.store, 0)  # This recovers the jobs that were locked when the others looked.
        assert total == len(jobs)
        assert [len(await bench.store.attempts(job)) for job in jobs[::50]] == [1, 1, 1, 1, 0, 0]

    @job_scenario("J-058", "recovery against the worker")
    async def test_j058_race(self, bench: Bench) -> None:
        for _ in range(bench.rounds):
            await bench.add()
            job = await bench.run_one()
            await bench.forward(EXPIRED)
            recovered, settled = await asyncio.gather(bench.store.recover(10), bench.settle(Succeed(job=job)))
            assert recovered.total + settled.count(True) == 1
            assert await bench.state(job) is (JobState.DEAD if recovered.total else JobState.SUCCEEDED)

    @job_scenario("J-059", "the worker's own record does not matter")
    async def test_j059_worker_record(self, bench: Bench) -> None:
        await bench.add(2)
        gone = await bench.run_one("gone")
        new = await bench.run_one("other")
        await bench.heartbeat(gone, worker="gone")
        await bench.heartbeat(new, worker="other")
        await bench.store.unregister("gone")
        assert [worker.id for worker in await bench.store.workers()] == ["other"]
        await bench.forward(HEARTBEAT_TIMEOUT)
        await bench.heartbeat(worker="new")
        assert (await bench.store.recover(10)).total == 0
        await bench.forward(SECOND)
        assert (await bench.store.recover(10)).zombie == 2

    @job_scenario("J-060", "a job for a node that is gone")
    async def test_j060_node_gone(self, bench: Bench) -> None:
        missing, fetched = await bench.add(2, node="web-1")
        (ordinary,) = await bench.add()
        await bench.forward(DAY - SECOND)
        assert (await bench.store.recover(10)).total == 0
        await bench.forward(SECOND)
        assert await bench.fetch_ids(1, node="web-1", queues=("q",)) == [missing]
        missing, fetched = fetched, missing
        assert (await bench.store.recover(10)).node_missing == 1
        record = await bench.get(missing)
        assert (record.state, record.reason) == (JobState.DEAD, DeadReason.NODE_MISSING)
        assert await bench.state(fetched) is JobState.FETCHED
        assert await bench.state(ordinary) is JobState.PENDING

    @job_scenario("J-061", "recovery follows the limits that the start has written")
    async def test_j061_own_fields(self, bench: Bench) -> None:
        jobs = await bench.add(3, max_attempts=9, retry_after_crash=True)
        await bench.run(1, limits={"retry_after_crash": False})
        await bench.run(1, limits={"retry_after_crash": True, "max_attempts": 1})
        await bench.run(1, limits={"retry_after_crash": True, "max_attempts": 9, "max_age": SECOND})
        await bench.forward(EXPIRED)
        recovered = await (await bench.open()).recover(10)
        assert (recovered.zombie, recovered.exhausted, recovered.expired) == (1, 1, 1)
        reasons = [(await bench.get(job)).reason for job in jobs]
        assert reasons == [DeadReason.ZOMBIE, DeadReason.EXHAUSTED, DeadReason.EXPIRED]
        assert (await bench.get(jobs[0])).created_at == START
