"""Options of the commands that run a worker, and a fast reader for the words of `acemq run`."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from typing import Annotated, Any

import typer

from acemq.cli.logs import LogFormat
from acemq.cli.options import duration


def _time(help: str) -> Any:
    return typer.Option(parser=duration, metavar="TIME", help=help)


CloseTimeout = Annotated[
    timedelta | None, _time("Time limit for stopping, handlers included. Default: the App's, 20s.")
]
Drain = Annotated[timedelta | None, _time("Time limit for stopping, handlers included. Default: 20s.")]
KillAfter = Annotated[
    timedelta | None,
    _time("When the system kills the process after SIGTERM. Refuses to start if that would cut off work."),
]
Format = Annotated[
    LogFormat | None, typer.Option(help="Format of the log, if the program does not set up logging. Default: text.")
]
HealthPort = Annotated[
    int | None,
    typer.Option(metavar="PORT", help="Answer health checks over HTTP: /live, /ready and /health. Default: none."),
]
MetricsPort = Annotated[
    int | None,
    typer.Option(metavar="PORT", help="Serve metrics for Prometheus. Needs the extra metrics. Default: none."),
]
ProcessCount = Annotated[
    int, typer.Option(min=1, metavar="N", help="Run several processes, and replace those that fail.")
]
Reload = Annotated[
    bool, typer.Option("--reload", help="For development: start again when a .py file changes. Needs the extra reload.")
]
ParentSocket = Annotated[int | None, typer.Option("--parent", hidden=True)]
ProcessNumber = Annotated[int, typer.Option("--number", hidden=True)]

READERS: Mapping[str, Callable[[str], Any]] = {
    "--url": str,
    "--close-timeout": duration,
    "--log-format": LogFormat,
    "--health-port": int,
    "--metrics-port": int,
    "--processes": int,
    "--parent": int,
    "--number": int,
}


def parse_run_arguments(words: Sequence[str]) -> dict[str, Any] | None:
    """The arguments of `run_app`. `None`: typer should read these words, and say what is wrong or print the help.

    Typer's pydantic takes a third of the time until a worker is ready.
    """
    given: dict[str, Any] = {}
    rest, programs = list(words), list[str]()
    while rest:
        word = rest.pop(0)
        name, equals, value = word.partition("=")
        if word == "--":
            programs += rest
            break
        if word == "--reload":
            given["reload"] = True
        elif name in READERS and (equals or rest):
            try:
                given[name[2:].replace("-", "_")] = READERS[name](value if equals else rest.pop(0))
            except (ValueError, typer.BadParameter):
                return None
        elif word.startswith("-"):
            return None
        else:
            programs.append(word)
    if len(programs) != 1 or given.get("processes", 1) < 1:
        return None
    return {"program": programs[0], **given}
