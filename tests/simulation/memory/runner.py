"""The course of a run: sends and events, then a calm time in which everything must finish, then an orderly stop."""

import asyncio
import tempfile
import threading
from contextlib import nullcontext
from datetime import timedelta
from itertools import groupby
from random import Random
from unittest.mock import patch

from tests.simulation.history import History, snapshot
from tests.simulation.memory import operating
from tests.simulation.memory.broker import payload_in
from tests.simulation.memory.connection import connect
from tests.simulation.memory.events import Events
from tests.simulation.memory.handlers import ANNOUNCEMENTS
from tests.simulation.memory.isolation import isolated
from tests.simulation.memory.loops import Loop, NoRestError, Scheduler
from tests.simulation.memory.processes import Fleet
from tests.simulation.memory.world import World
from tests.simulation.scenario import HANG_SECONDS, LONG_WAIT_SECONDS, keeps_places

EVENTS_SECONDS = 3_600
"""Bound for the sends and events, which wait for a process that serves."""
CALM_SECONDS = 7_200
"""Bound for the work that is left then. Ten messages of one partition may hang in each of their attempts."""
IDLE_SECONDS = 300
"""Bound for the time in which no handler begins. It is longer than each lease, delay and pause of a scenario."""
UNREADABLE_SECONDS = 60
"""Replaces the hour for which a step of a pipeline leaves a message for another build."""
POLL_SECONDS = 2
MAX_ROUNDS = 1_000_000


def run(scenario, max_rounds=MAX_ROUNDS):
    """Run a scenario and return its history."""
    scheduler = Scheduler(Random(scenario.seed))
    errors = []
    folder = tempfile.TemporaryDirectory() if scenario.has_database else nullcontext()
    short_wait = patch("acemq.patterns.pipeline.running.UNREADABLE_AFTER", timedelta(seconds=UNREADABLE_SECONDS))
    with folder as path, short_wait, isolated(scheduler, scenario.seed, errors):
        return _run(World(scenario, History(errors=errors), scheduler, path), scheduler, max_rounds)


def _run(world, scheduler, max_rounds):
    history, threads = world.history, set(threading.enumerate())
    main = Loop(scheduler).create_task(_conduct(world))
    try:
        try:
            scheduler.run_until(main.done, max_rounds=max_rounds)
            main.result()
        except NoRestError:
            history.errors.append(f"the processes are still busy after {max_rounds:,} turns")
        history.leftovers += [f"the thread {each.name} is left" for each in set(threading.enumerate()) - threads]
        return snapshot(history, scheduler.steps)
    finally:
        scheduler.dispose()
        if world.database:
            world.database.close()


async def _conduct(world):
    fleet = Fleet(world)
    async with asyncio.TaskGroup() as group:
        supervising = [group.create_task(supervisor.supervise()) for supervisor in fleet.supervisors]
        await _disturb(world, fleet)
        await _calm_down(world, fleet)
        world.history.waiting = _waiting(world)
        for task in supervising:
            task.cancel()
    await asyncio.gather(*(process.stop(HANG_SECONDS + 20) for process in fleet.serving()))
    async with connect(world, "inspector") as mq:
        await _inspect(world, mq)


async def _disturb(world, fleet):
    events = Events(world, fleet)
    try:
        async with asyncio.timeout(EVENTS_SECONDS), asyncio.TaskGroup() as group:
            for sends in _sequences(world.scenario):
                group.create_task(_send(world, fleet, sends))
            for event in world.scenario.events:
                group.create_task(events.happen(event))
    except TimeoutError:
        world.history.errors.append("a sender or an operator still waits")


def _sequences(scenario):
    """Yield the messages that are sent one after the other."""
    for _, sends in groupby(scenario.sends, lambda send: send.flow):
        sends = list(sends)
        yield from [sends] if keeps_places(scenario.flow_of(sends[0].label)) else ([each] for each in sends)


async def _send(world, fleet, sends):
    for send in sends:
        await asyncio.sleep(send.at - world.clock.monotonic())
        for _ in range(1 + send.is_sent_twice):
            while True:
                process = await fleet.any_serving(send.process)
                if await process.call(process.service.send(send)):
                    break
                await asyncio.sleep(POLL_SECONDS)


async def _calm_down(world, fleet):
    """Wait until no message is left. An operator looks after halted partitions meanwhile."""
    began, is_slow = world.clock.monotonic(), world.scenario.has_long_waits
    calm, idle = CALM_SECONDS + is_slow * 30 * LONG_WAIT_SECONDS, IDLE_SECONDS + is_slow * 4 * LONG_WAIT_SECONDS
    while _waiting(world) or len(fleet.serving()) < len(fleet.supervisors):
        now = world.clock.monotonic()
        progress = [entries[-1].began for entries in (world.history.runs, world.history.incidents) if entries]
        if now > min(began + calm, max([began, *progress]) + idle):
            return
        await asyncio.sleep(POLL_SECONDS * (25 if is_slow else 1))
        for process in fleet.serving():
            if process.service.needs_operator:
                await process.call(operating.skip(world, process.service, only_hopeless=True))


def _waiting(world):
    places = [
        (message.body, f"{message.queue} ({message.state})")
        for message in world.broker.snapshot()
        if message.state == "held" or not message.queue.endswith((*operating.DEAD_LETTER_SUFFIXES, ANNOUNCEMENTS))
    ]
    places += [(body, "the outbox") for body in (world.database.unpublished() if world.database else ())]
    return [(words[0], place) for body, place in places if (words := payload_in(body))]


async def _inspect(world, mq):
    history = world.history
    held = {message.queue for message in world.broker.snapshot() if message.state == "held"}
    history.leftovers += [f"a message of {queue} is still unacknowledged" for queue in sorted(held)]
    world.broker.is_observed = False
    for queue in operating.dead_letter_queues(world):
        for message in await mq.pull_many(queue, bytes, most=1_000):
            operating.note_dead_letter(world, message, is_final=True)
    if world.database:
        for index in world.database.effects():
            history.runs[index].is_committed = True
        for each in await mq.pull_many(ANNOUNCEMENTS, str, most=1_000):
            history.announced.append(int(each.payload.partition("/")[2]))
