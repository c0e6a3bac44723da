"""Options of several commands."""

import re
from datetime import timedelta
from typing import Annotated

import typer

from acemq.stores import MAX_ATTEMPTS


def duration(text: str | timedelta) -> timedelta:
    if isinstance(text, timedelta):  # typer passes defaults through this function, too
        return text
    found = re.fullmatch(r"(\d+(?:\.\d+)?)(ms|s|m|h|d)", text)
    if found is None:
        raise typer.BadParameter(f"invalid time {text!r}; write 30s, 10m, 2h or 1d")
    if not float(found[1]):
        raise typer.BadParameter(f"time {text!r} must be more than zero; write 30s, 10m, 2h or 1d")
    unit = {"ms": "milliseconds", "s": "seconds", "m": "minutes", "h": "hours", "d": "days"}[found[2]]
    try:
        return timedelta(**{unit: float(found[1])})
    except OverflowError:
        raise typer.BadParameter(f"time {text[:20]!r} is too long; write at most {timedelta.max.days}d") from None


Url = Annotated[
    str | None,
    typer.Option(
        "--url",
        metavar="URL",
        description="URL of the broker. Default: ACEMQ_URL, which is not shown in a list of processes.",
    ),
]
TopologyName = Annotated[
    str | None,
    typer.Option(
        "--topology",
        metavar="MODULE:NAME",
        description="Your App, your Topology, or a function that returns one. Default: ACEMQ_TOPOLOGY.",
    ),
]
_APP = typer.Option(
    "--app", metavar="MODULE:NAME", description="Your App or Jobs, instead of URLs. It is imported, but not started."
)
ProgramName = Annotated[str | None, _APP]
EachProgramName = Annotated[list[str] | None, _APP]
"""`ProgramName` as it is parsed. Of a plain option, typer would keep only the last value."""
AuditUrl = Annotated[
    str | None,
    typer.Option(
        "--jobs",
        metavar="URL",
        description="Job store that keeps the audit. Default: ACEMQ_JOBS_URL, then ACEMQ_DATABASE_URL if it has the "
        "tables.",
    ),
]
DatabaseUrl = Annotated[
    str | None,
    typer.Option(
        "--database",
        metavar="URL",
        description="URL of the database. Default: ACEMQ_DATABASE_URL, which is not shown in a list of processes.",
    ),
]
Prefix = Annotated[
    str, typer.Option("--prefix", metavar="TEXT", description="Prefix of the tables, or of the keys in Redis.")
]
Schema = Annotated[
    str | None, typer.Option("--schema", metavar="NAME", description="Schema of the tables, on PostgreSQL.")
]
Table = Annotated[
    str | None, typer.Option("--table", metavar="NAME", description="Table of the outbox. Default: acemq_outbox.")
]
Ceiling = Annotated[
    int | None,
    typer.Option(
        "--max-attempts",
        description="Failures after which a record is retired. Give the max_attempts of your DbOutboxStore. "
        f"Default: {MAX_ATTEMPTS}.",
    ),
]
By = Annotated[
    str | None,
    typer.Option(
        "--by", metavar="NAME", description="Your name in the audit. Default: ACEMQ_OPERATOR, then your login name."
    ),
]
Where = Annotated[
    list[str] | None,
    typer.Option(
        "--where",
        metavar="FILTER",
        description="FIELD=VALUE, FIELD!=VALUE or FIELD~TEXT; several must all hold. "
        "Fields: id, reference, type, correlation, attempt, replays, fault, error, how, error-type, "
        "queue, by, body, header.NAME.",
    ),
]
Timeout = Annotated[
    timedelta,
    typer.Option(
        "--timeout",
        parser=duration,
        metavar="TIME",
        show_default=False,  # typer would write "(10s)"
        description="Time limit for connecting. Default: 10s.",
    ),
]
Json = Annotated[bool, typer.Option("--json", description="Print one JSON object instead of tables.")]
Wide = Annotated[bool, typer.Option("--wide", description="Print whole lines, even if the terminal is narrower.")]
Yes = Annotated[bool, typer.Option("--yes", "-y", description="Do not ask for confirmation.")]
Names = Annotated[
    list[str] | None,
    typer.Argument(metavar="[QUEUE]...", description="Names of queues. Default: those of the topology."),
]

SOURCE_HELP = "The queue, such as orders.dlq. For an ordered queue, that name covers all partitions."
TEN_SECONDS = timedelta(seconds=10)
PREFIX = "acemq_"
OUTBOX_TABLE = "acemq_outbox"
Force = Annotated[
    bool, typer.Option("--force", description="Also replay a message whose work may be done already, or cancelled.")
]
