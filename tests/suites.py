"""Markers by which the Makefile chooses its suites, and the seconds of each folder at the end of a run."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from pathlib import PurePosixPath
from zlib import crc32

import pytest

from tests.rotation import Rotation

SERVER_IS_SUBJECT = ("tests/transports/", "tests/stores/", "tests/jobs/stores/")
"""Their code differs by server. Elsewhere, a server only repeats the logic that memory or SQLite has shown."""
_SERVER_OR_DRIVER = re.compile(
    r"^memory$|rabbit|postgres|psycopg|asyncpg|mariadb|mysql|asyncmy|sqlite|redis|kafka", re.IGNORECASE
)


def further_cases(*values: object) -> list[object]:
    """Return parameters whose cases `make test` leaves to the rotating part."""
    return [pytest.param(each, marks=pytest.mark.further_case) for each in values]


def pytest_configure(config: pytest.Config) -> None:
    if not hasattr(config, "workerinput"):  # xdist's controller gets all reports
        config.pluginmanager.register(_Seconds())


def pytest_report_header(config: pytest.Config) -> str | None:
    if "rotating" in config.option.markexpr:
        return str(Rotation.current())
    return None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Set the markers, after tests/conftest.py has set `services` and before pytest applies `-m`."""
    functions = defaultdict(list)
    for item in items:
        functions[_function_of(item)].append(item)
    for function, cases in functions.items():
        _mark_repeats_on_servers(function, cases)
        _mark_further_cases(cases)
    if "rotating" in config.option.markexpr:
        _mark_rotation(items, Rotation.current())


def _mark_repeats_on_servers(function: str, cases: list[pytest.Item]) -> None:
    on_servers = [each for each in cases if each.get_closest_marker("services")]
    if len(on_servers) < len(cases) and not function.startswith(SERVER_IS_SUBJECT):
        for each in on_servers:
            if not each.get_closest_marker("on_each_server"):
                each.add_marker("full")


def _mark_further_cases(cases: list[pytest.Item]) -> None:
    """Keep one case of each behaviour. A hash chooses it, so that each server and driver gets its share."""
    short = [each for each in cases if not (each.get_closest_marker("slow") or each.get_closest_marker("full"))]
    short.sort(key=lambda each: crc32(each.nodeid[::-1].encode()))
    kept = short
    is_matrix = any(each.get_closest_marker("services") for each in cases)
    if is_matrix and not any(each.get_closest_marker("on_each_server") for each in short):
        kept = list({_behaviour_of(each): each for each in short}.values())
    if sampled := cases[0].get_closest_marker("sampled"):
        kept = kept[: sampled.args[0]]
    for each in set(short).difference(kept):
        each.add_marker("further_case")


def _behaviour_of(case: pytest.Item) -> tuple[str, ...]:
    return tuple(part for part in re.split(r"[][-]", case.name) if not _SERVER_OR_DRIVER.search(part))


def _mark_rotation(items: list[pytest.Item], rotation: Rotation) -> None:
    for item in items:
        if rotation.has_in_set(item.nodeid, {marker.name for marker in item.iter_markers()}):
            item.add_marker("in_version_set")
        elif item.get_closest_marker("further_case"):
            if rotation.has_further_case(item.nodeid):
                item.add_marker("rotating")
        elif rotation.has(_function_of(item)) and not _takes_minutes(item):
            item.add_marker("rotating")


def _function_of(item: pytest.Item) -> str:
    return item.nodeid.partition("[")[0]


def _takes_minutes(item: pytest.Item) -> bool:
    """CI has no time for these."""
    limit = item.get_closest_marker("timeout")
    return limit is not None and limit.args[0] > 300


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
