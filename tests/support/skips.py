"""Skips a test that raises `CannotBeHad`, and ends the run with what an installation would add.

With `ACEMQ_REQUIRE_SERVICES=1`, as in CI, such a test fails. `-rs` lists all skipped tests.
"""

import os
from collections import Counter
from collections.abc import Generator

import pytest

from tests.support.lacking import CannotBeHad

_PACKAGES = "lacking packages"
"""A property of a report, which xdist sends on to the process that prints."""


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item: pytest.Item) -> Generator[None]:
    return (yield from _skipping(item))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    return (yield from _skipping(item))


def _skipping(item: pytest.Item) -> Generator[None]:
    try:
        return (yield)
    except CannotBeHad as lack:
        if os.environ.get("ACEMQ_REQUIRE_SERVICES") == "1":
            pytest.fail(str(lack), pytrace=False)
        if lack.packages:
            item.user_properties.append((_PACKAGES, " ".join(lack.packages)))
        pytest.skip(str(lack))


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    skipped = [each for each in terminalreporter.stats.get("skipped", ()) if isinstance(each, pytest.TestReport)]
    lacking = Counter(value for report in skipped for name, value in report.user_properties if name == _PACKAGES)
    if not lacking:
        return
    terminalreporter.section("an installation would add these tests")
    for packages, count in lacking.most_common():
        terminalreporter.line(f"{count:5}  {packages}")
    every = dict.fromkeys(package for packages, _ in lacking.most_common() for package in packages.split())
    terminalreporter.line(f"On Debian: sudo apt-get install {' '.join(every)}")
