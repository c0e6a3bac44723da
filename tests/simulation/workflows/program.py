"""Draws a workflow as a tree, and runs it. The name of each effect has all that its branch has seen before."""

import asyncio
from contextvars import ContextVar
from itertools import count
from zlib import crc32

from acemq import RetryPolicy
from tests.jobs.workflows.races import RACES
from tests.simulation.workflows.one_run import OneRun

LONGEST_SECONDS = 20_000
RACE_SECONDS = 0.002
UNCOMMITTED = ContextVar("uncommitted", default=None)


class RefusedError(Exception): ...


class Drawing:
    """Branches do not share signals, and no two times are equal, so only one path is right."""

    def __init__(self, random):
        self._random, self._numbers, self._signals = random, count(), {}
        self.tree = self._sequence(2, "s")
        names = [name for name in self._signals for _ in range(random.randrange(4))]
        self.signals = sorted((2 * self._seconds() + 0.5, name) for name in names)

    def _seconds(self):
        return self._random.randrange(1, LONGEST_SECONDS)

    def _sequence(self, depth, queue):
        return [self._node(depth, queue) for _ in range(self._random.randint(1 + depth // 2, 2 + depth))]

    def _node(self, depth, queue):
        random, name = self._random, f"n{next(self._numbers)}"
        kind = random.choice(
            [
                "fail",
                "retry",
                "sleep",
                "queue",
                "any",
                "failing group",
                "timed group",
                "children",
                "turns",
                *["race"] * depth,
                *["gather", "group"] * depth,
            ]
        )
        if kind in ("gather", "group"):
            return kind, name, [self._sequence(depth - 1, f"{queue}.{each}") for each in range(2)], None
        signals = [f"{queue} {each}" for each in "ab"]
        if kind in ("queue", "any", "timed group"):
            self._signals |= dict.fromkeys(signals)
        return kind, name, signals, self._seconds()


class Program:
    def __init__(self, clock, start_children):
        self._clock, self._start_children = clock, start_children
        self.effects = set()
        self._caught = set()

    async def effect(self, name: str) -> str:
        self.effects.add((name, self._clock.now()))
        return name

    async def _refuse(self, name):
        """Works once the handler has acted on its failure, so that a replay which calls it takes another path."""
        await self.effect(f"{name} is tried")
        if name not in self._caught:
            raise RefusedError(name)

    async def transaction(self):
        """A dependency. What it commits is an effect that the run without replays does not have."""
        UNCOMMITTED.set(writes := [])
        yield
        for name in writes:
            await self.effect(f"a failed attempt of {name} is committed")

    async def _write_and_refuse(self, name):
        if (writes := UNCOMMITTED.get()) is not None:
            writes.append(name)
        await self._refuse(name)

    async def _retry(self, job, name, seconds):
        try:
            return await job.step(name, self._write_and_refuse, name, retry=RetryPolicy.fixed(2, seconds))
        except RefusedError:
            if name in (writes := UNCOMMITTED.get() or []):  # The handler owns the rollback of the last attempt.
                writes.remove(name)
            raise

    async def act(self, name, seen):
        self._caught.add(name)
        await self.effect(f"{name} after {seen}")

    async def run(self, job, nodes, seen=0):
        for kind, name, parts, seconds in nodes:
            try:
                outcome = await self._run_node(job, kind, name, parts, seconds, seen)
            except RefusedError as error:
                outcome = error.args
            except TimeoutError:
                outcome = "timeout"
            seen = crc32(repr((seen, outcome)).encode())
            await job.step(f"{name} after {seen}", self.act, name, seen)
        return seen

    async def _run_node(self, job, kind, name, parts, seconds, seen):
        match kind:
            case "fail":
                return await job.step(name, self._refuse, name)
            case "retry":
                return await self._retry(job, name, seconds)
            case "sleep":
                return await job.sleep(name, seconds)
            case "queue":
                return await job.wait_for(name, int, signal=parts[0], timeout=seconds)
            case "any":
                return await job.wait_for_any(name, dict.fromkeys(parts, int), timeout=seconds)
            case "failing group":
                retry = RetryPolicy.fixed(2, seconds)
                return await self._beside_sleep(job, name, job.step(name, self._refuse, name, retry=retry))
            case "timed group":
                return await self._beside_sleep(job, name, job.wait_for(name, int, signal=parts[0], timeout=seconds))
            case "children":
                children = await job.step(name, self._start_children, name, seconds)
                if seconds % 2:  # Their results may expire meanwhile.
                    await job.sleep(f"{name} rests", 1.5 * seconds + 1 / 8)
                return await job.wait_for_jobs(name, children)
            case "turns":
                return [await asyncio.sleep(0) for _ in range(seconds % 30)]
            case "race":
                if not isinstance(job, OneRun):  # Its clock would move on meanwhile, and a race has no effect.
                    await self._race(job, name, RACES[seconds % len(RACES)], timeouts=seconds % 5)
                return None
            case "gather":
                return await asyncio.gather(*(self.run(job, each, seen) for each in parts))
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(self.run(job, each, seen)) for each in parts]
        return [task.result() for task in tasks]

    async def _race(self, job, name, race, timeouts):
        """Time decides how often the step is late. Any count is right, but each replay must have the one acted on."""
        task = asyncio.create_task(job.step(name, asyncio.sleep, timeouts * RACE_SECONDS))
        task.add_done_callback(lambda _: task.cancelled() or task.exception())  # A killed run does not await it.
        count = 0
        while not await race(task, RACE_SECONDS):
            count += 1
        await task
        if await job.step(f"{name} counts", asyncio.sleep, 0, count) != count:
            await self.effect(f"{name} has another count in a replay")

    async def _beside_sleep(self, job, name, call):
        """An error of the call cancels the other branch, unless that has ended before."""

        async def sleeper():
            await job.sleep(f"{name} sleeps", LONGEST_SECONDS / 2 + 1 / 64)
            await job.step(f"{name} has slept", self.effect, f"{name} has slept")

        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(sleeper())
                task = group.create_task(call)
        except ExceptionGroup as errors:
            raise errors.exceptions[0] from None
        return task.result()
