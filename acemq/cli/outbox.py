"""`acemq outbox`: the records of an outbox, and releasing, discarding or cancelling them."""

from collections.abc import Awaitable, Callable
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Annotated

import typer

from acemq.cli import bulk
from acemq.cli.access import OutboxAccess
from acemq.cli.command import command
from acemq.cli.exit_codes import ExitCode, confirm
from acemq.cli.finder import operator
from acemq.cli.logs import printable
from acemq.cli.options import By, Yes, duration
from acemq.cli.output import Output, counted
from acemq.errors import ConfigurationError
lazy from acemq.ops import outbox as outboxes
lazy from acemq.ops.attention import remedies
lazy from acemq.ops.base.bulk import BulkResult, Pace
lazy from acemq.ops.facts import record_facts
lazy from acemq.ops.messages.dead_letters import check_limit
lazy from acemq.stores import OutboxKeeper, check_id

outbox = typer.Typer(
    description="Look at an outbox and its failed records.",
    no_args_is_help=True,
    rich_markup_mode=None,
)

Ids = Annotated[list[str] | None, typer.Argument(metavar="[ID]...", description="Whole ids of records.")]
Since = Annotated[
    timedelta | None,
    typer.Option(
        parser=duration,
        metavar="TIME",
        description="All records that were published in this time, such as 2h. For a broker that has lost its data.",
    ),
]

_WHY_SKIPPED = {
    "too_late": "too late, as the message is due or published",
    "unknown": "the outbox has no such id; it was cancelled before, published and purged, or never written",
    "gone": "purged meanwhile",
}


@command(outbox, "status", example="acemq outbox status --table shop_outbox", without=["jobs", "prefix"])
def show_status(access: OutboxAccess) -> None:
    """Count pending, delayed and retired records. Also shows the age of the oldest, and why it waits."""
    output = access.output
    line = access.run(outboxes.summarize)
    output.json_items("outbox", [line])
    output.table(
        ("OUTBOX", "PENDING", "RETIRED", "OLDEST THAT IS TRIED"),
        [(line.outbox, line.pending - line.delayed - line.retired, line.retired, line.oldest)],
        right=("PENDING", "RETIRED"),
    )
    if line.delayed:
        output.line(f"Delayed, and not due yet: {counted(line.delayed, 'more record')}.")
    if line.retired:
        output.hint("Retired records are not tried again; `acemq outbox retired` shows them with their errors.")
    if (failing := line.failing) is not None:
        state = f"failed at attempt {failing.attempts}" if failing.attempts else "is tried again"
        output.line(printable(f"Record {failing.id} {state}: {failing.error}"))
        output.line(f"It is tried again, up to attempt {access.store.max_attempts} (--max-attempts).")
        output.hint("`acemq outbox retired --failing` shows all such records.")
    if line.is_unattended:
        output.line("No relay publishes from it: none runs, or it has no connection to its broker.")
        access.advise(remedies.for_missing_relay())
    elif line.needs_attention and not line.retired and failing is None:
        output.line("A relay is at work, and has not reached the oldest record yet. Wait, or start more relays.")
    if line.needs_attention:
        raise typer.Exit(ExitCode.ATTENTION)


@command(outbox, "retired", example="acemq outbox retired o-1001", codes="0, 2, 4", without=["jobs", "prefix"])
def show_retired(
    access: OutboxAccess,
    id: Annotated[str | None, typer.Argument(description="Id of one record, or the beginning of it.")] = None,
    limit: Annotated[int, typer.Option(description="Number of records, the oldest first: 1 to 1,000.")] = 20,
    failing: Annotated[
        bool, typer.Option("--failing", description="Show the failed records that are tried again.")
    ] = False,
) -> None:
    """Show retired records with their errors. With an id: one retired or failing record, with headers and body."""
    output = access.output
    limit = check_limit(limit)
    if id is not None:
        found = access.run(lambda store: outboxes.find(store, id, completes=True))
        output.json_items("outbox.record", [found])
        _show_record(found, access.store.max_attempts, output)
        if found.may_be_repeat:
            access.advise(remedies.for_possible_repeat(found.id))
        else:
            access.advise(remedies.for_failed_records(found.id, all_retired=False))
        return
    read = outboxes.list_failing if failing else outboxes.list_retired
    records = access.run(lambda store: read(store, limit=limit))
    output.json_items("outbox.retired", records)
    if not records:
        output.line(f"No record of {access.store.name} is {'failing' if failing else 'retired'}.")
        return
    rows = list[tuple[object, ...]]()
    for record in records:
        attempts = [record.attempts] if failing else []
        error = record.error if output.wide else _short_error(record)
        rows.append((output.listed_id(record.id), record.target, record.key, *attempts, record.written_at, error))
    attempts_column = ["ATTEMPTS"] if failing else []
    output.table(("ID", "TO", "KEY", *attempts_column, "WRITTEN AT", "ERROR"), rows, right=("ATTEMPTS",))
    if held_back := access.run(lambda store: outboxes.count_held_back(store, records)):
        output.line(f"They hold back {counted(held_back, 'later record')} of their keys.")
    if failed := next((each for each in records if not each.may_be_repeat), None):
        access.advise(remedies.for_failed_records(failed.id, all_retired=not failing))
    if repeat := next((each for each in records if each.may_be_repeat), None):
        access.advise(remedies.for_possible_repeat(repeat.id))


def _short_error(record: outboxes.RetiredRecord) -> str:
    """Return the error without its first words, which repeat the id and the target."""
    start, _, reason = record.error.partition(": ")
    return reason if reason and start.startswith(f"message {record.id} to ") else record.error


def _show_record(record: outboxes.RetiredRecord, max_attempts: int, output: Output) -> None:
    output.table(("RECORD", ""), record_facts(record, max_attempts))
    output.line()
    output.table(("HEADER", "VALUE"), [(name, str(value)) for name, value in sorted(record.headers.items())])
    output.line()
    output.body(record.body)


@command(
    outbox,
    "release",
    example="acemq outbox release o-1001 o-1004",
    codes="0, 2, 3, 4, 5, and 130 by Ctrl-C",
    without=["wide"],
)
def release_records(
    access: OutboxAccess,
    ids: Ids = None,
    everything: Annotated[
        bool, typer.Option("--all", description="The 1,000 oldest retired records, except those that may be repeats.")
    ] = False,
    since: Since = None,
    yes: Yes = False,
    by: By = None,
) -> None:
    """Publish retired or failing records again, from attempt 1. Correct the cause first, or they will fail again."""
    if since is not None and (ids or everything):
        raise ConfigurationError("--since selects published records; give it without ids and without --all")
    if since is None and bool(ids) is everything:
        raise ConfigurationError("name the records to release, or give --all; not both")
    access.require_one()
    if since is not None:
        _release_published(access, since, yes=yes, by=by)
        return
    # This connection is closed before the question, so that none stays open while the operator decides.
    if everything:
        named, left_out = access.run(outboxes.all_to_release)
        if left_out is not None:
            access.output.line(left_out)
    else:
        named = access.run(lambda store: outboxes.whole_ids(store, ids or ()))
    if named:
        confirm(f"Release {_count_of(named)} of {access.store.name}?", yes=yes)
    _act(access, "released", named, partial(outboxes.release, by=operator(by)))


def _release_published(access: OutboxAccess, within: timedelta, *, yes: bool, by: str | None) -> None:
    until = datetime.now(UTC)
    since = until - min(within, timedelta(seconds=until.timestamp()))
    count = access.run(lambda store: store.count_published(since, until))
    if count:
        those = f"{counted(count, 'record')} of {access.store.name}"
        confirm(f"Publish {those} again? Handlers without once or idempotency= repeat their work.", yes=yes)
    act = partial(outboxes.release_published, since=since, until=until, count=count, by=operator(by))
    bulk.report(access.output, _carry_out(access, "released", count, act), "record", "released", _WHY_SKIPPED)


@command(
    outbox,
    "cancel",
    example="acemq outbox cancel reminder-1001",
    codes="0, 2, 3, 4, 5, and 130 by Ctrl-C",
    without=["wide"],
)
def cancel_records(
    access: OutboxAccess,
    ids: Annotated[list[str], typer.Argument(metavar="ID...", description="Whole ids of delayed records.")],
    yes: Yes = False,
    by: By = None,
) -> None:
    """Delete delayed records before they are due. It says whether that was in time."""
    named = [check_id(id) for id in dict.fromkeys(ids)]
    access.require_one()
    confirm(f"Cancel {_count_of(named)} of {access.store.name}, never to be published?", yes=yes)
    result = _carry_out(access, "cancelled", len(named), partial(outboxes.cancel, ids=named, by=operator(by)))
    bulk.report(access.output, result, "record", "cancelled", _WHY_SKIPPED)


@command(
    outbox,
    "discard",
    example='acemq outbox discard o-1001 --reason "made by mistake"',
    codes="0, 2, 3, 4, 5, and 130 by Ctrl-C",
    without=["wide"],
)
def discard_records(
    access: OutboxAccess,
    ids: Annotated[list[str], typer.Argument(metavar="ID...", description="Whole ids of records.")],
    reason: Annotated[str, typer.Option(metavar="TEXT", description="The reason, which is kept with the record.")],
    yes: Yes = False,
    by: By = None,
) -> None:
    """Give up retired or failing records. They are never published, and no longer hold back later records."""
    if not reason.strip():
        raise ConfigurationError("--reason is empty; say why, as it is kept with the record")
    access.require_one()
    named = access.run(lambda store: outboxes.whole_ids(store, ids))
    confirm(f"Discard {_count_of(named)} of {access.store.name}, never to be published?", yes=yes)
    _act(access, "discarded", named, partial(outboxes.discard, reason=reason, by=operator(by)))


def _count_of(ids: list[str]) -> str:
    return printable(f"the record {ids[0]}" if len(ids) == 1 else f"{len(ids):,} records")


def _carry_out(access: OutboxAccess, done: str, count: int, act: Callable[..., Awaitable[BulkResult]]) -> BulkResult:
    async def audited(store: OutboxKeeper, pace: Pace) -> BulkResult:
        async with access.finder.audit_store() as jobs:
            return await act(store, pace=pace, jobs=jobs)

    return bulk.carry_out(
        access.output, done, count, access.timeout, lambda pace: access.run(partial(audited, pace=pace))
    )


def _act(access: OutboxAccess, done: str, ids: list[str], act: Callable[..., Awaitable[BulkResult]]) -> None:
    """Release or discard the records, and report how many, also after an error."""
    output = access.output
    result = _carry_out(access, done, len(ids), partial(act, ids=ids))
    output.json_result(result.affected, skipped=result.skipped, took=result.took, outbox=access.store.name)
    skipped = sum(result.skipped.values())
    left = f"; {skipped:,} were no longer retired, or a relay was trying them" if skipped else ""
    output.line(f"{result.affected:,} of {result.asked:,} {done}{left}")
    if result.affected < result.asked:
        raise typer.Exit(ExitCode.PARTLY)
