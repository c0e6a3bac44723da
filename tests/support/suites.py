"""Which tests are in `make test`, and in each part of `make test-full`. `tests/README.md` states the rules."""

import os
import re
from collections import Counter, defaultdict
from collections.abc import Iterable
from pathlib import Path, PurePosixPath

import pytest

from tests.support.parts import PARTS, part_of

ROOT = Path(__file__).parents[2]
_SERVER_OR_DRIVER = re.compile(
    r"^memory$|rabbit|postgres|psycopg|asyncpg|mariadb|mysql|asyncmy|sqlite|redis|kafka", re.IGNORECASE
)
_WHOLE_FILE_IS_FULL = re.compile(r"^pytestmark = \[?pytest\.mark\.full\b", re.MULTILINE)


def full_cases(*values: object) -> list[object]:
    """Return parameters whose cases `make test` leaves out."""
    return [pytest.param(each, marks=pytest.mark.full) for each in values]


def short_tests(items: list[pytest.Item]) -> set[pytest.Item]:
    """Return those that `make test` runs."""
    of_test = defaultdict(list)
    for item in items:
        of_test[item.nodeid.partition("[")[0]].append(item)
    return {case for cases in of_test.values() for case in _short_cases(cases)}


def _short_cases(cases: list[pytest.Item]) -> list[pytest.Item]:
    kept = [each for each in cases if not each.get_closest_marker("full")]
    short = cases[0].get_closest_marker("short")
    if short and not short.args:
        return kept
    if any(map(_needs_server, cases)):
        of_behaviour = defaultdict(list)
        for each in kept:
            of_behaviour[_behaviour_of(each)].append(each)
        kept = [min(alike, key=_needs_server) for alike in of_behaviour.values()]
    return kept[: short.args[0]] if short else kept


def _behaviour_of(case: pytest.Item) -> tuple[str, ...]:
    words = re.split(r"[][-]", case.name.partition("[")[2])
    return tuple(word for word in words if not _SERVER_OR_DRIVER.search(word))


def _needs_server(case: pytest.Item) -> bool:
    return case.get_closest_marker("services") is not None


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--short", action="store_true", help="run the tests of `make test`")
    parser.addoption("--part", choices=PARTS, help="run this part of tests/support/parts.py")


def pytest_configure(config: pytest.Config) -> None:
    if not hasattr(config, "workerinput"):  # xdist's controller gets all reports
        config.pluginmanager.register(_Seconds(), "acemq-seconds")


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session: pytest.Session) -> None:
    """Let a green `make test` end with its result. The tallies of these plugins are for CI, and for `-v`."""
    config = session.config
    is_green = session.exitstatus == pytest.ExitCode.OK
    if config.option.short and is_green and config.option.verbose <= 0 and not os.environ.get("CI"):
        for name in ("acemq-seconds", "acemq-conformance-results", "acemq-wire-counting"):
            config.pluginmanager.unregister(name=name)


# Each process of a run collects for itself, so it skips files and tests as early as it can.


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    if not collection_path.match("test_*.py"):
        return None
    if config.option.part and part_of(collection_path.relative_to(ROOT).as_posix()) != config.option.part:
        return True
    if config.option.short and _WHOLE_FILE_IS_FULL.search(collection_path.read_text()):
        return True
    return None


@pytest.hookimpl(tryfirst=True)
def pytest_pycollect_makeitem(collector: pytest.Collector, name: str, obj: object) -> list[pytest.Item] | None:
    if collector.config.option.short and name.startswith(("test_", "Test")):
        marks: Iterable[pytest.Mark] = getattr(obj, "pytestmark", ())
        if any(mark.name == "full" for mark in marks):
            return []
    return None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Keep the short cases, after tests/conftest.py has set `services` and before pytest applies `-k`."""
    if not config.option.short:
        return
    kept = short_tests(items)
    config.hook.pytest_deselected(items=[item for item in items if item not in kept])
    items[:] = [item for item in items if item in kept]


class _Seconds:
    def __init__(self) -> None:
        self._seconds: Counter[str] = Counter()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        folders = PurePosixPath(report.nodeid.partition("::")[0]).parent.parts
        self._seconds[folders[:2][-1] if folders else "."] += report.duration

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if len(self._seconds) > 1:
            terminalreporter.section("seconds of each folder, all processes together")
            terminalreporter.line(", ".join(f"{name} {seconds:.0f}" for name, seconds in self._seconds.most_common()))
