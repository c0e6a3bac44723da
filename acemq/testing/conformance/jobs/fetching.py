"""Group B: which jobs a fetch gives to a worker, and in which order."""

import asyncio
import random
from collections import Counter
from typing import cast

from acemq.jobs.stores import JobStore, StartingFetches
from acemq.jobs.values import CancelResult, FencedId, JobState, StartPermit, Succeed, TaskLimits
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
)
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario


class FetchScenarios(JobStoreHooks):
    @job_scenario("J-015", "a fetch counts no attempt")
    async def test_j015_no_attempt(self, bench: Bench) -> None:
        (job,) = await bench.add()
        (fetched,) = await bench.fetch(1, "first")
        record = await bench.get(job)
        assert (record.state, record.fence, record.attempt, record.worker) == (JobState.FETCHED, 1, 0, "first")
        assert (fetched.job.id, fetched.job.fence, fetched.attempt) == (job, 1, 0)
        assert await bench.fetch(1, "second") == []
        await bench.forward(FETCH_LEASE)
        assert (await bench.store.recover(10)).total == 0, "the lease is as long as requested"
        await bench.forward(SECOND)
        assert (await bench.store.recover(10)).released == 1

    @job_scenario("J-016", "no job is fetched twice")
    async def test_j016_never_twice(self, bench: Bench) -> None:
        jobs = await bench.add(1_000)

        async def work(store: JobStore, worker: int) -> list[str]:
            mine: list[str] = []
            while ids := await bench.fetch_ids(10, f"w{worker}", store=store):
                mine += ids
            return mine

        fetched = [job for mine in await bench.at_once(20, work) for job in mine]
        assert Counter(fetched) == Counter(jobs)

    @job_scenario("J-017", "priority, then due time, then age, then id")
    async def test_j017_order(self, bench: Bench) -> None:
        wanted: list[tuple[int, int, int, str]] = []
        for age in range(3):
            jobs = [
                bench.job(priority=priority, run_at=START + due * MINUTE)
                for priority in (5, 0, -5)
                for due in (3, 4, 4, 5)
            ]
            random.Random(age).shuffle(jobs)
            await bench.insert(*jobs)
            dues = {job.id: int(((job.run_at or START) - START) / MINUTE) for job in jobs}
            wanted += [(-job.priority, dues[job.id], age, job.id) for job in jobs]
            await bench.forward(SECOND)
        await bench.forward(10 * MINUTE)
        fetched = [(await bench.fetch_ids())[0] for _ in wanted]
        assert fetched == [id for *_, id in sorted(wanted)]

    @job_scenario("J-018", "not before it is due")
    async def test_j018_due(self, bench: Bench) -> None:
        (job,) = await bench.add(delay=5 * MINUTE)
        fetched = await bench.request()
        assert (fetched.jobs, fetched.next_due, fetched.now) == ((), START + 5 * MINUTE, START)
        await bench.forward(5 * MINUTE - SECOND / 1000)
        assert await bench.fetch() == []
        await bench.forward(SECOND / 1000)
        assert await bench.fetch_ids() == [job]

    @job_scenario("J-019", "jobs due in a year hide none that is due")
    async def test_j019_far_away(self, bench: Bench) -> None:
        await bench.add(5_000, delay=365 * DAY)
        (job,) = await bench.add(priority=-5)
        assert await bench.fetch_ids(10) == [job]

    @job_scenario("J-020", "tasks that the worker does not know stay")
    async def test_j020_unknown_tasks(self, bench: Bench) -> None:
        unknown = await bench.add(1_000, task="u")
        (job,) = await bench.add()
        assert await bench.fetch_ids(10) == [job]
        record = await bench.get(unknown[0])
        assert (record.state, record.fence) == (JobState.PENDING, 0)

    @job_scenario("J-021", "only the requested queues")
    async def test_j021_queues(self, bench: Bench) -> None:
        (job,) = await bench.add()
        await bench.add(5, queue="r", priority=10)
        assert await bench.fetch_ids(10) == [job]

    @job_scenario("J-022", "queues of equal priority take turns")
    async def test_j022_turns(self, bench: Bench) -> None:
        await bench.add(100, queue="a")
        await bench.forward(MINUTE)
        await bench.add(3, queue="b")
        for left in (3, 2, 1, 0):
            queues = sorted(job.queue for job in await bench.fetch(2, queues=("a", "b")))
            assert queues == (["a", "b"] if left else ["a", "a"])
        await bench.add(2, queue="b")
        await bench.add(2, queue="a", priority=1)
        assert [job.queue for job in await bench.fetch(2, queues=("b", "a"))] == ["a", "a"]
        firsts = [(await bench.fetch(queues=("a", "b"), rotation=turn))[0].queue for turn in (0, 1)]
        assert firsts == ["a", "b"], "rotation names the queue that comes first"

    @job_scenario("J-023", "never more than requested")
    async def test_j023_most(self, bench: Bench) -> None:
        jobs = await bench.add(10)
        assert await bench.fetch(0) == []
        assert (await bench.get(jobs[0])).fence == 0
        assert await bench.fetch_ids(7) == jobs[:7]
        assert await bench.fetch_ids(7) == jobs[7:]

    @job_scenario("J-024", "a cap counts fetched and running jobs")
    async def test_j024_cap(self, bench: Bench) -> None:
        await bench.add(20)
        await bench.add(3, queue="r")
        await bench.store.cap("q", 2, 1, OPERATOR)
        first, second = await bench.run(10)
        for _ in range(3):
            assert [job.queue for job in await bench.fetch(1, queues=("q", "r"))] == ["r"]
        assert await bench.fetch(10) == []
        await bench.succeed(first)
        assert len(await bench.fetch(10)) == 1
        assert await bench.fetch(10) == []
        await bench.succeed(second)

    @job_scenario("J-025", "a cap is exact while many workers fetch")
    async def test_j025_exact_cap(self, bench: Bench) -> None:
        jobs = await bench.add(60)
        await bench.store.cap("q", 3, 1, OPERATOR)
        inside: set[str] = set()
        most = 0
        done = 0

        async def work(store: JobStore, worker: int) -> None:
            nonlocal most, done
            while done < len(jobs):
                fetched = await bench.fetch(2, f"w{worker}", store=store)
                inside.update(job.job.id for job in fetched)
                await asyncio.sleep(0)  # the other workers fetch meanwhile
                most = max(most, len(inside))
                if not fetched:
                    await asyncio.sleep(0.005)
                    continue
                assert all(await bench.start(*(job.job for job in fetched), store=store))
                if worker == 0:
                    (view,) = [view for view in await store.queues() if view.name == "q"]
                    assert view.fetched + view.running <= 3, view
                # Remove the jobs before the store lets others start in their place.
                inside.difference_update(job.job.id for job in fetched)
                done += len(fetched)
                assert all(await bench.settle(*(Succeed(job=job.job) for job in fetched), store=store))

        await bench.at_once(8, work)
        assert 0 < most <= 3
        assert {await bench.state(job) for job in jobs[::10]} == {JobState.SUCCEEDED}

    @job_scenario("J-026", "a cap lowered and removed")
    async def test_j026_changed_cap(self, bench: Bench) -> None:
        await bench.add(10)
        running = await bench.run(5)
        revision = await bench.store.cap("q", 2, 1, OPERATOR)
        assert (await bench.heartbeat(*running)).kept == set(running)
        for job in running[:3]:
            assert await bench.fetch() == []
            await bench.succeed(job)
        assert await bench.fetch() == []
        await bench.succeed(running[3])
        assert len(await bench.fetch(10)) == 1
        await bench.store.cap("q", None, revision, OPERATOR)
        assert len(await bench.fetch(10)) == 4

    @job_scenario("J-027", "a paused queue starts nothing and loses nothing")
    async def test_j027_pause(self, bench: Bench) -> None:
        await bench.add(3)
        running = await bench.run_one()
        (fetched,) = await bench.fetch()
        assert await bench.store.pause("q", OPERATOR, "repairs")
        assert await bench.start(fetched.job) == [False]
        await bench.store.release([fetched.job])  # the pause may have done so
        assert await bench.state(fetched.job) is JobState.PENDING
        (later,) = await bench.add()
        assert await bench.fetch(10) == []
        assert (await bench.heartbeat(running)).kept == {running}
        assert (await bench.store.watch("w", ("q", "r"))).paused == {"q"}
        await bench.succeed(running)
        await bench.forward(HOUR)
        assert await bench.store.resume("q", OPERATOR)
        jobs = await bench.fetch(10)
        assert len(jobs) == 3
        assert {job.due_at for job in jobs} == {START}
        assert jobs[-1].job.id == later

    @job_scenario("J-028", "a job for one node")
    async def test_j028_node(self, bench: Bench) -> None:
        bound = await bench.add(1_000, node="web-1")
        free = await bench.add(2)
        assert await bench.fetch_ids(10) == free[:2]
        assert await bench.fetch(10, node="web-2") == []
        assert await bench.fetch_ids(3, node="web-1") == bound[:3]

    @job_scenario("J-029", "reading back a fetch whose response was lost")
    async def test_j029_read_back(self, bench: Bench) -> None:
        await bench.add(7)
        fetched = await bench.fetch(5, fetch_id="lost")
        await bench.fetch(1, fetch_id="other")
        found = await bench.store.fetched("lost")
        assert sorted(found, key=lambda job: job.job) == sorted(fetched, key=lambda job: job.job)
        assert await bench.store.release([job.job for job in fetched]) == [True] * 5
        assert await bench.store.fetched("lost") == []

    @job_scenario("J-030", "a fetch beside a cancel, and beside a pause")
    async def test_j030_races(self, bench: Bench) -> None:
        async def start(store: JobStore) -> bool:
            fetched = await bench.fetch(store=store)
            return bool(fetched) and all(await bench.start(*(each.job for each in fetched), store=store))

        for _ in range(bench.rounds):
            (job,) = await bench.add()
            started, result = await asyncio.gather(start(bench.store), bench.store.cancel(job, OPERATOR))
            assert result is (CancelResult.REQUESTED if started else CancelResult.DONE)
            record = await bench.get(job)
            assert record.state is (JobState.RUNNING if started else JobState.DEAD)
            if started:
                await bench.succeed(*await self._running(bench, job))
        for _ in range(bench.rounds):
            (job,) = await bench.add()
            started, paused = await asyncio.gather(start(bench.store), bench.store.pause("q", OPERATOR))
            assert paused
            assert not await start(bench.store), "a job was started after the pause"
            await bench.store.resume("q", OPERATOR)
            if not started:
                await bench.forward(FETCH_LEASE + SECOND)
                await bench.store.recover(10)
                assert await start(bench.store)
            await bench.succeed(*await self._running(bench, job))

    @job_scenario("J-180", "a fetch with a permit starts its job, which can be undone", "starts_at_fetch")
    async def test_j180_start_at_fetch(self, bench: Bench) -> None:
        await bench.add(2)
        tasks = frozenset({TaskLimits("t", 3, DAY, False)})
        permit = StartPermit(heartbeat_at=(await bench.heartbeat()).now, lease=HEARTBEAT_TIMEOUT, tasks=tasks)
        (fetched,) = await bench.fetch(start=permit, fetch_id="lost")
        record = await bench.get(fetched.job)
        assert (fetched.is_started, record.state, record.attempt) == (True, JobState.RUNNING, 1)
        for _ in range(2):
            await cast("StartingFetches", bench.store).undo_starts("w", "lost")
            record = await bench.get(fetched.job)
            assert (record.state, record.attempt) == (JobState.FETCHED, 0)
        (late,) = await bench.fetch(start=permit)
        assert not late.is_started, "the permit ends when its starts are undone"

    async def _running(self, bench: Bench, job: str) -> list[FencedId]:
        record = await bench.get(job)
        assert record.state is JobState.RUNNING
        return [FencedId(job, record.fence)]
