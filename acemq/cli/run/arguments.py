"""Options of the commands that run a worker."""

import math
import re
from datetime import timedelta
from typing import Annotated, Any

import typer

from acemq.cli.logs import LogFormat
from acemq.cli.options import duration

_SIZE = re.compile(r"(\d{1,15}(?:\.\d+)?) ?([kmgt])(i?b?)", re.IGNORECASE)


def size(text: str) -> int:
    """Read bytes. `512MB` counts in thousands; `512MiB`, `512Mi` and Docker's `512m` count in 1,024s."""
    found = _SIZE.fullmatch(text)
    if found is None or not float(found[1]):
        raise typer.BadParameter(f"invalid size {text[:20]!r}; write 512MB, 1.5GiB or 512m")
    base: int = 1000 if found[3].lower() == "b" else 1024
    return math.ceil(float(found[1]) * math.pow(base, "kmgt".index(found[2].lower()) + 1))


def _seconds_or_duration(text: str) -> timedelta:
    """Other options need a unit: `--older-than 30` may mean days."""
    return duration(f"{text}s" if text[-1:].isdigit() else text)


def _time(help: str) -> Any:
    return typer.Option(parser=_seconds_or_duration, metavar="TIME", description=help)


CloseTimeout = Annotated[
    timedelta | None, _time("Time limit for stopping, handlers included. Default: the App's, 20s.")
]
Drain = Annotated[timedelta | None, _time("Time limit for stopping, handlers included. Default: 20s.")]
KillAfter = Annotated[
    timedelta | None,
    _time("Time from SIGTERM until your system kills the process. The start fails if the drain needs longer."),
]
Format = Annotated[
    LogFormat | None,
    typer.Option(description="Format of the log, if the program does not set up logging. Default: text."),
]
HealthPort = Annotated[
    int | None,
    typer.Option(
        metavar="PORT", description="Answer health checks over HTTP: /live, /ready and /health. Default: none."
    ),
]
MetricsPort = Annotated[
    int | None,
    typer.Option(metavar="PORT", description="Serve metrics for Prometheus. Needs the extra metrics. Default: none."),
]
Host = Annotated[
    str | None,
    typer.Option(
        metavar="ADDRESS", description="Address of the ports for health and metrics, such as 127.0.0.1. Default: all."
    ),
]
ProcessCount = Annotated[
    int, typer.Option(metavar="N", description="Run several processes, and replace those that fail.", ge=1)
]
MaxJobs = Annotated[
    int | None,
    typer.Option(metavar="N", description="Replace a process after this many jobs and messages. Default: never.", ge=1),
]
MaxMemory = Annotated[
    int | None,
    typer.Option(
        parser=size,
        metavar="SIZE",
        description="Replace a process that uses more memory, such as 512MB. Default: never.",
    ),
]
Reload = Annotated[
    bool,
    typer.Option(
        "--reload", description="For development: start again when a .py file changes. Needs the extra reload."
    ),
]
ParentSocket = Annotated[int | None, typer.Option("--parent", hidden=True)]
ProcessNumber = Annotated[int, typer.Option("--number", hidden=True)]
