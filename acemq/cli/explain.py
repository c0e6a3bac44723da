"""The command `acemq explain`."""

from itertools import groupby
from typing import Annotated

import typer
lazy from rich.text import Text

from acemq.cli.command import command
from acemq.cli.exit_codes import ExitCode
from acemq.cli.finder import operator
from acemq.cli.output import Output, search_progress, to_json
from acemq.cli.overview import check_any_source
from acemq.cli.services import ServicesAccess
from acemq.cli.tree import tree_lines
from acemq.engine.telemetry import one_line
lazy from acemq.ops.attention.entries import NextStep
lazy from acemq.ops.explain import Explanation, TreePart, explain
lazy from acemq.ops.explain.answers import silence_note
lazy from acemq.ops.explain.history import ONLY_KEY_TEXT, ROUTINE_GAPS
lazy from acemq.ops.explain.parts import all_parts
lazy from acemq.ops.processes.stopped_messages import AS_SENT_TEXT, UNREAD_BODY_TEXT

commands = typer.Typer()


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
