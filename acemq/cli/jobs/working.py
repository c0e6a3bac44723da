"""`acemq jobs work`: a worker for the jobs of a program."""

from __future__ import annotations

import asyncio
import logging
from datetime import timedelta
from typing import Annotated

import typer

from acemq.cli.exit_codes import ExitCode, StandardError, exit_on_error
from acemq.cli.logs import LogFormat, set_up_logging
from acemq.cli.options import duration
from acemq.cli.programs import ImportFailed, load_object
from acemq.cli.run.forced_end import ForcedEnd
from acemq.errors import ConfigurationError, ConnectionFailedError, StoreUnavailableError
from acemq.jobs import Jobs, WorkerOptions
from acemq.jobs.worker.options import WorkerSettings
from acemq.telemetry import own_traceback

log = logging.getLogger("acemq")

commands = typer.Typer()

EXIT_LIMIT = timedelta(seconds=2)
"""For the end of the program, after a drain that has left handlers running."""


@commands.command("work", epilog="Example: acemq jobs work shop.jobs:jobs reports.  Exit codes: 0, 1, 2, 4, 5.")
def work(
    program: Annotated[str, typer.Argument(metavar="MODULE:NAME", help="Your Jobs, such as shop.jobs:jobs.")],
    queues: Annotated[list[str], typer.Argument(metavar="QUEUE...", help="Names of queues, such as default.")],
    concurrency: Annotated[int, typer.Option(min=1, metavar="N", help="Jobs that run at once.")] = 10,
    drain: Annotated[
        timedelta | None,
        typer.Option(parser=duration, metavar="TIME", help="Time limit for stopping, handlers included. Default: 20s."),
    ] = None,
    kill_after: Annotated[
        timedelta | None,
        typer.Option(
            parser=duration,
            metavar="TIME",
            help="When the system kills the process after SIGTERM. Refuses to start if that would cut off work.",
        ),
    ] = None,
    until_idle: Annotated[
        bool, typer.Option("--until-idle", help="End when no job runs and none can start now.")
    ] = False,
    volatile: Annotated[
        bool, typer.Option("--volatile", help="Accept a store that loses its jobs when this process ends.")
    ] = False,
    log_format: Annotated[
        LogFormat | None, typer.Option(help="Format of the log, if the program does not set up logging. Default: text.")
    ] = None,
) -> None:
    """Run jobs until SIGTERM or Ctrl-C. Running jobs finish; a second signal leaves them 2 s."""
    with exit_on_error(StandardError()):
        found = _load(program, log_format)
        if not (volatile or found.store.capabilities.durable):
            raise ConfigurationError(
                f"the job store {found.store.name} loses its jobs when this process ends, and no other process can "
                "enqueue into it. Use a DbJobStore, or give --volatile"
            )
        options: WorkerOptions = {"concurrency": concurrency, "until_idle": until_idle}
        if drain is not None:
            options |= {"drain": drain, "stop_grace": min(WorkerSettings().stop_grace, drain / 4)}

        async def run() -> ExitCode:
            drained = await found.run(*queues, kill_after=kill_after, **options)
            code = ExitCode.DONE if drained.is_clean else ExitCode.PARTLY
            # Python would wait for a handler that ignores its cancellation, and for the threads of `to_thread`.
            ForcedEnd().within(EXIT_LIMIT if drained.abandoned else drain or WorkerSettings().drain, code, has_run=True)
            return code

        try:
            raise typer.Exit(asyncio.run(run()))
        except StoreUnavailableError as error:
            raise ConnectionFailedError(str(error)) from error


def _load(program: str, log_format: LogFormat | None) -> Jobs:
    try:
        found = load_object(program, Jobs)
    except ImportFailed as failure:
        set_up_logging(log_format)
        error = failure.error
        log.critical("%s", failure, exc_info=(type(error), error, own_traceback(error)))
        raise typer.Exit(ExitCode.ATTENTION) from None
    set_up_logging(log_format)
    return found
