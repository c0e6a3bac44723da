"""A process that runs the `App` for `--processes`, a limit or `--reload`, as its parent sees it."""

import asyncio
import json
import os
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from typing import ClassVar

from acemq.cli.run.parent import DUE, HEALTH, LEAVE, MAKES_ROOM, NOT_READY, READY, STOP, STOPPING, TURNED
from acemq.cli.run.probes import ANSWER_LIMIT, TURN_SECONDS, Answer, answer

MAX_LINE_BYTES = 2**20
MAX_READ_SECONDS = 0.5
"""Longest wait for the last lines of a process that has ended. One that it forked may keep the connection open."""
REAP_SECONDS = 1.0
KILL_SECONDS = 5.0
"""Time to end after a second signal. A process whose event loop stands still does not notice it, and is killed."""

NOT_STARTED = (OSError, RuntimeError)
"""Errors of `Child.start` if the system has no process, file or thread left. A later start may succeed."""


class Child:
    """A new interpreter, without `fork`. It has a session of its own, so that Ctrl-C reaches the parent only."""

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
        self._process, self._writer = process, writer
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
