"""The parent for `--processes`, the limits and `--reload`: it starts processes, replaces them, and stops them."""

import asyncio
import logging
import signal
import time
from contextlib import suppress

from acemq._util.aio import Pauses
from acemq._util.aio.signals import StopSignals
from acemq.cli.exit_codes import ExitCode
from acemq.cli.run.child import NOT_STARTED, Child
from acemq.cli.run.parent import DUE, FINISHED, READY, STOPPING, TURNED
from acemq.cli.run.probes import TURN_SECONDS, Answer, answer, ask_loop, standstill
from acemq.cli.run.reload import SourceFiles

log = logging.getLogger("acemq")

FIRST_PAUSE_SECONDS = 1.0
MAX_PAUSE_SECONDS = 30.0
"""The pause before a process that has failed is replaced. It doubles, until one has worked for the longest pause."""
STAGGER_SECONDS = 60.0
"""Time after which a process that waits for a long job no longer delays the replacement of others.

A successor has the same time to start, before the probes report it.
"""
MAX_GENERATIONS = 10
"""Most processes of one number that run at once: the newest, and those before it that finish their work."""

ENDED_BY_SIGNAL = (128 + signal.SIGTERM, ExitCode.INTERRUPTED)


class ChildProcesses:
    """The parent. It imports nothing of the program. Its `live`, `ready` and `health` answer for all processes."""

    def __init__(self, count: int, signals: StopSignals, files: SourceFiles | None = None) -> None:
        """`files`: replace the process when one of them changes, and only then."""
        self._signals, self._files = signals, files
        self._children: list[Child | None] = [None] * count
        self._old: list[dict[Child, asyncio.Task[None]]] = [{} for _ in range(count)]
        """The replaced processes of each number that still finish their work, and the tasks that end with them."""
        self._old_ended_at = 0.0
        self._in_replacement: set[int] = set()
        """Numbers of processes that have reached a limit, from their turn until their successor has started."""
        self._was_ready = False
        """Whether a process that has ended was ready."""
        self._failure: int | None = None
        """Exit code of a process that failed before any was ready."""
        self._last_codes: list[int] = []
        self._told = asyncio.Event()
        """Set when the processes are to stop, for good or because a file has changed."""
        self._loop: asyncio.AbstractEventLoop | None = None

    async def run(self) -> int:
        """Return the exit code of the command when all processes have ended."""
        self._loop = loop = asyncio.get_running_loop()
        self._signals.react_by(lambda: loop.call_soon_threadsafe(self._stop_children))
        async with asyncio.TaskGroup() as tasks:
            helpers = [tasks.create_task(Child.reap_others(), name="reap")]
            if self._files is not None:
                helpers.append(tasks.create_task(self._files.watch(self._stop_children), name="reload"))
            await asyncio.wait([tasks.create_task(self._keep(number)) for number in range(len(self._children))])
            await asyncio.gather(*(ending for old in self._old for ending in old.values()))
            for helper in helpers:
                helper.cancel()
        return max(self._last_codes, default=ExitCode.DONE) if self._failure is None else self._failure

    def _stop_children(self) -> None:
        self._told.set()
        for child in self._running:
            # After a change of a file, the process gets the time of a second signal.
            child.stop(max(self._signals.count, 1) if self._is_stopping else 2)

    @property
    def _is_stopping(self) -> bool:
        return self._signals.count > 0 or self._failure is not None

    @property
    def _running(self) -> list[Child]:
        return [*filter(None, self._children), *(child for old in self._old for child in old)]

    async def _keep(self, number: int) -> None:
        """Run one process after the other, until the command stops."""
        pauses = Pauses(FIRST_PAUSE_SECONDS, MAX_PAUSE_SECONDS)
        while not self._is_stopping:
            self._told.clear()
            try:
                child = self._children[number] = await Child.start(number)
            except NOT_STARTED as error:
                self._in_replacement.discard(number)
                pause = pauses.next()
                log.warning("process %d cannot be started, and is tried again in %.0f s: %s", number, pause, error)
                await self._pause(pause)
                continue
            child.on_word = self._replace_in_turn
            if self._told.is_set():
                self._stop_children()
            ending = asyncio.create_task(child.ended())
            if self._files is None and await self._makes_room(number, child, ending):
                self._children[number] = None
                self._was_ready = True
                self._old[number][child] = asyncio.create_task(self._follow_old(number, child, ending))
                pauses.reset()
                continue
            code = await ending
            self._children[number] = None
            ready_at = child.said.get(READY)
            self._was_ready |= ready_at is not None
            if ready_at is None and code in ENDED_BY_SIGNAL:
                code = ExitCode.DONE  # it came before the process could handle it, and nothing ran yet
            if self._is_stopping or (FINISHED in child.said and self._files is None):
                self._last_codes.append(code)
                if await self._has_old_work_ended(number, since=ready_at or child.started_at):
                    continue  # the end of a job may have made others due
                return
            if child.leaves_since is not None and STOPPING in child.said:
                pauses.reset()
                continue
            self._in_replacement.discard(number)
            if self._files is not None:
                if not self._told.is_set():
                    log.error("the program ended with code %d, and starts again when a .py file changes", code)
                await self._told.wait()
                continue
            if ready_at is not None:
                if STOPPING in child.said and code in (ExitCode.DONE, ExitCode.PARTLY):
                    log.info("process %d (%d) was told to stop, and is replaced", number, child.pid)
                    continue
                if time.monotonic() - ready_at > MAX_PAUSE_SECONDS:
                    pauses.reset()
            elif code and not self._was_ready and not any(READY in each.said for each in self._running):
                self._failure = code
                self._stop_children()
                return
            pause = pauses.next()
            log.error("process %d (%d) ended with code %d, and is replaced in %.0f s", number, child.pid, code, pause)
            await self._pause(pause)

    async def _makes_room(self, number: int, child: Child, ending: asyncio.Task[int]) -> bool:
        """Wait until the successor of a process may start beside it. `False`: the process has ended first.

        Each old process runs a job or handler. So with as many as the concurrency, new work would wait in any case.
        """
        await asyncio.wait((ending, child.made_room), return_when="FIRST_COMPLETED")
        old = self._old[number]
        if not ending.done() and len(old) + 1 >= min(child.made_room.result(), MAX_GENERATIONS):
            if old:
                log.warning(
                    "process %d (%d) is not replaced yet, as %d old processes still finish their work, and no more "
                    "may run. Its successor starts when one of them ends; raise --max-jobs or --max-memory",
                    number, child.pid, len(old) + 1,
                )  # fmt: skip
            await asyncio.wait((ending, *old.values()), return_when="FIRST_COMPLETED")
        return not ending.done()

    async def _follow_old(self, number: int, child: Child, ending: asyncio.Task[int]) -> None:
        code = await ending
        del self._old[number][child]
        self._old_ended_at = time.monotonic()
        if self._is_stopping:
            self._last_codes.append(code)
        elif STOPPING not in child.said and FINISHED not in child.said:
            log.error("the old process %d (%d) ended with code %d before its work had ended", number, child.pid, code)

    async def _has_old_work_ended(self, number: int, since: float) -> bool:
        """Whether an old process has ended after this time. If one still runs, wait for it."""
        if self._old_ended_at < since and (old := self._old[number]):
            await asyncio.wait(old.values(), return_when="FIRST_COMPLETED")
        return self._old_ended_at >= since

    def _replace_in_turn(self) -> None:
        """Let the next process leave that has reached a limit. While a successor fails to start, the others stay."""
        staying = {n: child for n, child in enumerate(self._children) if child and child.leaves_since is None}
        self._in_replacement -= {number for number, child in staying.items() if READY in child.said}
        due = [number for number, child in staying.items() if DUE in child.said]
        if not due or self._is_stopping or not all(child and child.is_running for child in self._children):
            return
        leaving = [child.leaves_since for child in self._children if child and child.leaves_since is not None]
        if leaving and (len(staying) == 1 or time.monotonic() < max(leaving) + STAGGER_SECONDS):
            return
        child = staying[number := min(due, key=lambda each: staying[each].said[DUE])]
        log.info("process %d (%d) %s, and is replaced; it finishes its work", number, child.pid, child.why_due)
        self._in_replacement.add(number)
        child.leave()

    def _is_changing(self, number: int) -> bool:
        """Whether a process is being replaced at its limit, and that hides no fault from the probes."""
        child = self._children[number]
        if number not in self._in_replacement or child is None:
            return number in self._in_replacement
        if child.leaves_since is None:
            return time.monotonic() < child.started_at + STAGGER_SECONDS
        return child.is_ready or not child.is_running

    async def _pause(self, seconds: float) -> None:
        """Wait for this time, or until the command stops."""
        with suppress(TimeoutError):
            await asyncio.wait_for(self._told.wait(), seconds)

    # Each in a thread of its own

    def live(self) -> Answer:
        """Each event loop that has started turns. A process that has failed is replaced, and needs no restart."""
        return answer(next(filter(None, (standstill(child.said.get(TURNED)) for child in self._running)), ""))

    def ready(self) -> Answer:
        if self._is_stopping:
            return answer("stopping")
        ready = sum(bool(child and child.is_ready) or self._is_changing(n) for n, child in enumerate(self._children))
        return answer("" if ready == len(self._children) else f"{ready} of {len(self._children)} processes are ready")

    def health(self) -> Answer:
        if self._loop is None:
            return answer("starting")
        return ask_loop(self._loop, self._health(), "the parent process", more_seconds=2 * TURN_SECONDS)

    async def _health(self) -> Answer:
        answers = await asyncio.gather(*map(self._health_of, range(len(self._children))))
        statuses = {str(facts["status"]) for _, facts in answers}
        status = statuses.pop() if len(statuses) == 1 else "degraded"  # some processes still handle messages
        return status != "down", {"status": status, "processes": [facts for _, facts in answers]}

    async def _health_of(self, number: int) -> Answer:
        child = self._children[number]
        if self._is_changing(number):
            return True, {"status": "degraded", "detail": "it has reached a limit, and is replaced"}
        return answer("not running") if child is None else await child.health()
