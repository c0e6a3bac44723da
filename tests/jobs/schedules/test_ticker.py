"""Declarations, and a worker with default options while its store fails or its schedules change."""

import asyncio
from datetime import timedelta

import pytest
from msgspec.structs import replace

from acemq import (
    ConfigurationError,
    JobRefusedError,
    ScheduleConflictError,
    ScheduleError,
    StoreUnavailableError,
    UnknownTaskError,
)
from acemq.jobs import Cron, Dedupe, JobContext, Jobs, Misfire, Overlap, Until
from acemq.jobs.schedules.declaring import change_of
from acemq.jobs.values import Cursor
from tests.jobs.schedules.fleet import DAY, MINUTE


@pytest.fixture
def ran():
    """The minute of each occurrence that ran, and the second of the run."""
    return []


@pytest.fixture
def note(sim, ran):
    @sim.jobs.task("note", redact=["token"])
    async def note(job: JobContext, token: str = "") -> None:
        ran.append((job.scheduled_for.minute, round(sim.clock.monotonic())))

    return note


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"name": "a:b"}, "letters, digits"),
        ({"name": "n" * 129}, "1 to 128"),
        ({"name": "n" * 128}, "declared already"),
        ({"cron": "0 0 31 2 *"}, "never due"),
        ({"cron": "* 2 * 3 0L", "zone": "Europe/Berlin"}, "never due"),
        ({"cron": ["@daily"]}, "must be a text"),
        ({"zone": "Europe/Berlim"}, "such as 'Europe/Berlin'"),
        ({"misfire": Misfire.ALL}, "overlap=Overlap.ALLOW"),
        ({"scope": "host"}, "cluster, node"),
        ({"window": 31 * DAY + timedelta.resolution}, "at most 31 days"),
        ({"tolerance": "60", "version": 0}, "must be a timedelta.*1 or more"),
        ({"node_timeout": timedelta()}, "more than zero"),
        ({"enabled": "no"}, "must be a bool"),
    ],
)
async def test_a_wrong_declaration_is_refused_without_a_call_of_the_store(sim, note, options, text):
    sim.jobs.schedule("n" * 128, "@daily", note.call(), window=31 * DAY)
    with pytest.raises(ConfigurationError, match=text):
        sim.jobs.schedule(**{"name": "s", "cron": "@daily", "call": note.call(), **options})
    assert not sim.link.calls


async def test_a_call_that_cannot_be_repeated_is_refused(sim, note):
    calls = {
        "task.call": note,
        "claim check": note.call("x" * 1_000_000),
        "delay=": note.options(delay=MINUTE).call(),
        "dedupe=": note.options(dedupe=Dedupe("k", Until.DONE)).call(),
        "after=": note.options(after=[await note.enqueue()]).call(),
        "other Jobs": sim.program().task("other")(lambda: None).call(),
    }
    for text, call in calls.items():
        with pytest.raises(ConfigurationError, match=text):
            sim.jobs.schedule("s", "@daily", call)


async def test_only_other_arguments_are_a_conflict_and_not_their_order_or_the_limits_of_the_task(sim):
    async def count(sizes: dict[str, int]) -> None: ...

    async def deploy(sizes, **limits):
        jobs = sim.program()
        jobs.schedule("s", "@daily", jobs.task("count", **limits)(count).call(sizes))
        await jobs.work("default")

    await deploy({"a": 1, "b": 2})
    await deploy({"b": 2, "a": 1}, max_age=MINUTE)
    with pytest.raises(ScheduleConflictError):
        await deploy({"a": 1})
    assert (await sim.store.schedule("s")).declared.startswith("d47499f0d451"), "stores have digests of this form"


async def test_between_occurrences_the_store_is_read_every_twenty_seconds(sim, note, ran):
    for number in range(50):
        sim.jobs.schedule(f"s{number}", "10 * * * *", note.call())
    await sim.jobs.work("default")
    sim.link.calls.clear()
    await sim.advance(599)
    assert [sim.link.calls[each] for each in ("schedules", "schedule", "tick")] == [29, 0, 0]
    await sim.advance(1)
    assert (ran, sim.link.calls["tick"]) == ([(10, 600)] * 50, 50)


async def test_lost_responses_and_an_outage_double_and_lose_nothing(sim, note, ran):
    sim.jobs.schedule("s", "* * * * *", note.call(), misfire=Misfire.ALL, overlap=Overlap.ALLOW)
    await sim.jobs.work("default")
    sim.link.lost_once |= {"tick", "trigger"}
    await asyncio.gather(sim.jobs.schedules.trigger("s", by="amy"), sim.advance(90))
    sim.link.refused.add("*")
    await sim.advance(180)
    sim.link.refused.clear()
    await sim.advance(60)
    assert [minute for minute, _ in ran] == [0, 1, 2, 3, 4, 5]


async def test_a_worker_follows_the_changes_of_another_program(sim, note, ran):
    sim.jobs.schedule("s", "@yearly", note.call())
    await sim.jobs.work("default")
    schedules = sim.program().schedules
    with pytest.raises(ScheduleError, match="never due"):
        await schedules.edit("s", revision=1, by="amy", cron="0 0 30 2 *")
    for revision, change in enumerate(({"cron": "* * * * *"}, {"enabled": False}, {"enabled": True}), start=1):
        await schedules.edit("s", revision=revision, by="amy", **change)
        await sim.advance(119)
    await schedules.remove("s", revision=4, by="amy")
    await sim.advance(300)
    assert ran == [(1, 60), (4, 240), (5, 300)]
    assert not sim.said("schedule.missed")


async def test_a_declaration_after_the_start_counts_at_once(sim, note, ran):
    await sim.jobs.work("default")
    await sim.advance(1)
    sim.jobs.schedule("s", "2 * * * * *", note.call())
    await sim.advance(1)
    assert ran == [(0, 2)]


async def test_a_draining_worker_ticks_no_more(sim):
    @sim.jobs.task("slow")
    async def slow():
        await sim.sleep(10)

    sim.jobs.schedule("s", "* * * * * *", slow.call())
    worker = await sim.jobs.work("default")
    await sim.advance(1)
    worker.stop()
    await sim.advance(20)
    assert len((await sim.jobs.schedules.occurrences("s")).rows) == 1


async def test_a_program_without_the_task_ticks_nothing_and_sees_no_secret(sim, note):
    async def health():
        return next((part.status, part.detail) for part in (await sim.jobs.health()).parts if "schedules" in part.name)

    sim.jobs.schedule("s", "* * * * *", note.call("hunter2"))
    await (await sim.jobs.work("default")).close()
    other = sim.program()
    await other.work("default")
    await sim.advance(120)
    assert await health() == ("up", "")
    await sim.advance(1)
    assert await health() == ("degraded", "s: an occurrence has waited 61 s for a worker")
    with pytest.raises(UnknownTaskError):
        await other.schedules.trigger("s", by="amy")
    await other.schedules.edit("s", revision=1, by="amy", enabled=False)
    handle = await other.schedules.trigger("s", by="amy", unchecked=True)
    assert "hunter2" not in repr((await other.schedules.all(), await handle.get()))
    assert "hunter2" in (await sim.store.get(handle.id)).payload


async def test_a_zone_that_this_host_lacks_stops_no_other_schedule(sim, note, ran, caplog):
    sim.jobs.schedule("s", "* * * * *", note.call())
    await sim.jobs.work("default")
    await sim.store.save_schedule(change_of(None, replace(await sim.store.schedule("s"), name="a", zone="Mars/Gale")))
    await sim.advance(60)
    assert ran == [(1, 60)]
    assert caplog.text.count("leaves out schedule 'a'") == 1
    assert (await sim.jobs.health()).status == "degraded"


@pytest.mark.parametrize("minutes", [-60, 60])
async def test_the_clock_of_the_store_decides_after_that_of_the_host_has_jumped(sim, minutes):
    class HostClock:
        ahead, monotonic, call_later = timedelta(), sim.clock.monotonic, sim.clock.call_later

        def now(self):
            return sim.clock.now() + self.ahead

    async def nothing(): ...

    async with Jobs(sim.link, clock=(clock := HostClock())) as jobs:
        jobs.schedule("s", "* * * * * *", jobs.task("t")(nothing).call(), overlap=Overlap.ALLOW)
        await jobs.work("default")
        await sim.advance(5)
        clock.ahead = minutes * MINUTE
        await sim.advance(35.5)
        found = (await jobs.schedules.occurrences("s")).rows[::-1]
    assert [(each.due_at.second, each.outcome) for each in found] == [(second, "made") for second in range(1, 41)]
    assert all(each.made_at >= each.due_at for each in found)
    assert all(each.made_at == each.due_at for each in found[20:])


@pytest.mark.parametrize(
    "error", [StoreUnavailableError("its row is locked"), JobRefusedError("payload", "a", "is big")]
)
async def test_a_tick_that_the_store_refuses_stops_no_other_schedule(sim, note, ran, caplog, monkeypatch, error):
    async def refuse_the_first(tick, real=sim.store.tick):
        if tick.name == "a" and sim.clock.monotonic() < 200:
            raise error
        return await real(tick)

    monkeypatch.setattr(sim.store, "tick", refuse_the_first)
    sim.jobs.schedule("a", "1 * * * *", note.call())
    sim.jobs.schedule("b", "* * * * *", note.call())
    await sim.jobs.work("default")
    await sim.advance(70)
    assert str(error) in (await sim.jobs.health()).parts[-1].detail
    await sim.advance(160)
    assert (len(sim.said("schedule.stalled")), (await sim.jobs.health()).status) == (1, "up")
    assert ran == [(1, 60), (2, 120), (3, 180), (1, 212)]
    assert caplog.text.count("could not tick schedule 'a'") == 1


async def test_a_stored_window_without_an_end_stops_no_schedule(sim, note, ran):
    record = await sim.jobs.schedules.save("s", "* * * * *", note.call(), by="amy")
    await sim.store.save_schedule(change_of(record, replace(await sim.store.schedule("s"), window=timedelta.max)))
    await sim.jobs.work("default")
    await sim.advance(60)
    assert ran == [(1, 60)]


async def test_an_unchanged_schedule_is_not_computed_at_each_read(sim, note, monkeypatch):
    sim.jobs.schedule("s", "@daily", note.call())
    await sim.jobs.work("default")
    computed = []
    monkeypatch.setattr(Cron, "between", lambda *call: computed.append(call) or iter(()))
    await sim.advance(60)
    assert not computed


async def test_the_health_names_five_late_schedules(sim, note):
    for name in "abcdefg":
        await sim.jobs.schedules.save(name, "* * * * *", note.call(), by="amy")
    await sim.advance(121)
    assert (
        (await sim.jobs.health()).parts[-1].detail.endswith("e: an occurrence has waited 61 s for a worker; and 2 more")
    )


async def test_what_is_no_instant_is_refused(sim):
    with pytest.raises(ConfigurationError, match="must be a datetime"):
        await sim.jobs.schedules.occurrences("s", Cursor(sim.clock.now().replace(tzinfo=None), "s"))
    for wrong in (0, sim.clock.now().date()):
        with pytest.raises(ConfigurationError, match="must be a datetime"):
            Cron("@daily").next(wrong)
