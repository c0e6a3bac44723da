"""`acemq run` as a child process, the way an operator starts it."""

import asyncio
import os
import secrets
import signal
import subprocess
import sys
import textwrap
import time
from collections.abc import AsyncIterator, Iterator, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from types import TracebackType
from typing import Self

import pytest

from acemq import AceMQ, Topology
from tests.app.as_pid_1 import AS_PID_1, require_pid_1
from tests.crash.recording import Recorder
from tests.services import CannotBeHad, RabbitMQ
from tests.support import processes
from tests.support.leftovers import nothing_left_behind as nothing_left_behind
from tests.support.plain_connection import mq as mq
from tests.support.waiting import LIMIT_SECONDS, until

ONE_REQUEST_SECONDS = 0.8
"""Signals within this time count as one."""
ENDLESS_STOP = ("--close-timeout", "1h")
"""A process with these words ends only if nothing waits for the limit of its stop."""
ROOT = Path(__file__).parents[2]
GREETER = """
from datetime import timedelta

from acemq import App, Topology

app = App(name="greeter")
app.declare(Topology().queue("greetings"))


@app.consume("greetings", str)
async def greet(message): ...
"""


class Command:
    """One `acemq run`."""

    def __init__(self, command: Sequence[str], folder: Path, output: Path, environment: dict[str, str]) -> None:
        self._output, self._is_behind_another = output, command[0] != sys.executable
        kept = {name: value for name, value in os.environ.items() if not name.startswith("ACEMQ_")}
        with output.open("wb") as written:
            self.process = subprocess.Popen(
                command, cwd=folder, env={**kept, **environment}, stdout=written, stderr=written
            )

    @property
    def output(self) -> str:
        return self._output.read_text(errors="replace")

    async def shows(self, text: str, *, within: float = LIMIT_SECONDS) -> None:
        def shown() -> bool:
            assert self.process.poll() is None or text in self.output, self.output
            return text in self.output

        await until(shown, within=within)

    async def ended(self, *, within: float = LIMIT_SECONDS) -> int:
        await until(lambda: self.process.poll() is not None, within=within)
        return self.process.returncode

    @property
    def _pid(self) -> int:
        """Of `acemq run` itself, where another command has started it."""
        started = processes.children(self.process.pid) if self._is_behind_another else []
        return started[0] if started else self.process.pid

    @property
    def children(self) -> list[int]:
        """Ids of the processes that it has started and that have not ended."""
        return processes.children(self._pid)

    def send(self, number: signal.Signals) -> None:
        os.kill(self._pid, number)

    async def ends_on(self, number: signal.Signals = signal.SIGTERM) -> tuple[int, float]:
        """Its exit code after this signal, and the seconds that it took."""
        began = time.monotonic()
        self.send(number)
        return await self.ended(), time.monotonic() - began

    async def ends_on_second(self, number: signal.Signals) -> tuple[int, float]:
        """The same for a second request, once the process has shown that it has the first."""
        await asyncio.sleep(ONE_REQUEST_SECONDS)
        return await self.ends_on(number)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        if self.process.poll() is None:
            children = []
            with suppress(CannotBeHad):
                children = self.children
            self.process.kill()
            for pid in children:
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
        self.process.wait()


class Start:
    """Starts `acemq run` with these words. None outlives the test."""

    def __init__(self, folder: Path, all_of_them: ExitStack) -> None:
        self.folder, self._all = folder, all_of_them
        self._number = 0
        self.record = str(folder / "record")
        self.recorder = Recorder(self.record)

    def __call__(
        self,
        program: str,
        *words: str,
        url: str | None = None,
        folder: Path | None = None,
        before: Sequence[str] = (),
        name: str = "run",
        **environment: str,
    ) -> Command:
        """`before`: words in front of the command, which start it. `name`: another command than `run`."""
        self._number += 1
        if before == AS_PID_1:
            require_pid_1()
        command = [*before, sys.executable, "-m", "acemq.cli", *name.split(), program, *words]
        given = {"RECORD": self.record, **({"ACEMQ_URL": url} if url else {}), **environment}
        output = self.folder / f"output-{self._number}"
        return self._all.enter_context(Command(command, folder or self.folder, output, given))


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    with ExitStack() as commands:
        yield Start(tmp_path, commands)


@pytest.fixture(params=["sqlite", "rabbitmq"])
def url(request: pytest.FixtureRequest, tmp_path: Path) -> str:
    if request.param == "sqlite":
        return f"sqlite:///{tmp_path}/broker.db"
    address: str = request.getfixturevalue("rabbit_url")
    return address


@pytest.fixture
def rabbit_host(rabbitmq: RabbitMQ) -> str:
    """The URL of a virtual host, as other tests call their queues `orders`, too."""
    host = f"shop-{secrets.token_hex(4)}"
    rabbitmq.ctl("add_vhost", host)
    rabbitmq.ctl("set_permissions", "-p", host, "guest", ".*", ".*", ".*")
    return f"{rabbitmq.url}/{host}"


@pytest.fixture
async def queue(mq: AceMQ, name: str) -> AsyncIterator[str]:
    await mq.declare(Topology().queue(name).queue(f"{name}.blocking"))
    yield name
    for each in (name, f"{name}.blocking"):
        for suffix in ("", ".dlq", ".parked"):
            await mq.delete(f"{each}{suffix}")
    await mq.delete(f"{name}.gone")


def write(folder: Path, text: str, name: str = "shop.py") -> None:
    (folder / name).parent.mkdir(parents=True, exist_ok=True)
    (folder / name).write_text(textwrap.dedent(text))


def shop(start: Start, url: str, queue: str, *words: str) -> Command:
    return start("tests.app.shop:app", *words, url=url, folder=ROOT, QUEUE=queue)
