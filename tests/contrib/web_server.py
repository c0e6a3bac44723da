"""Serves a web application in a process of its own."""

import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.app.conftest import Command
from tests.services import free_ports

ROOT = Path(__file__).parents[2]


class Uvicorn:
    """Starts uvicorn for modules in a folder. No server outlives the test."""

    def __init__(self, folder: Path, all_of_them: ExitStack) -> None:
        self.folder, self._all = folder, all_of_them

    def __call__(self, program: str, *words: str, modules: Path, **environment: str) -> tuple[Command, str]:
        """The process and its address."""
        (port,) = free_ports(1)
        command = [sys.executable, "-m", "uvicorn", program, "--port", str(port), "--app-dir", str(modules), *words]
        path = {"PYTHONPATH": str(ROOT)}
        server = Command(command, self.folder, self.folder / f"uvicorn-{port}", {**path, **environment})
        return self._all.enter_context(server), f"http://127.0.0.1:{port}"


@pytest.fixture
def uvicorn(tmp_path: Path) -> Iterator[Uvicorn]:
    with ExitStack() as servers:
        yield Uvicorn(tmp_path, servers)
