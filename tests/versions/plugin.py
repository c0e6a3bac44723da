"""`pytest --version-set NAME` runs the tests of a set, and records which of them passed."""

from __future__ import annotations

import pytest

from tests.versions.sets import NEWEST, OLDEST, REST, SETS, VERSION_CHECKS, VersionSet, is_covered


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--version-set", choices=SETS, help="run the tests of this set of tests/versions/sets.py")


def pytest_configure(config: pytest.Config) -> None:
    chosen = chosen_set(config)
    if chosen in (NEWEST, OLDEST) and not hasattr(config, "workerinput"):  # xdist's controller gets all reports
        config.pluginmanager.register(_Recorder(chosen))


def chosen_set(config: pytest.Config) -> VersionSet | None:
    return SETS.get(config.getoption("--version-set"))


@pytest.hookimpl(trylast=True)  # after tests/conftest.py has set the marker `services`
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    chosen = chosen_set(config)
    newest, oldest = (_passed_in(each) if chosen is REST else set() for each in (NEWEST, OLDEST))

    def is_wanted(item: pytest.Item) -> bool:
        test, needs_server = item.nodeid, item.get_closest_marker("services") is not None
        if chosen is None:
            return not test.startswith(VERSION_CHECKS)
        if chosen is REST:
            return not is_covered(test, needs_server=needs_server, newest=newest, oldest=oldest)
        return chosen.has(test, needs_server=needs_server)

    config.hook.pytest_deselected(items=[item for item in items if not is_wanted(item)])
    items[:] = filter(is_wanted, items)


def _passed_in(versions: VersionSet) -> set[str]:
    return set(versions.passed_file.read_text().splitlines()) if versions.passed_file.exists() else set()


class _Recorder:
    def __init__(self, versions: VersionSet) -> None:
        self._file = versions.passed_file
        self._passed: list[str] = []

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when == "call" and report.passed:
            self._passed.append(report.nodeid)

    def pytest_sessionfinish(self) -> None:
        self._file.parent.mkdir(parents=True, exist_ok=True)
        self._file.write_text("\n".join(self._passed))
