"""Pytest plugin of the conformance suites: their report, the lines at the end of a run, the marker `slow`.

pytest imports it in every project that has acemq installed. So it lies beside the package and imports none of it before
a suite is collected: `import acemq` alone takes longer than collecting a small project.
"""

import os
import sys
from collections.abc import Generator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from acemq.testing.conformance.scenario import Scenario

KEY = "acemq-conformance"
"""Name of the property of a test report that holds the result of a scenario."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.getgroup("acemq").addoption(
        "--acemq-report", metavar="DIR", help="write the results of the conformance scenarios, as JSON and Markdown"
    )


def pytest_configure(config: pytest.Config) -> None:
    if not hasattr(config, "workerinput"):  # a worker of pytest-xdist passes its results to the main process
        config.pluginmanager.register(_Results(config), "acemq-conformance-results")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    slow = [item for item in items if (which := _scenario(item)) and which.id in _suite(item).slow]
    if slow:
        config.addinivalue_line("markers", "slow: takes more than ten seconds")
    for item in slow:
        item.add_marker("slow")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Add a result for a scenario that ended in its fixtures: it had no chance to add its own."""
    report = yield
    which = _scenario(item)
    if which is not None and report.when == "setup" and not report.passed:
        from acemq.testing.conformance.scenario import ScenarioResult

        suite = _suite(item)
        why = report.longrepr[2] if isinstance(report.longrepr, tuple) else "failed before it began"
        result = ScenarioResult(
            id=which.id,
            title=which.title,
            label=suite.label or suite.__name__,
            version=suite.version,
            outcome="skipped" if report.skipped else "failed",
            reason=str(why),
        )
        report.user_properties.append((KEY, result.as_dict()))
    return report


def _scenario(item: pytest.Item) -> Scenario | None:
    module = sys.modules.get("acemq.testing.conformance.scenario")
    which: Any = getattr(getattr(item, "function", None), "scenario", None)
    return which if module is not None and isinstance(which, module.Scenario) else None


def _suite(item: pytest.Item) -> Any:
    return getattr(item, "cls", None)


class _Results:
    """Results of all scenarios of a run, and the reports made of them."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._results: dict[str, list[dict[str, Any]]] = {}
        self._reports: list[dict[str, Any]] = []
        self._written: list[list[Path]] = []

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when == "teardown":
            return
        properties: list[tuple[str, Any]] = report.user_properties
        for key, result in properties:
            if key == KEY:
                self._results.setdefault(result["label"], []).append(result)

    @pytest.hookimpl(trylast=True)
    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if not self._results:
            return
        from acemq.testing.conformance.report import report_of, write

        self._reports = [report_of(results) for _, results in sorted(self._results.items())]
        folder: str | None = self._config.getoption("--acemq-report")
        if folder:
            # A report of scenarios that were all skipped shows nothing: an older report of that transport is better.
            self._written = [write(each, Path(folder)) if each["capabilities"] else [] for each in self._reports]
        if not self._ran() and os.environ.get("ACEMQ_ALLOW_EMPTY") != "1":
            session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if not self._reports:
            return
        from acemq.testing.conformance.report import skipped_groups, summary

        written = self._written or [[] for _ in self._reports]
        for report, paths in zip(self._reports, written, strict=True):
            terminalreporter.write_line("")
            for number, line in enumerate(summary(report, paths)):
                terminalreporter.write_line(line, bold=number == 0)
            if groups := skipped_groups(report):
                terminalreporter.write_line(f"  nothing ran of group {', '.join(groups)}", red=True)
        if not self._ran():
            terminalreporter.write_line("no scenario was executed; ACEMQ_ALLOW_EMPTY=1 allows that", red=True)

    def _ran(self) -> bool:
        return any(each["outcome"] != "skipped" for report in self._reports for each in report["scenarios"])
