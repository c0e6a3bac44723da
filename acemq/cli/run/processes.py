"""The parent for `--processes`, the limits and `--reload`: it starts processes, replaces them, and stops them."""

import asyncio
import json
import logging
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from typing import ClassVar

from acemq._util.aio import Pauses
from acemq._util.aio.signals import StopSignals
from acemq.cli.exit_codes import ExitCode
from acemq.cli.run.parent import DUE, FINISHED, HEALTH, LEAVE, MAKES_ROOM, NOT_READY, READY, STOP, STOPPING, TURNED
from acemq.cli.run.probes import ANSWER_LIMIT, TURN_SECONDS, Answer, answer, ask_loop, standstill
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

MAX_LINE_BYTES = 2**20
MAX_READ_SECONDS = 0.5
"""Longest wait for the last lines of a process that has ended. One that it forked may keep the connection open."""
REAP_SECONDS = 1.0
KILL_SECONDS = 5.0
"""Time to end after a second signal. A process whose event loop stands still does not notice it, and is killed."""
NOT_STARTED = (OSError, RuntimeError)
"""Errors of `Child.start` if the system has no process, file or thread left. A later start may succeed."""


class ChildProcesses:
    """The parent. It imports nothing of the program. Its `live`, `ready` and `health` answer for all processes."""

    def __init__(self, count: int, signals: StopSignals, files: SourceFiles | None = None) -> None:
        """`files`: replace the process when one of them changes, and only then."""
        self._signals = signals
        self._files = files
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


# One child


class Child:
    """A process that runs the `App`, as its parent sees it.

    It is a new interpreter, without `fork`. It has a session of its own, so that Ctrl-C reaches the parent only.
    """

    _starting: ClassVar[int] = 0
    _own: ClassVar[set[int]] = set()
    """Ids of the started processes whose `ended` has not returned."""

    def __init__(
        self, process: asyncio.subprocess.Process, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        self.pid = process.pid
        self.started_at = time.monotonic()
        self.said: dict[str, float] = {}
        """When it has last sent each word, such as `READY`."""
        self.on_word: Callable[[], object] = lambda: None
        self.why_due = ""
        """The limit that it has reached."""
        self.leaves_since: float | None = None
        self.made_room: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        """Gets its concurrency when its successor may start."""
        self._can_work = False
        self._process = process
        self._writer = writer
        self._own.add(self.pid)
        self._killing: asyncio.TimerHandle | None = None
        self._answers: list[asyncio.Future[Answer]] = []
        self._reading = asyncio.create_task(self._read(reader), name=f"process {self.pid}")

    @classmethod
    async def start(cls, number: int = 0) -> Child:
        """Start the command line of this process again, by the same interpreter."""
        if sys.platform == "win32":
            raise NotImplementedError("a child cannot inherit a socket on Windows")
        words = sys.orig_argv[1:]
        end = words.index("--") if "--" in words else len(words)
        ours, theirs = socket.socketpair()
        reader, writer = await asyncio.open_unix_connection(sock=ours, limit=MAX_LINE_BYTES)
        cls._starting += 1
        try:
            with theirs:
                process = await asyncio.create_subprocess_exec(
                    sys.executable, *words[:end], f"--parent={theirs.fileno()}", f"--number={number}", *words[end:],
                    stdin=subprocess.DEVNULL, pass_fds=(theirs.fileno(),), start_new_session=True,
                )  # fmt: skip
        except BaseException:
            writer.close()
            raise
        finally:
            cls._starting -= 1
        return cls(process, reader, writer)

    @classmethod
    async def reap_others(cls) -> None:
        """As process 1 of a container, reap the processes that programs leave behind. Elsewhere the system does it."""
        if sys.platform != "linux":
            return
        while os.getpid() == 1:
            await asyncio.sleep(REAP_SECONDS)
            with suppress(ChildProcessError):
                while not cls._starting:
                    found = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)  # noqa: ASYNC222
                    if found is None or found.si_pid in cls._own:
                        break
                    os.waitpid(found.si_pid, 0)  # noqa: ASYNC222  # it has ended

    @property
    def is_running(self) -> bool:
        """Whether it has started, and does not stop."""
        return READY in self.said and STOPPING not in self.said

    @property
    def is_ready(self) -> bool:
        return self.is_running and self._can_work

    def leave(self) -> None:
        """Tell a process that has reached a limit to finish its work and to end."""
        self.leaves_since = time.monotonic()
        self._writer.write(f"{LEAVE}\n".encode())

    def stop(self, signals: int) -> None:
        """Tell the process to stop, as after this number of signals."""
        self._writer.write(f"{STOP} {signals}\n".encode())
        if signals > 1 and self._killing is None:
            self._killing = asyncio.get_running_loop().call_later(KILL_SECONDS, self._process.kill)

    async def health(self) -> Answer:
        answered: asyncio.Future[Answer] = asyncio.get_running_loop().create_future()
        self._answers.append(answered)
        self._writer.write(f"{HEALTH}\n".encode())
        try:
            async with asyncio.timeout(ANSWER_LIMIT.total_seconds() + TURN_SECONDS):
                return await answered
        except TimeoutError:
            return answer("the process does not answer")

    async def ended(self) -> int:
        """Wait for the end of the process, and return its exit code: 128 plus the signal if one has killed it."""
        code = await self._process.wait()
        self._own.discard(self.pid)
        if self._killing is not None:
            self._killing.cancel()
        await asyncio.wait((self._reading,), timeout=MAX_READ_SECONDS)
        self._reading.cancel()
        self._writer.close()
        return code if code >= 0 else 128 - code

    async def _read(self, reader: asyncio.StreamReader) -> None:
        try:
            async for line in reader:
                what, _, text = line.decode().strip().partition(" ")
                self.said[what] = time.monotonic()
                if what in (READY, TURNED):
                    self._can_work = text != NOT_READY
                elif what == DUE:
                    self.why_due = text
                elif what == MAKES_ROOM:
                    self.made_room.set_result(int(text))
                elif what == HEALTH:
                    is_well, facts = json.loads(text)
                    for answered in self._answers:
                        if not answered.done():
                            answered.set_result((is_well, facts))
                    self._answers.clear()
                self.on_word()
        except ConnectionResetError:
            pass  # The child was killed.
