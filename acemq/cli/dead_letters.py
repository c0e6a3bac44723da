"""`acemq dlq`: the commands for dead-lettered or parked messages."""

import difflib
import time
from collections.abc import Sequence
from contextlib import suppress
from datetime import timedelta
from itertools import takewhile
from operator import eq
from typing import Annotated

import msgspec
import typer

from acemq._util.checks import check_range
from acemq.cli import bulk
from acemq.cli.access import BrokerAccess
from acemq.cli.bulk import DryRun
from acemq.cli.command import NO_AUDIT, command
from acemq.cli.exit_codes import ExitCode, confirm
from acemq.cli.finder import operator
from acemq.cli.options import SOURCE_HELP, By, Force, Where, Yes, duration
from acemq.cli.output import Output, counted, search_progress
from acemq.cli.sending import read_json
from acemq.core.message import FailureInfo
from acemq.errors import ConfigurationError, PayloadStoreError
from acemq.mq import AceMQ
lazy from acemq.jobs import Jobs
lazy from acemq.ops.attention import remedies
lazy from acemq.ops.base.bulk import MAX_ITEMS, BulkResult, Pace
lazy from acemq.ops.base.wording import class_and_text
lazy from acemq.ops.corrections import Correction
lazy from acemq.ops.facts import message_facts
lazy from acemq.ops.messages import bulk_messages, dead_letters, filters, looks
lazy from acemq.ops.messages.bodies import MessageBody, is_json, unknown_fields_text
lazy from acemq.ops.messages.dead_letters import DeadLetter
lazy from acemq.patterns.replay import DEAD_LETTER_SUFFIXES, MessageFault

commands = typer.Typer()

LISTED_ROWS = 20

MAX_COMPARED_BYTES = 256 * 1024
MAX_COMPARED_LINES = 5_000
EXCERPT_BYTES = 160
_UNCHANGED = "The body is unchanged."


@command(
    commands,
    "show",
    example="acemq dlq show orders.dlq",
    codes="0, 2, 4",
    note="It fetches the messages and requeues them to their places; "
    "the broker marks them as redelivered, and may count the delivery.",
    without=["topology", *NO_AUDIT],
)
def show_dead_letters(
    broker: BrokerAccess,
    source: Annotated[str, typer.Argument(description=SOURCE_HELP)],
    id: Annotated[str | None, typer.Argument(description="Id of one message, its beginning, or its reference.")] = None,
    where: Where = None,
    limit: Annotated[
        int | None,
        typer.Option(
            description="List so many messages, up to 10,000, and read no further. Default: group all, and list 20."
        ),
    ] = None,
) -> None:
    """Show the faults and the first messages. With an id: one message, with its traceback, headers and body."""
    output = broker.output
    wanted = [*map(filters.parse, where or ())]
    has_failures = source.endswith(DEAD_LETTER_SUFFIXES)
    if limit is not None:
        check_range("limit", limit, 1, MAX_ITEMS)
    elif not has_failures:
        limit = LISTED_ROWS  # A look at the whole queue would keep live messages from their consumers.
    if id is not None:
        if where:
            raise ConfigurationError("an id names one message; leave out --where")
        with search_progress(output):
            found, body = broker.run(lambda mq: _find(mq, source, id, broker))
        output.json_items("dlq.message", [found])
        _show_dead_letter(found, body, output)
        show_force_warning(found.force_warning, output)
        return
    rows = limit or LISTED_ROWS
    with search_progress(output):
        scan = broker.run(
            lambda mq: dead_letters.scan(mq, source, wanted, rows=rows, limit=limit, with_contents=output.as_json)
        )
    messages = scan.messages
    read = scan.extent
    extent = f"Looked at all messages ({read.total:,})."
    if read.hidden:
        extent = f"Looked at {read.read:,} of {read.total:,} messages. As for the others, {looks.HIDDEN}."
    elif read.unread:
        extent = f"Looked at the first {read.read:,} of {read.total:,} messages."
    output.json_items(
        "dlq.messages",
        messages,
        looked_at=read.read,
        waiting=read.total,
        faults=scan.faults,
        needs_force=scan.needs_force,
    )
    if not messages:
        advice = "" if has_failures else f" `acemq dlq ls {source}` counts its dead letters."
        output.hint(f"No message matches. {extent}" if read.total else f"{source} is empty.{advice}")
        return
    show_force_warning(dead_letters.force_warning(scan.needs_force), output)
    if limit is None:
        _show_faults(scan.faults, output)
        all_need_force = sum(scan.needs_force.values()) == scan.matches
        broker.advise(remedies.for_first_fault(source, scan.faults[0].fault, where or (), needs_force=all_need_force))
        output.line()
    _show_rows(messages, output)
    if scan.matches > len(messages):
        output.line(f"These are the first {len(messages):,} of {scan.matches:,}.")
    if where or read.unread:
        output.line(extent)


def show_force_warning(warning: str | None, output: Output) -> None:
    if warning is not None:
        output.line(f"{warning} If that work is still wanted, replay it with --force. Otherwise, purge it.")


async def _find(mq: AceMQ, source: str, id: str, broker: BrokerAccess) -> tuple[dead_letters.DeadLetter, bytes]:
    """Return a message, and its body as JSON if the codec of the program can read it."""
    message = await dead_letters.find(mq, source, id, completes=True)
    if (program := broker.finder.program) is not None:
        with suppress(ConfigurationError, PayloadStoreError):
            return message, await MessageBody(mq, source, message, program).as_json()
    return message, message.body


def _show_faults(faults: Sequence[MessageFault], output: Output) -> None:
    listed = faults if output.wide else faults[:LISTED_ROWS]
    rows = [
        (each.fault or None, each.count, each.how if each is fault else "of these", _cause(each))
        for fault in listed
        for each in (fault, *fault.parts)
    ]
    output.table(("FAULT", "MESSAGES", "HOW", "ERROR"), rows, right=("MESSAGES",))
    if len(listed) < len(faults):
        output.line(f"--wide also lists the {counted(len(faults) - len(listed), 'smaller fault')}.")
    output.line("To show, replay or purge one fault, add --where fault=FAULT.")


def _cause(fault: MessageFault) -> str:
    error = class_and_text(fault.error_type, fault.text) or "no cause is recorded"
    return error if fault.raised_in is None else f"{error} (in {fault.raised_in})"


def _show_rows(messages: Sequence[dead_letters.DeadLetter], output: Output) -> None:
    output.table(
        ("#", "ID", "TYPE", "ATTEMPT", "REPLAYS", "FAILED AT", "HOW", "ERROR"),
        [
            (
                message.place,
                output.listed_id(message.id),
                message.type,
                message.attempt,
                message.replays,
                message.failed_at,
                message.how,
                message.error if output.wide else _short_error(message),
            )
            for message in messages
        ],
        right=("#", "ATTEMPT", "REPLAYS"),
        one_line_each=True,
    )


def _short_error(message: dead_letters.DeadLetter) -> str:
    """Return the error without its first words, which repeat the column HOW."""
    return class_and_text(message.error_type, FailureInfo(message.error, how=message.how).reason)


def _show_dead_letter(message: dead_letters.DeadLetter, body: bytes, output: Output) -> None:
    output.table(("MESSAGE", f"{message.place} in the queue"), message_facts(message))
    output.line()
    if message.traceback is not None:
        output.line(message.traceback)
        output.line()
    output.table(("HEADER", "VALUE"), [(name, str(value)) for name, value in sorted(message.listed_headers.items())])
    output.line()
    output.body(body)


# `acemq dlq correct`


@command(
    commands,
    "correct",
    example="acemq dlq correct orders.dlq o-1002 --file order.json",
    codes="0, 2, 3, 4",
    note="With --app, it uses the handler's codec, and checks the body against its class.",
    without=["topology", "wide"],
)
def correct_message(
    broker: BrokerAccess,
    source: Annotated[str, typer.Argument(description=SOURCE_HELP)],
    id: Annotated[str, typer.Argument(description="The whole id of the message, or its reference.")],
    payload: Annotated[str | None, typer.Argument(description="The new body as JSON. Default: standard input.")] = None,
    file: Annotated[str | None, typer.Option(metavar="PATH", description="Read the JSON from this file.")] = None,
    force: Force = False,
    yes: Yes = False,
    by: By = None,
) -> None:
    """Replay one message with a corrected body."""
    output = broker.output
    program = broker.finder.program
    actor = operator(by)

    async def find(mq: AceMQ) -> tuple[DeadLetter, int]:
        correction = await Correction.find(mq, source, id, program)
        return correction.message, await correction.body.max_json_bytes()

    async def prepare(mq: AceMQ) -> tuple[bytes, list[str]]:
        original = Correction(mq, source, message, program).body
        body = await original.with_json(text)
        if not yes:
            for line in _changes(await original.as_json(), text):
                output.line(line)
        if original.handler is None:
            output.line("The body is not checked, as no --app has the handler of this queue.")
        return body, await original.unknown_fields(body)

    async def replay(mq: AceMQ, jobs: Jobs | None) -> str:
        return await Correction(mq, source, message, program).replay(body, by=actor, jobs=jobs, force=force)

    with search_progress(output):
        message, max_bytes = broker.run(find)
    if message.needs_force and not force:
        output.json_result(0, skipped={"needs_force": 1}, took=timedelta(), queue=None, unknown_fields=[])
        show_force_warning(message.force_warning, output)
        raise typer.Exit(ExitCode.REFUSED)
    text = read_json(payload, file, max_bytes)
    body, unknown = broker.run(prepare)
    if unknown:
        output.line(f"Warning: {unknown_fields_text(unknown)}.")
    confirm(f"Replay {message.id!r} with this body, and delete the original?", yes=yes)
    began = time.monotonic()
    queue = broker.run_audited(replay)
    took = timedelta(seconds=time.monotonic() - began)
    output.json_result(1, skipped={}, took=took, queue=queue, unknown_fields=unknown)
    renamed = f" with the new id {message.forced_id}" if message.forced_id else ""
    output.line(f"{message.id} is corrected, and replayed into {queue}{renamed}.")


def _changes(before: bytes, after: bytes) -> list[str]:
    """A comparison of lines takes quadratic time, so a large body shows only its first change."""
    if max(len(before), len(after)) <= MAX_COMPARED_BYTES:
        old, new = (_indented(each).split("\n") for each in (before, after))
        if max(len(old), len(new)) <= MAX_COMPARED_LINES:
            return list(difflib.unified_diff(old, new, "original", "corrected", lineterm="")) or [_UNCHANGED]
    before, after = (msgspec.json.format(each, indent=-1) if is_json(each) else each for each in (before, after))
    if before == after:
        return [_UNCHANGED]
    common = sum(takewhile(bool, map(eq, before, after, strict=False)))
    start = max(common - EXCERPT_BYTES // 2, 0)
    was, will_be = (each[start : start + EXCERPT_BYTES].decode(errors="ignore") for each in (before, after))
    return ["The body is too large to list all changes. The first is here:", f"-{was}", f"+{will_be}"]


def _indented(text: bytes) -> str:
    return (msgspec.json.format(text) if is_json(text) else text).decode()


# `acemq dlq purge`


@command(
    commands,
    "purge",
    example="acemq dlq purge orders.dlq --where type=order.tested",
    codes="0, 2, 3, 4, 5",
    note="The other messages are fetched and requeued to their places.",
    without=["topology"],
)
def purge_messages(
    broker: BrokerAccess,
    source: Annotated[str, typer.Argument(description=SOURCE_HELP)],
    where: Where = None,
    older_than: Annotated[
        timedelta | None,
        typer.Option(
            parser=duration,
            metavar="TIME",
            description="Only messages that have failed longer ago than this. If that time is unknown, the sending "
            "counts.",
        ),
    ] = None,
    dry_run: DryRun = False,
    yes: Yes = False,
    by: By = None,
) -> None:
    """Delete dead-lettered or parked messages permanently."""
    output = broker.output
    selection = bulk_messages.MessageSelection(source, tuple(where or ()), older_than=older_than)
    actor = operator(by)
    # This connection is closed before the question, so that none stays open while the operator decides.
    with search_progress(output):
        preview = broker.run(lambda mq: bulk_messages.preview(mq, "purge", selection))
    rows = [(output.listed_id(each.id), each.type, each.error) for each in preview.examples]
    if preview.hidden:
        output.line(f"{preview.hidden:,} not read: {looks.HIDDEN}.")
    bulk.agree(output, preview, "message", ("ID", "TYPE", "ERROR"), rows, dry_run=dry_run, yes=yes)

    def act(pace: Pace) -> BulkResult:
        return broker.run_audited(
            lambda mq, jobs: bulk_messages.purge(mq, selection, preview.scope, by=actor, pace=pace, jobs=jobs)
        )

    result = bulk.carry_out(output, f"purge {source}", preview.scope.most, broker.timeout, act)
    reasons = {**bulk_messages.SKIP_REASONS, "gone": "no longer in the queue"}
    bulk.report(output, result, "message", "deleted", reasons, more=preview.more)
