"""`pytest --version-set NAME` runs the tests of a set."""

import pytest

from tests.suites import short_tests
from tests.versions.sets import SETS, VERSION_CHECKS, VersionSet


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--version-set", choices=SETS, help="run the tests of this set of tests/versions/sets.py")
    parser.addoption("--ci", action="store_true", help="of that set, run only what CI runs")


def chosen_set(config: pytest.Config) -> VersionSet | None:
    return SETS.get(config.getoption("--version-set"))


@pytest.hookimpl(trylast=True)  # after tests/conftest.py has set its markers
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    chosen = chosen_set(config)
    short = short_tests(items) if chosen else set()

    def is_wanted(item: pytest.Item) -> bool:
        if chosen is None:
            return not item.nodeid.startswith(VERSION_CHECKS)
        if config.option.ci and item.get_closest_marker("slow"):  # a scenario that its conformance suite calls slow
            return False
        is_quick = item in short and not item.get_closest_marker("services")
        return chosen.has(item.nodeid, is_quick=is_quick, only_ci=config.option.ci)

    config.hook.pytest_deselected(items=[item for item in items if not is_wanted(item)])
    items[:] = filter(is_wanted, items)
