"""Short functions for the steps of the scenarios for schedules."""

from typing import Any

from msgspec.structs import replace

from acemq.jobs.schedules.declaring import change_of
from acemq.jobs.schedules.planning import plan_manual_run, plan_tick
from acemq.jobs.stores import JobStore
from acemq.jobs.values.schedules import Occurrence, Overlap, ScheduledCall, ScheduleRecord, Tick
from acemq.testing.conformance.jobs.bench import MINUTE, OPERATOR, Bench

NAME = "nightly"
SCHEDULE = ScheduleRecord(name=NAME, cron="* * * * *", call=ScheduledCall(task="t", queue="q", payload='{"n": 1}'))


async def save(bench: Bench, name: str = NAME, **fields: Any) -> None:
    """Create or change a schedule."""
    old = await bench.store.schedule(name)
    assert await bench.store.save_schedule(change_of(old, replace(old or SCHEDULE, name=name, **fields)))


async def stored(bench: Bench, name: str = NAME, node: str = "") -> ScheduleRecord:
    record = await bench.store.schedule(name, node)
    assert record is not None, f"there is no schedule {name}"
    return record


async def plan(bench: Bench, name: str = NAME, node: str = "") -> Tick:
    return plan_tick(await stored(bench, name, node), node, bench.clock.now())


async def send(bench: Bench, tick: Tick, store: JobStore | None = None) -> list[Occurrence] | None:
    recorded = await (store or bench.store).tick(tick)
    bench.accepted.update(each.job_id for each in recorded or () if each.job_id)
    return recorded


async def tick_now(bench: Bench, name: str = NAME, node: str = "") -> list[Occurrence]:
    recorded = await send(bench, await plan(bench, name, node))
    assert recorded is not None, "the tick was refused"
    return recorded


async def next_minute(bench: Bench, node: str = "") -> tuple[str, str]:
    """Return outcome and job of the next occurrence."""
    await bench.forward(MINUTE)
    (occurrence,) = await tick_now(bench, node=node)
    return occurrence.outcome, occurrence.job_id or ""


async def trigger(bench: Bench, overlap: Overlap = Overlap.SKIP, store: JobStore | None = None) -> str:
    """Trigger, and repeat the call as after a lost response. Returns the job."""
    run = plan_manual_run(SCHEDULE, "", bench.clock.now(), OPERATOR.by)
    for _ in range(2):
        await (store or bench.store).trigger(run, overlap, OPERATOR)
    assert run.job is not None
    bench.accepted.add(run.job.id)
    return run.job.id


async def history(bench: Bench) -> list[Occurrence]:
    """Return the occurrences, the oldest first."""
    return list(reversed((await bench.store.occurrences(NAME, None, 200)).rows))
