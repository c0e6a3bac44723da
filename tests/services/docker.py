"""Servers from containers, where a Docker engine answers and testcontainers is installed.

These servers have no password, so their ports are published on the loopback only.
"""

import gc
import secrets
import shutil
import tempfile
import time
import warnings
from abc import abstractmethod
from collections.abc import Mapping
from datetime import timedelta
from functools import cache
from pathlib import Path
from typing import Any, NoReturn, cast
from urllib.parse import urlsplit

from tests.services.cleanup import cleanup_process
from tests.services.server import LOOPBACK, CannotBeHad, Server, free_ports


class DockerServer(Server):
    """A container of its own. A subclass says which image, which port it listens on, and when it answers."""

    image: str
    listens_on: int
    environment: dict[str, str] = {}  # noqa: RUF012 never changed
    starts_within = timedelta(minutes=2)  # the first time the image is fetched

    def __init__(self, settings: Mapping[str, object]) -> None:
        if any(name.startswith("ssl") for name in settings):
            raise CannotBeHad("a container cannot read the certificates of the tests")
        require_docker()
        from testcontainers.core.config import testcontainers_config
        from testcontainers.core.container import DockerContainer

        # Its container for the clean-up would publish a port on all addresses. Our own process cleans up instead.
        testcontainers_config.ryuk_disabled = True
        self.home = Path(tempfile.mkdtemp(prefix="acemq-"))
        cleanup_process().keep("folder", self.home)
        self.home.chmod(0o755)
        (self.port,) = free_ports(1)  # chosen here, as Docker would choose another at each start
        self._name = f"acemq-test-{secrets.token_hex(8)}"
        self._container = DockerContainer(self.image).with_name(self._name)
        # `with_bind_ports` takes no address.
        self._container.ports[str(self.listens_on)] = cast(Any, (LOOPBACK, self.port))
        for name, value in self.environment.items():
            self._container.with_env(name, value)
        self._created = False

    @abstractmethod
    def _answers(self) -> bool:
        """One look; errors of the connection count as no."""

    def start(self) -> None:
        if self._created:
            self._container.get_wrapped_container().start()
        else:
            cleanup_process().keep("container", self._name)
            self._container.start()
            self._created = True
        deadline = time.monotonic() + self.starts_within.total_seconds()
        while not self._answers():
            if time.monotonic() > deadline:
                raise TimeoutError(f"no answer from {self.url} within {self.starts_within}")
            time.sleep(0.1)

    def is_running(self) -> bool:
        if not self._created:
            return False
        container = self._container.get_wrapped_container()
        container.reload()
        return bool(container.status == "running")

    def kill(self) -> None:
        self._container.get_wrapped_container().kill()
        self._container.get_wrapped_container().wait()

    def stop(self) -> None:
        self._container.get_wrapped_container().stop()

    def discard(self) -> None:
        if self._created:
            self._container.stop()
            self._created = False
            cleanup_process().forget("container", self._name)
        shutil.rmtree(self.home, ignore_errors=True)
        cleanup_process().forget("folder", self.home)

    def freeze(self, on: bool = True) -> NoReturn:
        raise CannotBeHad("the tests cannot freeze a server in a container")

    def make_standby(self) -> NoReturn:
        raise CannotBeHad("a server in a container cannot have a standby")

    @property
    def data(self) -> NoReturn:
        raise CannotBeHad("the data of a server in a container are out of reach")

    def run(self, *command: str) -> tuple[int, str]:
        """Run a command in the container: how it ended and what it printed."""
        done = self._container.exec(list(command))
        return done.exit_code or 0, done.output.decode()

    def demand(self, *command: str) -> str:
        """What a command in the container prints; an error where it fails."""
        code, text = self.run(*command)
        if code != 0:
            raise RuntimeError(f"{' '.join(command)} ended with {code}: {text}")
        return text


def require_docker() -> None:
    refusal = _no_docker()
    if refusal:
        raise CannotBeHad(refusal)


@cache
def _no_docker() -> str:
    try:
        from testcontainers.core.docker_client import DockerClient, get_docker_host
    except ImportError:
        return "testcontainers is not installed"
    if urlsplit(get_docker_host() or "").hostname not in (None, "localhost", LOOPBACK):
        return "the Docker engine runs on another machine, whose loopback the tests cannot reach"
    with warnings.catch_warnings():
        # Where none answers, the client drops an open socket: its warning must come here and not fail some test.
        warnings.simplefilter("ignore", ResourceWarning)
        try:
            cast(Any, DockerClient().client).ping()  # docker has no types
            refusal = ""
        except Exception as error:  # what the client raises differs from release to release
            refusal = f"no Docker engine answers ({type(error).__name__})"
        gc.collect()
    return refusal
