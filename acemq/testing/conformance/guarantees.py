"""Table of guarantees, made from reports. A row has a name, the scenarios that test it, and the text of its cells.

A cell counts as shown only if all scenarios of its row that apply to the transport have passed.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

import msgspec

type Facts = Mapping[str, Any]
"""Capabilities as a report has them, with the measured values."""


class GuaranteeRow(msgspec.Struct, frozen=True):
    name: str
    by: tuple[str, ...]
    """The scenarios that test it. Without any, the cell is marked as declared only."""
    cell: Callable[[Facts], str] = lambda _: "yes"
    needs: str = ""
    """Capability without which the cell is "no"."""
    refusal: str = "C-120"
    """The scenario that tests the refusal. Empty: the store has no such method."""
    instead: str = ""
    """Another capability that lets the engine do it instead."""
    about: tuple[str, ...] = ()
    """Other capabilities that the cell describes."""


class Guarantee(msgspec.Struct, frozen=True, kw_only=True):
    row: str
    value: str
    shown: bool
    by: tuple[str, ...]
    note: str = ""


def _length(seconds: object) -> str:
    if not isinstance(seconds, int | float):
        return str(seconds)
    for unit, size in (("h", 3600), ("min", 60)):
        if seconds >= size and seconds % size == 0:
            return f"{seconds / size:g} {unit}"
    return f"{seconds:g} s"


def _delayed_send(facts: Facts) -> str:
    longest = facts["publish_delay"]
    if not longest:
        return "any, with a scheduler"
    return _length(longest) if longest == "any" else f"any, {_length(longest)} at a time"


def _size(count: int) -> str:
    return f"{count >> 20} MiB" if count >= 1 << 20 else f"{count:,} bytes"


def _holding(facts: Facts) -> str:
    lease = facts["lease"]
    held_for = _length(lease["default"]) if lease else "connection"
    limit = facts["hold_limit"]
    return f"{held_for} / {_length(limit) if limit is not None else 'any'}"


ROWS: tuple[GuaranteeRow, ...] = (
    GuaranteeRow("confirmed messages survive a server restart", ("C-104",), needs="durable"),
    GuaranteeRow("delivered at least once", ("C-076", "C-078", "C-100"), about=("delivery",)),
    GuaranteeRow("duplicates without a failure", ("C-059", "C-060"), lambda _: "no", about=("shares_messages",)),
    GuaranteeRow(
        "unroutable messages are reported",
        ("C-014", "C-015", "C-019"),
        lambda facts: "yes" if facts["unroutable"] == "told" else str(facts["unroutable"]),
        needs="unroutable",
    ),
    GuaranteeRow(
        "messages of one publisher stay in order", ("C-023", "C-024"), needs="ordering", about=("ordered_queues",)
    ),
    GuaranteeRow(
        "position after a requeue",
        ("C-069",),
        lambda facts: {"head": "kept", "tail": "tail", "any": "not certain"}[facts.get("place", "any")],
        about=("requeue_place",),
    ),
    GuaranteeRow(
        "longest delay of a publish",
        ("C-089", "C-091", "C-124"),
        _delayed_send,
        needs="publish_delay",
        instead="dead_letter_routes",
        about=("retention",),
    ),
    GuaranteeRow(
        "longest delay of a requeue",
        ("C-070", "C-072"),
        lambda facts: _length(facts["requeue_delay"]),
        needs="requeue_delay",
    ),
    GuaranteeRow("retry without republishing", ("C-071",), needs="requeue_rewrites"),
    GuaranteeRow("late settlements are ignored", ("C-074", "C-081"), needs="fenced"),
    GuaranteeRow(
        "lease / longest time unacknowledged",
        ("C-078", "C-079", "C-080", "C-087"),
        _holding,
        about=("lease", "hold_limit"),
    ),
    GuaranteeRow("exclusive consumers", ("C-065", "C-066"), needs="exclusive"),
    GuaranteeRow(
        "priority levels of the broker",
        ("C-097", "C-098"),
        lambda facts: f"{facts['priorities']}",
        needs="priorities",
    ),
    GuaranteeRow("three priority lanes", ("C-125",)),
    GuaranteeRow("the broker expires single messages", ("C-095", "C-095a", "C-096"), needs="expiry"),
    GuaranteeRow("expired messages are never handled", ("C-126",)),
    GuaranteeRow(
        "a full queue refuses new messages",
        ("C-025",),
        lambda facts: f"yes, {facts['beyond max_length']} late" if facts.get("beyond max_length") else "yes",
        needs="max_length",
    ),
    GuaranteeRow("largest message", ("C-031",), lambda facts: _size(facts["max_message"]), needs="max_message"),
    GuaranteeRow(
        "header values arrive unchanged",
        ("C-028", "C-029"),
        lambda facts: "except NaN and infinity" if "numbers that are not finite" in facts else "yes",
    ),
    GuaranteeRow("send inside your transaction", ("C-115", "C-116", "C-117", "C-118"), needs="transactions"),
    GuaranteeRow("fan-out to several queues", ("C-046", "C-048", "C-049"), about=("free_names",)),
    GuaranteeRow("topic patterns", ("C-047",), lambda facts: str(facts["topic_patterns"]), needs="topic_patterns"),
    GuaranteeRow(
        "the broker counts deliveries",
        ("C-069",),
        lambda facts: str(facts.get("deliveries counted", "no")),
        about=("counts_deliveries",),
    ),
    GuaranteeRow(
        "the broker gives up on a message",
        (),
        lambda facts: f"after {facts['delivery_limit']} deliveries" if facts["delivery_limit"] is not None else "never",
        about=("delivery_limit",),
    ),
    GuaranteeRow("lost queues are declared again", ("C-105",)),
    GuaranteeRow("consumers wait for a deleted queue", ("C-106",)),
    GuaranteeRow("consuming while publishing is blocked", ("C-108",)),
    GuaranteeRow("retry queues for long waits", (), needs="dead_letter_routes"),
    GuaranteeRow("consumer priority", (), needs="consumer_priority"),
    GuaranteeRow("consumer arguments", (), needs="consumer_arguments"),
    GuaranteeRow("streams", (), needs="streams"),
    GuaranteeRow(
        "limit of a batch",
        ("C-121",),
        lambda facts: f"{facts['max_batch']}",
        needs="max_batch",
        about=("max_batch_bytes",),
    ),
    GuaranteeRow("depth", ("C-112", "C-113"), lambda facts: str(facts["depth"]), needs="depth"),
    GuaranteeRow("retries, dead letters, parking, replay", ("C-122", "C-123", "C-127")),
    GuaranteeRow(
        "delivery to an idle consumer, median",
        ("C-056",),
        lambda facts: f"{facts['pick-up p50, ms']:.2g} ms" if "pick-up p50, ms" in facts else "–",
    ),
)


def guarantees(
    capabilities: Facts, scenarios: Mapping[str, Mapping[str, Any]], rows: Sequence[GuaranteeRow] = ROWS
) -> list[Guarantee]:
    """Return the cells of one report. `scenarios` are its entries by id."""
    facts: dict[str, Any] = {**capabilities}
    for entry in scenarios.values():
        facts |= {name: value for name, value in entry["measured"].items() if name not in capabilities}
    return [_guarantee(row, facts, scenarios) for row in rows]


def _guarantee(row: GuaranteeRow, facts: Facts, scenarios: Mapping[str, Mapping[str, Any]]) -> Guarantee:
    # C-001 records the values of `Hooks.documented`.
    if documented := scenarios.get("C-001", {}).get("measured", {}).get(row.name):
        return Guarantee(row=row.name, value=documented, shown=False, by=(), note="as documented, not tested here")
    if row.needs and not any(is_declared(facts, needed) for needed in (row.needs, row.instead) if needed):
        refused = not row.refusal or scenarios.get(row.refusal, {}).get("outcome") == "passed"
        return Guarantee(row=row.name, value="no", shown=refused, by=(row.refusal,) if row.refusal else ())
    outcomes = {id: scenarios.get(id, {"outcome": "skipped", "reason": "not run"}) for id in row.by}
    bad = [id for id, entry in outcomes.items() if entry["outcome"] in ("failed", "gap")]
    if bad:
        return Guarantee(row=row.name, value="not shown", shown=False, by=row.by, note=", ".join(bad))
    ran = tuple(id for id, entry in outcomes.items() if entry["outcome"] == "passed")
    unshown = {id: entry["reason"] for id, entry in outcomes.items() if _is_unshown(entry)}
    if not row.by:
        return Guarantee(
            row=row.name, value=row.cell(facts), shown=False, by=(), note="declared by the transport, not tested"
        )
    if unshown or not ran:
        note = "; ".join(f"{id}: {reason}" for id, reason in unshown.items()) or "nothing of it ran"
        return Guarantee(row=row.name, value=row.cell(facts), shown=False, by=row.by, note=note)
    return Guarantee(row=row.name, value=row.cell(facts), shown=True, by=ran)


def _is_unshown(entry: Mapping[str, Any]) -> bool:
    """True if it was skipped although it applies to this transport."""
    return entry["outcome"] == "skipped" and not entry["reason"].startswith("not declared")


def is_declared(facts: Facts, capability: str) -> bool:
    """Say whether a capability of a report is declared."""
    return facts.get(capability) not in (None, False, 0, 0.0, "none", "unknown")


# The table


def table(reports: list[dict[str, Any]], rows: Sequence[GuaranteeRow] = ROWS) -> str:
    """Return reports as one Markdown table. A cell without a passed scenario is in italics, with a footnote."""
    notes: list[str] = []
    lines = [
        ["", *(report["transport"] for report in reports)],
        ["---"] * (len(reports) + 1),
    ]
    for row in rows:
        found = [_of(report, row.name) for report in reports]
        lines.append([row.name, *(_cell(each, notes) for each in found)])
    text = _markdown(lines)
    footnotes = "\n".join(f"{number}. {note}" for number, note in enumerate(notes, 1))
    return f"{text}\n\n{footnotes}" if footnotes else text


def scenarios_table(rows: Sequence[GuaranteeRow] = ROWS) -> str:
    """Return the table of the scenarios that test each row."""
    return _markdown([["", "tested by"], ["---", "---"], *([row.name, " ".join(row.by) or "–"] for row in rows)])


def _markdown(lines: list[list[str]]) -> str:
    return "\n".join("| " + " | ".join(line) + " |" for line in lines)


def _of(report: Mapping[str, Any], row: str) -> Mapping[str, Any] | None:
    return next((each for each in report["guarantees"] if each["row"] == row), None)


def _cell(found: Mapping[str, Any] | None, notes: list[str]) -> str:
    if found is None:
        return "–"
    if found["shown"]:
        return str(found["value"])
    if found["value"] == "not shown":
        return f"**not shown** ({found['note']})"
    note = found.get("note") or "not shown by a scenario"
    if note not in notes:
        notes.append(note)
    return f"*{found['value']}* ({notes.index(note) + 1})"
