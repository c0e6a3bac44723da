"""The command `acemq explain`, which draws an explanation as a tree."""

import textwrap
from collections.abc import Callable, Iterator, Sequence
from datetime import datetime
from itertools import groupby
from typing import Annotated, NamedTuple

import typer
lazy from rich.cells import cell_len
lazy from rich.text import Text

from acemq.cli.command import command
from acemq.cli.exit_codes import ExitCode
from acemq.cli.finder import operator
from acemq.cli.output import Output, search_progress, to_json
from acemq.cli.overview import check_any_source
from acemq.cli.sources import ServicesAccess
from acemq.engine.telemetry import one_line
lazy from acemq.ops.attention.entries import NextStep
lazy from acemq.ops.base.wording import offset, quoted
lazy from acemq.ops.explain import Explanation, TreePart, explain
lazy from acemq.ops.explain.answers import silence_note
lazy from acemq.ops.explain.history import ONLY_KEY_TEXT, ROUTINE_GAPS
lazy from acemq.ops.explain.parts import all_parts
lazy from acemq.ops.processes.stopped_messages import AS_SENT_TEXT, UNREAD_BODY_TEXT

commands = typer.Typer()

MAX_NAME_CHARACTERS = 40
MIN_PAYLOAD_CHARACTERS = 20
"""With less room beside the other columns, a payload gets a line of its own."""
MIN_REMARK_CHARACTERS = 36
"""The length of an id that acemq makes."""
_GAP = "  "
_STYLES = {"stopped": "bold red", "under way": "cyan", "dropped": "yellow", "done": "green", "not reached": "dim"}
_ASCII_GUIDES = str.maketrans("├└─│", "|`-|")


@command(
    commands,
    "explain",
    example="acemq explain o-1001 --app shop:app",
    note="It fetches dead-lettered and parked messages and requeues them, as `dlq show` does. "
    "--wide adds the ids, and each event with its time and attempt.",
)
def explain_id(
    access: ServicesAccess,
    id: Annotated[
        str, typer.Argument(metavar="ID", description="The whole id of a job or a message, a correlation id, or a key.")
    ],
) -> None:
    """Show each message, step and job that an id has caused, with its state."""
    output = access.output
    with search_progress(output):
        found = access.run(lambda sources: explain(sources, id, within=access.timeout, by=operator(None)))
    check_any_source(any(each.state != "absent" for each in found.sources))
    shown_steps = _lines_of_steps(found, access)
    steps = [access.command_line(step) for result in found.results for step in result.next_steps]
    gaps = _notes_of(found, access)
    output.json_items(
        "explain",
        found.events,
        id=id,
        looked=found.places(in_full=True),
        gaps=gaps,
        next_steps=shown_steps if len(found.statuses) > 1 else steps,
        sources=found.sources,
        heading=found.heading,
        correlation_id=found.correlation_id,
        tree=[_as_json(each, access) for each in found.parts],
    )
    _show_answer(found, output)
    output.line()
    output.soft(f"Looked in: {', '.join(found.places(in_full=output.wide)) or 'nothing'}.")
    for gap in gaps:
        if gap not in found.gaps:
            output.line(gap)
        elif output.wide or not found.parts or gap not in ROUTINE_GAPS:
            output.soft(gap)
    if shown_steps or found.correlation_id:
        output.line()
    if found.correlation_id is not None:
        output.unbroken(f"It is part of: {access.line_for_all(NextStep('explain', (found.correlation_id,)))}")
    for step in shown_steps:
        output.unbroken(f"Next step: {step}")
    if any(each.state == "no answer" for each in found.sources):
        raise typer.Exit(ExitCode.ATTENTION if found.events else ExitCode.UNREACHABLE)
    if not found.events:
        raise typer.Exit(ExitCode.USAGE)


def _notes_of(found: Explanation, access: ServicesAccess) -> list[str]:
    """A command in the error of a source gets the options of that source's service."""

    def completed(note: str) -> str:
        for service, statuses in found.statuses.items():
            for source in statuses:
                if source.state == "no answer" and note == silence_note(service, source):
                    return note.replace(source.detail, access.of(service).steps.complete(source.detail, source.name))
        return note

    return list(dict.fromkeys((*map(completed, found.unsearched), *found.gaps, *access.notes, *access.unread)))


def _show_answer(found: Explanation, output: Output) -> None:
    output.heading(one_line(f"{found.heading.text}."))
    if not found.parts:
        output.line(f"{found.id!r} must be a whole id, correlation id or key. --wide shows whole ids in lists.")
        return
    output.line(one_line(f"{found.id} has {found.tally or '1 part'}."))
    for has_only_key, roots in groupby(found.parts, lambda each: each.has_only_key):
        output.line()
        if has_only_key:
            output.line(ONLY_KEY_TEXT)
        output.styled(tree_lines(list(roots), width=output.room, has_ids=output.wide, writable=output.writable))
    for part in all_parts(found.parts):
        if part.outcome is not None and part.outcome.stop is not None:
            output.line()
            _show_body(part, part.outcome.state, output)
    if output.wide or found.is_job:
        output.line()
        rows = [(each.at, each.kind, each.where, each.attempt, each.by, each.detail) for each in found.shown_events()]
        output.table(("TIME", "EVENT", "WHERE", "ATTEMPT", "BY", "DETAIL"), rows, right=("ATTEMPT",))


def _show_body(part: TreePart, state: str, output: Output) -> None:
    """The body is indented, so that none of its lines looks like one of the command."""
    if part.body is None:
        output.line(UNREAD_BODY_TEXT)
        return
    output.line(one_line(f"The body of message {part.id} ({state}):"))
    output.styled([Text(f"  {output.writable(one_line(line))}") for line in part.body.split("\n")])
    if part.is_as_sent:
        output.line(AS_SENT_TEXT)


def _lines_of_steps(found: Explanation, access: ServicesAccess) -> list[str]:
    """Return the steps of the parts that have not ended well, each once. A single part always has its own."""
    lines = list[str]()
    for part in all_parts(found.parts):
        if part.outcome and part.outcome.next_step and (part.outcome.level != "done" or not found.tally):
            lines.append(access.of(part.service).command_line(part.outcome.next_step))
    return list(dict.fromkeys(lines))


def _as_json(part: TreePart, access: ServicesAccess) -> dict[str, object]:
    """The next step is a line for a shell, as in the other fields."""
    fields: dict[str, object] = {name: getattr(part, name) for name in part.__struct_fields__}
    if (outcome := part.outcome) is not None:
        step = None if outcome.next_step is None else access.of(part.service).command_line(outcome.next_step)
        fields["outcome"] = {**to_json(outcome), "next_step": step}
    return fields | {"parts": [_as_json(each, access) for each in part.parts]}


# The tree as lines of text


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
