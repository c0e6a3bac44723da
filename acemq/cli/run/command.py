"""`acemq run`: runs the `App` of a program until it receives SIGTERM or Ctrl-C."""

from collections.abc import Callable
from functools import partial
from typing import Annotated

import typer

from acemq.cli.options import Url
from acemq.cli.run import arguments
from acemq.cli.run.launcher import Launcher
from acemq.cli.settings import broker_url, named_broker_url
from acemq.errors import ConfigurationError
lazy from acemq.app import App, Run, program_of

EPILOG = "Example: acemq run shop.app:app.  Exit codes: 0, 1, 2, 4, and 5 if the time limit has cut off work."


def run_app(
    program: Annotated[
        str, typer.Argument(metavar="MODULE:NAME", description="Your App or its factory, such as shop.app:app.")
    ],
    url: Url = None,
    close_timeout: arguments.CloseTimeout = None,
    log_format: arguments.Format = None,
    health_port: arguments.HealthPort = None,
    metrics_port: arguments.MetricsPort = None,
    host: arguments.Host = None,
    processes: arguments.ProcessCount = 1,
    reload: arguments.Reload = False,
    parent: arguments.ParentSocket = None,
    number: arguments.ProcessNumber = 0,
    max_jobs: arguments.MaxJobs = None,
    max_memory: arguments.MaxMemory = None,
) -> None:
    """Run the App of a program until SIGTERM or Ctrl-C. Running handlers finish; a second signal leaves them 2 s."""

    def prepare(app: App) -> Callable[[], Run]:
        declared = program_of(app)
        if declared.is_empty:
            raise ConfigurationError(
                f"the App {program} has no handlers and no background tasks. Import the modules that define them in "
                f"{program.partition(':')[0]}"
            )
        declared.imported_as = program
        given = url or declared.url
        found = broker_url(given, creates_tables=True) if declared.needs_broker else given or named_broker_url()
        return partial(declared.start, url=found, close_timeout=close_timeout)

    launcher = Launcher(
        log_format, health_port, metrics_port, processes, reload, parent, number, max_jobs, max_memory, host
    )
    launcher.run(program, App, prepare)
