"""Markers by which the Makefile chooses its suites, and the seconds of each folder at the end of a run."""

from __future__ import annotations

from collections import Counter
from pathlib import PurePosixPath

import pytest

from tests.rotation import Rotation

SERVER_IS_SUBJECT = ("tests/transports/", "tests/stores/", "tests/jobs/stores/")
"""Their code differs by server. Elsewhere, a server only repeats the logic that memory or SQLite has shown."""


def pytest_configure(config: pytest.Config) -> None:
    if not hasattr(config, "workerinput"):  # xdist's controller gets all reports
        config.pluginmanager.register(_Seconds())


def pytest_report_header(config: pytest.Config) -> str | None:
    if "rotating" in config.option.markexpr:
        return str(Rotation.current())
    return None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Set the markers, after tests/conftest.py has set `services` and before pytest applies `-m`."""
    without_server = {_function_of(item) for item in items if not item.get_closest_marker("services")}
    rotation = Rotation.current() if "rotating" in config.option.markexpr else None
    for item in items:
        function = _function_of(item)
        is_repeat = item.get_closest_marker("services") and function in without_server
        if is_repeat and not function.startswith(SERVER_IS_SUBJECT) and not item.get_closest_marker("on_each_server"):
            item.add_marker("full")
        if rotation is None:
            continue
        if rotation.has_in_set(item.nodeid, {marker.name for marker in item.iter_markers()}):
            item.add_marker("in_version_set")
        elif rotation.has(function) and not _takes_minutes(item):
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
