"""Jobs wait for others, die with them, and come back with them."""

import pytest

from acemq.errors import JobRefusedError
from acemq.jobs.stores import JobStore
from acemq.jobs.values import (
    DeadReason,
    Dedupe,
    FencedId,
    JobFilter,
    JobState,
    Place,
    Requeue,
    Retention,
    Succeed,
    Until,
)
from acemq.testing.conformance.jobs.bench import DAY, OPERATOR, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.locks import work_off
from acemq.testing.conformance.jobs.runner import job_scenario


async def states(bench: Bench, *ids: str) -> list[str | None]:
    """Return the reason of each dead job, and the view of each pending one, after a fetch that takes none."""
    await bench.fetch(tasks=["none"])
    records = [await bench.get(each) for each in ids]
    return [each.reason if each.state is JobState.DEAD else each.view for each in records]


class DependencyScenarios(JobStoreHooks):
    @job_scenario("J-210", "a job waits until all its dependencies have succeeded")
    async def test_j210_after(self, bench: Bench) -> None:
        (top,) = await bench.add()
        left = bench.job(after=(top,))
        right = bench.job(after=(top,))
        bottom = bench.job(after=(right.id, left.id, top))
        await bench.insert(left, right, bottom)
        await bench.succeed(*await bench.run(9))
        await bench.insert(left, right, bottom, repeated=True)
        one, other = await bench.run(9)
        await bench.succeed(one)
        await bench.fail(other)
        assert await bench.fetch(9) == []
        await bench.forward(DAY)
        await bench.succeed(*await bench.run(9))
        (fetched,) = await bench.fetch(9)
        assert fetched.after == (await bench.get(bottom.id)).after == bottom.after

    @job_scenario("J-211", "a dependency may run or have ended at the enqueue; an unknown one is refused")
    async def test_j211_any_state(self, bench: Bench) -> None:
        await bench.add(3)
        running, done, dead = await bench.run(3)
        await bench.succeed(done)
        await bench.bury(dead)
        ids = [job for run in (running, done, dead) for job in await bench.add(after=(run.id,))]
        ids += await bench.add(after=(dead.id,), after_end=True)
        assert await states(bench, *ids) == ["waiting", "unserved", "dependency", "unserved"]
        later = bench.job(dedupe=Dedupe("k", Until.DONE))
        for repeated in (False, True):
            with pytest.raises(JobRefusedError, match=later.id):
                await bench.insert(bench.job(), bench.job(after=(later.id,)), later, repeated=repeated)
        await bench.succeed(running)
        await bench.store.requeue([dead.id], Requeue(), OPERATOR)
        assert await work_off(bench) == [[dead.id, ids[0], ids[1], ids[3]], [ids[2]]]

    @job_scenario("J-212", "dependants die with a job, and come back when all dead dependencies are requeued")
    async def test_j212_revival(self, bench: Bench) -> None:
        one, other = await bench.add(2)
        child, cancelled = await bench.add(2, after=(one, other))
        (grandchild,) = await bench.add(after=(child,))
        await bench.store.cancel(cancelled, OPERATOR)
        await bench.bury(await bench.run_one())
        assert await states(bench, child, grandchild) == ["dependency"] * 2
        assert one in ((await bench.get(child)).last_error or "")
        await bench.bury(await bench.run_one())
        await bench.store.requeue([one], Requeue(), OPERATOR)
        assert await work_off(bench) == [[one]]
        assert await states(bench, child, grandchild) == ["dependency"] * 2
        assert (await bench.store.requeue([other], Requeue(), OPERATOR)).affected == 1
        assert await states(bench, child, grandchild, cancelled) == ["waiting", "waiting", "cancelled"]
        await bench.store.requeue([cancelled], Requeue(), OPERATOR)
        assert await work_off(bench) == [[other], [child, cancelled], [grandchild]]

    @job_scenario("J-213", "with after_end a job runs once all dependencies have ended, however")
    async def test_j213_after_end(self, bench: Bench) -> None:
        one, other = await bench.add(2)
        (last,) = await bench.add(after=(one, other), after_end=True)
        first, second = await bench.run(9)
        await bench.bury(first)
        await bench.store.requeue([one], Requeue(), OPERATOR)
        await bench.succeed(second)
        assert await states(bench, last) == ["waiting"]
        await bench.bury(await bench.run_one())
        await bench.bury(await bench.run_one())
        assert (await bench.get(last)).after_end
        await bench.store.requeue([one, last], Requeue(), OPERATOR)
        assert await work_off(bench) == [[one, last]], "a wait that has ended does not begin again"

    @job_scenario("J-214", "a job is requeued only with its dead dependencies, or after their purge")
    async def test_j214_requeue(self, bench: Bench) -> None:
        (parent,) = await bench.add_dead()
        (child,) = await bench.add(after=(parent,))
        (grandchild,) = await bench.add(after=(child,))
        acted = await bench.store.requeue([grandchild, child], Requeue(), OPERATOR)
        assert (acted.affected, acted.skipped) == (0, {"dependency": 2})
        acted = await bench.store.requeue([grandchild, child, parent], Requeue(), OPERATOR)
        assert (acted.affected, acted.skipped) == (3, {})
        await bench.bury(*await bench.run(9))
        bench.purged += (await bench.store.purge(Place.DEAD, [parent], OPERATOR)).affected
        assert await states(bench, child, grandchild) == ["dependency"] * 2
        await bench.store.requeue([child], Requeue(), OPERATOR)
        assert await work_off(bench) == [[child], [grandchild]]

    @job_scenario("J-215", "the end of a dependency still counts after the retention has deleted it")
    async def test_j215_retention(self, bench: Bench) -> None:
        done, dead, slow = await bench.add(3)
        ids = await bench.add(after=(done, slow)) + await bench.add(after=(dead, slow), after_end=True)
        await bench.add(after=(dead, slow))
        await bench.succeed(await bench.run_one())
        await bench.bury(await bench.run_one())
        await bench.forward(40 * DAY)
        purged = await bench.store.purge_expired(Retention(dead=30 * DAY), 100)
        bench.purged += purged.done + purged.dead
        assert bench.purged == 3
        assert await work_off(bench) == [[slow], ids]

    @job_scenario("J-216", "a duplicate stands for the job with its key; a job comes back only if its key is free")
    async def test_j216_dedupe(self, bench: Bench) -> None:
        keys = [Dedupe(key, Until.DONE) for key in "abc"]
        (holder,) = await bench.add(dedupe=keys[0])
        duplicate = bench.job(dedupe=keys[0])
        one, other = (bench.job(after=(duplicate.id, holder), dedupe=key) for key in keys[1:])
        await bench.insert(duplicate, one, other)
        assert (await bench.get(one.id)).after == (holder,)
        await bench.bury(*await bench.run(9))
        assert await bench.add(dedupe=keys[2], queue="r") != [other.id]
        await bench.store.requeue([holder], Requeue(), OPERATOR)
        assert await states(bench, one.id, other.id) == ["waiting", "dependency"]
        assert await bench.add(dedupe=keys[1]) == [one.id]

    @job_scenario("J-217", "a waiting job keeps its place behind a lock, and never blocks its own dependency")
    async def test_j217_lock_and_after(self, bench: Bench) -> None:
        early_id = bench.job().id
        (outside,) = await bench.add()
        (first,) = await bench.add(lock="a", after=(outside,))
        (second,) = await bench.add(lock="a", after=(first,), id=early_id)
        assert await work_off(bench) == [[outside], [first], [second]]
        (parent,) = await bench.add()
        (child,) = await bench.add(lock="a", after=(parent,))
        (grandchild,) = await bench.add(lock="a", after=(child,))
        third, fourth = await bench.add(2, lock="a")
        assert await states(bench, child, third) == ["waiting", "locked"]
        await bench.bury(*await bench.run(9))
        (run,) = await bench.run(9)
        await bench.store.requeue([parent], Requeue(), OPERATOR)
        assert await work_off(bench) == [[parent]]
        await bench.succeed(run)
        assert await work_off(bench) == [[child], [grandchild], [fourth]]

    @job_scenario("J-218", "a long chain and a wide fan die and come back in full")
    async def test_j218_large(self, bench: Bench) -> None:
        jobs = [bench.job()]
        for _ in range(bench.many):
            jobs.append(bench.job(after=(jobs[-1].id,)))
        fan = [bench.job(after=(jobs[-1].id,)) for _ in range(1_100)]
        last = bench.job(after=tuple(job.id for job in fan))
        await bench.insert(*jobs, *fan, last)
        await bench.bury(await bench.run_one())
        assert await bench.fetch(9) == []
        dead = await bench.store.count(Place.DEAD, JobFilter(reason=DeadReason.DEPENDENCY), 10_000)
        assert dead.value == len(bench.accepted) - 1
        await bench.store.requeue([jobs[0].id], Requeue(), OPERATOR)
        fetches = await work_off(bench)
        assert [*fetches[: len(jobs)], fetches[-1]] == [[job.id] for job in (*jobs, last)]
        assert sum(map(len, fetches)) == len(bench.accepted)

    @job_scenario("J-219", "dependencies that end at once, or during the enqueue, release the job")
    async def test_j219_race(self, bench: Bench) -> None:
        async def step(store: JobStore, place: int) -> None:
            if place < len(runs):
                assert await store.settle([Succeed(job=runs[place])]) == [True]
            else:
                await bench.insert(bench.job(after=parents), store=store)

        for _ in range(bench.rounds // 2):
            parents = tuple(await bench.add(3))
            await bench.add(after=parents[:2])
            runs = await bench.run(9)
            await bench.at_once(5, step)
            assert sum(map(len, await work_off(bench))) == 3

    @job_scenario("J-220", "a job after the duplicate of a deleted job is dead, and says that a requeue runs it")
    async def test_j220_deleted_holder(self, bench: Bench) -> None:
        key = Dedupe("k", 2 * DAY)
        (holder,) = await bench.add(dedupe=key)
        await bench.succeed(await bench.run_one())
        bench.purged += (await bench.store.purge(Place.ARCHIVE, [holder], OPERATOR)).affected
        duplicate = bench.job(dedupe=key)
        await bench.insert(duplicate, job := bench.job(after=(duplicate.id,)))
        assert await states(bench, job.id) == ["dependency"]
        assert "a requeue runs this job" in str((await bench.get(job.id)).last_error)
        await bench.store.requeue([job.id], Requeue(), OPERATOR)
        assert await work_off(bench) == [[job.id]]

    @job_scenario("J-221", "the record of a running job has its lock and after_end, which its worker reads")
    async def test_j221_record_of_running_job(self, bench: Bench) -> None:
        (parent,) = await bench.add()
        await bench.add(after=(parent,), after_end=True, lock="a")
        await bench.add(after=(parent,))
        await bench.succeed(await bench.run_one())
        records = [await bench.get(job) for job in sorted(await bench.run(9))]
        assert [(record.lock, record.after_end) for record in records] == [("a", True), (None, False)]

    @job_scenario("J-222", "the dependencies of a waiting job are counted by their ends, also after a requeue")
    async def test_j222_count_dependencies(self, bench: Bench) -> None:
        store = bench.store

        async def counts() -> tuple[int, int]:
            await bench.fetch(tasks=["none"])
            return await store.count_dependencies(last)

        ids = [job_id for _ in range(3) for job_id in await bench.add()]
        await bench.succeed(await bench.run_one())
        (last,) = await bench.add(after=tuple(ids), after_end=True)
        assert await counts() == (2, 0)
        await bench.store.cancel(ids[2], OPERATOR)
        assert await counts() == (2, 1)
        await bench.store.requeue([ids[2]], Requeue(), OPERATOR)
        assert await counts() == (2, 0)
        await bench.store.cancel(ids[2], OPERATOR)
        await bench.succeed(await bench.run_one())
        assert await counts() == (0, 0)
        assert await store.count_dependencies(bench.job().id) == (0, 0)

    @job_scenario("J-223", "the record of a job keeps its dedupe key, by which a cancel knows a shared child")
    async def test_j223_record_keeps_dedupe_key(self, bench: Bench) -> None:
        (job_id,) = await bench.add(dedupe=Dedupe("k", Until.STARTED))
        run = await bench.run_one()
        assert (await bench.get(job_id)).dedupe_key == "k"
        await bench.succeed(run)
        assert (await bench.get(job_id)).dedupe_key == "k"

    @job_scenario("J-224", "a cancel of several jobs takes those that are pending under their tokens, and audits each")
    async def test_j224_cancel_pending(self, bench: Bench) -> None:
        await bench.add()
        running = await bench.run_one()
        await bench.add()
        await bench.fail(retrying := await bench.run_one())
        await bench.add()
        await bench.fail(changed := await bench.run_one())
        (pending,) = await bench.add(lock="a")
        (locked,) = await bench.add(lock="a")
        (waiting,) = await bench.add(after=(changed.id,))
        (dependant,) = await bench.add(after=(pending,))
        wanted = [retrying, *(FencedId(job_id, 0) for job_id in (waiting, locked, pending))]
        others = [running, FencedId(changed.id, 0), FencedId(bench.job().id, 0)]
        ids = [job.id for job in wanted]
        assert sorted(await bench.store.cancel_pending([*others, *wanted], OPERATOR, "why")) == sorted(ids)
        assert await states(bench, *ids, dependant) == [*["cancelled"] * 4, "dependency"]
        for job_id in ids:
            job = await bench.get(job_id)
            assert (job.cancel_requested_by, job.cancel_note) == (OPERATOR.by, "why")
            acts = (await bench.store.audit(None, 9, job_id)).rows
            assert [(act.action, act.target) for act in acts] == [("cancel", job_id)]
        assert [(await bench.get(job.id)).cancel_requested_by for job in (running, changed)] == [None, None]

    @job_scenario("J-225", "one read has the status of many jobs, wherever they are")
    async def test_j225_statuses(self, bench: Bench) -> None:
        await bench.add(dedupe=Dedupe("k", Until.DONE))
        await bench.succeed(succeeded := await bench.run_one())
        await bench.add()
        await bench.fail(retrying := await bench.run_one())
        await bench.add()
        running = await bench.run_one()
        (waiting,) = await bench.add(after=(running.id,))
        (cancelled,) = await bench.add()
        await bench.store.cancel(cancelled, OPERATOR, "why")
        ids = [succeeded.id, retrying.id, running.id, waiting, cancelled]
        found = await bench.store.statuses([*ids, bench.job().id])
        assert found.keys() == set(ids)
        for job_id in ids:
            job = await bench.get(job_id)
            for name in ("id", "task", "state", "fence", "attempt", "dedupe_key", "cancel_note"):
                assert getattr(found[job_id], name) == getattr(job, name), name
        assert [found[job_id].reason for job_id in ids] == [None, None, None, None, DeadReason.CANCELLED]
