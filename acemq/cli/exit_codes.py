"""Exit codes, and how errors become them: a command never ends with a traceback."""

import io
import logging
import os
import signal
import sys
from collections.abc import Generator
from contextlib import contextmanager
from enum import IntEnum
from types import FrameType
from typing import Protocol

import typer

from acemq._util.urls import without_secrets
from acemq.cli.logs import PrintableFormatter, printable
from acemq.errors import (
    AcemqError,
    ConfigurationError,
    ConnectionFailedError,
    DriftError,
    ReplayError,
    ScheduleBusyError,
    UnknownScheduleError,
)


class ExitCode(IntEnum):
    """Exit code of a command."""

    DONE = 0
    """Done, or there was nothing to do."""
    ATTENTION = 1
    """An operator should look: the broker is not healthy, differs from the topology, or a check failed."""
    USAGE = 2
    """Wrong usage: an unknown command, option, queue, record or filter. Nothing was done."""
    REFUSED = 3
    """Refused: not confirmed, a schedule is busy, or the broker differs from the topology. Nothing was done."""
    UNREACHABLE = 4
    """The broker or the database does not answer, or refuses the credentials."""
    PARTLY = 5
    """Partly done: interrupted, stopped by a failure, or held up by its filters. The output says how far."""
    INTERRUPTED = 130
    """Interrupted before anything was done."""
    CLOSED = 141
    """The reader of the output, such as `head`, has closed it. The work of the command was done before."""


class ErrorOutput(Protocol):
    """The output to which a command writes the error that ends it."""

    def error(self, kind: str, message: str, **more: object) -> None: ...


class StandardError:
    """Standard error, for a command without other output."""

    def error(self, kind: str, message: str, **more: object) -> None:
        print(printable(message), file=sys.stderr, flush=True)


class NotConfirmed(Exception):
    """The operator did not confirm."""


class PartlyDone(Exception):
    """A part of the work is done. The text says which part and why it stopped; `facts` say it in JSON."""

    def __init__(self, kind: str, text: str, **facts: object) -> None:
        self.kind = kind
        self.facts = facts
        super().__init__(text)


def prepare_process() -> None:
    """Prepare the process of the command: SIGTERM acts as Ctrl-C, and every character can be written."""
    signal.signal(signal.SIGTERM, _interrupt)
    if sys.platform != "win32" and signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        # A script has started it in the background. Ctrl-C stays off; its handler is there for SIGTERM.
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
        signal.signal(signal.SIGINT, signal.default_int_handler)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="backslashreplace")


def _interrupt(number: int, frame: FrameType | None) -> None:
    # While an event loop runs, this handler is asyncio's, which lets the work clean up.
    by_ctrl_c = signal.getsignal(signal.SIGINT)
    if callable(by_ctrl_c):
        by_ctrl_c(number, frame)


def log_errors_only() -> None:
    """Log errors only. Warnings of a reconnecting library belong in the log of a service, not between tables."""
    to_error = logging.StreamHandler()
    to_error.setFormatter(PrintableFormatter("%(message)s"))
    logging.basicConfig(level=logging.ERROR, handlers=[to_error])


@contextmanager
def report_errors(output: ErrorOutput) -> Generator[None]:
    """Turn an error into one sentence, or one JSON object, on standard error, and into an exit code."""
    log_errors_only()
    try:
        with exit_on_error(output):
            yield
    except BrokenPipeError:
        _discard_unwritten()
        raise typer.Exit(ExitCode.CLOSED) from None


def _discard_unwritten() -> None:
    """Drop output that a closed stream has not taken. Python would write it again at its end, and print an error."""
    for stream in (sys.stdout, sys.stderr):
        try:
            stream.flush()
        except BrokenPipeError:
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())


@contextmanager
def exit_on_error(output: ErrorOutput) -> Generator[None]:
    """Turn an error into one sentence on standard error and an exit code, and leave logging as it is."""
    try:
        yield
    except NotConfirmed as refusal:
        output.error("NotConfirmed", str(refusal))
        raise typer.Exit(ExitCode.REFUSED) from None
    except PartlyDone as partly:
        output.error(partly.kind, str(partly), **partly.facts)
        raise typer.Exit(ExitCode.PARTLY) from None
    except AcemqError as error:
        output.error(type(error).__name__, without_secrets(str(error)))
        raise typer.Exit(exit_code_of(error)) from None
    except KeyboardInterrupt:
        output.error("Interrupted", "interrupted; nothing was done")
        raise typer.Exit(ExitCode.INTERRUPTED) from None


def exit_code_of(error: AcemqError) -> ExitCode:
    match error:
        case ReplayError():
            return ExitCode.PARTLY
        case DriftError() | ScheduleBusyError():
            return ExitCode.REFUSED
        case ConfigurationError() | UnknownScheduleError():
            return ExitCode.USAGE
        case ConnectionFailedError():
            return ExitCode.UNREACHABLE
        case _:
            return ExitCode.ATTENTION


def confirm(question: str, *, yes: bool, instead: str = "--yes") -> None:
    """Ask the operator at a terminal. Elsewhere raise `NotConfirmed`, unless `--yes` is given."""
    if yes:
        return
    if not sys.stdin.isatty():
        raise NotConfirmed(f"{question} There is no terminal to ask at; add {instead}. Nothing was done")
    try:
        answer = typer.confirm(question, err=True)
    except typer.Abort:
        raise KeyboardInterrupt from None
    if not answer:
        raise NotConfirmed("Not confirmed, nothing was done")
