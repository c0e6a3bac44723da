"""Rate limits of tasks and queues."""

import random
from datetime import datetime

import pytest

from acemq.errors import UnknownQueueError
from acemq.jobs.stores import JobStore
from acemq.jobs.values import JobState, JobView, Rate, RateLimit, Retention, task_rate_key
from acemq.testing.conformance.jobs.bench import MINUTE, OPERATOR, SECOND, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario

THREE = RateLimit(task_rate_key("t"), Rate(3, per=MINUTE))


async def _run_limited(bench: Bench, most: int, limit: RateLimit = THREE) -> int:
    return len(await bench.run(most, rates={"t": limit}, limits={"rate": limit}))


class RateScenarios(JobStoreHooks):
    @job_scenario("J-170", "a rate limit allows exactly its starts in any period")
    async def test_j170_sliding(self, bench: Bench) -> None:
        await bench.add(60)
        chance = random.Random(170)
        starts: list[datetime] = []
        for number in range(25):
            await bench.forward(chance.choice((0, 1, 10, 20, 29, 30, 60)) * SECOND)
            if number % 5 == 0:
                await bench.store.purge_expired(Retention(), 100)
            now = bench.clock.now()
            wanted = chance.randint(1, 4)
            allowed = min(wanted, 3 - sum(at > now - MINUTE for at in starts))
            assert await _run_limited(bench, wanted) == allowed, f"at {now}, after {starts}"
            starts += [now] * allowed

    @job_scenario("J-171", "a rate limit counts each start once, and no fetch")
    async def test_j171_at_the_start(self, bench: Bench) -> None:
        await bench.add(6)
        jobs = [each.job for worker in "ab" for each in await bench.fetch(10, worker, rates={"t": THREE})]
        assert len(jobs) == 6
        await bench.forward(10 * SECOND)
        await bench.store.cancel(jobs[0].id, OPERATOR)
        for _ in range(2):
            assert await bench.start(*jobs[:3], rate=THREE) == [False, True, True]
        for _ in range(2):
            assert await bench.start(jobs[5], jobs[4], jobs[3], rate=THREE) == [True, False, False]
        assert await bench.store.release(jobs[3:5]) == [True, True]
        record = await bench.get(jobs[3])
        assert (record.state, record.attempt, record.due_at) == (JobState.PENDING, 0, START)
        assert (record.view, record.until) == (JobView.HELD, START + 70 * SECOND)

    @job_scenario("J-172", "a rate limit is exact for many workers at once")
    async def test_j172_race(self, bench: Bench) -> None:
        await bench.add(48)
        await bench.store.limit("q", Rate(8, per=10 * MINUTE), OPERATOR)
        fetched = [each.job for _ in range(6) for each in await bench.fetch(8, lease=10 * MINUTE)]

        async def start(store: JobStore, _: int) -> int:
            return sum(await bench.start(fetched.pop(), fetched.pop(), store=store, rate=THREE))

        for allowed in (3, 3, 2):
            assert sum(await bench.at_once(8, start)) == allowed
            await bench.forward(MINUTE)

    @job_scenario("J-173", "held jobs hide no others, cause no lag, and tell when to fetch again")
    async def test_j173_held(self, bench: Bench) -> None:
        held = await bench.add(20, priority=9)
        others = await bench.add(4, task="u")
        first = await bench.fetch(5, tasks="tu", rates={"t": THREE})
        assert [each.job.id for each in first] == held[:3] + others[:2]
        await bench.start(*(each.job for each in first[:3]), rate=THREE)
        assert await bench.fetch_ids(5, tasks="tu", rates={"t": THREE}) == others[2:]
        found = await bench.request(5, tasks="tu", rates={"t": THREE})
        assert (found.jobs, found.next_due) == ((), START + MINUTE)
        (queue,) = await bench.store.queues()
        assert (queue.oldest_due, queue.oldest_held) == (None, START)
        await bench.forward(MINUTE + SECOND)
        (queue,) = await bench.store.queues()
        assert (queue.oldest_due, queue.oldest_held) == (START + MINUTE, None)
        assert (await bench.get(held[3])).view is not JobView.HELD

    @job_scenario("J-174", "the rate limit of a queue is set, changed and removed")
    async def test_j174_queue(self, bench: Bench) -> None:
        limit = (await bench.open()).limit
        with pytest.raises(UnknownQueueError):
            await limit("q", THREE.rate, OPERATOR)
        await bench.add(2, task="u")
        *_, last = await bench.add(10)
        early = [each.job for each in await bench.fetch(4, tasks="tu")]
        assert [await limit("q", THREE.rate, OPERATOR) for _ in range(2)] == [True, False]
        assert [each.rate for each in await bench.store.queues()] == [THREE.rate]
        assert await bench.start(*early) == [True, True, True, False]
        found = await bench.request(10)
        assert (found.jobs, found.next_due) == ((), START + MINUTE)
        await bench.forward(10 * SECOND)
        await limit("q", Rate(5, per=MINUTE), OPERATOR)
        assert (await bench.get(last)).view is not JobView.HELD
        assert len(await bench.run(10)) == 2
        await limit("q", Rate(1, per=MINUTE), OPERATOR)
        assert (await bench.get(last)).until == (await bench.request()).next_due == START + 70 * SECOND
        await limit("q", None, OPERATOR)
        assert (await bench.get(last)).view is not JobView.HELD
        assert len(await bench.run(10)) == 6
        assert [(each.action, each.detail) for each in (await bench.store.audit(None, 10, "q")).rows] == [
            ("limit", detail) for detail in ("no limit", "1 per 60 s", "5 per 60 s", "3 per 60 s")
        ]

    @job_scenario("J-175", "a start that one rate limit refuses does not count for the other")
    async def test_j175_both(self, bench: Bench) -> None:
        await bench.add(3)
        await bench.add(3, queue="r", task="alias")
        jobs = [each.job for each in await bench.fetch(3)]
        await bench.store.limit("q", Rate(1, per=MINUTE), OPERATOR)
        assert await bench.start(*jobs, rate=THREE) == [True, False, False]
        elsewhere = await bench.run(3, queues=("r",), tasks=("alias",), rates={"alias": THREE}, limits={"rate": THREE})
        assert len(elsewhere) == 2

    @job_scenario("J-176", "a new rate of a task counts the starts under the old one")
    async def test_j176_changed(self, bench: Bench) -> None:
        await bench.add(20)
        assert await _run_limited(bench, 10) == 3
        assert await _run_limited(bench, 10, RateLimit(THREE.key, Rate(5, per=MINUTE))) == 2
        await bench.forward(SECOND)
        assert await _run_limited(bench, 10) == 0
        assert await _run_limited(bench, 10, RateLimit(THREE.key, Rate(2, per=SECOND))) == 2
