"""Reads the words of `acemq run` without typer, whose pydantic takes a third of the time until a worker is ready."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

import typer

from acemq.cli.logs import LogFormat
from acemq.cli.options import duration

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
    """The arguments of `run_app`. `None`: typer should read these words, and say what is wrong or print the help."""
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
                given[_ARGUMENTS.get(name, name[2:].replace("-", "_"))] = READERS[name](
                    value if equals else rest.pop(0)
                )
            except (ValueError, typer.BadParameter):
                return None
        elif word.startswith("-"):
            return None
        else:
            programs.append(word)
    if len(programs) != 1 or given.get("processes", 1) < 1:
        return None
    return {"program": programs[0], **given}


_ARGUMENTS = {"--parent": "socket_of_parent"}
