"""Report of a run: a JSON and a Markdown file for each transport, and lines at the end of the run."""

import json
import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import msgspec

from acemq.testing.conformance.guarantees import ROWS, GuaranteeRow, guarantees, table
from acemq.testing.conformance.jobs.guarantees import JOB_ROWS
from acemq.testing.conformance.scenario import Scenario

type ResultData = Mapping[str, Any]
"""Result of a scenario, as `ScenarioResult.as_dict` returns it."""

KIT = 1
"""Version of the suites. It grows when the meaning of a scenario changes. Each report contains it."""


def report_of(results: Iterable[ResultData]) -> dict[str, Any]:
    """Make the report of one transport. A scenario that ran several times has failed if one run has."""
    by_id: dict[str, dict[str, Any]] = {}
    head: dict[str, Any] = {"label": "", "version": "", "server": "", "capabilities": {}}
    for result in results:
        head = {key: result[key] or head[key] for key in head}
        entry = {key: result[key] for key in ("id", "title", "outcome", "reason", "seconds", "measured")}
        if by_id.get(result["id"], {}).get("outcome") != "failed":
            by_id[result["id"]] = entry
    scenarios = dict(sorted(by_id.items()))
    return {
        "kit": KIT,
        "transport": head["label"],
        "version": head["version"],
        "server": head["server"],
        "when": datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ"),
        "capabilities": head["capabilities"],
        "scenarios": list(scenarios.values()),
        "guarantees": [
            msgspec.json.decode(msgspec.json.encode(each))
            for each in (guarantees(head["capabilities"], scenarios, rows_of(head)) if head["capabilities"] else ())
        ],
    }


def rows_of(report: ResultData) -> Sequence[GuaranteeRow]:
    """Return the rows of the table for a transport or for a job store."""
    return JOB_ROWS if "max_active" in report["capabilities"] else ROWS


def write(report: ResultData, folder: Path) -> list[Path]:
    """Write the report as JSON and as Markdown, and return the paths."""
    folder.mkdir(parents=True, exist_ok=True)
    stem = re.sub(r"[^a-z0-9]+", "-", report["transport"].lower()).strip("-")
    paths = [folder / f"{stem}.json", folder / f"{stem}.md"]
    paths[0].write_text(json.dumps(report, indent=1, ensure_ascii=False) + "\n", "utf-8")
    paths[1].write_text(as_markdown(report), "utf-8")
    return paths


def as_markdown(report: ResultData) -> str:
    rows = (
        f"| {each['id']} | {each['title']} | {each['outcome']} | {each['reason'].replace('|', '/')} |"
        for each in report["scenarios"]
    )
    return "\n".join(
        [
            f"# {title(report)}",
            "",
            table([dict(report)], rows_of(report)),
            "",
            "| id | scenario | outcome | reason |",
            "| --- | --- | --- | --- |",
            *rows,
            "",
        ]
    )


def title(report: ResultData) -> str:
    version = f" {report['version']}" if report["version"] else ""
    server = f" on {report['server']}" if report["server"] else ""
    return f"acemq conformance · {report['transport']}{version}{server} · kit {report['kit']}"


def counts(report: ResultData) -> Counter[str]:
    return Counter(each["outcome"] for each in report["scenarios"])


def summary(report: ResultData, written: Iterable[Path] = ()) -> list[str]:
    """Return the lines for the end of a run."""
    count = counts(report)
    scenarios = report["scenarios"]
    gaps = [each["id"] for each in scenarios if each["outcome"] == "gap"]
    failed = [each["id"] for each in scenarios if each["outcome"] == "failed"]
    lines = [
        title(report),
        f"  {count['passed']} passed · {_with(count['gap'], 'gaps', gaps)} · {count['skipped']} skipped · "
        f"{_with(count['failed'], 'failed', failed)}",
    ]
    skips = Counter(each["reason"] for each in scenarios if each["outcome"] == "skipped")
    if skips:
        lines.append("  skipped: " + " · ".join(f"{number} {reason}" for reason, number in skips.most_common()))
    paths = [str(path) for path in written]
    return [*lines, f"  report: {', '.join(paths)}"] if paths else lines


def _with(count: int, word: str, ids: list[str]) -> str:
    return f"{count} {word} ({', '.join(ids)})" if ids else f"{count} {word}"


def skipped_groups(report: ResultData) -> list[str]:
    """Return the groups without a scenario that ran."""
    groups: dict[str, set[str]] = {}
    for each in report["scenarios"]:
        group = Scenario(each["id"], each["title"]).group
        groups.setdefault(group, set()).add(each["outcome"])
    return [group for group, outcomes in sorted(groups.items()) if outcomes == {"skipped"}]
