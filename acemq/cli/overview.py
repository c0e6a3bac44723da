"""The command `acemq overview`."""

from datetime import timedelta
from functools import partial

import typer
from msgspec.structs import replace

from acemq._util.durations import duration_text
from acemq.cli.command import command
from acemq.cli.exit_codes import ExitCode
from acemq.cli.output import to_json
from acemq.cli.sources import SourcesAccess
from acemq.errors import ConfigurationError
lazy from acemq.ops.attention.entries import Entry
lazy from acemq.ops.attention.overview import read_overview

_EVENTS = ("dead letters", "dead jobs", "missed")
"""The age of these entries is that of something which has happened. The others are states that last."""

commands = typer.Typer()


@command(commands, "overview", example="acemq overview --app shop:app", codes="0, 1, 2")
def show_overview(access: SourcesAccess) -> None:
    """List what needs attention, with next steps. It reads the broker, the job store and the outbox."""
    output = access.output
    # A script needs a subject that does not change when a second partition gets a dead letter.
    found = access.run(partial(read_overview, within=access.timeout, joins_partitions=not output.as_json))
    check_any_source(any(each.state != "absent" for each in found.sources))
    steps = [(_with_options(entry, access), access.command_line(entry.next_step)) for entry in found.entries]
    notes = [*found.notes, *access.notes]
    items = [{"level": entry.level, **to_json(entry), "next_step": step} for entry, step in steps]
    output.json_items("overview", items, sources=found.sources, notes=notes, holds=found.holds)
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
    for note in (*found.holds, *notes):
        output.line(note)
    if steps:
        raise typer.Exit(ExitCode.ATTENTION)


def _with_options(entry: Entry, access: SourcesAccess) -> Entry:
    """Other details quote the errors of handlers, which stay as they are."""
    if entry.what != "no answer":
        return entry
    return replace(entry, detail=access.steps.complete(entry.detail, entry.source))


def _detail(entry: Entry) -> str:
    if entry.age is None:
        return entry.detail
    age = duration_text(timedelta(seconds=int(entry.age.total_seconds())))
    return f"{entry.detail}, {age} ago" if entry.what in _EVENTS else f"{entry.detail}, for {age}"


def check_any_source(has_source: bool) -> None:
    if not has_source:
        raise ConfigurationError(
            "the database has neither a job store nor an outbox; check its URL, --schema, --prefix and --table"
        )
