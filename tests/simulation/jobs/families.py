"""Drawn workflows with children, under the events of the other scenarios, and the rules for them.

The other rules know each job by its enqueue in the scenario, so these jobs have runs of their own.
"""

import asyncio
from collections import defaultdict
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import pairwise
from random import Random

from acemq import FatalError, JobFailedError, RetryPolicy, StoreUnavailableError
from acemq.jobs import Dedupe, JobContext, JobFilter, Place, Until
from tests.simulation.jobs.events import Events
from tests.simulation.jobs.history import History
from tests.simulation.jobs.links import FaultyLink
from tests.simulation.jobs.processes import Process, Supervisor
from tests.simulation.jobs.program import DAY, Program
from tests.simulation.jobs.runner import MAX_ROUNDS, repeatable_ids
from tests.simulation.jobs.scenario import Event, Scenario
from tests.simulation.jobs.world import MAX_JOBS, World
from tests.simulation.memory.isolation import isolated
from tests.simulation.memory.loops import Loop, Scheduler

LATE_SECONDS = 120
"""The delay of a late child. By then the events are over, and each cancel has been carried out."""
_EVENTS = ("store_away", "cut", "freeze", "stop", "kill", "lost_answer", "slow_call", "slow_answer", "kill_at_answer")
_CALLS = ("insert", "record_step", "settle", "steps", "cancel", "get", "signal")


@dataclass
class Families:
    """A job is named by its path, such as `a.1.0`. The plan has the kinds of the children of each parent."""

    plan: dict[str, list[str]]
    cancels: dict[str, float]
    started: set[str] = field(default_factory=set)
    outcomes: defaultdict[str, list] = field(default_factory=lambda: defaultdict(list))
    """What the runs of each parent have got from its wait."""
    updates: defaultdict[str, list] = field(default_factory=lambda: defaultdict(list))
    ends: dict[str, str] = field(default_factory=dict)
    errors: list[str] = field(default_factory=list)

    def children_of(self, name):
        return {f"{name}.{number}": kind for number, kind in enumerate(self.plan.get(name, ()))}


def draw(seed):
    random, plan = Random(seed), {}

    def add(name):
        kinds = ["quick", "dead", "late", "late", "shared", *["parent"] * 2 * (name.count(".") < 2)]
        plan[name] = random.choices(kinds, k=random.randint(1, 3))
        for number, kind in enumerate(plan[name]):
            if kind == "parent":
                add(f"{name}.{number}")

    for name in "ab":
        add(name)
    events = tuple(
        Event(kind, random.uniform(0, 6), random.randrange(2), random.choice((0.5, 4, 14)), random.choice(_CALLS))
        for kind in random.choices(_EVENTS, k=random.randint(1, 4))
    )
    scenario = Scenario(seed=seed, processes=2, round_trip=random.choice((0, 0.05, 0.2)), events=events)
    return scenario, Families(plan, {"a": random.uniform(0, 6)})


class _World(World):
    async def observe(self, call, process):
        """These rules need only the last state of each job."""


def _declare(jobs, families):
    options = {"retry_after_crash": True, "keep_result": DAY, "retry": RetryPolicy.fixed(20, 1)}

    @jobs.task("leaf", **options)
    async def leaf(name: str, kind: str) -> str:
        families.started.add(name)
        await asyncio.sleep(1)
        if kind == "dead":
            raise FatalError(name)
        return name

    def call_of(name, kind):
        if kind == "parent":
            return parent.options(tags=[name]).call(name)
        dedupe = Dedupe(name, Until.DONE) if kind == "shared" else None
        delay = LATE_SECONDS if kind in ("late", "shared") else None
        return leaf.options(tags=[name], dedupe=dedupe, delay=delay).call(name, kind)

    @jobs.task("parent", **options)
    async def parent(job: JobContext, name: str) -> str:
        children = await job.step(
            "start", jobs.enqueue_many, [call_of(*each) for each in families.children_of(name).items()]
        )
        outcomes = await job.wait_for_jobs("all", children, return_exceptions=True)
        families.outcomes[name].append([each.reason if isinstance(each, JobFailedError) else each for each in outcomes])
        await job.sleep("rest", 2)
        return name

    return parent


def run(scenario, families):
    scheduler = Scheduler(Random(scenario.seed))
    with isolated(scheduler, scenario.seed, families.errors), repeatable_ids(scenario.seed):
        world = _World(scenario, History(), scheduler)
        world.labels = defaultdict(str)
        main = Loop(scheduler).create_task(_conduct(world, families))
        try:
            scheduler.run_until(main.done, max_rounds=MAX_ROUNDS)
            main.result()
            families.errors += world.history.errors
        finally:
            scheduler.dispose()
    return families


async def _conduct(world, families):
    def make_process(*arguments, **options):
        process = Process(*arguments, **options)
        _declare(process.jobs, families)
        return process

    supervisors = [Supervisor(world, number, make_process) for number in range(world.scenario.processes)]
    client = Program(world, FaultyLink(world, "client"), "client", is_new=True).jobs
    parent, events = _declare(client, families), Events(world, supervisors, None, None)

    async def follow(name, handle):
        async for update in handle.watch():
            families.updates[name].append(update)

    async def cancel(handle, at):
        await asyncio.sleep(at)
        while True:
            with suppress(StoreUnavailableError):
                return await handle.cancel(children=True)
            await asyncio.sleep(1)

    async with client, asyncio.TaskGroup() as outer:
        handles = {name: await parent.options(tags=[name]).enqueue(name) for name in "ab"}
        supervising = [outer.create_task(supervisor.supervise()) for supervisor in supervisors]
        await asyncio.sleep(0)  # The supervisors make their processes.
        async with asyncio.TaskGroup() as group:
            for work in (
                *map(events.happen, world.scenario.events),
                *(follow(name, handle) for name, handle in handles.items()),
                *(cancel(handles[name], at) for name, at in families.cancels.items()),
            ):
                group.create_task(work)
        while (await world.store.count(Place.ACTIVE, JobFilter(), 1)).value:
            await asyncio.sleep(5)
        world.traps.clear()
        for task in supervising:
            task.cancel()
        await asyncio.gather(*(supervisor.process.stop() for supervisor in supervisors))
    for place in (Place.ARCHIVE, Place.DEAD):
        for job in (await world.store.page(place, JobFilter(), None, MAX_JOBS)).rows:
            if job.tags:
                families.ends[job.tags[0]] = job.tags[0] if place is Place.ARCHIVE else job.reason
            elif place is Place.DEAD:
                families.errors.append(f"a job of {job.task} is dead: {job.last_error}")


def outcomes_are_the_ends_of_the_children(families):
    """Each run of a workflow gets the result or the error of each child, in their order.

    fan-out.md: "each run gets the same results and errors"
    """
    for name, lists in families.outcomes.items():
        ends = [families.ends.get(child) for child in families.children_of(name)]
        yield from (f"{name} has got {each} instead of {ends}" for each in lists if each != ends)


def cancels_reach_each_own_child(families):
    """No late child of a cancelled workflow runs, at any depth. Shared ones and those of other workflows do.

    fan-out.md: "cancels the unfinished jobs that its steps have enqueued, at any depth"
    fan-out.md: "A child with a dedupe key is left"
    """
    for parent in families.plan:
        for name, kind in families.children_of(parent).items():
            is_cancelled = name[0] in families.cancels
            if kind == "late" and is_cancelled and name in families.started:
                yield f"{name} has run after the cancel of its workflow"
            if families.ends.get(name) == "cancelled" and (kind == "shared" or not is_cancelled):
                yield f"{name} is cancelled"


def updates_follow_the_job(families):
    """Each update is a change, the counts only grow, and the last one has the end.

    fan-out.md: "yields an update at once and after each change that it sees, and ends with the job"
    """
    for name, updates in families.updates.items():
        for one, later in pairwise(updates):
            if one == later or later.done < one.done or later.dead < one.dead:
                yield f"{later} follows {one} for {name}"
        last, children = updates[-1], families.children_of(name)
        done = sum(families.ends.get(child) == child for child in children)
        if (last.state == "succeeded") != (families.ends[name] == name) or last.done > done:
            yield f"{name} is {families.ends[name]} with {done} children done, and its last update is {last}"
        if last.state == "succeeded" and last.total and (last.done, last.dead) != (done, len(children) - done):
            yield f"{name} has {done} of {len(children)} children done, and its last update is {last}"


RULES = {1: outcomes_are_the_ends_of_the_children, 2: cancels_reach_each_own_child, 3: updates_follow_the_job}


def violations_of(seed):
    families = run(*draw(seed))
    return [*families.errors, *(text for rule in RULES.values() for text in rule(families))]
