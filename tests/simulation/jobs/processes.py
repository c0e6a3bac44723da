"""Workers, each in a process of its own, and the supervisors that start them again."""

import asyncio
import itertools

from acemq import StoreUnavailableError
from tests.simulation.jobs.links import FaultyLink
from tests.simulation.jobs.program import Program
from tests.simulation.memory.processes import RESTART_SECONDS, BareProcess
from tests.simulation.memory.world import Outage


class Process(BareProcess):
    """One life of a worker."""

    def __init__(self, world, node, life, *, is_new):
        super().__init__(world, f"{node}.{life}")
        self.is_new = is_new
        self.link = FaultyLink(world, self.name, self._crash)
        self.frozen = Outage(self._freeze)
        self._program = Program(world, self.link, self.name, is_new=is_new, node=node, crash=self._crash)
        self.jobs = self._program.jobs
        self._worker = None

    def _freeze(self, is_on):
        self._loop.is_frozen = is_on or self.ended.done()

    async def start(self):
        try:
            self._worker = await self.call(self._program.work())
        except StoreUnavailableError:
            self._end()
        self.is_serving = not self.ended.done()
        if self.is_serving:
            self._world.note("new_build" if self.is_new else "old_build", self.name)

    async def stop(self):
        if not self.is_serving:
            return self.kill()
        self.is_serving = False
        with self._world.during("stop", self.name) as stop:
            drained = await self.call(self._close())
        if self.ended.done():
            return None
        if drained.abandoned:
            stop.kind = "forced_stop"
        elif drained.unsettled:
            stop.kind = "unsettled_stop"
        elif all(run.ended <= stop.ended for run in self._world.history.runs if run.process == self.name):
            self._world.history.leftovers += self._leftovers()
        return self._end()

    async def _close(self):
        drained = await self._worker.close()
        await self._program.jobs.close()
        await asyncio.sleep(0.01)  # cancelled tasks end
        return drained


class Supervisor:
    """Keeps one worker running on its node."""

    def __init__(self, world, number, make_process=Process):
        self._world, self._node, self._make_process = world, f"p{number}", make_process
        self.process = None
        self.is_new = False
        """Whether the next start is that of the new build."""
        self.down_seconds = RESTART_SECONDS

    async def supervise(self):
        for life in itertools.count(1):
            self.process = self._make_process(self._world, self._node, life, is_new=self.is_new)
            with self._world.during("starting", self.process.name):
                await self.process.start()
            await asyncio.wait((self.process.ended,))
            pause, self.down_seconds = self.down_seconds, RESTART_SECONDS
            with self._world.during("down", self.process.name):
                await asyncio.sleep(pause)
