"""Draws the tree of an explanation as lines of text."""

import textwrap
from collections.abc import Callable, Iterator, Sequence
from datetime import datetime
from typing import NamedTuple

lazy from rich.cells import cell_len
lazy from rich.text import Text

from acemq.engine.telemetry import one_line
lazy from acemq.ops.base.wording import offset, quoted
lazy from acemq.ops.explain import TreePart

MAX_NAME_CHARACTERS = 40
MIN_PAYLOAD_CHARACTERS = 20
"""With less room beside the other columns, a payload gets a line of its own."""
MIN_REMARK_CHARACTERS = 36
"""The length of an id that acemq makes."""
_GAP = "  "
_STYLES = {"stopped": "bold red", "under way": "cyan", "dropped": "yellow", "done": "green", "not reached": "dim"}
_ASCII_GUIDES = str.maketrans("├└─│", "|`-|")


class _Row(NamedTuple):
    part: TreePart
    guide: str
    """The lines of the tree before its name."""
    below: str
    """The lines of the tree that stand before its remarks."""
    time: str
    is_like_previous: bool
    """Whether the part above it has the same note."""


def tree_lines(
    parts: Sequence[TreePart], *, width: int | None = None, has_ids: bool = False, writable: Callable[[str], str] = str
) -> list[Text]:
    """Return a line for each part with its state, time and payload, and below it its error and its note.

    `width`: payloads are cut there, and remarks are broken. `writable` escapes what the output cannot encode.
    """

    def shown(text: str) -> str:
        return writable(one_line(text))

    def lines_of(guide: str) -> Text:
        return Text(guide if writable(guide) == guide else guide.translate(_ASCII_GUIDES), "dim")

    rows = list(_rows(parts, None, None))
    cells = [
        (row.guide + shown(_name_of(row.part)), _state_of(row.part), row.time, shown(row.part.service or ""))
        for row in rows
    ]
    widths = [max(map(cell_len, column)) + len(_GAP) for column in zip(*cells, strict=True)]
    if not any(row.part.service for row in rows):
        widths[3] = 0
    room = None if width is None else width - sum(widths)
    is_beside = room is None or room >= MIN_PAYLOAD_CHARACTERS
    lines = list[Text]()
    for row, (name, state, time, service) in zip(rows, cells, strict=True):
        part = row.part
        line = Text.assemble(lines_of(row.guide), (name.removeprefix(row.guide), "" if row.guide else "bold"))
        line.pad_right(widths[0] - cell_len(name))
        line.append(service.ljust(widths[3]), "dim")
        line.append(state.ljust(widths[1]), _STYLES.get(part.outcome.level, "") if part.outcome else "dim")
        line.append(time.ljust(widths[2]), "dim")
        payload = shown(f"as it was sent: {part.payload}" if part.payload and part.is_as_sent else part.payload or "")
        remarks = [] if is_beside or not payload else [(_cut(payload, (width or 0) - len(row.below), writable), "")]
        line.append(_cut(payload, room, writable) if is_beside else "")
        line.rstrip()
        lines.append(line)
        indent = max(widths[0], len(row.below)) if is_beside and not has_ids else len(row.below)
        remarks += [(shown(text), style) for text, style in _remarks(row, has_ids=has_ids)]
        for text, style in remarks:
            broken = [text] if width is None else _wrapped(text, width - indent)
            lines += (Text.assemble(lines_of(row.below.ljust(indent)), (each, style)) for each in broken)
    return lines


def _wrapped(text: str, room: int) -> list[str]:
    """An id stays in one line, so that it can be pasted."""
    return textwrap.wrap(text, max(room, MIN_REMARK_CHARACTERS), break_on_hyphens=False)


def _rows(parts: Sequence[TreePart], above: str | None, since: datetime | None) -> Iterator[_Row]:
    """`above`: the lines that pass these parts, which are roots without any. `since`: the time of their root."""
    previous = None
    for number, part in enumerate(parts, 1):
        is_last = number == len(parts)
        guide = "" if above is None else above + ("└─ " if is_last else "├─ ")
        passing = "" if above is None else above + ("   " if is_last else "│  ")
        note = None if part.outcome is None else part.outcome.note
        at = part.at or (part.began_at if above is None else None)
        yield _Row(part, guide, passing + ("│  " if part.parts else "   "), _time(at, since), note == previous)
        yield from _rows(part.parts, passing, since or at)
        previous = None if part.parts else note


def _name_of(part: TreePart) -> str:
    name = part.name if len(part.name) <= MAX_NAME_CHARACTERS else f"{part.name[: MAX_NAME_CHARACTERS - 3]}..."
    return f"{part.kind} {name}" if part.is_labelled else name


def _state_of(part: TreePart) -> str:
    return "" if part.outcome is None else part.outcome.state


def _remarks(row: _Row, *, has_ids: bool) -> Iterator[tuple[str, str]]:
    part = row.part
    if has_ids and part.kind not in ("step", "subscriber"):
        yield f"id {part.id}" + ("" if part.key is None else f", key {part.key}"), "dim"
    if (outcome := part.outcome) is None:
        return
    if outcome.error:
        yield quoted(outcome.error), "red" if outcome.level == "stopped" else ""
    if outcome.raised_in is not None:
        yield f"raised in {outcome.raised_in}", "dim"
    if outcome.note and not row.is_like_previous:
        yield quoted(outcome.note), "dim"


def _time(at: datetime | None, since: datetime | None) -> str:
    """A root has its local time, and the parts below it the time since then."""
    if at is None:
        return ""
    if since is not None and at >= since:
        return offset(at - since)
    local = at.astimezone()
    return f"{local:%H:%M:%S}" if local.date() == datetime.now().astimezone().date() else f"{local:%Y-%m-%d %H:%M:%S}"


def _cut(text: str, room: int | None, writable: Callable[[str], str]) -> str:
    if room is None or cell_len(text) <= room:
        return text
    ending = "…" if writable("…") == "…" else "..."
    cut = Text(text)
    cut.truncate(room - len(ending))
    return cut.plain + ending
