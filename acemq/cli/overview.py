"""The command `acemq overview`."""

from datetime import timedelta
from functools import partial

import typer
from msgspec.structs import replace

from acemq._util.durations import duration_text
from acemq.cli.command import command
from acemq.cli.exit_codes import ExitCode
from acemq.cli.output import to_json
from acemq.cli.sources import ServicesAccess
from acemq.errors import ConfigurationError
lazy from acemq.ops.attention.entries import Entry
lazy from acemq.ops.attention.overview import read_overview

_EVENTS = ("dead jobs", "missed")
"""The age of these entries is that of something which has happened. The others are states that last."""

commands = typer.Typer()


@command(commands, "overview", example="acemq overview --app shop:app", codes="0, 1, 2")
def show_overview(access: ServicesAccess) -> None:
    """List what needs attention, with next steps. It reads the broker, the job store and the outbox."""
    output = access.output
    # A script needs a subject that does not change when a second partition gets a dead letter.
    found = access.run(partial(read_overview, within=access.timeout, joins_partitions=not output.as_json))
    check_any_source(any(each.state != "absent" for each in found.sources))
    services = dict.fromkeys(each.service for each in found.sources)
    entries = [_with_options(each, access) for each in found.entries]
    steps = [(each, access.of(each.service).command_line(each.next_step)) for each in entries]
    notes = [*found.notes, *dict.fromkeys(note for each in services for note in access.of(each).notes)]
    items = [{"level": entry.level, **to_json(entry), "next_step": step} for entry, step in steps]
    output.json_items("overview", items, sources=found.sources, notes=notes, holds=found.holds)
    if not steps:
        output.line("Nothing needs attention." if found.is_whole else "Nothing found, but not all is known.")
    elif output.wraps:  # a table would break the commands, which could then not be pasted
        for entry, step in steps:
            output.line(f"{entry.level}, {entry.what}: {_detail(entry)}")
            output.unbroken(f"  {step}")
    else:
        rows = [(entry.level, entry.what, _detail(entry), step) for entry, step in steps]
        output.table(("LEVEL", "WHAT", "DETAIL", "NEXT STEP"), rows)
    output.line()
    for service in services:
        states = ", ".join(f"{each.name} ({each.text})" for each in found.sources if each.service == service)
        output.line(f"Sources: {states}." if service is None else f"Sources of {service}: {states}.")
    for note in (*found.holds, *notes):
        output.line(note)
    if steps:
        raise typer.Exit(ExitCode.ATTENTION)


def _with_options(entry: Entry, access: ServicesAccess) -> Entry:
    """Other details quote the errors of handlers, which stay as they are."""
    if entry.what != "no answer":
        return entry
    return replace(entry, detail=access.of(entry.service).steps.complete(entry.detail, entry.source))


def _detail(entry: Entry) -> str:
    detail = entry.detail if entry.service is None else f"In {entry.service}: {entry.detail}"
    if entry.age is None:
        return detail
    age = duration_text(timedelta(seconds=int(entry.age.total_seconds())))
    return f"{detail}, {age} ago" if entry.what in _EVENTS else f"{detail}, for {age}"


def check_any_source(has_source: bool) -> None:
    if not has_source:
        raise ConfigurationError(
            "the database has neither a job store nor an outbox; check its URL, --schema, --prefix and --table"
        )
