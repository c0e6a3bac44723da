"""Markers by which the Makefile chooses its suites, and the seconds of each folder at the end of a run."""

from __future__ import annotations

import subprocess
from collections import Counter
from pathlib import PurePosixPath
from zlib import crc32

import pytest

ROTATING_PARTS = 40
SERVER_IS_SUBJECT = ("tests/transports/", "tests/stores/", "tests/jobs/stores/")
"""Their code differs by server. Elsewhere, a server only repeats the logic that memory or SQLite has shown."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--rotation", type=int, metavar="PART", help="the rotating part; default: by the commit")


def pytest_configure(config: pytest.Config) -> None:
    if not hasattr(config, "workerinput"):  # xdist's controller gets all reports
        config.pluginmanager.register(_Seconds())


def pytest_report_header(config: pytest.Config) -> str | None:
    if "rotating" in config.option.markexpr:
        return f"rotating part: --rotation {_rotating_part(config)}, of {ROTATING_PARTS}"
    return None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Set `full` and `rotating`: after tests/conftest.py has set `services`, and before pytest applies `-m`."""
    without_server = {_function_of(item) for item in items if not item.get_closest_marker("services")}
    part = _rotating_part(config) if "rotating" in config.option.markexpr else None
    for item in items:
        function = _function_of(item)
        is_repeat = item.get_closest_marker("services") and function in without_server
        if is_repeat and not function.startswith(SERVER_IS_SUBJECT) and not item.get_closest_marker("on_each_server"):
            item.add_marker("full")
        if crc32(function.encode()) % ROTATING_PARTS == part and not _takes_minutes(item):
            item.add_marker("rotating")


def _function_of(item: pytest.Item) -> str:
    return item.nodeid.partition("[")[0]


def _takes_minutes(item: pytest.Item) -> bool:
    """CI has no time for these."""
    limit = item.get_closest_marker("timeout")
    return limit is not None and limit.args[0] > 300


def _rotating_part(config: pytest.Config) -> int:
    if (part := config.getoption("--rotation")) is None:
        head = subprocess.run(["git", "rev-parse", "HEAD"], cwd=config.rootpath, capture_output=True, check=False)
        part = crc32(head.stdout)
    return part % ROTATING_PARTS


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
