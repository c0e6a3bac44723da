"""Scenarios in which a workflow does its work again."""

from datetime import timedelta

from acemq.jobs.stores.signals import NOTES, RESTARTS, Restarts, as_entry, signals_for
from acemq.jobs.values import (
    DeadReason,
    Dedupe,
    FencedId,
    JobRepair,
    JobState,
    JobView,
    Requeue,
    Restart,
    Signal,
    Snooze,
    Until,
)
from acemq.testing.conformance.jobs.bench import DAY, FAILURE, HOUR, OPERATOR, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario

_NAME = f"{NOTES}1"
_ENTRY = as_entry([])
_DETAIL = "repeats step 'ship'"

_HEADERS = {"tenant": "ada"}


def _repair(run: FencedId) -> Requeue:
    repair = JobRepair(
        fence=run.fence, name=_NAME, payload=_ENTRY.payload, content_type=_ENTRY.content_type, detail=_DETAIL
    )
    return Requeue(repair=repair)


class RepairScenarios(JobStoreHooks):
    """Failed steps of a workflow: how an operator sees them, and has them repeated."""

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


def _restart(run: FencedId, count: int, *forget: str) -> Snooze:
    entries = {RESTARTS: as_entry(Restarts(count))}
    new = Restart(payload=f"[{count}]", content_type="text/x", headers=_HEADERS, forget=forget, entries=entries)
    return Snooze(job=run, delay=timedelta(), suspends=True, restart=new)


class RestartScenarios(JobStoreHooks):
    """Restarts of a workflow, which replace its arguments and records."""

    @job_scenario("J-295", "two restarts in a row replace arguments and steps, and keep the key and the signals")
    async def test_j295_restarts(self, bench: Bench) -> None:
        store = bench.store
        dedupe = Dedupe("ada", until=Until.DONE)
        (job_id,) = await bench.add(headers=_HEADERS, dedupe=dedupe)
        for count, forget in ((1, ("charge",)), (2, ("charge", RESTARTS))):
            run = await bench.run_one()
            assert await store.record_step(run, "charge", as_entry(count))
            assert await store.record_step(run, f"charge {count}", as_entry(count))
            await bench.fail(run, HOUR)
            await bench.forward(HOUR)
            run = await bench.run_one()
            assert await store.signal(Signal(job_id=job_id, name="order", value=as_entry(count), id=str(count)))
            restart = _restart(run, count, *forget)
            assert await store.settle([restart]) == [True]
            assert await store.settle([restart]) == [False], "a repeated call changes nothing"

            job = await bench.get(run)
            steps = await store.steps(job_id)
            assert (job.payload, job.content_type, job.headers) == (f"[{count}]", "text/x", _HEADERS)
            assert (job.attempt, job.revision) == (0, count + 1)
            assert ("charge" in steps, "charge 1" in steps, Restarts.of(steps).count) == (False, True, count)
        assert signals_for("order", await store.steps(job_id)) == [as_entry(1), as_entry(2)]
        assert [each.id for each in await store.insert([bench.job(dedupe=dedupe)])] == [job_id]
        assert [each.payload for each in await bench.fetch()] == ["[2]"]

    @job_scenario("J-296", "a job that is cancelled instead of restarted keeps its arguments and steps")
    async def test_j296_cancelled(self, bench: Bench) -> None:
        store = bench.store
        await bench.add(payload="[0]")
        run = await bench.run_one()
        assert await store.record_step(run, "charge", as_entry(0))
        await store.cancel(run.id, OPERATOR, "")
        assert await store.settle([_restart(run, 1, "charge")]) == [True]
        job = await bench.get(run)
        assert (job.reason, job.payload) == (DeadReason.CANCELLED, "[0]")
        assert await store.steps(run.id) == {"charge": as_entry(0)}
