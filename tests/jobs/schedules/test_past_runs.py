"""Manual runs for a past due time."""

import asyncio

import pytest

from acemq import ConfigurationError, ScheduleBusyError
from acemq.jobs import Misfire, Overlap, Scope
from tests.jobs.schedules.fleet import on
from tests.jobs.schedules.reference import utc

HOURLY = "0 * * * *"
EVERY_STORE = on("memory", "sqlite", "redis", "postgresql", "mariadb")


async def without_worker_from_9_to_12_20(fleet, **options):
    await fleet.go_to("01-01T09:00")
    await fleet.stop(await fleet.start(HOURLY, **options))
    await fleet.go_to("01-01T12:20")


def run_for(fleet, time, **options):
    return fleet.jobs.schedules.trigger("s", by="amy", scheduled_for=utc(f"01-01T{time}"), **options)


@EVERY_STORE
@pytest.mark.parametrize("time", ["10:00", "11:00"])
async def test_two_operators_make_one_job_for_a_missed_time(fleet, time):
    options = {"misfire": Misfire.SKIP, "overlap": Overlap.ALLOW}
    await without_worker_from_9_to_12_20(fleet, **options)
    await fleet.stop(await fleet.start(HOURLY, **options))

    both = await asyncio.gather(run_for(fleet, time), run_for(fleet, time), return_exceptions=True)
    refused, made = sorted(both, key=lambda each: not isinstance(each, ScheduleBusyError))
    assert refused.job_id == made.id
    await run_for(fleet, time, force=True)
    await fleet.start(HOURLY, **options)
    assert fleet.ran() == [utc(f"01-01T{time}")] * 2


@EVERY_STORE
async def test_a_worker_that_returns_repeats_no_time_that_was_made_up_and_records_the_others(fleet):
    await without_worker_from_9_to_12_20(fleet, overlap=Overlap.ALLOW)
    await run_for(fleet, "12:00")
    await run_for(fleet, "10:00")
    await fleet.start(HOURLY, overlap=Overlap.ALLOW)

    assert [at.hour for at in fleet.ran()] == [10, 12]
    history = [(each.due_at.hour, each.outcome, each.count) for each in await fleet.history()]
    assert history == [(10, "made", 1), (11, "missed", 1), (12, "made", 1)]


async def test_each_node_has_its_own_run_for_a_time(fleet):
    await without_worker_from_9_to_12_20(fleet, node="web-1", scope=Scope.NODE)
    handles = [await run_for(fleet, "10:00", node=node) for node in ("web-1", "web-2")]
    assert [(await each.get()).node for each in handles] == ["web-1", "web-2"]


@on("memory")
async def test_the_time_must_be_a_past_due_time_with_a_zone(fleet):
    await without_worker_from_9_to_12_20(fleet)
    for time in ("10:01", "10:00:00.5", "13:00"):
        with pytest.raises(ConfigurationError, match=r"not a past due time .* such as .*T12:00:00"):
            await run_for(fleet, time)
    with pytest.raises(ConfigurationError, match="time zone"):
        await fleet.jobs.schedules.trigger("s", by="amy", scheduled_for=utc("01-01T10:00").replace(tzinfo=None))
    assert await fleet.history() == []
