"""What tests may do to a server, and the ways one is had."""

import atexit
import os
import secrets
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from itertools import islice
from pathlib import Path
from types import TracebackType
from typing import Self, TypedDict

from tests.services.cleanup import cleanup_process
from tests.support import processes
from tests.support.lacking import CannotBeHad

LOOPBACK = "127.0.0.1"


_PORTS = range(20_000, 32_768)
"""Below the ports that systems give to outgoing connections, which would take one while a server starts or restarts."""
_reservations: deque[socket.socket] = deque()
_MAX_RESERVATIONS = 128


def free_ports(count: int) -> list[int]:
    """Return different ports of the loopback that are free, and that other processes of the suite will not choose."""
    candidates = (secrets.choice(_PORTS) for _ in _PORTS)  # not `random`, which tests seed
    return list(islice(filter(_reserve, candidates), count))


def _reserve(port: int) -> bool:
    """Hold the UDP port of this number as a lock between processes. It leaves the TCP port to the server."""
    reservation = socket.socket(type=socket.SOCK_DGRAM)
    try:
        reservation.bind((LOOPBACK, port))
        with socket.socket() as probe:
            probe.bind((LOOPBACK, port))
    except OSError:
        reservation.close()
        return False
    _reservations.append(reservation)
    atexit.register(reservation.close)
    if len(_reservations) > _MAX_RESERVATIONS:
        _reservations.popleft().close()
    return True


class Identity(TypedDict, total=False):
    user: str
    group: str
    extra_groups: list[str]


class Server(ABC):
    """What tests may do to a server, however it runs."""

    @property
    @abstractmethod
    def url(self) -> str:
        """Where it answers; the same for its whole life."""

    @abstractmethod
    def start(self) -> None:
        """Return once it answers."""

    @abstractmethod
    def kill(self) -> None:
        """SIGKILL: what is not on disk is lost. Returns once it is gone."""

    @abstractmethod
    def stop(self) -> None:
        """Stop it in order. Returns once nothing of it runs; its data stay for `restart`."""

    @abstractmethod
    def discard(self) -> None:
        """Leave nothing behind, neither process nor data."""

    @abstractmethod
    def is_running(self) -> bool: ...

    def restart(self) -> None:
        """Start it again on the same data, after a kill if it still runs."""
        if self.is_running():
            self.kill()
        self.start()

    def __enter__(self) -> Self:
        try:
            self.start()
        except BaseException:
            self.discard()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self.discard()


class LocalServer(Server):
    """A server as a child process. A subclass says how it is called and when it answers."""

    starts_within = timedelta(seconds=110)
    stops_within = timedelta(seconds=20)
    stop_signal = signal.SIGTERM

    def __init__(self) -> None:
        self.home = Path(tempfile.mkdtemp(prefix="acemq-"))
        cleanup_process().keep("folder", self.home)
        self._child: subprocess.Popen[bytes] | None = None
        self.pid = 0
        """The id of the server itself, 0 while it does not run."""

    @abstractmethod
    def _command(self) -> list[str]: ...

    @abstractmethod
    def _answers(self) -> bool:
        """One look; errors of the connection count as no."""

    def _environment(self) -> dict[str, str]:
        return dict(os.environ)

    def _identity(self) -> Identity:
        """As whom it runs, where that is not ourselves."""
        return {}

    def _server_id(self, child: int) -> int:
        """The process to kill, where that is not the child itself."""
        return child

    def start(self) -> None:
        if self.is_running():
            raise RuntimeError(f"{type(self).__name__} at {self.url} runs already")
        child = self._spawn(self._command())
        try:
            self._await_answer(child)
            self.pid = self._server_id(child.pid)
        except BaseException:
            self._bury(child)
            raise
        self._child = child

    def is_running(self) -> bool:
        return self._child is not None and self._child.poll() is None

    def kill(self) -> None:
        self._end(signal.SIGKILL)

    def stop(self) -> None:
        self._end(self.stop_signal)

    def discard(self) -> None:
        if self.is_running():
            self.kill()
        shutil.rmtree(self.home, ignore_errors=True)
        cleanup_process().forget("folder", self.home)

    def freeze(self, on: bool = True) -> None:
        """Suspend the server and its children, or let them continue. Its sockets stay open."""
        if not self.pid:
            raise RuntimeError(f"{type(self).__name__} at {self.url} does not run")
        sign = signal.SIGSTOP if on else signal.SIGCONT
        os.kill(self.pid, sign)
        for child in processes.children(self.pid):  # Those of PostgreSQL have process groups of their own.
            with suppress(ProcessLookupError):
                os.kill(child, sign)

    def _spawn(self, command: list[str]) -> subprocess.Popen[bytes]:
        with (self.home / "output").open("ab") as output:
            child = subprocess.Popen(
                command,
                env=self._environment(),
                cwd=self.home,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                start_new_session=True,  # Ctrl-C is for the tests; and its group holds nothing but it and its own
                **self._identity(),
            )
        cleanup_process().keep("group", child.pid)
        return child

    def _await_answer(self, child: subprocess.Popen[bytes]) -> None:
        deadline = time.monotonic() + self.starts_within.total_seconds()
        while not self._answers():
            if child.poll() is not None:
                raise RuntimeError(f"{child.args!r} ended with {child.returncode}:\n{self._last_words()}")
            if time.monotonic() > deadline:
                raise TimeoutError(f"no answer from {self.url} within {self.starts_within}:\n{self._last_words()}")
            time.sleep(0.02)

    def _end(self, by: signal.Signals) -> None:
        if self._child is None or not self.is_running():
            raise RuntimeError(f"{type(self).__name__} at {self.url} does not run")
        os.kill(self.pid, by)
        # The child may be a shell round the server: it ends when the server has ended and been reaped.
        self._child.wait(self.stops_within.total_seconds())
        self._bury(self._child)
        self._child, self.pid = None, 0

    def _bury(self, child: subprocess.Popen[bytes]) -> None:
        """End whatever is left of a child and of its group."""
        with suppress(ProcessLookupError):
            os.killpg(child.pid, signal.SIGKILL)
        child.wait()
        cleanup_process().forget("group", child.pid)

    def _last_words(self) -> str:
        return (self.home / "output").read_text(errors="replace")[-4000:]


def nearest[S: "Server"](what: str, *routes: Callable[[], S]) -> S:
    """By the first route that leads there."""
    refusals: list[CannotBeHad] = []
    for route in routes:
        try:
            return route()
        except CannotBeHad as refusal:
            refusals.append(refusal)
    packages = list(dict.fromkeys(package for each in refusals for package in each.packages))
    raise CannotBeHad(f"{what} cannot be had: {'; '.join(map(str, refusals))}", packages=packages)


def require_programs(**packages: str) -> None:
    """Raise `CannotBeHad` unless these programs are on the `PATH`. Each names the Debian package that has it."""
    if missing := {name: package for name, package in packages.items() if shutil.which(name) is None}:
        raise CannotBeHad(f"no {' and no '.join(missing)} on this machine", packages=list(missing.values()))
