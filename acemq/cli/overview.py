"""The commands that read all sources: `acemq overview` and `acemq explain`."""

from __future__ import annotations

from datetime import timedelta
from functools import partial
from typing import Annotated

import typer
from msgspec.structs import replace

from acemq.cli.command import command
from acemq.cli.exit_codes import ExitCode
from acemq.cli.output import search_progress, to_json
from acemq.cli.sources import SourcesAccess
from acemq.errors import ConfigurationError
from acemq.ops.attention.entries import Entry
from acemq.ops.attention.overview import read_overview
from acemq.ops.explain import explain

commands = typer.Typer()


@command(commands, "overview", example="acemq overview --app shop:app", codes="0, 1, 2")
def show_overview(access: SourcesAccess) -> None:
    """List what needs attention, with next steps. It reads the broker, the job store and the outbox."""
    output = access.output
    found = access.run(partial(read_overview, within=access.timeout))
    check_any_source(any(each.state != "absent" for each in found.sources))
    steps = [(_with_options(entry, access), access.command_line(entry.next_step)) for entry in found.entries]
    notes = [*found.notes, *access.notes]
    items = [{"level": entry.level, **to_json(entry), "next_step": step} for entry, step in steps]
    output.json_items("overview", items, sources=found.sources, notes=notes)
    if not steps:
        output.line("Nothing found, but not all is known." if notes else "Nothing needs attention.")
    elif output.wraps:  # a table would break the commands, which could then not be pasted
        for entry, step in steps:
            output.line(f"{entry.level}, {entry.what}: {_detail(entry)}")
            output.unbroken(f"  {step}")
    else:
        rows = [(entry.level, entry.what, _detail(entry), step) for entry, step in steps]
        output.table(("LEVEL", "WHAT", "DETAIL", "NEXT STEP"), rows)
    output.line()
    output.line(f"Sources: {', '.join(f'{each.name} ({each.state})' for each in found.sources)}.")
    for note in notes:
        output.line(note)
    if steps:
        raise typer.Exit(ExitCode.ATTENTION)


def _with_options(entry: Entry, access: SourcesAccess) -> Entry:
    """Other details quote the errors of handlers, which stay as they are."""
    if entry.what != "no answer":
        return entry
    return replace(entry, detail=access.steps.complete(entry.detail, entry.source))


def _detail(entry: Entry) -> str:
    return entry.detail if entry.age is None else f"{entry.detail}, {_age(entry.age)}"


def _age(age: timedelta) -> str:
    seconds = max(int(age.total_seconds()), 0)
    units = (("d", 86_400), ("h", 3_600), ("m", 60))
    return next((f"{seconds // size} {unit}" for unit, size in units if seconds >= 2 * size), f"{seconds} s")


def check_any_source(has_source: bool) -> None:
    if not has_source:
        raise ConfigurationError(
            "the database has neither a job store nor an outbox; check its URL, --schema, --prefix and --table"
        )


@command(
    commands,
    "explain",
    example="acemq explain o-1001 --app shop:app",
    note="It fetches dead-lettered and parked messages and requeues them, as `dlq show` does.",
)
def explain_id(
    access: SourcesAccess,
    id: Annotated[
        str, typer.Argument(metavar="ID", help="The whole id of a job or a message, a correlation id, or a key.")
    ],
) -> None:
    """Show the recorded history of a job or a message."""
    output = access.output
    with search_progress(output):
        found = access.run(lambda sources: explain(sources, id, within=access.timeout))
    check_any_source(any(each.state != "absent" for each in found.sources))
    looked = [place for trace in found.traces for place in trace.looked]
    steps = [access.command_line(step) for trace in found.traces for step in trace.next_steps]
    gaps = [*found.unsearched, *found.gaps]
    for source in found.sources:
        if source.state == "no answer" and source.detail:
            gaps = [gap.replace(source.detail, access.steps.complete(source.detail, source.name)) for gap in gaps]
    gaps = list(dict.fromkeys((*gaps, *access.notes, *access.unread)))
    output.json_items(
        "explain",
        found.events,
        id=id,
        looked=looked,
        gaps=gaps,
        next_steps=steps,
        sources=found.sources,
        heading=found.heading,
    )
    output.line(f"{found.heading.text}.")
    if found.events:
        output.line()
        rows = [(each.at, each.kind, each.where, each.attempt, each.by, each.detail) for each in found.shown_events()]
        output.table(("TIME", "EVENT", "WHERE", "ATTEMPT", "BY", "DETAIL"), rows, right=("ATTEMPT",))
    else:
        output.line(f"{id!r} must be a whole id, correlation id or key. --wide shows whole ids in lists.")
    output.line()
    output.line(f"Looked in: {', '.join(looked) or 'nothing'}.")
    for gap in gaps:
        output.line(gap)
    for step in steps:
        output.unbroken(f"Next step: {step}")
    if any(each.state == "no answer" for each in found.sources):
        raise typer.Exit(ExitCode.ATTENTION if found.events else ExitCode.UNREACHABLE)
    if not found.events:
        raise typer.Exit(ExitCode.USAGE)
