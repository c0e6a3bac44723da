"""Workers as child processes, and the ways in which they end."""

import os
import signal
import subprocess
import sys
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from types import TracebackType
from typing import Any, Self

import msgspec

from tests.crash.recording import Recorder
from tests.crash.worker import Plan
from tests.support.secret import assert_unprinted
from tests.support.waiting import LIMIT_SECONDS, until

ROOT = Path(__file__).parents[2]
STARTS_WITHIN = LIMIT_SECONDS
MOST_DEATHS = 20


class Worker:
    """One process of `module`, which is given its plan."""

    def __init__(self, module: str, plan: Any, output: Path, *, own_session: bool = False, **environment: str) -> None:
        """`own_session` gives it a fair share beside servers, because Linux divides the processors among sessions."""
        self._recorder, self._output = Recorder(plan.record), output
        with output.open("ab") as written:
            self._process = subprocess.Popen(
                [sys.executable, "-W", "error", "-m", module, msgspec.json.encode(plan).decode()],
                cwd=ROOT,
                env={**os.environ, **environment},
                stdin=subprocess.PIPE,
                stdout=written,
                stderr=written,
                start_new_session=own_session,
            )
        self.pid = self._process.pid

    @property
    def is_running(self) -> bool:
        return self._process.poll() is None

    @property
    def exit_code(self) -> int:
        assert self._process.returncode is not None
        return self._process.returncode

    async def ready(self, *, within: float = STARTS_WITHIN) -> None:
        """Its consumers are registered."""
        await until(lambda: bool(self._recorder.lines("ready", pid=self.pid)) or not self.is_running, within=within)
        assert self._recorder.lines("ready", pid=self.pid), self.last_words()

    def kill(self) -> None:
        """SIGKILL, at once; nothing of it runs when this returns."""
        assert self.is_running, self.last_words()
        os.kill(self.pid, signal.SIGKILL)
        self._process.wait()

    def terminate(self) -> None:
        """SIGTERM: it is asked to end, and not waited for."""
        assert self.is_running, self.last_words()
        os.kill(self.pid, signal.SIGTERM)

    def ask_to_end(self) -> None:
        """Close its standard input."""
        assert self._process.stdin is not None
        self._process.stdin.close()

    async def ended(self, *, within: float = LIMIT_SECONDS) -> int:
        await until(lambda: not self.is_running, within=within)
        return self.exit_code

    async def ends_before(self, done: Callable[[], bool]) -> bool:
        await until(lambda: not self.is_running or done())
        return not self.is_running

    def last_words(self) -> str:
        return self._output.read_text(errors="replace")[-4_000:]

    def bury(self) -> None:
        if self.is_running:
            self.kill()
        if self._process.stdin is not None:
            self._process.stdin.close()


class Workers:
    """All workers of one test. None outlives it."""

    def __init__(self, folder: Path) -> None:
        self._output = folder / "output"
        self._all = ExitStack()
        self.record = str(folder / "record")
        self.recorder = Recorder(self.record)

    def start(self, url: str, *, own_session: bool = False, **plan: Any) -> Worker:
        """A new one; `plan` as in `Plan`."""
        return self.run("tests.crash.worker", Plan(url=url, record=self.record, **plan), own_session=own_session)

    def run(self, module: str, plan: Any, *, own_session: bool = False) -> Worker:
        """Another program, which ends with its standard input and notes in `plan.record`."""
        worker = Worker(module, plan, self._output, own_session=own_session)
        self._all.callback(worker.bury)
        return worker

    async def supervise(self, done: Callable[[], bool], url: str, **plan: Any) -> list[int]:
        """Start a worker whenever there is none, until `done`; the exit codes of those that died."""
        deaths: list[int] = []
        while await (worker := self.start(url, **plan)).ends_before(done):
            deaths.append(worker.exit_code)
            assert len(deaths) <= MOST_DEATHS, worker.last_words()
        return deaths

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self._all.close()
        if self._output.exists():
            assert_unprinted(self._output.read_text(errors="replace"), "the output of a worker")
