"""The decorator of commands: it adds the shared options, and turns errors into exit codes."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Collection, Iterable
from typing import Any

import typer

from acemq.cli.exit_codes import report_errors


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
    own, and before its keyword-only ones. A parameter named `auditor` is expanded in the same way, at its place.
    """

    def register(function: Callable[..., None]) -> Callable[..., None]:
        first, *own = _parameters(function)
        shared = [each for each in _parameters(first.annotation) if each.name not in without]
        groups = {each.name: _parameters(each.annotation) for each in own if each.name == "auditor"}

        def run(**given: Any) -> None:
            def made(kind: Any, parameters: Iterable[inspect.Parameter]) -> Any:
                return kind(**{each.name: given[each.name] for each in parameters})

            access = made(first.annotation, shared)
            with report_errors(access.output):
                values = {
                    each.name: made(each.annotation, groups[each.name]) if each.name in groups else given[each.name]
                    for each in own
                }
                function(access, **values)

        expanded = [option for each in own for option in groups.get(each.name, (each,))]
        # An option of both, such as `--schema`, is listed once.
        options = sorted({each.name: each for each in (*expanded, *shared)}.values(), key=lambda each: each.kind)
        vars(run)["__signature__"] = inspect.Signature(options)  # typer reads the options from it
        epilog = f"Example: {example}.  Exit codes: {codes}. {note}".rstrip()
        group.command(name, help=function.__doc__, epilog=epilog)(run)
        return function

    return register


def _parameters(function: Callable[..., object]) -> Collection[inspect.Parameter]:
    return inspect.signature(function, eval_str=True).parameters.values()  # noqa: TID251
