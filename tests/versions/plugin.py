"""`pytest --version-set NAME` runs the tests of a set."""

import pytest

from tests.versions.sets import SETS, VersionSet


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--version-set", choices=SETS, help="run the tests of this set of tests/versions/sets.py")
    parser.addoption("--ci", action="store_true", help="of that set, run only what CI runs")


def chosen_set(config: pytest.Config) -> VersionSet | None:
    return SETS.get(config.getoption("--version-set"))


@pytest.hookimpl(trylast=True)  # after tests/conftest.py has set its markers
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if (chosen := chosen_set(config)) is None:
        return

    def is_wanted(item: pytest.Item) -> bool:
        if config.option.ci and item.get_closest_marker("slow"):  # a scenario that its conformance suite calls slow
            return False
        return chosen.has(item.nodeid, only_ci=config.option.ci)

    config.hook.pytest_deselected(items=[item for item in items if not is_wanted(item)])
    items[:] = filter(is_wanted, items)
