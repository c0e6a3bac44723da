"""`acemq dlq correct`: replays one dead letter with another body."""

import difflib
import time
from datetime import timedelta
from itertools import takewhile
from operator import eq
from typing import Annotated

import msgspec
import typer

from acemq.cli.access import BrokerAccess
from acemq.cli.command import command
from acemq.cli.dead_letters import show_force_warning
from acemq.cli.exit_codes import ExitCode, confirm
from acemq.cli.finder import operator
from acemq.cli.options import SOURCE_HELP, By, Force, Yes
from acemq.cli.output import search_progress
from acemq.cli.sending import read_json
from acemq.mq import AceMQ
lazy from acemq.jobs import Jobs
lazy from acemq.ops.corrections import Correction
lazy from acemq.ops.messages.bodies import is_json, unknown_fields_text
lazy from acemq.ops.messages.dead_letters import DeadLetter

MAX_COMPARED_BYTES = 256 * 1024
MAX_COMPARED_LINES = 5_000
EXCERPT_BYTES = 160
_UNCHANGED = "The body is unchanged."

commands = typer.Typer()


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
