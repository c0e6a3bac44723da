"""Fair shares: the groups of a queue take turns, and each can be capped. A round may have any start and order."""

from collections import Counter
from typing import Any

from msgspec.structs import replace

from acemq.jobs.values import (
    GROUP_HEADER,
    GROUP_LIMIT,
    Dedupe,
    GroupView,
    JobEdit,
    Rate,
    RateLimit,
    Requeue,
    Until,
    task_rate_key,
)
from acemq.testing.conformance.jobs.bench import FETCH_LEASE, HOUR, MINUTE, OPERATOR, SECOND, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario
from acemq.testing.conformance.jobs.schedule_steps import SCHEDULE, next_minute, save


async def _add(bench: Bench, group: str, number: int = 1, **fields: Any) -> list[str]:
    return await bench.add(number, headers={GROUP_HEADER: group} if group else {}, **fields)


async def _groups_fetched(bench: Bench, *sizes: int, **options: Any) -> list[str]:
    """Fetch once for each size, and return the groups of the jobs."""
    jobs = [each for most in sizes for each in await bench.fetch(most, tasks=("t", "u"), **options)]
    return [each.headers.get(GROUP_HEADER, "") for each in jobs]


class GroupScenarios(JobStoreHooks):
    @job_scenario("J-250", "groups take turns across tasks, and their names are compared exactly")
    async def test_j250_turns(self, bench: Bench) -> None:
        names = sorted(("a", "A", "a ", "ä", "'%s :x/{\n", "\N{COLLISION SYMBOL}" * GROUP_LIMIT))
        for place, name in enumerate(names):
            await _add(bench, name, 5, task="tu"[place % 2])
            await _add(bench, names[0], task="u")
            await bench.forward(SECOND)
        for sizes in ((1,) * 6, (6,), (4, 2)):
            assert sorted(await _groups_fetched(bench, *sizes)) == names, sizes
        assert sorted(await _groups_fetched(bench, 12)) == sorted(names * 2)

    @job_scenario("J-251", "priorities come first, and a group alone fills a fetch in its order")
    async def test_j251_alone(self, bench: Bench) -> None:
        low = await _add(bench, "b", priority=-1)
        ids = list[str]()
        for task in "tut":
            ids += await _add(bench, "a", 10, task=task)
            await bench.forward(SECOND)
        high = await _add(bench, "a", 2, priority=1)
        assert await bench.fetch_ids(17, tasks=("t", "u")) == high + ids[:15]
        assert await bench.fetch_ids(20, tasks=("t", "u")) == ids[15:] + low

    @job_scenario("J-252", "jobs without a group take their turns too")
    async def test_j252_ungrouped(self, bench: Bench) -> None:
        for queue, names in (("q", ("", "a", "b")), ("r", ("a", "b", ""))):
            for name in names:
                await _add(bench, name, 30, queue=queue)
                await bench.forward(SECOND)
            for sizes in ((1,) * 12, (12,)):
                counts = Counter(await _groups_fetched(bench, *sizes, queues=(queue,)))
                assert all(3 <= counts[name] <= 5 for name in names), counts

    @job_scenario("J-253", "a grouped job gets its turn, whichever way it becomes due")
    async def test_j253_due_again(self, bench: Bench) -> None:
        store = bench.store
        for name in ("retried", "requeued", "locked", "released", "recovered"):
            await _add(bench, name, lock="l" if name == "locked" else None)
        runs = {each.headers[GROUP_HEADER]: each.job for each in await bench.fetch(5)}
        await bench.start(runs["retried"], runs["requeued"], runs["locked"])
        await bench.fail(runs["retried"], FETCH_LEASE)
        await bench.bury(runs["requeued"])
        await _add(bench, "locked", lock="l")
        await _add(bench, "dependant", after=(runs["locked"].id,))
        await _add(bench, "delayed", delay=10 * SECOND)
        (edited,) = await _add(bench, "edited", delay=HOUR)
        (cancelled,) = await _add(bench, "cancelled")
        await store.cancel(cancelled, OPERATOR)
        empty = await bench.request()
        assert (empty.jobs, empty.next_due) == ((), START + 10 * SECOND)
        await _add(bench, "backlog", 50)
        await save(bench, call=replace(SCHEDULE.call, headers={GROUP_HEADER: "scheduled"}))
        await bench.forward(FETCH_LEASE + SECOND)
        await store.release([runs["released"]])
        await store.recover(10)
        await store.requeue([runs["requeued"].id], Requeue(), OPERATOR)
        await store.edit(JobEdit(id=edited, revision=1, run_at=START), OPERATOR)
        await bench.succeed(runs["locked"])
        await next_minute(bench)
        later = {"dependant", "delayed", "edited", "scheduled", "backlog"}
        assert set(await _groups_fetched(bench, 10, 10)) == {*runs, *later}

    @job_scenario("J-254", "a replaced job belongs to the group of the new call")
    async def test_j254_debounce(self, bench: Bench) -> None:
        await _add(bench, "backlog", 20)
        for name in ("a", "", "b"):
            await _add(bench, name, dedupe=Dedupe("k", until=Until.STARTED, replace=True))
        assert [each.name for each in await bench.store.groups("q", 10)] == ["backlog", "b"]
        assert sorted(await _groups_fetched(bench, 2)) == ["b", "backlog"]

    @job_scenario("J-255", "a cap limits each group, and hides no other job")
    async def test_j255_cap(self, bench: Bench) -> None:
        store = bench.store
        cap = bench.store.cap_groups
        await _add(bench, "a", 300)
        await _add(bench, "a", task="u", priority=1)
        assert [await cap("q", 2, OPERATOR) for _ in range(2)] == [True, False]
        assert [each.action for each in (await store.audit(None, 10, target="q")).rows] == ["cap_groups"]
        assert [each.group_cap for each in await store.queues()] == [2]
        first, second = await bench.run(10, tasks=("t", "u"))
        await bench.forward(SECOND)
        for name in ("b", ""):
            await _add(bench, name, 3)
        assert sorted(await _groups_fetched(bench, 10)) == ["", "", "", "b", "b"]
        for end, run in ((bench.succeed, first), (bench.fail, second)):
            empty = await bench.request()
            assert not empty.jobs
            assert empty.next_due is None or empty.next_due > empty.now, "its worker would fetch without a pause"
            await end(run)
            assert await store.wait(["q"], HOUR, since=empty.seen), "the end of a run wakes the workers"
            assert await _groups_fetched(bench, 10) == ["a"]
        assert await cap("q", None, OPERATOR)
        assert len(await bench.fetch(10)) == 10

    @job_scenario("J-256", "the cap of a group is exact for fetches at once")
    async def test_j256_at_once(self, bench: Bench) -> None:
        for name in "abc":
            for task in "tu":
                await _add(bench, name, 20, task=task)
        await bench.store.cap_groups("q", 2, OPERATOR)
        for _ in range(3):
            fetched = await bench.at_once(bench.many, lambda store, n: _groups_fetched(bench, 1 + n % 3, store=store))
            fetched.append(await _groups_fetched(bench, 9))
            assert sorted(name for names in fetched for name in names) == [*"aabbcc"]
            await bench.forward(MINUTE)
            assert (await bench.store.recover(100)).released == 6

    @job_scenario("J-257", "the lag counts all groups, and the largest are listed")
    async def test_j257_reading(self, bench: Bench) -> None:
        await _add(bench, "a", 3, lock="l")
        await bench.run_one()
        await _add(bench, "b", 2)
        await _add(bench, "b", 2, delay=HOUR)
        await bench.forward(SECOND)
        for name, number in (("c", 1), ("", 9)):
            await _add(bench, name, number)
        assert [(each.oldest_due, each.pending) for each in await bench.store.queues()] == [(START, 16)]
        await _add(bench, "c", 9, queue="r")
        largest = [GroupView(name="b", pending=4, running=0), GroupView(name="a", pending=2, running=1)]
        assert await bench.store.groups("q", 2) == largest
        assert [each.name for each in await bench.store.groups("q", 10)] == ["b", "a", "c"]

    @job_scenario("J-258", "the groups of a task with a rate limit take turns beside a task without one")
    async def test_j258_limited_task(self, bench: Bench) -> None:
        rates = {"t": RateLimit(task_rate_key("t"), Rate(1, per=MINUTE))}
        limited = list[str]()
        for name in "abcd":
            await _add(bench, name, 4)
        await _add(bench, "other", 50, task="u")
        for _ in range(4):
            for _ in range(3):
                for each in await bench.fetch(2, tasks=("t", "u"), rates=rates):
                    await bench.start(each.job, rate=rates.get(each.task))
                    limited += [each.headers[GROUP_HEADER]] if each.task == "t" else []
            await bench.forward(MINUTE)
        assert sorted(limited) == [*"abcd"]

    @job_scenario("J-259", "a group at its cap does not hide when the next job is due")
    async def test_j259_next_due(self, bench: Bench) -> None:
        await _add(bench, "a", 3)
        await bench.store.cap_groups("q", 1, OPERATOR)
        await bench.run_one()
        await _add(bench, "b", delay=SECOND)
        assert (await bench.request()).next_due == START + SECOND
