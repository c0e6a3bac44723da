"""The rates of groups, the costs of jobs, and the hold of a throttled group."""

import random
from collections import Counter
from collections.abc import Sequence
from datetime import datetime
from typing import Any

import pytest

from acemq.errors import UnknownQueueError
from acemq.jobs.stores import JobStore
from acemq.jobs.values import GROUP_HEADER, FetchedJob, JobView, Rate, RateLimit, Retention, Start, task_rate_key
from acemq.jobs.values.limits import cost_of, group_limit_of, rate_headers
from acemq.testing.conformance.jobs.bench import DAY, HEARTBEAT_TIMEOUT, HOUR, MINUTE, OPERATOR, SECOND, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario

THOUSAND = Rate(1_000, per=MINUTE)
OF_TASK = RateLimit(task_rate_key("t"), THOUSAND)
OF_GROUPS: dict[str, Any] = {"group_rates": {"t": THOUSAND}}
"""The limits of a worker, as the fields of its fetch."""
OF_TASKS: dict[str, Any] = {"rates": {"t": OF_TASK}}


async def _add(bench: Bench, group: str, *costs: int, rate: Rate | None = None, **fields: Any) -> list[str]:
    named = {GROUP_HEADER: group} if group else {}
    jobs = [bench.job(headers=named | rate_headers(cost, rate), **fields) for cost in costs]
    return [each.id for each in await bench.insert(*jobs)]


async def _start(store: JobStore, jobs: Sequence[FetchedJob], limits: dict[str, Any] = OF_GROUPS) -> list[bool]:
    terms: dict[str, Any] = {"lease": HEARTBEAT_TIMEOUT, "max_attempts": 3, "max_age": DAY, "retry_after_crash": False}
    starts = [
        Start(
            job=job.job,
            rate=limits.get("rates", {}).get(job.task),
            group_limit=group_limit_of(job.headers, limits.get("group_rates", {}).get(job.task)),
            cost=cost_of(job.headers),
            **terms,
        )
        for job in jobs
    ]
    return await store.start(starts)


async def _run(bench: Bench, limits: dict[str, Any] = OF_GROUPS, **options: Any) -> Counter[str]:
    """Fetch and start until nothing is left. Returns the costs by group."""
    costs = Counter[str]()
    while jobs := await bench.fetch(20, **limits, **options):
        started = await _start(bench.store, jobs, limits)
        for job, is_started in zip(jobs, started, strict=True):
            costs[job.headers.get(GROUP_HEADER, "")] += cost_of(job.headers) * is_started
        await bench.store.release([job.job for job, is_started in zip(jobs, started, strict=True) if not is_started])
    return +costs


async def _run_without_pauses(bench: Bench) -> Counter[str]:
    """Wait for a store that looks at some groups only later."""
    costs = Counter[str]()
    while (found := await bench.request(20, **OF_GROUPS)).jobs or found.is_partial:
        assert await _start(bench.store, found.jobs) == [True] * len(found.jobs)
        for job in found.jobs:
            costs[job.headers[GROUP_HEADER]] += cost_of(job.headers)
        if not found.jobs:
            assert found.next_due is not None
            await bench.forward(found.next_due - found.now)
    return costs


async def _holds(bench: Bench) -> dict[str, datetime | None]:
    return {each.name: each.held_until for each in await bench.store.groups("q", 10)}


class GroupRateScenarios(JobStoreHooks):
    @job_scenario("J-280", "each group of a queue has its own rate, which its tasks share")
    async def test_j280_own_rate(self, bench: Bench) -> None:
        for task in "tu":
            await _add(bench, "a", *[100] * 10, task=task)
        await _add(bench, "a", 700, task="free")
        await _add(bench, "a", *[100] * 12, queue="r")
        await _add(bench, "b", *[1_000] * 4, rate=Rate(3_000, per=MINUTE))
        await _add(bench, "", *[1_000] * 2)
        limits = {"group_rates": dict.fromkeys("tu", THOUSAND)}
        assert await _run(bench, limits, tasks="tu") == {"a": 1_000, "b": 3_000, "": 2_000}
        assert await _run(bench, limits, tasks=("t", "u", "free")) == {"a": 700}
        assert await _run(bench, limits, queues="r") == {"a": 1_000}
        await bench.forward(MINUTE - SECOND)
        assert not await _run(bench, limits, tasks="tu")
        await bench.forward(SECOND)
        assert await _run(bench, limits, tasks="tu") == {"a": 1_000, "b": 1_000}

    @job_scenario("J-281", "a job counts whole, and its excess prolongs the hold")
    async def test_j281_excess(self, bench: Bench) -> None:
        for queue, limits in (("q", OF_GROUPS), ("r", OF_TASKS)):
            began = bench.clock.now()
            for costs, started, wait, end in (
                ((300,), 300, 10, None),
                ((300, 300, 300, 5_000), 900, 62, 72),
                ((), 5_000, 300, 372),
                ((1, 999, 1), 1_000, 60, 432),
                ((2_000_000_000, 1), 2_000_000_001, 86_460, 86_892),  # An excess counts for at most a day.
            ):
                await _add(bench, "a", *costs, queue=queue)
                assert await _run(bench, limits, queues=queue) == {"a": started}
                if costs and end is not None:
                    assert (await bench.request(queues=queue, **limits)).next_due == began + end * SECOND
                await bench.forward((wait - 1) * SECOND)
                await bench.store.purge_expired(Retention(), 100)
                assert not await _run(bench, limits, queues=queue)
                await bench.forward(SECOND)

    @job_scenario("J-282", "a period exceeds a rate by less than one job, for any costs")
    async def test_j282_any_costs(self, bench: Bench) -> None:
        chance = random.Random(282)
        for queue, limits in (("q", OF_GROUPS), ("r", OF_TASKS)):
            costs = [chance.choice((1, 1, 10, 130, 400, 1_500)) for _ in range(170)]
            *_, last = await _add(bench, "a", *costs, queue=queue)
            starts: list[tuple[datetime, int]] = []
            for _ in range(40):
                now = bench.clock.now()
                found = await bench.request(chance.randint(1, 4), queues=queue, **limits)
                assert await _start(bench.store, found.jobs, limits) == [True] * len(found.jobs)
                for job in found.jobs:
                    assert sum(cost for at, cost in starts if at > now - MINUTE) < THOUSAND.starts
                    starts.append((now, cost_of(job.headers)))
                if not found.jobs:
                    assert found.next_due is not None
                    assert (await bench.get(last)).until == found.next_due
                    await bench.forward(found.next_due - now)
                    assert (await bench.get(last)).view is not JobView.HELD
                await bench.forward(chance.choice((0, 0, 7)) * SECOND)

    @job_scenario("J-283", "the rate of a group is exact for many workers at once")
    async def test_j283_race(self, bench: Bench) -> None:
        for group in "abc":
            await _add(bench, group, *[250] * 16)
        fetched = [job for _ in range(6) for job in await bench.fetch(8, lease=HOUR)]
        random.Random(283).shuffle(fetched)

        async def start(store: JobStore, place: int) -> list[str]:
            jobs = fetched[place::8]
            started = await _start(store, jobs)
            return [job.headers[GROUP_HEADER] for job, is_started in zip(jobs, started, strict=True) if is_started]

        for running in (4, 8):  # A repeated start is true again, and counts nothing.
            groups = Counter(group for each in await bench.at_once(8, start) for group in each)
            assert groups == dict.fromkeys("abc", running)
            await bench.forward(MINUTE)

    @job_scenario("J-284", "a hold stops one group, causes no lag, and is shown with its end")
    async def test_j284_hold(self, bench: Bench) -> None:
        *_, held = await _add(bench, "a", 1, 1)
        early = await bench.fetch(**OF_GROUPS)
        await bench.forward(SECOND)
        await _add(bench, "b", 1)
        hold = (await bench.open()).hold_group
        for seconds in (20, 39, 5):
            await hold("q", "a", seconds * SECOND)
        end = START + 40 * SECOND
        assert await _start(bench.store, early) == [False]
        assert await _run(bench) == {"b": 1}
        assert (await bench.request(**OF_GROUPS)).next_due == end
        assert await _holds(bench) == {"a": end, "b": None}
        record = await bench.get(held)
        assert (record.view, record.until) == (JobView.HELD, end)
        (queue,) = await bench.store.queues()
        assert (queue.oldest_due, queue.oldest_held, queue.held_groups) == (None, START, 1)
        await bench.forward(MINUTE)
        await bench.store.purge_expired(Retention(), 100)
        (queue,) = await bench.store.queues()
        assert (queue.oldest_due, queue.oldest_held, queue.held_groups) == (end, None, 0)
        assert await _holds(bench) == {"a": None, "b": None}
        assert await _run(bench) == {"a": 1}

    @job_scenario("J-285", "a start that one rate refuses counts for no other; a queue counts starts")
    async def test_j285_all_limits(self, bench: Bench) -> None:
        limits = OF_GROUPS | {"rates": {"t": RateLimit(OF_TASK.key, Rate(1_500, per=10 * SECOND))}}
        await _add(bench, "a", 500, 500, 500)
        jobs = await bench.fetch(3)
        await _add(bench, "b", 500, 500, 500)
        jobs += await bench.fetch(3)
        await bench.store.limit("q", Rate(5, per=HOUR), OPERATOR)
        assert await _start(bench.store, jobs, limits) == [True, True, False, True, False, False]
        await bench.forward(10 * SECOND)
        assert await _start(bench.store, jobs[4:], limits) == [True, False]

    @job_scenario("J-286", "a group that has used up a lower rate is held, and an idle one is forgotten")
    async def test_j286_changed(self, bench: Bench) -> None:
        await _add(bench, "a", 500, 500, 500, rate=Rate(2_000_000_000, per=MINUTE))
        await _add(bench, "a", 500)
        assert await _run(bench) == {"a": 1_500}
        assert await _holds(bench) == {"a": START + MINUTE}
        await bench.forward(MINUTE)
        assert await _run(bench) == {"a": 500}
        await bench.forward(2 * HOUR)
        assert (await bench.store.purge_expired(Retention(series=None), 100)).other > 0
        await _add(bench, "a", 500, 500, 500)
        assert await _run(bench) == {"a": 1_000}

    @job_scenario("J-287", "many held groups hide no other, and groups take turns at a task's rate")
    async def test_j287_many_held(self, bench: Bench) -> None:
        names = [f"held {number}" for number in range(250)]
        await bench.insert(*(bench.job(headers={GROUP_HEADER: name} | rate_headers(1_000, None)) for name in names * 2))
        assert await _run_without_pauses(bench) == dict.fromkeys(names, 1_000)
        await _add(bench, "late", 1, 1)
        assert await _run_without_pauses(bench) == {"late": 2}
        assert bench.clock.now() < START + 3 * SECOND

        for group in "abcd":
            await _add(bench, group, *[1_000] * 3, queue="r")
        served = Counter[str]()
        for _ in range(4):
            served += await _run(bench, OF_TASKS, queues="r")
            await bench.forward(MINUTE)
        assert served == dict.fromkeys("abcd", 1_000)

    @job_scenario("J-288", "a reset ends the hold of one group, forgets its starts, and is audited")
    async def test_j288_reset(self, bench: Bench) -> None:
        await _add(bench, "a", 5_000, 400, 600, 1)
        await _add(bench, "b", 1_000, 1)
        await _add(bench, "a", 1_000, 1, queue="r")
        assert await _run(bench, queues="qr") == {"a": 6_000, "b": 1_000}
        await bench.store.hold_group("q", "a", HOUR)
        await bench.forward(10 * SECOND)
        reset = (await bench.open()).reset_group
        assert [await reset("q", group, OPERATOR) for group in ("a", "a", "unknown")] == [True, False, False]
        assert await _holds(bench) == {"a": None, "b": START + MINUTE}
        assert await _run(bench, queues="qr") == {"a": 1_000}
        assert await _holds(bench) == {"a": START + 70 * SECOND, "b": START + MINUTE}
        audit = (await bench.store.audit(None, 10, target="q")).rows
        assert [(each.action, each.by, each.detail) for each in audit] == [
            ("reset_group", OPERATOR.by, group) for group in ("unknown", "a", "a")
        ]
        with pytest.raises(UnknownQueueError):
            await reset("other", "a", OPERATOR)

    @job_scenario("J-289", "a held job has the cause of the hold that ends last")
    async def test_j289_cause(self, bench: Bench) -> None:
        async def hold_of(job_id: str) -> tuple[str | None, datetime | None]:
            record = await bench.get(job_id)
            return record.held_by, record.until

        *_, job = await _add(bench, "a", 1_000, 1)
        await bench.store.limit("q", Rate(1, per=10 * SECOND), OPERATOR)
        of_task = {"rates": {"t": RateLimit(OF_TASK.key, Rate(1_000, per=20 * SECOND))}}
        assert await _run(bench, OF_GROUPS | of_task) == {"a": 1_000}
        await bench.store.hold_group("q", "a", 30 * SECOND)
        assert await hold_of(job) == ("group_rate", START + MINUTE)
        await bench.store.hold_group("q", "a", HOUR)
        assert await hold_of(job) == ("throttled", START + HOUR)
        await bench.store.force_breaker("t", True, OPERATOR)
        assert await hold_of(job) == ("breaker", None)
        await bench.store.force_breaker("t", False, OPERATOR)
        await bench.store.reset_group("q", "a", OPERATOR)
        assert await hold_of(job) == ("task_rate", START + 20 * SECOND)
        await bench.store.hold_group("q", "a", 30 * SECOND)
        assert await hold_of(job) == ("throttled", START + 30 * SECOND)
        await bench.store.limit("q", Rate(1, per=MINUTE), OPERATOR)
        assert await hold_of(job) == ("queue_rate", START + MINUTE)
        await bench.forward(MINUTE)
        assert await hold_of(job) == (None, None)
