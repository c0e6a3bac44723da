"""Loads the code that the pages show, so that a test can drive it."""

import importlib
import sys
from pathlib import Path

import pytest

SNIPPETS = Path(__file__).parents[2] / "docs" / "snippets"


@pytest.fixture
def snippet(monkeypatch, tmp_path):
    """Import a file of `docs/snippets` anew, as in a project of its own: `snippet("patterns/ordered.py")`.

    It can import its neighbours, and the files that it creates are in a temporary folder.
    """
    monkeypatch.chdir(tmp_path)
    for name in ("ACEMQ_URL", "ACEMQ_JOBS_URL", "DATABASE_URL"):
        monkeypatch.delenv(name, raising=False)
    loaded = set()

    def load(name):
        file = SNIPPETS / name
        if file.parent not in loaded:
            loaded.add(file.parent)
            monkeypatch.syspath_prepend(file.parent)
            for neighbour in file.parent.glob("*.py"):
                monkeypatch.delitem(sys.modules, neighbour.stem, raising=False)
        return importlib.import_module(file.stem)

    yield load
    for folder in loaded:
        for file in folder.glob("*.py"):
            sys.modules.pop(file.stem, None)
