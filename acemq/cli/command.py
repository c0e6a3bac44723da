"""The decorator of commands: it adds the shared options, and turns errors into exit codes."""

import inspect
from collections.abc import Callable, Collection
from typing import Any

import typer

from acemq.cli.exit_codes import report_errors
from acemq.cli.options import EachProgramName, ProgramName

SHARED_OPTIONS: dict[str, Collection[str]] = {}
"""The access options that each command, such as `dlq show`, takes. A suggested next step gets only these."""
NO_AUDIT = ("jobs", "prefix", "schema")
"""Options that name the job store of the audit. A command without an audit passes them as `without`."""


def command(
    group: typer.Typer,
    name: str,
    *,
    example: str,
    codes: str = "0, 1, 2, 4",
    note: str = "",
    without: Collection[str] = (),
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Register a function whose first parameter is the access to a job store, a broker or an outbox.

    The parameters of that class become options, except those in `without`. `--help` lists them after the function's
    own, and before its keyword-only ones.
    """

    def register(function: Callable[..., None]) -> Callable[..., None]:
        first, *own = _parameters(function)
        shared = {each.name: each for each in _parameters(first.annotation) if each.name not in without}
        words = example.split()
        SHARED_OPTIONS[" ".join(words[1 : words.index(name) + 1])] = shared.keys()
        if takes_one_app := "app" in shared and shared["app"].annotation is ProgramName:
            shared["app"] = shared["app"].replace(annotation=EachProgramName)

        def run(**given: Any) -> None:
            if takes_one_app:
                given["app"] = _only_app(given["app"] or ())
            access = first.annotation(**{each: given.pop(each) for each in shared})
            with report_errors(access.output):
                function(access, **given)

        options = sorted((*own, *shared.values()), key=lambda each: each.kind)
        vars(run)["__signature__"] = inspect.Signature(options)  # typer reads the options from it
        epilog = f"Example: {example}.  Exit codes: {codes}. {note}".rstrip()
        group.command(name, description=function.__doc__, epilog=epilog)(run)
        return function

    return register


def _only_app(names: Collection[str]) -> str | None:
    if len(set(names)) > 1:
        reason = "this command works on one service; run it once for each. Only overview, explain and deck take several"
        raise typer.BadParameter(reason, param_hint="--app")
    return next(iter(names), None)


def _parameters(function: Callable[..., object]) -> Collection[inspect.Parameter]:
    return inspect.signature(function).parameters.values()  # noqa: TID251
