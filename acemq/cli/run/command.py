"""`acemq run`: runs the `App` of a program until it receives SIGTERM or Ctrl-C."""

from __future__ import annotations

import asyncio
import inspect
import logging
import socket
import sys
from collections.abc import Callable, Collection, Coroutine, Generator, Mapping, Sequence
from contextlib import contextmanager
from datetime import timedelta
from functools import partial
from types import FrameType
from typing import Annotated, Any

import typer

from acemq.app import Program, Run, program_of
from acemq.cli.exit_codes import ExitCode, StandardError, exit_on_error
from acemq.cli.logs import LogFormat, set_up_logging
from acemq.cli.options import Url, duration
from acemq.cli.programs import ImportFailed, load_app
from acemq.cli.run.arguments import parse_run_arguments
from acemq.cli.run.parent import READY, STOPPING, Parent
from acemq.cli.run.probes import Probes, RunProbes
from acemq.cli.run.signals import StopSignals
from acemq.cli.settings import broker_url
from acemq.errors import AcemqError, ConfigurationError, ConnectionFailedError
from acemq.message import current_message
from acemq.telemetry import own_traceback

log = logging.getLogger("acemq")

SECOND_SIGNAL_LIMIT = timedelta(seconds=2)
"""Time that a stop still has after a second signal."""
TURN_LIMIT = timedelta(seconds=1)
"""Time by which a stop may exceed its limit. Then the event loop must be blocked, and the process is ended."""

EPILOG = "Example: acemq run shop.app:app.  Exit codes: 0, 1, 2, 4, and 5 if the time limit has cut off work."

_DRIVERS = frozenset({"acemq", "aiormq", "aiosqlite", "asyncmy", "asyncpg", "psycopg", "sqlalchemy"})
"""Packages whose tasks are not those of handlers, even where a handler was the first to need them."""


def run_app(
    program: Annotated[str, typer.Argument(metavar="MODULE:NAME", help="Your App, such as shop.app:app.")],
    url: Url = None,
    close_timeout: Annotated[
        timedelta | None,
        typer.Option(
            parser=duration, metavar="TIME", help="Time limit for stopping, handlers included. Default: the App's, 20s."
        ),
    ] = None,
    log_format: Annotated[
        LogFormat | None, typer.Option(help="Format of the log, if the program does not set up logging. Default: text.")
    ] = None,
    health_port: Annotated[
        int | None,
        typer.Option(metavar="PORT", help="Answer health checks over HTTP: /live, /ready and /health. Default: none."),
    ] = None,
    metrics_port: Annotated[
        int | None,
        typer.Option(metavar="PORT", help="Serve metrics for Prometheus. Needs the extra metrics. Default: none."),
    ] = None,
    processes: Annotated[
        int, typer.Option(min=1, metavar="N", help="Run the App in several processes, and replace those that fail.")
    ] = 1,
    reload: Annotated[
        bool,
        typer.Option("--reload", help="For development: start again when a .py file changes. Needs the extra reload."),
    ] = False,
    socket_of_parent: Annotated[int | None, typer.Option("--parent", hidden=True)] = None,
    number: Annotated[int, typer.Option("--number", hidden=True)] = 0,
) -> None:
    """Run the App of a program until SIGTERM or Ctrl-C. Running handlers finish; a second signal leaves them 2 s."""
    signals = StopSignals()
    with exit_on_error(StandardError()):
        try:
            if reload or processes > 1:
                if sys.platform == "win32":
                    raise ConfigurationError("--processes and --reload do not work on Windows")
                if reload and processes > 1:
                    raise ConfigurationError("--reload runs one process; leave out --processes")
                set_up_logging(log_format)
                options = {"--url": url, "--close-timeout": close_timeout, "--log-format": log_format}
                supervise = _run_reloading if reload else partial(_run_processes, processes)
                code = supervise(program, options, signals, health_port, metrics_port)
            else:
                parent = None if socket_of_parent is None else Parent(socket_of_parent, signals)
                probes = RunProbes() if parent is None else parent.probes
                if health_port is not None:
                    _serve_health(health_port, probes)
                declared = _load(program, log_format, is_first=number == 0)
                if metrics_port is not None:
                    from acemq.cli.run.metrics import serve_metrics  # which needs an extra

                    with _using_port("--metrics-port", metrics_port):
                        serve_metrics(metrics_port)
                url = url or declared.url or broker_url(None, creates_tables=True)
                start = partial(declared.start, url=url, close_timeout=close_timeout)
                code = asyncio.run(_run(start, signals, probes, parent))
        except KeyboardInterrupt:  # by a signal before anything has started
            code = ExitCode.DONE
    raise typer.Exit(code)


def _run_processes(
    count: int,
    program: str,
    options: Mapping[str, object],
    signals: StopSignals,
    health_port: int | None,
    metrics_port: int | None,
) -> int:
    """Each process has a metrics port of its own, and the parent answers the health checks."""
    from acemq.cli.run.processes import Processes  # which a single process does not need

    ports = [None if metrics_port is None else metrics_port + number for number in range(count)]
    own = [{"--metrics-port": port, "--number": number} for number, port in enumerate(ports)]
    processes = Processes([_words(program, {**options, **each}) for each in own])
    if health_port is not None:
        _serve_health(health_port, processes)
    for port in ports:
        if port is not None:
            with _using_port("--metrics-port", port), socket.socket() as free:
                free.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                free.bind(("", port))  # before any of them consumes
    return asyncio.run(processes.run(signals))


def _run_reloading(
    program: str,
    options: Mapping[str, object],
    signals: StopSignals,
    health_port: int | None,
    metrics_port: int | None,
) -> int:
    from acemq.cli.run.reload import Reloader  # which a single process does not need

    ports = {"--health-port": health_port, "--metrics-port": metrics_port}
    return asyncio.run(Reloader(_words(program, {**options, **ports})).run(signals))


def _words(program: str, options: Mapping[str, object]) -> Sequence[str]:
    """The command line of a process, without those options that are `None`."""
    given = {name: value for name, value in options.items() if value is not None}
    texts = {
        name: f"{value.total_seconds():f}s" if isinstance(value, timedelta) else value for name, value in given.items()
    }
    return [*(f"{name}={text}" for name, text in texts.items()), "--", program]


def _load(program: str, log_format: LogFormat | None, *, is_first: bool) -> Program:
    try:
        app = load_app(program)
    except ImportFailed as failure:
        set_up_logging(log_format)
        error = failure.error
        log.critical("%s", failure, exc_info=(type(error), error, own_traceback(error)))
        raise typer.Exit(ExitCode.ATTENTION) from None
    declared = program_of(app)
    if declared.is_empty:
        raise ConfigurationError(
            f"the App {program} has no handlers and no services. Import the modules that define them in "
            f"{program.partition(':')[0]}"
        )
    set_up_logging(log_format, is_first=is_first)
    return declared


def _serve_health(port: int, probes: Probes) -> None:
    from acemq.cli.run.health import HealthServer  # which needs HTTP

    with _using_port("--health-port", port):
        HealthServer(port, probes)


@contextmanager
def _using_port(option: str, port: int) -> Generator[None]:
    if not 1 <= port <= 65_535:
        raise ConfigurationError(f"{option}={port} must lie between 1 and 65535")
    try:
        yield
    except OSError as error:
        raise AcemqError(f"{option}={port} cannot be used: {error.strerror or error}") from error


async def _run(start: Callable[[], Run], signals: StopSignals, probes: RunProbes, parent: Parent | None) -> ExitCode:
    run = start()
    run.is_alone = True
    probes.watch(run)
    run.left_running = HandlerTasks(asyncio.get_running_loop()).running
    loop = asyncio.get_running_loop()

    def stop() -> None:
        if parent is not None:
            parent.tell(STOPPING)
        if signals.count > 1:
            run.within(SECOND_SIGNAL_LIMIT)
        run.stop()
        signals.forced_end.within(run.time_left + TURN_LIMIT)

    def told_to_stop() -> None:
        limit = SECOND_SIGNAL_LIMIT if signals.count > 1 else run.time_left
        signals.forced_end.within(limit + TURN_LIMIT)  # a blocked event loop never calls `stop`
        loop.call_soon_threadsafe(stop)

    signals.react_by(told_to_stop)
    try:
        if parent is not None:
            await run.started()
            if not run.task.done():
                parent.tell(READY)
        drained = await run.ended()
        code = ExitCode.DONE if drained.finished else ExitCode.PARTLY
    except Exception as error:
        is_away = isinstance(error, ConnectionFailedError) and not run.failed_in_program
        code = ExitCode.UNREACHABLE if is_away else ExitCode.ATTENTION
    signals.react_by(lambda: signals.forced_end.within(SECOND_SIGNAL_LIMIT, code, has_run=True))
    signals.forced_end.within(run.time_left, code, has_run=True)
    return code


def run_plainly(words: Sequence[str]) -> None:
    """Run the command and end the process, or return if typer has to read the words."""
    arguments = parse_run_arguments(words)
    if arguments is not None:
        try:
            run_app(**arguments)
        except typer.Exit as ended:
            sys.exit(ended.exit_code)


run = typer.Typer(rich_markup_mode=None, pretty_exceptions_enable=False, add_completion=False)
run.command(epilog=EPILOG, context_settings={"help_option_names": ["-h", "--help"]})(run_app)


class HandlerTasks:
    """Tasks that handlers start. It keeps them, as an event loop does not, so that none disappears before its end."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._tasks: set[asyncio.Future[Any]] = set()
        self._make: Any = loop.get_task_factory() or _make_task
        loop.set_task_factory(self._create)

    def running(self) -> Collection[asyncio.Task[Any]]:
        return [task for task in self._tasks if isinstance(task, asyncio.Task)]

    def _create(self, loop: asyncio.AbstractEventLoop, work: Any, /, **options: Any) -> asyncio.Future[Any]:
        task: asyncio.Future[Any] = self._make(loop, work, **options)
        is_in_handler = current_message() is not None or (self._tasks and asyncio.current_task(loop) in self._tasks)
        if is_in_handler and _is_of_program(work, inspect.currentframe()):
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)
        return task


def _make_task(loop: asyncio.AbstractEventLoop, work: Coroutine[Any, Any, Any], **options: Any) -> asyncio.Task[Any]:
    return asyncio.Task(work, loop=loop, **options)


def _is_of_program(work: Any, factory: FrameType | None) -> bool:
    """Whether the program has written this coroutine, or starts it itself, as in `create_task(mq.send(…))`."""
    caller = factory and factory.f_back
    while caller is not None and _package_of(caller) == "asyncio":
        caller = caller.f_back
    return not {_package_of(getattr(work, "cr_frame", None)), _package_of(caller)} <= _DRIVERS


def _package_of(frame: FrameType | None) -> str:
    return "" if frame is None else str(frame.f_globals.get("__name__")).partition(".")[0]
