"""The deploy of `tests/support/rollback.py` keeps its bounds in virtual time."""

import itertools
import time
from random import Random

import pytest

from acemq import MemoryJobStore
from acemq.jobs import Jobs
from acemq.ops.attention.jobs import left_findings
from tests.jobs.simulation import Link
from tests.simulation.history import History
from tests.simulation.jobs.runner import repeatable_ids
from tests.simulation.memory.connection import connect
from tests.simulation.memory.isolation import isolated
from tests.simulation.memory.loops import Loop, Scheduler
from tests.simulation.memory.processes import BareProcess
from tests.simulation.memory.world import World
from tests.simulation.scenario import Scenario
from tests.support.builds import Build
from tests.support.rollback import play_rollback


class SharedStore(Link):
    async def close(self):
        """Other processes still use the store."""


class Stage:
    def __init__(self, world):
        self._world, self._numbers = world, itertools.count()
        self._store = MemoryJobStore(clock=world.clock)
        self._processes, self._effects, self._told = [], [], []

    def make_jobs(self):
        return Jobs(SharedStore(self._store), clock=self._world.clock, on_diagnostic=self._told.append)

    async def start(self, is_new):
        self._processes.append(process := BareProcess(self._world, f"p{next(self._numbers)}"))
        process.build = await process.call(self._serve(process.name, is_new))
        return process

    async def _serve(self, name, is_new):
        mq = await connect(self._world, name)
        return await Build(mq, self.make_jobs(), is_new=is_new, note=self._note).start()

    def _note(self, *effect):
        self._effects.append((*effect, time.time()))

    async def stop(self, process):
        self._processes.remove(process)
        await process.call(process.build.jobs.close())
        await process.call(process.build.mq.close())

    def effects(self):
        return self._effects

    async def reports(self):
        return {
            "log": str(self._told),
            "overview": str(await left_findings(self._store, await self._store.now())),
            "health of jobs": str([await each.call(each.build.jobs.health()) for each in self._processes]),
            "health of steps": str([await each.call(each.build.mq.health()) for each in self._processes]),
        }


@pytest.mark.full
@pytest.mark.parametrize("broker", ["leased", "rabbitmq4"])
def test_a_deploy_and_its_rollback_change_no_result(broker):
    async def play():
        stage = Stage(world)
        async with connect(world, "sender") as mq:
            return await play_rollback(stage, mq, stage.make_jobs, together_seconds=300, rate=0.5)

    scheduler, errors = Scheduler(Random(0)), []
    with isolated(scheduler, 0, errors), repeatable_ids(0):
        world = World(Scenario(0, broker), History(errors=errors), scheduler, None)
        main = Loop(scheduler).create_task(play())
        try:
            scheduler.run_until(main.done, max_rounds=1_000_000)
            print(*main.result(), sep="\n")
            assert [*errors, *(str(figure) for figure in main.result() if not figure.holds)] == []
        finally:
            scheduler.dispose()
