"""`acemq streams`: continues the readers that have stopped at an entry."""

import shlex
from functools import partial
from typing import Annotated

import typer

from acemq.cli.access import BrokerAccess
from acemq.cli.command import command
from acemq.cli.control import ACT_CODES, NEEDS_ALL, Wait, run_act
from acemq.cli.exit_codes import confirm
from acemq.cli.logs import printable
from acemq.cli.options import By, Yes
from acemq.ops.processes.control import ANSWER_WAIT
lazy from acemq.ops.processes import control

streams = typer.Typer(
    description="Continue readers of streams that have stopped.", no_args_is_help=True, rich_markup_mode=None
)

StreamName = Annotated[str, typer.Argument(metavar="STREAM", description="The stream, such as audit.")]
Offset = Annotated[
    int,
    typer.Argument(metavar="OFFSET", description="Where the reader has stopped, as `acemq overview` shows it.", ge=0),
]


@command(streams, "resume", example="acemq streams resume audit 81", codes=ACT_CODES, without=["topology", "wide"])
def resume_reader(
    broker: BrokerAccess, stream: StreamName, offset: Offset, wait: Wait = ANSWER_WAIT, by: By = None
) -> None:
    """Try an entry again, in each reader that has stopped at it."""
    act = partial(control.resume_reader, stream=stream, offset=offset, wait=wait)
    skip = f"acemq streams skip {shlex.quote(stream)} {offset}"
    note = f"If the entry fails again, the reader stops again; see `acemq overview`. To pass it: `{skip}`."
    run_act(broker, by, act, f"Resumed {stream} at offset {offset}", _not_stopped(stream, offset), note=note)


@command(
    streams,
    "skip",
    example="acemq streams skip audit 81",
    codes=ACT_CODES,
    note=NEEDS_ALL,
    without=["topology", "wide"],
)
def skip_entry(
    broker: BrokerAccess,
    stream: StreamName,
    offset: Offset,
    yes: Yes = False,
    wait: Wait = ANSWER_WAIT,
    by: By = None,
) -> None:
    """Skip an entry, in each reader that has stopped at it. Safe to repeat."""
    confirm(printable(f"Let the stopped readers of {stream} pass offset {offset} without handling it?"), yes=yes)
    act = partial(control.skip_entry, stream=stream, offset=offset, wait=wait)
    note = "The entry stays in the stream."
    run_act(broker, by, act, f"Skipped offset {offset} of {stream}", _not_stopped(stream, offset), note=note)


def _not_stopped(stream: str, offset: int) -> str:
    return (
        f"no process that has answered has a reader of {stream!r} that has stopped at offset {offset}; "
        "see `acemq overview`. Nothing was done"
    )
