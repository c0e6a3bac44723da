"""Late occurrences, overlap, nodes, deploys and manual runs. Cases JC-56, JC-60, JC-61, JC-62, JC-63."""

import asyncio

import pytest

from acemq import (
    NodeIdRequiredError,
    ScheduleBusyError,
    ScheduleConflictError,
    StaleRevisionError,
    UnknownScheduleError,
)
from acemq.jobs import JobFilter, Misfire, Overlap, Place, Scope
from acemq.testing.conformance import JobStoreConformance
from acemq.testing.conformance.jobs.bench import Bench
from tests.jobs.schedules.fleet import DAY, HOUR, MINUTE, SECOND, on
from tests.jobs.schedules.reference import utc
from tests.support.waiting import until

ALL = {"misfire": Misfire.ALL, "overlap": Overlap.ALLOW}


@pytest.mark.full
@pytest.mark.parametrize(
    ("options", "back_at", "hours", "missed"),
    [
        ({"misfire": Misfire.SKIP}, "12:20", [], 3),
        ({}, "12:20", [12], 2),
        ({**ALL, "window": 2 * HOUR}, "12:20", [11, 12], 1),
        ({"misfire": "skip"}, "12:01", [12], 2),
        ({"misfire": "skip"}, "12:01:00.001", [], 3),
        ({"window": 20 * MINUTE}, "12:20", [12], 2),
        ({"window": 20 * MINUTE}, "12:20:01", [], 3),
        ({}, "12:00:30", [12], 2),
        ({"overlap": Overlap.ALLOW}, "12:00:30", [11, 12], 1),
    ],
)
@on("memory", "sqlite", "redis")
async def test_asleep_for_three_hours(fleet, options, back_at, hours, missed):
    await fleet.go_to("01-01T09:00")
    await fleet.stop(await fleet.start("0 * * * *", **options))
    await fleet.go_to(f"01-01T{back_at}")
    await fleet.start("0 * * * *", **options)
    await fleet.go_to("01-01T13:00:01")

    first, *others = await fleet.history()
    assert (first.outcome, first.due_at.hour, first.count) == ("missed", 10, missed)
    assert [each.due_at.hour for each in others] == [at.hour for at in fleet.ran()] == [*hours, 13]
    assert sum(f"has missed {missed} " in each.message for each in fleet.told) == 1


@on("memory", "sqlite", "redis")
async def test_a_deploy_over_the_due_time_loses_no_run_even_with_a_new_version(fleet):
    for version, time in enumerate(("07:29:50", "07:33:10", "07:35"), start=1):
        await fleet.go_to(f"01-01T{time}")
        await fleet.stop(await fleet.start("30 7 * * *", version=version))
    assert fleet.ran() == [utc("01-01T07:30")]


@pytest.mark.full
@on("memory", "sqlite", "redis")
async def test_a_weekly_schedule_runs_under_daily_restarts(fleet):
    for _ in range(11):
        await fleet.stop(await fleet.start("0 6 * * SUN"))
        await fleet.advance(DAY)
    assert fleet.ran() == [utc("01-03T06:00"), utc("01-10T06:00")]


@pytest.mark.full
async def test_a_year_of_seconds_is_one_record_and_the_window_is_caught_up(fleet):
    await fleet.stop(await fleet.start("* * * * * *", window=249 * SECOND, **ALL))
    await fleet.advance(365 * DAY)
    await fleet.start("* * * * * *", window=249 * SECOND, **ALL)
    assert fleet.ran() == [fleet.clock.now() - ago * SECOND for ago in reversed(range(250))]
    page = await fleet.jobs.schedules.occurrences("s", most=200)
    assert (await fleet.jobs.schedules.occurrences("s", page.next)).rows[-1].count == 365 * 86_400 - 250


@pytest.mark.full
@on("memory", "sqlite", "postgresql")
async def test_a_slow_a_retried_and_a_lost_run_have_no_second_beside_them(fleet):
    bench = Bench(JobStoreConformance())
    bench.store, mine = fleet.jobs.store, {"queues": ["default"], "tasks": ["note"], "limits": {"lease": SECOND}}

    async def next_ones(count):
        for _ in range(count):
            await fleet.advance(2 * SECOND, active=1)
        return {(each.outcome, each.job_id) for each in (await fleet.history())[-count:]}

    await fleet.start("*/2 * * * * *", queue="other")  # it only ticks, and the test runs the jobs
    for kind in ("slow", "retried", "lost", "next"):
        made, run = await next_ones(1), await bench.run_one(**mine)
        assert made == {("made", run.id)}
        if kind == "retried":
            await bench.fail(run, 5 * SECOND)
        assert await next_ones(3) == {("skipped", run.id)}
        if kind == "lost":
            assert (await bench.store.recover(10)).zombie == 1
        else:
            await bench.succeed(await bench.run_one(**mine) if kind == "retried" else run)
    await until(lambda: sum(each.name == "acemq.job.schedule.skipped" for each in fleet.told) == 12)


@on("memory", "sqlite", "postgresql")
async def test_with_overlap_the_cap_of_the_queue_is_the_limit(fleet):
    (jobs, _), began, may_end = fleet.program(), [], asyncio.Event()

    @jobs.task("slow")
    async def slow():
        began.append(1)
        await may_end.wait()

    jobs.schedule("s", "*/2 * * * * *", slow.call(), overlap=Overlap.ALLOW)
    await fleet.work(jobs)
    await jobs.queues.cap("default", 2, revision=1, by="amy")
    await fleet.advance(10 * SECOND, active=5)
    await until(lambda: len(began) >= 2)
    assert [(queue.running, queue.pending) for queue in await jobs.queues.all()] == [(2, 3)]
    may_end.set()
    await until(lambda: len(began) == 5)


@pytest.mark.full
@on("memory", "sqlite", "redis")
async def test_each_node_runs_each_occurrence_once(fleet):
    async def start(node, **more):
        return await fleet.start("* * * * *", node=node, scope=Scope.NODE, **more)

    with pytest.raises(NodeIdRequiredError, match="ACEMQ_NODE"):
        await start("")
    workers = [await start(node) for node in ("web-1", "web-1", "web-1", "web-2")]
    for _ in range(5):
        await fleet.advance(MINUTE)
    for worker in workers:
        await fleet.stop(worker)
    await fleet.advance(30 * SECOND)
    await fleet.stop(await start("web-1"))
    workers = [await start("web-9"), await start("web-2", queue="other")]
    await fleet.advance(30 * SECOND, active=1)
    for worker in workers:
        await fleet.stop(worker)

    assert fleet.ran(node="web-1") == fleet.ran(node="web-2") == [utc(f"01-01T00:0{each}") for each in "12345"]
    assert fleet.ran(node="web-9") == [utc("01-01T00:06")]
    await fleet.advance(DAY + SECOND, active=1)
    await fleet.jobs.store.recover(10)
    (dead,) = (await fleet.jobs.read.page(Place.DEAD, JobFilter(schedule="s"))).rows
    assert (dead.reason, dead.occurrence) == ("node_missing", "s:20270101000600:node/web-2")


@on("memory", "sqlite", "redis")
@pytest.mark.parametrize("scope", list(Scope))
@pytest.mark.parametrize(("cron", "kept"), [("0 3,15 * * *", "2031-05-02 03:00"), ("2 3,15 * * *", "2031-05-02 03:02")])
async def test_a_new_expression_counts_from_the_first_overdue_time_of_the_old_one(fleet, scope, cron, kept):
    options = {"node": "a", "scope": scope, "misfire": Misfire.ALL, "overlap": Overlap.ALLOW}
    await fleet.go_to("2031-05-01 04:00")
    old = await fleet.start("0 3 * * *", **options)
    await fleet.go_to("2031-05-02 02:59")
    await fleet.stop(old)
    await fleet.go_to("2031-05-02 03:05")
    await fleet.start(cron, version=2, **options)
    assert fleet.ran(node="a") == [utc(kept)]
    assert len(await fleet.history()) == 1


@on("memory")
@pytest.mark.parametrize("scope", list(Scope))
@pytest.mark.parametrize(
    ("old", "new", "misfire", "ran", "missed"),
    [
        ("0 * * * *", "5 * * * *", Misfire.ALL, ["03:05", "04:05", "05:05", "06:05", "07:05"], 0),
        ("0 * * * *", "5 * * * *", Misfire.LATEST, ["07:05"], 4),
        ("0 * * * *", "5 * * * *", Misfire.SKIP, [], 5),
        ("0 * * * *", "0 0 1 1 *", Misfire.ALL, [], 0),
        ("0 2 * * *", "0 3 * * *", Misfire.ALL, [], 0),
    ],
)
async def test_misfire_decides_on_the_runs_of_an_outage_that_ends_with_an_edit(
    fleet, scope, old, new, misfire, ran, missed
):
    options = {"node": "a", "scope": scope, "misfire": misfire, "overlap": Overlap.ALLOW}
    await fleet.go_to("2031-05-01 01:50")
    worker = await fleet.start(old, **options)
    await fleet.go_to("2031-05-01 02:00")
    await fleet.stop(worker)
    await fleet.go_to("2031-05-01 07:10")
    await fleet.start(new, version=2, **options)
    assert fleet.ran(node="a") == [utc(f"2031-05-01 {each}") for each in ("02:00", *ran)]
    occurrences = (await fleet.jobs.schedules.occurrences("s")).rows
    assert sum(each.count for each in occurrences if each.outcome == "missed") == missed


@on("memory")
@pytest.mark.parametrize("way", ["declaration", "edit"])
@pytest.mark.parametrize(("cron", "is_passed_over"), [("0 2 * * *", True), ("0 4 * * *", False)])
async def test_log_and_audit_name_the_overdue_times_that_a_change_passes_over(fleet, caplog, way, cron, is_passed_over):
    await fleet.go_to("2031-05-01 01:10")
    await fleet.stop(await fleet.start("0 3 * * *"))
    await fleet.go_to("2031-05-01 06:10")
    if way == "edit":
        await fleet.jobs.schedules.edit("s", revision=1, by="amy", cron=cron)
    else:
        await fleet.start(cron, version=2)
    text = "'0 3 * * *' was overdue at 2031-05-01 03:00:00 UTC, and '0 2 * * *' has 0 due times since then, not 1"
    audit = " ".join(each.detail or "" for each in (await fleet.jobs.audit.page()).rows)
    assert [text in each for each in (audit, caplog.text)] == [is_passed_over] * 2
    assert ("overdue" in audit) is is_passed_over


@on("memory", "sqlite", "redis", "postgresql", "mariadb")
@pytest.mark.parametrize("first", ["current", "new"])
async def test_a_node_keeps_its_due_times_when_another_node_deploys_the_new_expression(fleet, first):
    options = {"scope": Scope.NODE, "misfire": Misfire.ALL, "overlap": Overlap.ALLOW}
    await fleet.go_to("2031-05-01 02:30")
    await fleet.stop(await fleet.start("0 3,4 * * *", node="down", **options))
    old = await fleet.start("0 3,4 * * *", node="current", **options)
    await fleet.go_to("2031-05-01 03:00")
    await fleet.go_to("2031-05-01 04:00")
    await fleet.stop(old)
    await fleet.go_to("2031-05-01 04:30")
    for node in dict.fromkeys((first, "current", "down")):
        await fleet.start("0 3,4,15 * * *", node=node, version=2, **options)
    assert fleet.ran(node="down") == fleet.ran(node="current") == [utc("2031-05-01 03:00"), utc("2031-05-01 04:00")]
    assert fleet.ran(node="new") == []


@on("memory", "sqlite", "postgresql")
async def test_an_edit_stays_until_a_higher_version(fleet, caplog):
    async def deploy(cron, version):
        await fleet.stop(await fleet.start(cron, version=version))
        record = await fleet.jobs.schedules.get("s")
        return record.cron, record.enabled, record.revision, record.edited_by

    assert await deploy("0 1 * * *", 1) == ("0 1 * * *", True, 1, None)
    await fleet.jobs.schedules.edit("s", revision=1, by="amy", cron="0 5 * * *", enabled=False)
    assert await deploy("0 1 * * *", 1) == ("0 5 * * *", False, 2, "amy")
    with pytest.raises(ScheduleConflictError, match="version=2"):
        await deploy("0 2 * * *", 1)
    assert await fleet.jobs.workers.all() == []
    assert await deploy("0 2 * * *", 2) == await deploy("0 1 * * *", 1) == ("0 2 * * *", True, 3, None)
    assert caplog.text.count("version 1 of this program is ignored") == 1
    with pytest.raises(StaleRevisionError, match="revision 3 now"):
        await fleet.jobs.schedules.edit("s", revision=2, by="amy", enabled=False)
    with pytest.raises(StaleRevisionError):
        await fleet.jobs.schedules.remove("s", revision=2, by="amy")


async def test_manual_runs_are_in_history_and_audit(fleet):
    schedules, options = fleet.jobs.schedules, {"overlap": Overlap.ALLOW, "enabled": False}
    with pytest.raises(UnknownScheduleError):
        await schedules.trigger("s", by="amy")
    await fleet.stop(await fleet.start("@daily", **options))
    handles = [await schedules.trigger("s", by="amy") for _ in range(3)]
    await schedules.edit("s", revision=1, by="bob", overlap=Overlap.SKIP)
    with pytest.raises(ScheduleBusyError) as busy:
        await schedules.trigger("s", by="amy")
    assert busy.value.job_id in {each.id for each in handles}
    handles.append(await schedules.trigger("s", by="amy", force=True))
    await fleet.start("@daily", **options)

    assert {(await each.wait()).state for each in handles} == {"succeeded"}
    found = [(each.id, each.triggered_by) for each in await fleet.history()]
    assert found == [(f"s:manual:{each.id}", "amy") for each in handles]
    audit = (await fleet.jobs.audit.page()).rows
    assert [each.detail or each.action for each in audit] == ["trigger", "overlap: allow → skip", *["trigger"] * 3]
