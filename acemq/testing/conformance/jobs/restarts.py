"""Restarts of a workflow, which replace its arguments and records."""

from datetime import timedelta

from acemq.jobs.stores.signals import RESTARTS, Restarts, as_entry, signals_for
from acemq.jobs.values import DeadReason, Dedupe, FencedId, Restart, Signal, Snooze, Until
from acemq.testing.conformance.jobs.bench import HOUR, OPERATOR, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario

_HEADERS = {"tenant": "ada"}


def _restart(run: FencedId, count: int, *forget: str) -> Snooze:
    entries = {RESTARTS: as_entry(Restarts(count))}
    new = Restart(payload=f"[{count}]", content_type="text/x", headers=_HEADERS, forget=forget, entries=entries)
    return Snooze(job=run, delay=timedelta(), suspends=True, restart=new)


class RestartScenarios(JobStoreHooks):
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

            job, steps = await bench.get(run), await store.steps(job_id)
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
