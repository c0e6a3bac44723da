"""Jobs with one lock run one at a time, the oldest first."""

from collections.abc import AsyncIterator

from acemq.jobs.stores import JobStore
from acemq.jobs.values import (
    Bury,
    DeadReason,
    Dedupe,
    GiveBack,
    JobEdit,
    JobFilter,
    JobState,
    JobView,
    Place,
    Requeue,
    Snooze,
    Succeed,
    Until,
)
from acemq.testing.conformance.jobs.bench import DAY, HOUR, OPERATOR, SECOND, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario


async def work_off(bench: Bench) -> list[list[str]]:
    """Let all jobs succeed. Returns the ids of each fetch."""
    fetches: list[list[str]] = []
    while runs := await bench.run(500):
        fetches.append(sorted(run.id for run in runs))
        await bench.succeed(*runs)
    return fetches


class JobLockScenarios(JobStoreHooks):
    @job_scenario("J-200", "jobs with one lock run one at a time, in the order of enqueue")
    async def test_j200_lock(self, bench: Bench) -> None:
        early_id = bench.job(lock="é")  # This job stands for one from a host whose clock is behind.
        first, second = await bench.add(2, lock="é")
        (urgent,) = await bench.add(lock="é", priority=100)
        others = [job for lock in (None, "É", "é ", "😀" * 255) for job in await bench.add(lock=lock)]
        await bench.forward(SECOND)
        await bench.insert(early_id)
        assert await work_off(bench) == [[first, *others], [second], [urgent], [early_id.id]]
        assert (await bench.get(first)).lock == "é"
        again = await bench.add(lock="é")
        assert await bench.fetch_ids(9) == again

    @job_scenario("J-201", "a lock spans queues and tasks, and its end wakes their workers")
    async def test_j201_lock_spans_queues(self, bench: Bench) -> None:
        await bench.add(lock="a")
        second = await bench.add(lock="a", queue="r", task="u")
        run = await bench.run_one()
        empty = await bench.request(queues=["r"], tasks=["u"])
        assert not empty.jobs
        await bench.succeed(run)
        assert await bench.store.wait(["r"], HOUR, since=empty.seen)
        assert await bench.fetch_ids(queues=["r"], tasks=["u"]) == second

    @job_scenario("J-202", "a job that is to run again keeps its lock")
    async def test_j202_lock_is_kept(self, bench: Bench) -> None:
        first, second = await bench.add(2, lock="a")
        await bench.store.release([each.job for each in await bench.fetch(9)])
        await bench.settle(GiveBack(job=await bench.run_one()))
        await bench.fail(await bench.run_one())
        assert await bench.fetch(9) == []
        await bench.forward(HOUR)
        await bench.settle(Snooze(job=await bench.run_one(), delay=SECOND))
        assert await bench.fetch(9) == []
        await bench.forward(HOUR)
        await bench.run_one(limits={"retry_after_crash": True})
        await bench.forward(HOUR)
        assert (await bench.store.recover(100)).retried == 1
        assert await bench.fetch(9) == []
        await bench.forward(HOUR)
        assert await work_off(bench) == [[first], [second]]

    @job_scenario("J-203", "every end of a job passes its lock on, and reaches its dependants")
    async def test_j203_every_end(self, bench: Bench) -> None:
        async def end_one_after_another() -> AsyncIterator[None]:
            await bench.forward(2 * DAY)
            assert (await bench.store.recover(100)).node_missing == 1
            yield
            await bench.store.cancel(ids[1], OPERATOR)
            yield
            await bench.store.cancel((await bench.fetch_ids())[0], OPERATOR)
            yield
            await bench.settle(Bury(job=(await bench.fetch())[0].job, reason=DeadReason.UNREADABLE))
            yield
            await bench.bury(await bench.run_one())
            yield
            await bench.fail(await bench.run_one(), 2 * DAY)
            yield
            await bench.fail(await bench.run_one(limits={"max_attempts": 1}))
            yield
            await bench.settle(GiveBack(job=await bench.run_one(), most=0))
            yield
            await bench.run_one()
            await bench.forward(HOUR)
            assert (await bench.store.recover(100)).zombie == 1
            yield
            await bench.settle(Succeed(job=await bench.run_one(), duplicate_of=ids[0]))
            yield

        ids = await bench.add(lock="a", node="gone") + await bench.add(10, lock="a")
        dependants = [await bench.add(after=(each,), after_end=True, queue="r") for each in ids]
        async for _ in end_one_after_another():
            assert await bench.fetch_ids(9, queues=["r"], lease=9 * DAY) == dependants.pop(0)
        assert await work_off(bench) == [ids[-1:]]

    @job_scenario("J-204", "a locked job can be cancelled, edited and requeued, and never runs beside another")
    async def test_j204_operators(self, bench: Bench) -> None:
        first, second, third, fourth, fifth = await bench.add(5, lock="a")
        await bench.bury(await bench.run_one())
        run = await bench.run_one()
        await bench.store.cancel(third, OPERATOR)
        await bench.store.edit(JobEdit(id=fifth, revision=1, priority=9, run_at=START), OPERATOR)
        await bench.store.requeue([first], Requeue(), OPERATOR)
        assert (run.id, await bench.fetch(9)) == (second, [])
        await bench.bury(run)
        assert await work_off(bench) == [[first], [fourth], [fifth]]
        await bench.store.requeue([third, second], Requeue(), OPERATOR)
        assert await work_off(bench) == [[second], [third]]

    @job_scenario("J-205", "locked and waiting jobs are pending, cause no lag, and do not age")
    async def test_j205_views(self, bench: Bench) -> None:
        first, locked = await bench.add(2, lock="a")
        (waiting,) = await bench.add(after=(first,))
        (delayed,) = await bench.add(after=(first,), delay=3 * DAY)
        run = await bench.run_one()
        await bench.forward(2 * DAY)
        pending = await bench.store.page(Place.ACTIVE, JobFilter(state=JobState.PENDING), None, 9)
        views = {locked: JobView.LOCKED, waiting: JobView.WAITING, delayed: JobView.WAITING}
        assert {row.id: row.view for row in pending.rows} == views
        (queue,) = await bench.store.queues()
        assert (queue.pending, queue.locked, queue.waiting, queue.oldest_due) == (3, 1, 2, None)
        await bench.succeed(run)
        (queue,) = await bench.store.queues()
        assert (queue.pending, queue.locked, queue.waiting, queue.oldest_due) == (3, 0, 0, START + 2 * DAY)
        for each in await bench.run(9):
            await bench.fail(each)
        assert [(await bench.get(each)).view for each in views] == [JobView.RETRYING, JobView.RETRYING, JobView.DELAYED]

    @job_scenario("J-206", "a duplicate or a repeated insert takes no place behind a lock")
    async def test_j206_duplicates(self, bench: Bench) -> None:
        key = Dedupe("k", Until.DONE)
        first = bench.job(lock="a", dedupe=key)
        second = bench.job(lock="a")
        await bench.insert(first, second)
        await bench.insert(first, second, repeated=True)
        await bench.add(lock="b", dedupe=key)
        (other,) = await bench.add(lock="b")
        assert await work_off(bench) == [[first.id, other], [second.id]]

    @job_scenario("J-207", "enqueues and a cancel at the end of a job: exactly one job has the lock")
    async def test_j207_race(self, bench: Bench) -> None:
        async def step(store: JobStore, place: int) -> None:
            if place == 0:
                assert await store.settle([Succeed(job=run)]) == [True]
            elif place == 1:
                await store.cancel(second, OPERATOR)
            else:
                await bench.insert(bench.job(lock="a"), store=store)

        for _ in range(bench.rounds // 2):
            _, second = await bench.add(2, lock="a")
            run = await bench.run_one()
            await bench.at_once(4, step)
            assert [len(ids) for ids in await work_off(bench)] == [1, 1]
