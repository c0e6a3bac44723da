"""`acemq run --processes`: the parent starts the processes that run the `App`, replaces them, and stops them."""

from __future__ import annotations

import asyncio
import logging
import signal
import time
from collections.abc import Sequence
from concurrent.futures import TimeoutError as NoAnswer
from contextlib import suppress

from acemq._aio import Pauses
from acemq.cli.exit_codes import ExitCode
from acemq.cli.run.child import NOT_STARTED, Child, reaping
from acemq.cli.run.probes import ANSWER_LIMIT, TURN_SECONDS, Answer, answer, standstill
from acemq.cli.run.signals import StopSignals

log = logging.getLogger("acemq")

FIRST_PAUSE_SECONDS = 1.0
MAX_PAUSE_SECONDS = 30.0
"""The pause before a process that has failed is replaced. It doubles, until one has worked for the longest pause."""

KILLED_BY_SIGTERM = 128 + signal.SIGTERM


class Processes:
    """The parent. It imports nothing of the program. Its `live`, `ready` and `health` answer for all processes."""

    def __init__(self, commands: Sequence[Sequence[str]]) -> None:
        """`commands`: the words after `acemq run` for each process."""
        self._commands = commands
        self._children: list[Child | None] = [None] * len(commands)
        self._was_ready = False
        """Whether a process that has ended was ready."""
        self._failure: int | None = None
        """Exit code of a process that failed before any was ready."""
        self._last_codes: list[int] = []
        self._signals = 0
        self._stopping = asyncio.Event()
        self._loop: asyncio.AbstractEventLoop | None = None

    async def run(self, signals: StopSignals) -> int:
        """Return the exit code of the command when all processes have ended."""
        self._loop = loop = asyncio.get_running_loop()
        signals.react_by(lambda: loop.call_soon_threadsafe(self._stop, signals))
        async with reaping(), asyncio.TaskGroup() as tasks:
            for number in range(len(self._children)):
                tasks.create_task(self._keep(number), name=f"process {number}")
        return max(self._last_codes, default=ExitCode.DONE) if self._failure is None else self._failure

    def _stop(self, signals: StopSignals | None = None) -> None:
        self._signals = max(1, 0 if signals is None else signals.count)
        self._stopping.set()
        for child in self._running:
            child.stop(self._signals)

    @property
    def _running(self) -> list[Child]:
        return [child for child in self._children if child is not None]

    async def _keep(self, number: int) -> None:
        """Run one process after the other, until the command stops."""
        pauses = Pauses(FIRST_PAUSE_SECONDS, MAX_PAUSE_SECONDS)
        while not self._stopping.is_set():
            try:
                child = self._children[number] = await Child.start(self._commands[number])
            except NOT_STARTED as error:
                pause = pauses.next()
                log.warning("process %d cannot be started, and is tried again in %.0f s: %s", number, pause, error)
                await self._pause(pause)
                continue
            if self._stopping.is_set():
                child.stop(self._signals)
            code = await child.ended()
            self._children[number] = None
            if child.ready_at is None and code == KILLED_BY_SIGTERM:
                code = ExitCode.DONE  # it came before the process could handle it, and nothing ran yet
            if self._stopping.is_set():
                self._last_codes.append(code)
                return
            if child.ready_at is not None:
                self._was_ready = True
                if child.is_stopping and code in (ExitCode.DONE, ExitCode.PARTLY):
                    log.info("process %d (%d) was told to stop, and is replaced", number, child.pid)
                    continue
                if time.monotonic() - child.ready_at > MAX_PAUSE_SECONDS:
                    pauses.reset()
            elif code and not self._was_ready and not any(each.ready_at for each in self._running):
                self._failure = code
                self._stop()
                return
            pause = pauses.next()
            log.error("process %d (%d) ended with code %d, and is replaced in %.0f s", number, child.pid, code, pause)
            await self._pause(pause)

    async def _pause(self, seconds: float) -> None:
        """Wait for this time, or until the command stops."""
        with suppress(TimeoutError):
            await asyncio.wait_for(self._stopping.wait(), seconds)

    # Each in a thread of its own

    def live(self) -> Answer:
        """Each event loop that has started turns. A process that has failed is replaced, and needs no restart."""
        return answer(next(filter(None, (standstill(child.turned_at) for child in self._running)), ""))

    def ready(self) -> Answer:
        if self._stopping.is_set():
            return answer("stopping")
        ready = sum(child.ready_at is not None and not child.is_stopping for child in self._running)
        return answer("" if ready == len(self._children) else f"{ready} of {len(self._children)} processes are ready")

    def health(self) -> Answer:
        if self._loop is None:
            return answer("starting")
        try:
            asked = asyncio.run_coroutine_threadsafe(self._health(), self._loop)
            return asked.result(ANSWER_LIMIT.total_seconds() + 2 * TURN_SECONDS)
        except (NoAnswer, RuntimeError):
            return answer("the parent process does not answer")

    async def _health(self) -> Answer:
        answers = await asyncio.gather(*(_health_of(child) for child in self._children))
        statuses = {str(facts["status"]) for _, facts in answers}
        status = statuses.pop() if len(statuses) == 1 else "degraded"  # some processes still handle messages
        return status != "down", {"status": status, "processes": [facts for _, facts in answers]}


async def _health_of(child: Child | None) -> Answer:
    return answer("not running") if child is None else await child.health()
