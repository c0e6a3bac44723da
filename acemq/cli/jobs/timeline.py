"""The timeline of a workflow as a table."""

from collections.abc import Sequence

import msgspec

from acemq.cli.output import Output, format_value
lazy from acemq.jobs import TimelineEntry
lazy from acemq.jobs.limits import cut
lazy from acemq.ops.jobs.workflows import Fold, folded

MAX_DETAIL_CHARACTERS = 200


def show_timeline(entries: Sequence[TimelineEntry], output: Output) -> None:
    rows = entries if output.wide else folded(entries)
    columns = ("TIME", "WHAT", "STATE", "ATTEMPTS", "DETAIL")
    output.table(columns, [_row(each, is_whole=output.wide) for each in rows], right=("ATTEMPTS",))
    if len(rows) < len(entries):
        output.line(f"--wide lists all {len(entries):,}.")


def _row(entry: TimelineEntry | Fold, *, is_whole: bool) -> tuple[object, ...]:
    if isinstance(entry, Fold):
        return "", "…", "", "", entry.summary
    parts = [entry.job_id]
    if entry.result is not None:
        parts.append(msgspec.json.encode(entry.result).decode())
    if entry.error:
        parts.append(f"after {entry.error}" if entry.state in ("done", "succeeded") else entry.error)
    if entry.until is not None:
        parts.append(f"{'next attempt at' if entry.kind == 'step' else 'until'} {format_value(entry.until)}")
    detail = "; ".join(part if is_whole else cut(part, MAX_DETAIL_CHARACTERS) for part in parts if part)
    return entry.at, f"{entry.kind} {entry.name}", entry.state, entry.attempts, detail
