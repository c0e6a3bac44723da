"""Test the mutants of one group, and update its verdicts and its report in build/mutants."""

import argparse
import json
import sys
import tomllib
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from tests.mutation.mutants import Mutant, mutants_of
from tests.mutation.runner import Runner

GROUPS = tomllib.loads(Path(__file__).with_name("groups.toml").read_text())
MARKERS = "not services and not full"
RESULTS = Path("build/mutants")
SURVIVORS = ("survived", "uncovered", "unsure", "not run")
NOT_RUN = ("not run", "")


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.mutation", description=__doc__)
    parser.add_argument("group", choices=GROUPS)
    parser.add_argument("--only", nargs="+", default=[""], help="parts of ids: files, functions or single mutants")
    parser.add_argument("--survivors", action="store_true", help="skip mutants that were killed or timed out before")
    parser.add_argument("--seconds", type=float, default=10, help="of tests for one mutant; default: 10")
    parser.add_argument("--tests", nargs=argparse.REMAINDER, help="arguments of pytest, in place of the group's tests")
    options = parser.parse_args()
    group = GROUPS[options.group]

    RESULTS.mkdir(parents=True, exist_ok=True)
    stored = RESULTS / f"{options.group}.json"
    earlier = json.loads(stored.read_text()) if stored.exists() else {}
    mutants = [mutant for file in group["files"] for mutant in mutants_of(Path("acemq", file))]
    verdicts = {mutant.id: earlier.get(mutant.id, NOT_RUN) for mutant in mutants}
    chosen = [mutant for mutant in mutants if any(part in mutant.id for part in options.only)]
    if options.survivors:
        chosen = [mutant for mutant in chosen if verdicts[mutant.id][0] in SURVIVORS]
    if not chosen:
        parser.error("no mutant matches")

    def record(mutant: Mutant, verdict: str, detail: str) -> None:
        if options.tests and verdict == "uncovered":  # the group's tests may cover it
            return
        print(f"{verdict:10}{mutant.id}  {detail}")
        verdicts[mutant.id] = verdict, detail
        stored.write_text(json.dumps(verdicts, indent=1))

    files = [str(file) for pattern in group["tests"] for file in sorted(Path("tests").glob(pattern))]
    tests = options.tests or [*files, "-m", MARKERS, *group.get("options", ())]
    with TemporaryDirectory() as scratch:
        arguments = ["-qq", "--tb=native", f"--basetemp={scratch}/tests", *tests]
        status = pytest.main(arguments, plugins=[Runner(chosen, options.seconds, record)])
    report = _report(options.group, mutants, verdicts)
    stored.with_suffix(".md").write_text(report)
    print(f"{report.splitlines()[0]}; see {stored.with_suffix('.md')}")
    return status


def _report(group: str, mutants: list[Mutant], verdicts: dict[str, tuple[str, str]]) -> str:
    counts = Counter(verdict for verdict, _ in verdicts.values())
    summary = ", ".join(f"{counts[verdict]} {verdict}" for verdict in ("killed", "timed out", *SURVIVORS))
    lines = [f"# {group}: {len(mutants)} mutants, {summary}"]
    for section in ("survived", "uncovered", "unsure", "timed out"):
        lines.append(f"\n## {section}\n\n```diff")
        for mutant in mutants:
            verdict, detail = verdicts[mutant.id]
            if verdict == section:
                lines += [f"{mutant.id}, line {mutant.lines.start}: {detail}", mutant.diff]
        lines.append("```")
    return "\n".join(lines) + "\n"


if __name__ == "__main__":
    sys.stdout.reconfigure(line_buffering=True)  # a fork would print buffered lines again
    sys.exit(main())
