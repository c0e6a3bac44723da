"""A worker with schedules, whose process tests kill: `python -m tests.jobs.schedules.program PLAN`."""

import asyncio
import itertools
import os
import signal
import sys
import threading
from datetime import timedelta

import msgspec
import sqlalchemy as sa

from acemq import MovableClock
from acemq.jobs import Jobs, Misfire, Overlap
from acemq.jobs.schedules.planning import plan_tick
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin
from tests.jobs.cluster import AheadClock
from tests.jobs.program import die
from tests.jobs.schedules.fleet import store_at
from tests.jobs.schedules.reference import utc


class Plan(msgspec.Struct):
    url: str
    record: str
    crons: dict[str, str] = {}
    """By name. Without any, children of the process die in ticks of the schedule `s`."""
    minutes_ahead: int = 0


async def nothing(): ...


async def work(plan):
    async with Jobs(store_at(plan.url), clock=AheadClock(timedelta(minutes=plan.minutes_ahead))) as jobs:
        call = jobs.task("note")(nothing).call()
        for name, cron in plan.crons.items():
            jobs.schedule(name, cron, call, misfire=Misfire.ALL, overlap=Overlap.ALLOW)
        worker = await jobs.work("default")
        Recorder(plan.record).note("ready")
        await worker.stopped()


async def die_in_tick(plan, minute):
    """Repeat the tick of the last victim. Then tick this minute, and die at the point with its number."""
    now = utc("01-01") + timedelta(minutes=minute)
    store, points = store_at(plan.url, MovableClock(now)), itertools.count(1)
    await store.open()
    await store.tick(plan_tick(await store.schedule("s"), "", now - timedelta(minutes=1)))
    tick = plan_tick(await store.schedule("s"), "", now)

    def point(*_):
        if next(points) == minute:
            Recorder(plan.record).note("killed")
            die()

    POINTS.append(point)
    point()
    await store.tick(tick)
    point()
    os._exit(0)


POINTS = []


def die_at_each_point(plan):
    for event in ("before_cursor_execute", "after_cursor_execute", "commit"):
        sa.event.listen(sa.Engine, event, lambda *_: [point() for point in POINTS])
    store_at(plan.url)  # imports the driver once for all
    for minute in range(1, 100):
        if (child := os.fork()) == 0:
            asyncio.run(die_in_tick(plan, minute))
        if (status := os.waitpid(child, 0)[1]) != signal.SIGKILL:
            sys.exit(bool(status))


if __name__ == "__main__":
    plan = msgspec.json.decode(sys.argv[1], type=Plan)
    if not plan.crons:
        die_at_each_point(plan)
    threading.Thread(target=end_with_stdin, daemon=True).start()
    asyncio.run(work(plan))
