"""Starts the processes of the payments service."""

import sys
from contextlib import ExitStack
from itertools import count
from pathlib import Path

import pytest

from tests.app.conftest import Command

ROOT = Path(__file__).parents[2]


@pytest.fixture
def start(tmp_path):
    numbers = count()
    with ExitStack() as processes:

        def start(*words, **environment):
            command, output = [sys.executable, "-m", *words], tmp_path / f"output-{next(numbers)}"
            return processes.enter_context(Command(command, tmp_path, output, {"PYTHONPATH": str(ROOT), **environment}))

        yield start
