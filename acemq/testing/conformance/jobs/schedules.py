"""Group H: how schedules are stored, changed, read and deleted."""

from functools import partial
from typing import Any

import pytest
from msgspec.structs import replace

from acemq.errors import UnknownScheduleError
from acemq.jobs.schedules.declaring import change_of
from acemq.jobs.stores import JobStore
from acemq.jobs.values import DeadReason, Retention
from acemq.jobs.values.schedules import NODE_KEPT, Misfire, Overlap, ScheduleChange, Scope
from acemq.testing.conformance.jobs.bench import DAY, HOUR, MINUTE, OPERATOR, SECOND, START, Bench
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.runner import job_scenario
from acemq.testing.conformance.jobs.schedule_steps import (
    NAME,
    SCHEDULE,
    history,
    next_minute,
    plan,
    save,
    send,
    stored,
    tick_now,
    trigger,
)


class ScheduleScenarios(JobStoreHooks):
    @job_scenario("J-079", "a schedule is stored whole, and replaced only from its revision")
    async def test_j079_save(self, bench: Bench) -> None:
        assert await bench.store.schedule(NAME) is None
        assert not await bench.store.save_schedule(change_of(SCHEDULE, SCHEDULE))
        await save(bench)
        assert await stored(bench) == replace(SCHEDULE, checked_until=START)
        await bench.forward(HOUR)
        call = replace(SCHEDULE.call, priority=-7, payload='"ü💥"', headers={"a": "b"}, tags=("x",), max_age=DAY)
        new = replace(SCHEDULE, call=call, zone="Asia/Tokyo", misfire=Misfire.ALL, overlap=Overlap.ALLOW, window=HOUR)
        new = replace(new, enabled=False, version=5, declared="d" * 64, revision=2, edited_by="amy", edited_at=START)
        change = ScheduleChange(record=new, restart=False, actor=OPERATOR, detail="why")
        assert [await bench.store.save_schedule(change) for _ in range(2)] == [True, False]
        assert not await bench.store.save_schedule(change_of(None, SCHEDULE))
        assert await stored(bench) == replace(new, checked_until=START)
        (audit,) = (await bench.store.audit(None, 10)).rows
        assert (audit.action, audit.target, audit.by, audit.detail) == ("edit_schedule", NAME, "amy", "why")

    @job_scenario("J-080", "of many saves at once, one wins")
    async def test_j080_save_at_once(self, bench: Bench) -> None:
        async def write(change: ScheduleChange, store: JobStore, _: int) -> bool:
            return await store.save_schedule(change)

        for revision, old in enumerate((None, SCHEDULE), start=1):
            assert sum(await bench.at_once(bench.many, partial(write, change_of(old, SCHEDULE)))) == 1
            assert [each.revision for each in await bench.store.schedules(None, 10)] == [revision]

    @job_scenario("J-090", "other times, and enabling, count from now in every scope")
    async def test_j090_restart(self, bench: Bench) -> None:
        await save(bench, scope=Scope.NODE, cron="@hourly")
        for node in "ab":
            await tick_now(bench, node=node)
        changes: tuple[dict[str, Any], ...] = (
            {"cron": "* * * * *", "enabled": False},
            {"enabled": True},
            {"scope": Scope.CLUSTER},
        )
        for change in changes:
            await bench.forward(HOUR)
            await save(bench, **change)
            assert {(await stored(bench, node=node)).checked_until for node in "ab"} == {bench.clock.now()}
        assert await tick_now(bench) == []

    @job_scenario("J-092", "the retention lets no occurrence happen again")
    async def test_j092_retention(self, bench: Bench) -> None:
        await save(bench, overlap=Overlap.ALLOW)
        await bench.forward(MINUTE)
        await send(bench, tick := await plan(bench))
        for wait, left in ((89 * DAY, 1), (2 * DAY, 0)):
            await bench.forward(wait)
            await bench.store.purge_expired(Retention(), 100)
            assert len(await history(bench)) == left
        assert await send(bench, tick) is None
        assert (await stored(bench)).checked_until == tick.until

    @job_scenario("J-094", "pages of schedules and occurrences are stable while ticks go on")
    async def test_j094_pages(self, bench: Bench) -> None:
        names = sorted(f"{'aB'[number % 2]}{number}" for number in range(250))
        for name in reversed(names):
            await bench.store.save_schedule(change_of(None, replace(SCHEDULE, name=name)))
        for first, after in ((0, None), (100, names[99]), (200, names[199])):
            assert [each.name for each in await bench.store.schedules(after, 100)] == names[first : first + 100]
        await save(bench, scope=Scope.NODE, tolerance=DAY)
        for node in "ab":
            await tick_now(bench, node=node)
        await bench.forward(500 * MINUTE)
        ids = [each.id for node in "ab" * 5 for each in await tick_now(bench, node=node)]
        pages = [await bench.store.occurrences(NAME, None, 125)]
        while pages[-1].next is not None:
            await next_minute(bench, "a")
            pages.append(await bench.store.occurrences(NAME, pages[-1].next, 125))
        assert len(ids) == 1_000
        assert [each.id for page in pages for each in page.rows] == sorted(ids, reverse=True)
        assert not (await bench.store.occurrences(names[0], None, 10)).rows

    @job_scenario("J-140", "a removed schedule leaves its jobs and occurrences")
    async def test_j140_remove(self, bench: Bench) -> None:
        await save(bench, scope=Scope.NODE)
        await tick_now(bench, node="a")
        _, job = await next_minute(bench, "a")
        await bench.forward(MINUTE)
        late = await plan(bench, node="a")
        assert [await bench.store.remove_schedule(NAME, each, OPERATOR) for each in (2, 1, 1)] == [False, True, False]
        assert await bench.store.schedules(None, 10) == []
        assert await send(bench, late) is None
        with pytest.raises(UnknownScheduleError):
            await trigger(bench)
        assert [each.job_id for each in await history(bench)] == [job]
        assert [each.action for each in (await bench.store.audit(None, 10, NAME)).rows] == ["remove_schedule"]
        await save(bench, scope=Scope.NODE)
        assert await send(bench, late) is None, "its scopes have gone with it"

    @job_scenario("J-141", "each schedule has its own timeout for a missing node")
    async def test_j141_node_timeout(self, bench: Bench) -> None:
        jobs: dict[str, str] = {}
        for name, timeout in (("long", 3 * DAY), ("removed", HOUR), ("short", HOUR)):
            await save(bench, name, scope=Scope.NODE, node_timeout=timeout)
            await tick_now(bench, name, "a")
            await bench.forward(MINUTE)
            jobs[name] = (await tick_now(bench, name, "a"))[0].job_id or ""
        await bench.store.remove_schedule("removed", 1, OPERATOR)
        for name, wait in (("short", HOUR + SECOND), ("removed", DAY), ("long", 2 * DAY)):
            await bench.forward(wait)
            assert (await bench.store.recover(10)).node_missing == 1
            assert (await bench.get(jobs[name])).reason is DeadReason.NODE_MISSING

    @job_scenario("J-142", "the retention forgets a node that has long been gone")
    async def test_j142_forgotten_node(self, bench: Bench) -> None:
        await save(bench, scope=Scope.NODE, cron="@yearly")
        for node, wait in (("gone", 2 * DAY), ("away", NODE_KEPT - DAY)):
            await tick_now(bench, node=node)
            await bench.forward(wait)
        await bench.store.purge_expired(Retention(), 100)
        assert [(await stored(bench, node=node)).checked_until for node in ("gone", "away")] == [None, START + 2 * DAY]
