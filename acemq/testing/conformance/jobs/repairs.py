"""Failed steps of a workflow: how an operator sees them, and has them repeated."""

from acemq.jobs.stores.signals import NOTES, as_entry
from acemq.jobs.values import DeadReason, FencedId, JobRepair, JobState, JobView, Requeue, Snooze
from acemq.testing.conformance.jobs.bench import DAY, FAILURE, HOUR, OPERATOR, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario

_NAME = f"{NOTES}1"
_ENTRY = as_entry([])
_DETAIL = "repeats step 'ship'"


def _repair(run: FencedId) -> Requeue:
    repair = JobRepair(
        fence=run.fence, name=_NAME, payload=_ENTRY.payload, content_type=_ENTRY.content_type, detail=_DETAIL
    )
    return Requeue(repair=repair)


class RepairScenarios(JobStoreHooks):
    @job_scenario("J-264", "a repair adds its entry together with the requeue, and is audited")
    async def test_j264_repair(self, bench: Bench) -> None:
        store = bench.store
        await bench.add()
        run = await bench.run_one()
        assert await store.record_step(run, "charge", as_entry(7))
        await bench.bury(run)
        assert (await store.requeue([run.id], _repair(run), OPERATOR)).affected == 1
        assert await store.steps(run.id) == {"charge": as_entry(7), _NAME: _ENTRY}
        assert [each.detail for each in (await store.audit(None, 10, target=run.id)).rows] == [_DETAIL]
        assert await bench.fetch_ids() == [run.id]

    @job_scenario("J-265", "a repair changes nothing in a job that has run since it was read")
    async def test_j265_stale_repair(self, bench: Bench) -> None:
        store = bench.store
        await bench.add()
        first = await bench.run_one()
        await bench.bury(first)
        await store.requeue([first.id], Requeue(), OPERATOR)
        await bench.bury(await bench.run_one())
        acted = await store.requeue([first.id], _repair(first), OPERATOR)
        assert (acted.affected, acted.skipped) == (0, {"gone": 1})
        assert (await bench.state(first), await store.steps(first.id)) == (JobState.DEAD, {})

    @job_scenario("J-266", "a suspended job keeps the failure of a step until that is cleared")
    async def test_j266_failing_step(self, bench: Bench) -> None:
        store = bench.store
        await bench.add()
        run = await bench.run_one()
        await bench.settle(
            Snooze(job=run, delay=HOUR, note="waits", suspends=True, failure=FAILURE, reason=DeadReason.TRANSIENT)
        )
        job = await bench.get(run)
        assert (job.view, job.attempt, job.last_error) == (JobView.SUSPENDED, 0, FAILURE.text)
        (record,) = await store.attempts(run.id)
        assert (record.counted, record.reason) == (False, DeadReason.TRANSIENT)
        assert (record.text, record.traceback) == (FAILURE.text, FAILURE.traceback)
        assert [point.outcome for point in await store.series(START, DAY, None)] == ["retried"]
        for clears, last_error in ((False, FAILURE.text), (True, None)):
            await bench.forward(HOUR)
            run = await bench.run_one()
            await bench.settle(Snooze(job=run, delay=HOUR, note="waits", suspends=True, clears_failure=clears))
            assert (await bench.get(run)).last_error == last_error
