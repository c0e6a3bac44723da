"""The course of a run: enqueues and events, then a calm time in which all jobs must end, then an orderly stop."""

import asyncio
import time
from contextlib import contextmanager, suppress
from random import Random
from unittest.mock import patch

from tests.simulation.history import snapshot
from tests.simulation.jobs.events import OPERATOR, Events
from tests.simulation.jobs.history import History, Occurrence
from tests.simulation.jobs.hooks import NOTICE_SECONDS, missing_hooks
from tests.simulation.jobs.links import FaultyLink, Link
from tests.simulation.jobs.processes import Supervisor
from tests.simulation.jobs.program import Program
from tests.simulation.jobs.scenario import HEARTBEAT_SECONDS
from tests.simulation.jobs.world import MAX_JOBS, World, seconds_of
from tests.simulation.memory.isolation import isolated
from tests.simulation.memory.loops import Loop, NoRestError, Scheduler

CALM_SECONDS = 900
"""Bound for the work that is left after the events. Eight jobs with one lock may hang in each of their attempts."""
SETTLING_SECONDS = 3 * HEARTBEAT_SECONDS
"""Time in which workers learn the store's time, and read the schedules again."""
POLL_SECONDS = 2
MAX_ROUNDS = 100_000


@contextmanager
def repeatable_ids(seed):
    """Ids are made of the time and of chance, and decide between jobs of the same age."""
    with (
        patch("os.urandom", Random(seed).randbytes),
        patch("time.time_ns", lambda: int(time.time() * 1e9)),
        patch("acemq.jobs.formats.ids._last", 0),
    ):
        yield


def run(scenario, max_rounds=MAX_ROUNDS):
    """Run a scenario and return its history."""
    scheduler, history = Scheduler(Random(scenario.seed)), History()
    with isolated(scheduler, scenario.seed, history.errors), repeatable_ids(scenario.seed):
        main = Loop(scheduler).create_task(_conduct(World(scenario, history, scheduler)))
        try:
            try:
                scheduler.run_until(main.done, max_rounds=max_rounds)
                main.result()
            except NoRestError:
                history.errors.append(f"the processes are still busy after {max_rounds:,} turns")
            return snapshot(history, scheduler.steps)
        finally:
            scheduler.dispose()


async def _conduct(world):
    supervisors = [Supervisor(world, number) for number in range(world.scenario.processes)]
    operator = Program(world, Link(world, OPERATOR), OPERATOR, is_new=True)
    async with operator.jobs:
        async with asyncio.TaskGroup() as group:
            supervising = [group.create_task(supervisor.supervise()) for supervisor in supervisors]
            await _disturb(world, supervisors, operator.jobs)
            with suppress(TimeoutError):
                async with asyncio.timeout(CALM_SECONDS):
                    await _calm_down(world, supervisors, operator.jobs)
            for task in supervising:
                task.cancel()
        await asyncio.gather(*(supervisor.process.stop() for supervisor in supervisors))
        await _inspect(world, operator)


async def _disturb(world, supervisors, operator):
    await asyncio.sleep(0)  # the supervisors make their processes
    link = FaultyLink(world, "client")
    clients = {is_new: Program(world, link, "client", is_new=is_new) for is_new in (False, True)}
    events, enqueues = Events(world, supervisors, operator, clients[False].jobs), {}

    async def enqueue(job):
        await asyncio.sleep(job.at)
        after = [await enqueues[label] for label in job.after]
        return await clients[supervisors[job.process % len(supervisors)].is_new].enqueue(job, after)

    async with asyncio.TaskGroup() as group:
        for job in world.scenario.jobs:
            enqueues[job.label] = group.create_task(enqueue(job))
        for event in world.scenario.events:
            group.create_task(events.happen(event))


async def _calm_down(world, supervisors, operator):
    """Finish a deploy, let the schedules catch up, disable them, and wait until all jobs have ended."""
    await _until(lambda: not world.history.happened({"slow_call", "slow_answer"}, since=world.clock.monotonic()))
    if not world.scenario.schedules:
        await _until(lambda: not (world.has_active_jobs and world.traps), at_most=SETTLING_SECONDS)
    world.traps.clear()
    if any(event.kind == "deploy" for event in world.scenario.events):
        for supervisor in supervisors:
            supervisor.is_new = True
            if not supervisor.process.is_new:
                await supervisor.process.stop()
    await _until(lambda: all(supervisor.process.is_serving for supervisor in supervisors))
    for schedule in world.scenario.schedules:
        await asyncio.sleep(SETTLING_SECONDS)
        record = await operator.schedules.get(schedule.name)
        await operator.schedules.edit(schedule.name, revision=record.revision, by=OPERATOR, enabled=False)
        world.history.schedules_ended = seconds_of(world.store_clock.now())
    await _end_jobs(world, operator)
    while any(task.has_hook for task in world.scenario.tasks):
        await _await_hooks(world)
        if not world.has_active_jobs:  # meanwhile, a worker can requeue a cancelled saga to undo it
            break
        await _end_jobs(world, operator)


async def _end_jobs(world, operator):
    while world.has_active_jobs:
        await _help_jobs(world, operator)
        await asyncio.sleep(POLL_SECONDS)


async def _await_hooks(world):
    # After the store's clock has stepped back, it may be only a rare round of the workers that finds a death.
    patience = CALM_SECONDS if world.history.happened({"clock_back"}) else SETTLING_SECONDS
    await _until(lambda: not any(missing_hooks(world.scenario, world.history)), at_most=patience)
    await asyncio.sleep(NOTICE_SECONDS)  # each other worker meets the last death too


async def _help_jobs(world, operator):
    """Send each signal that a job would wait for for ever, once. Purge dead jobs that keep an idempotency key."""
    history = world.history
    for job_id, label in list(world.labels.items()):
        task, last = world.scenario.task_of(label), history.changes_of(label)[-1]
        answered = {each.name for each in history.signals if (each.label, each.result) == (label, "first")}
        for name in {each.name for each in history.waits if each.label == label} - answered:
            if task.named_waits[name] == "endless" and last.state == "pending":
                await operator.signal(job_id, name, 100, by=OPERATOR)
        is_kept = task.is_idempotent and not task.retry_after_crash and last.reason in ("zombie", "timeout")
        if is_kept and (await operator.dead.purge([job_id], by=OPERATOR)).affected:
            world.forget(job_id)
            world.note("purge", label=label)


async def _until(is_so, at_most=CALM_SECONDS):
    for _ in range(0, at_most, POLL_SECONDS):
        if is_so():
            return
        await asyncio.sleep(POLL_SECONDS)


async def _inspect(world, operator):
    history = world.history
    for job_id, label in world.labels.items():
        if (saga := await operator.jobs.read.saga(job_id)) and saga.is_half_done:
            history.half_done.append(label)
        if history.state_of(label) in ("succeeded", "duplicate") and world.scenario.task_of(label).keeps_result:
            with suppress(LookupError):
                task = operator.tasks[world.scenario.task_of(label).name]
                history.results[label] = await task.handle(job_id).result()
    for schedule in world.scenario.schedules:
        for each in reversed((await operator.jobs.schedules.occurrences(schedule.name, most=MAX_JOBS)).rows):
            due, recorded = seconds_of(each.due_at), seconds_of(each.made_at)
            label = world.labels.get(each.job_id, "")
            history.occurrences.append(
                Occurrence(each.name, each.scope, due, recorded, each.outcome, each.count, label)
            )
