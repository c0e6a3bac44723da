"""Group F: what operators change, and the audit of it."""

import asyncio
from collections import Counter

import pytest

from acemq.errors import JobRefusedError, StaleRevisionError, UnknownQueueError
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.signals import BUILT_IN_TASKS
from acemq.jobs.values import Acted, Actor, CancelResult, DeadReason, JobEdit, JobState, Requeue
from acemq.testing.conformance.jobs.bench import HOUR, MINUTE, OPERATOR, SECOND, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario


class ControlScenarios(JobStoreHooks):
    @job_scenario("J-062", "cancel, by the state of the job")
    async def test_j062_cancel(self, bench: Bench) -> None:
        cancel = bench.store.cancel
        done, running, fetched, pending = await bench.add(4)
        await bench.succeed(await bench.run_one())
        run = await bench.run_one()
        (taken,) = await bench.fetch()
        for job in (fetched, pending):
            assert await cancel(job, OPERATOR, "not wanted") is CancelResult.DONE
            record = await bench.get(job)
            assert (record.state, record.reason) == (JobState.DEAD, DeadReason.CANCELLED)
            assert (record.cancel_requested_by, record.cancel_note) == ("amy", "not wanted")
        assert await bench.start(taken.job) == [False]
        assert await cancel(running, OPERATOR, "first") is CancelResult.REQUESTED
        assert await cancel(running, Actor(by="bob"), "second") is CancelResult.REQUESTED
        record = await bench.get(running)
        assert (record.state, record.cancel_requested_by, record.cancel_note) == (JobState.RUNNING, "amy", "first")
        await bench.succeed(run)
        for job in (done, running, pending):
            assert await cancel(job, OPERATOR) is CancelResult.TOO_LATE
        assert await cancel(bench.job().id, OPERATOR) is CancelResult.UNKNOWN

    @job_scenario("J-063", "a cancel request reaches the worker that has the job")
    async def test_j063_watch(self, bench: Bench) -> None:
        await bench.add(2)
        mine = await bench.run_one("mine")
        other = await bench.run_one("other")
        assert (await bench.store.watch("mine", ("q",))).cancels == {}
        await (await bench.open()).cancel(mine.id, OPERATOR)
        assert (await bench.store.watch("mine", ("q",))).cancels == {mine: "amy"}
        assert (await bench.store.watch("other", ("q",))).cancels == {}
        assert (await bench.heartbeat(mine, worker="mine")).cancels == {mine: "amy"}
        assert (await bench.heartbeat(other, worker="other")).cancels == {}
        await bench.succeed(mine)
        assert (await bench.store.watch("mine", ("q",))).cancels == {}

    @job_scenario("J-064", "editing a pending job")
    async def test_j064_edit(self, bench: Bench) -> None:
        first, second, third = await bench.add(3)
        edited = await bench.store.edit(JobEdit(id=third, revision=1, payload='{"n": 3}', priority=5), OPERATOR)
        assert (edited.id, edited.revision, edited.payload, edited.priority) == (third, 2, '{"n": 3}', 5)
        await bench.store.edit(JobEdit(id=first, revision=1, run_at=START + HOUR), OPERATOR)
        assert (await bench.get(first)).due_at == START + HOUR
        with pytest.raises(StaleRevisionError) as stale:
            await bench.store.edit(JobEdit(id=third, revision=1, priority=9), OPERATOR)
        assert (stale.value.seen, stale.value.found) == (1, 2)
        (fetched,) = await bench.fetch()
        assert (fetched.job.id, fetched.payload, fetched.priority) == (third, '{"n": 3}', 5)
        for _ in ("fetched", "running"):
            with pytest.raises(StaleRevisionError):
                await bench.store.edit(JobEdit(id=third, revision=2, priority=9), OPERATOR)
            await bench.start(fetched.job)
        assert await bench.fetch_ids(10) == [second]
        await bench.forward(HOUR)
        assert await bench.fetch_ids(10) == [first]

    @job_scenario("J-065", "an edit beside a fetch")
    async def test_j065_race(self, bench: Bench) -> None:
        for _ in range(bench.rounds):
            (job,) = await bench.add(content_type="old", payload="old")

            async def edit(job: str = job) -> bool:
                try:
                    edit = JobEdit(id=job, revision=1, content_type="new", payload="new")
                    await bench.store.edit(edit, OPERATOR)
                except StaleRevisionError:
                    return False
                return True

            fetched, was_edited = await asyncio.gather(bench.fetch(), edit())
            if not fetched:  # the edit had locked the job
                fetched = await bench.fetch()
            seen = {text for each in fetched for text in (each.payload, each.content_type)}
            assert seen == {"new" if was_edited else "old"}

    @job_scenario("J-066", "a cap needs the revision that its setter saw")
    async def test_j066_revision(self, bench: Bench) -> None:
        await bench.add()

        async def cap(store: JobStore, place: int) -> int:
            try:
                return await store.cap("q", place, 1, OPERATOR)
            except StaleRevisionError as stale:
                return -(stale.found or 0)

        revisions = await bench.at_once(2, cap)
        assert sorted(revisions) == [-2, 2], "one has set it, the other is told the new revision"
        (view,) = await bench.store.queues()
        assert (view.cap, view.revision) == (revisions.index(2), 2)
        assert await bench.store.pause("q", OPERATOR, "repairs")
        assert not await bench.store.pause("q", Actor(by="bob"))
        (view,) = await bench.store.queues()
        assert (view.paused_since, view.paused_by, view.note) == (START, "amy", "repairs")
        assert await bench.store.resume("q", OPERATOR)
        assert not await bench.store.resume("q", OPERATOR)

    @job_scenario("J-128", "a queue is created before its first job")
    async def test_j128_create_queue(self, bench: Bench) -> None:
        await bench.at_once(bench.many, lambda store, _: store.create_queue("new"))
        assert await bench.store.cap("new", 3, 1, OPERATOR) == 2
        await bench.store.create_queue("new")
        assert [(each.name, each.cap, each.revision) for each in await bench.store.queues()] == [("new", 3, 2)]

    @job_scenario("J-067", "controls at once on a queue that was just used first")
    async def test_j067_at_once(self, bench: Bench) -> None:
        for unknown in (bench.store.pause("new", OPERATOR), bench.store.resume("new", OPERATOR)):
            with pytest.raises(UnknownQueueError):
                await unknown
        with pytest.raises(UnknownQueueError):
            await bench.store.cap("new", 1, 1, OPERATOR)
        await bench.add(queue="new")

        async def control(store: JobStore, place: int) -> str | None:
            match place % 3:
                case 0:
                    return "pause" if await store.pause("new", OPERATOR) else None
                case 1:
                    return "resume" if await store.resume("new", OPERATOR) else None
                case _:
                    try:
                        await store.cap("new", place, 1, OPERATOR)
                    except StaleRevisionError:
                        return None
                    return "cap"

        effects = Counter(each for each in await bench.at_once(60, control) if each)
        assert effects["cap"] == 1
        audited = (await bench.store.audit(None, 200)).rows
        assert Counter(record.action for record in audited) == effects
        (view,) = await bench.store.queues()
        assert (view.paused_since is not None) == (effects["pause"] > effects["resume"])

    @job_scenario("J-068", "each action leaves its audit record")
    async def test_j068_audit(self, bench: Bench) -> None:
        store = bench.store
        dead = await bench.add_dead(3)
        pending = await bench.add()
        running = await bench.add()
        run = await bench.run_one()
        actor = Actor(by="bob", via="cli", request="r-1")
        wanted: list[tuple[str, str, int, int]] = []

        async def note(action: str, target: str, affected: int = 1, skipped: int = 0) -> None:
            wanted.insert(0, (action, target, affected, skipped))
            (newest, *_) = (await store.audit(None, 1)).rows
            assert (newest.by, newest.via, newest.request) == ("bob", "cli", "r-1")
            assert newest.at == await store.now()
            await bench.forward(SECOND)

        await store.pause("q", actor, "repairs")
        await note("pause", "q")
        await store.resume("q", actor)
        await note("resume", "q")
        await store.cap("q", 3, 1, actor)
        await note("cap", "q")
        await store.cancel(run.id, actor)
        await note("cancel", run.id)
        (waiting,) = {*pending, *running} - {run.id}
        await store.edit(JobEdit(id=waiting, revision=1, priority=1), actor)
        await note("edit", waiting)
        await store.force_breaker("t", True, actor)
        await note("force_breaker", "t")
        await store.requeue([*dead[:2], waiting], Requeue(), actor)
        await note("requeue", "dead", 2, 1)
        with pytest.raises(StaleRevisionError):
            await store.edit(JobEdit(id=waiting, revision=1, priority=2), actor)
        await store.pause("q", actor)
        await note("pause", "q")
        await store.pause("q", actor)
        await store.requeue([waiting], Requeue(), actor)
        rows = (await store.audit(None, 200)).rows
        assert [(row.action, row.target, row.affected, row.skipped) for row in rows] == wanted
        assert {id for row in rows if row.action == "requeue" for id in row.sample} == set(dead[:2])
        assert [row.action for row in (await store.audit(None, 10, target="q")).rows] == [
            "pause",
            "cap",
            "resume",
            "pause",
        ]
        first = await store.audit(None, 3)
        assert first.next is not None
        assert [*first.rows, *(await store.audit(first.next, 200)).rows] == list(rows)
        await bench.forward(MINUTE)

    @job_scenario("J-269", "a job of acemq itself is not cancelled")
    async def test_j269_built_in_jobs(self, bench: Bench) -> None:
        for task in sorted(BUILT_IN_TASKS):
            (job_id,) = await bench.add(task=task)
            with pytest.raises(JobRefusedError, match="belongs to acemq itself"):
                await bench.store.cancel(job_id, OPERATOR)
            assert (await bench.get(job_id)).cancel_requested_by is None
        assert not (await bench.store.audit(None, 9)).rows

    @job_scenario("J-239", "an action outside the store is audited")
    async def test_j239_record_act(self, bench: Bench) -> None:
        store = bench.store
        actor = Actor(by="bob", via="cli", request="r-1")
        sample = tuple(f"m {each}" for each in range(12))
        acted = Acted(affected=40, skipped={"filter": 2, "gone": 1}, sample=sample)
        await store.record_act(actor, "replay", "orders.dlq", acted, "into orders")
        await bench.forward(SECOND)
        await store.record_act(actor, "discard_records", "outbox", Acted())
        other = await bench.open()
        nothing, record = (await other.audit(None, 10)).rows
        assert (record.by, record.via, record.request, record.at) == ("bob", "cli", "r-1", START)
        assert (record.action, record.target, record.detail) == ("replay", "orders.dlq", "into orders")
        assert (record.affected, record.skipped, record.sample) == (40, 3, sample[:10])
        assert (nothing.action, nothing.affected, nothing.sample) == ("discard_records", 0, ())
        assert list((await other.audit(None, 10, target="orders.dlq")).rows) == [record]
