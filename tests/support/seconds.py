"""Ends a run with the seconds of each folder."""

import os
from collections import Counter
from pathlib import PurePosixPath

import pytest


def pytest_configure(config: pytest.Config) -> None:
    if not hasattr(config, "workerinput"):  # xdist's controller gets all reports
        config.pluginmanager.register(_Seconds(), "acemq-seconds")


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session: pytest.Session) -> None:
    """Let a green run end with its result. The tallies of these plugins are for CI, and for `-v`."""
    config = session.config
    is_green = session.exitstatus == pytest.ExitCode.OK
    if is_green and config.option.verbose <= 0 and not os.environ.get("CI"):
        for name in ("acemq-seconds", "acemq-conformance-results", "acemq-wire-counting"):
            config.pluginmanager.unregister(name=name)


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
