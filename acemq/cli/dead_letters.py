"""`acemq dlq show`: the faults of a queue, its first messages, or one message."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Annotated

import typer

from acemq._util.checks import check_range
from acemq.cli.access import BrokerAccess
from acemq.cli.command import NO_AUDIT, command
from acemq.cli.options import SOURCE_HELP, Where
from acemq.cli.output import Output, counted, search_progress
from acemq.core.message import FailureInfo
from acemq.errors import ConfigurationError, PayloadStoreError
from acemq.mq import AceMQ
lazy from acemq.ops.attention import remedies
lazy from acemq.ops.base.bulk import MAX_ITEMS
lazy from acemq.ops.base.wording import class_and_text
lazy from acemq.ops.facts import message_facts
lazy from acemq.ops.messages import dead_letters, filters, looks
lazy from acemq.ops.messages.bodies import MessageBody
lazy from acemq.patterns.replay import DEAD_LETTER_SUFFIXES, MessageFault

commands = typer.Typer()

LISTED_ROWS = 20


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
