"""Group G: dead jobs are read, edited, requeued and purged."""

from collections.abc import Callable
from datetime import datetime, timedelta
from itertools import product

import pytest

from acemq.errors import ConfigurationError, StaleRevisionError
from acemq.jobs.values import (
    Acted,
    Bury,
    DeadReason,
    Dedupe,
    JobEdit,
    JobFilter,
    JobRecord,
    JobState,
    Place,
    Requeue,
    Until,
)
from acemq.testing.conformance.jobs.bench import (
    DAY,
    FAILURE,
    HEARTBEAT_TIMEOUT,
    MINUTE,
    OPERATOR,
    SECOND,
    START,
    Bench,
)
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario


class DeadJobScenarios(JobStoreHooks):
    @job_scenario("J-069", "a requeued job has all its attempts and a new age")
    async def test_j069_requeue(self, bench: Bench) -> None:
        (job,) = await bench.add()
        for _ in range(2):
            await bench.fail(await bench.run_one())
            await bench.forward(10 * SECOND)
        run = await bench.run_one()
        await bench.store.cancel(job, OPERATOR)
        await bench.bury(run)
        await bench.forward(10 * DAY)
        acted = await bench.store.requeue([job], Requeue(), OPERATOR)
        assert acted == Acted(affected=1, sample=(job,))
        record = await bench.get(job)
        now = await bench.store.now()
        assert (record.state, record.attempt, record.interruptions, record.fence) == (JobState.PENDING, 0, 0, 3)
        assert record.due_at == record.eligible_since == now
        assert (record.created_at, record.requeued_by, record.cancel_requested_by) == (START, "amy", None)
        assert [each.outcome for each in await bench.store.attempts(job)] == ["retried", "retried", "dead"]
        for attempt in (1, 2, 3):
            assert await bench.state(job) is JobState.PENDING
            await bench.fail(await bench.run_one())
            assert (await bench.get(job)).attempt == attempt
            await bench.forward(10 * SECOND)
        assert await bench.state(job) is JobState.DEAD
        await bench.store.requeue([job], Requeue(delay=MINUTE, priority=9), OPERATOR)
        record = await bench.get(job)
        assert (record.due_at, record.priority) == (await bench.store.now() + MINUTE, 9)

    @job_scenario("J-070", "requeueing one job at once")
    async def test_j070_at_once(self, bench: Bench) -> None:
        (job,) = await bench.add_dead()
        acted = await bench.at_once(5, lambda store, _: store.requeue([job], Requeue(), OPERATOR))
        assert sorted((each.affected, dict(each.skipped)) for each in acted if each.affected) == [(1, {})]
        assert [each.skipped for each in acted if not each.affected] == [{"gone": 1}] * 4
        assert await bench.fetch_ids(10) == [job]

    @job_scenario("J-071", "a requeued job needs its dedupe key")
    async def test_j071_key(self, bench: Bench) -> None:
        key = Dedupe("k", until=Until.DONE)
        (old,) = await bench.add_dead(dedupe=key)
        (young,) = await bench.add(dedupe=key)
        assert (await bench.store.requeue([old], Requeue(), OPERATOR)).skipped == {"key_held": 1}
        assert await bench.state(old) is JobState.DEAD
        await bench.succeed(await bench.run_one())
        assert await bench.state(young) is JobState.SUCCEEDED
        assert (await bench.store.requeue([old], Requeue(), OPERATOR)).affected == 1
        (again,) = await bench.insert(bench.job(dedupe=key))
        assert (again.id, again.was_new) == (old, False)

    @job_scenario("J-072", "a person looks at what a lost run has done")
    async def test_j072_inspection(self, bench: Bench) -> None:
        (lost,) = await bench.add()
        await bench.run_one()
        await bench.forward(HEARTBEAT_TIMEOUT + SECOND)
        await bench.store.recover(10)
        abandoned, idempotent = await bench.add(2)
        for job, is_idempotent in ((abandoned, False), (idempotent, True)):
            run = await bench.run_one(limits={"retry_after_crash": is_idempotent})
            assert run.id == job
            outcome = Bury(job=run, reason=DeadReason.TIMEOUT, failure=FAILURE, abandoned=True)
            assert await bench.settle(outcome) == [True]
        ids = [lost, abandoned, idempotent]
        acted = await bench.store.requeue(ids, Requeue(), OPERATOR)
        assert (acted.affected, acted.skipped, acted.sample) == (1, {"needs_inspection": 2}, (idempotent,))
        acted = await bench.store.requeue(ids, Requeue(inspected=True), OPERATOR)
        assert (acted.affected, acted.skipped) == (2, {"gone": 1})
        assert {await bench.state(job) for job in ids} == {JobState.PENDING}

    @job_scenario("J-074", "a filter means one thing")
    async def test_j074_filters(self, bench: Bench) -> None:
        rows: list[JobRecord] = []
        reasons = (DeadReason.FATAL, DeadReason.REJECTED, DeadReason.TIMEOUT, DeadReason.TRANSIENT)
        for queue, task, reason in product(("q", "r"), ("t", "u", "v"), reasons):
            ids = await bench.add_dead(4, reason, queue=queue, task=task, tags=(reason.value,), created_by=task)
            rows += [await bench.get(job) for job in ids]
            await bench.forward(timedelta(microseconds=7))
        middle = rows[40].finished_at
        last = rows[80].finished_at
        assert middle is not None
        assert last is not None
        in_time: Callable[[datetime | None], bool] = lambda at: at is not None and middle <= at < last  # noqa: E731
        filters: list[tuple[JobFilter, Callable[[JobRecord], bool]]] = [
            (JobFilter(), lambda row: True),
            (JobFilter(queue="q"), lambda row: row.queue == "q"),
            (JobFilter(task="u"), lambda row: row.task == "u"),
            (JobFilter(queue="r", task="v"), lambda row: (row.queue, row.task) == ("r", "v")),
            (JobFilter(reason=DeadReason.TIMEOUT), lambda row: row.reason is DeadReason.TIMEOUT),
            (JobFilter(tag="rejected"), lambda row: row.reason is DeadReason.REJECTED),
            (JobFilter(tag="rejected", queue="q"), lambda row: (row.reason, row.queue) == (DeadReason.REJECTED, "q")),
            (JobFilter(created_by="t"), lambda row: row.task == "t"),
            (JobFilter(since=middle), lambda row: row.finished_at is not None and row.finished_at >= middle),
            (JobFilter(since=middle, until=last), lambda row: in_time(row.finished_at)),
            (JobFilter(fault="f1"), lambda row: True),
            (JobFilter(fault="f2"), lambda row: False),
            (JobFilter(error="ROUTE to"), lambda row: True),
            (JobFilter(error="connectionError: no"), lambda row: True),
            (JobFilter(error="route_to"), lambda row: False),
            (JobFilter(queue="nowhere"), lambda row: False),
        ]
        for match, is_meant in filters:
            wanted = sorted((row for row in rows if is_meant(row)), key=_newest_first, reverse=True)
            page = await bench.store.page(Place.DEAD, match, None, 200)
            assert [row.id for row in page.rows] == [row.id for row in wanted], match
            assert (await bench.store.count(Place.DEAD, match, 1_000)).value == len(wanted), match
            assert sum(fault.count for fault in await bench.store.faults(match, 1_000)) == len(wanted), match

    @job_scenario("J-075", "due times spread over time")
    async def test_j075_spread(self, bench: Bench) -> None:
        jobs = await bench.add_dead(20)
        acted = await bench.store.requeue(jobs, Requeue(per_second=2), OPERATOR)
        assert (acted.affected, len(acted.sample)) == (20, 10)
        dues = sorted([(await bench.get(job)).due_at for job in jobs])
        assert dues == [START + place * SECOND / 2 for place in range(20)]

    @job_scenario("J-076", "editing a dead job")
    async def test_j076_edit(self, bench: Bench) -> None:
        (job,) = await bench.add_dead()
        for revision, payload in ((1, '{"n": 2}'), (2, '{"n": 3}')):
            edit = JobEdit(id=job, revision=revision, payload=payload, note="typo")
            edited = await bench.store.edit_dead(edit, OPERATOR)
            assert (edited.revision, edited.payload, edited.original_payload) == (revision + 1, payload, '{"n": 1}')
        with pytest.raises(StaleRevisionError) as stale:
            await bench.store.edit_dead(JobEdit(id=job, revision=2, payload="{}"), OPERATOR)
        assert (stale.value.seen, stale.value.found) == (2, 3)
        with pytest.raises(StaleRevisionError):
            await bench.store.edit_dead(JobEdit(id=bench.job().id, revision=1, payload="{}"), OPERATOR)
        newest, oldest = (await bench.store.audit(None, 10, target=job)).rows
        assert newest.detail is not None
        assert oldest.detail is not None
        assert oldest.detail.split("; ")[0].split(" → ")[1] == newest.detail.split(" → ")[0], "digests before and after"
        await bench.store.requeue([job], Requeue(), OPERATOR)
        (fetched,) = await bench.fetch()
        assert fetched.payload == '{"n": 3}'

    @job_scenario("J-077", "a purge deletes a job and all about it")
    async def test_j077_purge(self, bench: Bench) -> None:
        dead = await bench.add_dead(3, tags=("red",))
        (done,) = await bench.add(tags=("red",))
        await bench.succeed(await bench.run_one())
        (active,) = await bench.add(tags=("red",))
        acted = await bench.store.purge(Place.DEAD, [*dead[:2], done, active, bench.job().id], OPERATOR)
        bench.purged += acted.affected
        assert (acted.affected, acted.skipped) == (2, {"gone": 3})
        assert [await bench.store.get(job) for job in dead[:2]] == [None, None]
        assert await bench.store.attempts(dead[0]) == []
        (left,) = (await bench.store.page(Place.DEAD, JobFilter(tag="red"), None, 10)).rows
        assert left.id == dead[2]
        assert [await bench.state(job) for job in (done, active)] == [JobState.SUCCEEDED, JobState.PENDING]
        with pytest.raises(ConfigurationError):
            await bench.store.purge(Place.ACTIVE, [active], OPERATOR)
        bench.purged += (await bench.store.purge(Place.ARCHIVE, [done], OPERATOR)).affected
        assert await bench.store.get(done) is None

    @job_scenario("J-078", "arguments that do not decode can be handled")
    async def test_j078_unreadable(self, bench: Bench) -> None:
        jobs = await bench.add(2, payload="{not json", content_type="application/x-odd")
        for _ in jobs:
            (fetched,) = await bench.fetch()
            assert await bench.settle(Bury(job=fetched.job, reason=DeadReason.UNREADABLE)) == [True]
        rows = (await bench.store.page(Place.DEAD, JobFilter(reason=DeadReason.UNREADABLE), None, 10)).rows
        assert {row.payload for row in rows} == {"{not json"}
        edit = JobEdit(id=jobs[0], revision=1, payload="still not", content_type="text/plain")
        assert (await bench.store.edit_dead(edit, OPERATOR)).content_type == "text/plain"
        bench.purged += (await bench.store.purge(Place.DEAD, jobs, OPERATOR)).affected
        assert bench.purged == 2

    @job_scenario("J-197", "a job that a stop has cut in its only attempt keeps its error, and needs an inspection")
    async def test_j197_interrupted(self, bench: Bench) -> None:
        (job,) = await bench.add()
        outcome = Bury(job=await bench.run_one(), reason=DeadReason.INTERRUPTED, failure=FAILURE, abandoned=True)
        assert await bench.settle(outcome) == [True]
        record = await bench.get(job)
        assert (record.reason, record.last_error) == (DeadReason.INTERRUPTED, FAILURE.text)
        assert (await bench.store.requeue([job], Requeue(), OPERATOR)).skipped == {"needs_inspection": 1}
        assert (await bench.store.requeue([job], Requeue(inspected=True), OPERATOR)).affected == 1


def _newest_first(row: JobRecord) -> tuple[datetime, str]:
    return row.finished_at or row.created_at, row.id
