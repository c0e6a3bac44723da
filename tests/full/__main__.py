"""Runs the parts that have not passed at this commit. Other options go to pytest, and such a run is not recorded."""

import os
import subprocess
import sys
import time
from argparse import ArgumentParser
from itertools import pairwise

from tests.full.parts import PARTS, Part
from tests.full.record import Record
from tests.versions.install import CannotInstall, install_set
from tests.versions.sets import ROOT

PYTEST = [sys.executable, "-m", "pytest", "--numprocesses=4", "--dist=worksteal"]
LONG_TESTS = ["--timeout=600", "--hypothesis-profile=full"]
NO_TESTS = 5
"""A status of pytest."""
TIME_FACTOR = {"ACEMQ_TIME_FACTOR": "3"}
"""The conformance suites share the CPUs with long tests, so they get the time limits of CI."""


def run_pytest(arguments: list[str], variables: dict[str, str]) -> int:
    environment = TIME_FACTOR | dict(os.environ) | variables
    return subprocess.run([*PYTEST, *LONG_TESTS, *arguments], cwd=ROOT, env=environment, check=False).returncode


def run_part(part: Part, options: list[str]) -> int:
    """Return the status of pytest. A path among the options replaces those of the part."""
    try:
        servers = install_set(part.servers) if part.servers else {}
    except CannotInstall as reason:
        print(reason, file=sys.stderr)
        return 1
    arguments = options if has_path(options) else [*part.arguments(), *options]
    # Neither a missing server nor an option of the shell may leave tests out of a part that then counts as passed.
    return run_pytest(arguments, servers | {"ACEMQ_REQUIRE_SERVICES": "1", "PYTEST_ADDOPTS": ""})


def has_path(options: list[str]) -> bool:
    """A path right after `--ignore` or `--deselect` is its value."""
    return any(
        each.startswith("tests") and before not in ("--ignore", "--deselect")
        for before, each in pairwise(["", *options])
    )


def run_and_record(name: str, record: Record) -> None:
    commit, began = record.commit(), time.monotonic()
    results = record.folder / name
    status = run_part(PARTS[name], [f"--junitxml={results}.xml", f"--acemq-report={results}"])
    if record.commit() != commit:
        commit += " and later changes"
    record.add(name, {"commit": commit, "has_passed": status == 0, "seconds": round(time.monotonic() - began)})


def run_recorded(names: list[str], record: Record, *, again: bool) -> list[str]:
    """Return the parts that have not passed."""
    for name in names:
        if again or not record.has_passed(name):
            print(f"Testing the part {name}", flush=True)
            run_and_record(name, record)
    print(f"\nThe parts at {record.commit()}. The seconds of each test are in {record.folder}.")
    results = record.results()
    for name in names:
        result = results[name]
        verdict = "passed" if result["has_passed"] else "FAILED"
        print(f"{result['seconds']:6} s  {name:16}{verdict} at {result['commit']}")
    return [name for name in names if not record.has_passed(name)]


def run_selection(names: list[str], options: list[str]) -> list[str]:
    """Return the parts that have failed. Some may have none of the selected tests, but not all."""
    statuses = {name: run_part(PARTS[name], options) for name in names}
    with_tests = {name: status for name, status in statuses.items() if status != NO_TESTS} or statuses
    return [name for name, status in with_tests.items() if status != 0]


def run_ci(options: list[str]) -> list[str]:
    """Run each test with the marker `ci` once, and on the newest servers if their part has it."""
    newest = PARTS["newest"]
    elsewhere = [f"--deselect={path}" for path in newest.paths]
    statuses = {
        "installed": run_pytest([*elsewhere, "-m", "ci and full and not slow", *options], {}),
        "newest": run_part(newest, ["-m", "ci and not slow", *options]),
    }
    return [name for name, status in statuses.items() if status != 0]


def main() -> int | str:
    parser = ArgumentParser("python -m tests.full", description=__doc__, allow_abbrev=False)
    parser.add_argument("--part", choices=PARTS, help="run only this part, even if it has passed")
    parser.add_argument("--ci", action="store_true", help="run only the tests that CI adds to `make test`")
    chosen, options = parser.parse_known_args()
    names = [chosen.part] if chosen.part else list(PARTS)
    if chosen.ci:
        failed = run_ci(options)
    elif has_path(options) and not chosen.part:
        return run_pytest(options, {})
    elif options:
        failed = run_selection(names, options)
    else:
        failed = run_recorded(names, Record(ROOT), again=bool(chosen.part))
    return f"These parts have not passed: {' '.join(failed)}" if failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
