"""`pytest --version-set NAME` runs the tests of a set."""

from __future__ import annotations

import pytest

from tests.rotation import Rotation
from tests.versions.sets import SETS, VERSION_CHECKS, VersionSet


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--version-set", choices=SETS, help="run the tests of this set of tests/versions/sets.py")
    parser.addoption("--rotating", action="store_true", help="of that set, run what CI runs for this commit")


def chosen_set(config: pytest.Config) -> VersionSet | None:
    return SETS.get(config.getoption("--version-set"))


@pytest.hookimpl(trylast=True)  # after tests/conftest.py has set its markers
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    chosen = chosen_set(config)
    rotation = Rotation.current() if config.getoption("--rotating") else None

    def is_wanted(item: pytest.Item) -> bool:
        if chosen is None:
            return not item.nodeid.startswith(VERSION_CHECKS)
        markers = {marker.name for marker in item.iter_markers()}
        return rotation.has_in_set(item.nodeid, markers) if rotation else chosen.has(item.nodeid, markers)

    config.hook.pytest_deselected(items=[item for item in items if not is_wanted(item)])
    items[:] = filter(is_wanted, items)
