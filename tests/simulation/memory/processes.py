"""Processes, each on an event loop of its own, and the supervisors that start them again."""

import asyncio
import itertools
import traceback

from sqlalchemy.exc import DBAPIError

from acemq import AcemqError, ConfigurationError
from tests.simulation.memory.handlers import Handlers
from tests.simulation.memory.loops import Loop
from tests.simulation.memory.service import Service

RESTART_SECONDS = 1
OVERRUN_SECONDS = 10
"""Time by which a stop may exceed its limit."""


class BareProcess:
    """An event loop that can be killed. Its methods are called from the loop of the runner."""

    def __init__(self, world, name):
        self._world, self.name = world, name
        self._loop = Loop(world.clock, name)
        self._loop.set_exception_handler(self._note_error)
        self.is_serving = False
        self.ended = asyncio.get_running_loop().create_future()
        self._calls = set()

    async def call(self, work):
        """Run a coroutine in this process and return its result. `None`: the process has ended before."""
        if self.ended.done():
            work.close()
            return None
        answer = asyncio.get_running_loop().create_future()
        task = self._loop.create_task(work)
        self._calls.add(task)
        task.add_done_callback(self._calls.discard)
        task.add_done_callback(lambda _: answer.cancelled() or answer.set_result(None))
        await asyncio.wait((answer, self.ended), return_when=asyncio.FIRST_COMPLETED)
        return task.result() if task.done() and not task.cancelled() else None

    def _leftovers(self):
        tasks = sorted(task.get_coro().__qualname__ for task in asyncio.all_tasks(self._loop))
        return [f"{self.name} has stopped and left the task {name}" for name in tasks]

    def freeze(self, on=True):
        self._loop.is_frozen = on

    def kill(self, kind="kill"):
        if not self.ended.done():
            self._world.note(kind, self.name)
            self._end()

    async def _crash(self):
        self._loop.call_soon(self.kill, "crash")
        await self._loop.create_future()

    def _end(self):
        world = self._world
        self._loop.is_frozen, self.is_serving = True, False
        for run in world.history.runs:
            if run.process == self.name and run.ended > world.clock.monotonic():
                run.result, run.ended = "crash" if run.result == "crash" else "killed", world.clock.stamp()
        self.ended.set_result(None)

    def _note_error(self, loop, context):
        error = context.get("exception")
        details = "".join(traceback.format_exception(error)) if error else ""
        self._world.history.errors.append(f"{self.name}: {context['message']}\n{details}")


class Process(BareProcess):
    """One life of the service."""

    def __init__(self, world, name, *, is_deployed):
        super().__init__(world, name)
        self.service = Service(world, name, Handlers(world, name, self._crash), is_deployed=is_deployed)

    async def start(self):
        try:
            await self.call(self.service.open())
        except ConfigurationError:
            raise
        except AcemqError, DBAPIError:  # the broker or the database is away
            await self.stop(0)
        self.is_serving = not self.ended.done()

    async def stop(self, limit, closes="connection"):
        self.is_serving = False
        with self._world.during("stop", self.name) as stop:
            stop.limit = limit
            is_finished = await self.call(self._close(limit, closes))
        if self.ended.done():
            return
        took = stop.ended - stop.began
        if not is_finished or took >= limit:
            stop.kind = "forced_stop"
        # A call that an event delays ends only with its delay.
        if stop.kind == "stop" and not self._world.history.happened({"slow_ack", "slow_confirm"}, since=stop.began):
            self._world.history.leftovers += self._leftovers()
        self._end()

    async def _close(self, limit, closes):
        interrupted = self._calls - {asyncio.current_task()}
        for call in interrupted:
            call.cancel()
        began = self._loop.time()
        is_finished = await self.service.close(limit, closes)
        if (took := self._loop.time() - began) > limit + OVERRUN_SECONDS:
            self._world.history.errors.append(f"{self.name} took {took:.0f} s to stop, with a limit of {limit} s")
        await asyncio.gather(*interrupted, return_exceptions=True)
        await asyncio.sleep(0.01)  # cancelled tasks end
        return is_finished and not interrupted

    def _leftovers(self):
        claims = self._world.claims.left_by(self._loop)
        return super()._leftovers() + [f"{self.name} has stopped and left the claim {key}" for key in claims]

    def _end(self):
        super()._end()
        self._world.broker.end_process(self.name)
        if self._world.database:
            self._world.database.disconnect(self._loop)


class Supervisor:
    """Keeps one process of the service running."""

    def __init__(self, world, number):
        self._world, self._number = world, number
        self.process = None
        self.is_deployed = False
        self.down_seconds = RESTART_SECONDS
        """Pause before the next start."""

    async def supervise(self):
        for life in itertools.count(1):
            self.process = Process(self._world, f"p{self._number}.{life}", is_deployed=self.is_deployed)
            await self.process.start()
            await asyncio.wait((self.process.ended,))
            pause, self.down_seconds = self.down_seconds, RESTART_SECONDS
            await asyncio.sleep(pause)


class Fleet:
    def __init__(self, world):
        self.supervisors = [Supervisor(world, number) for number in range(world.scenario.processes)]

    def __getitem__(self, number):
        return self.supervisors[number % len(self.supervisors)]

    def serving(self, first=0):
        """Return the processes that have started and are not stopping, from the number `first` on."""
        processes = (self[first + offset].process for offset in range(len(self.supervisors)))
        return [process for process in processes if process and process.is_serving]

    async def any_serving(self, preferred):
        while not (processes := self.serving(preferred)):
            await asyncio.sleep(0.25)
        return processes[0]
