"""`acemq jobs work`: runs an `App` that has only a worker for the jobs of a program."""

from collections.abc import Callable
from typing import Annotated

import typer

from acemq._drivers import django
from acemq.cli.run import arguments
from acemq.cli.run.launcher import Launcher
from acemq.errors import ConfigurationError
lazy from acemq.app import App, Run, program_of
lazy from acemq.app.no_broker import NO_BROKER_URL
lazy from acemq.jobs import Jobs
lazy from acemq.jobs.jobs import runtime_of
lazy from acemq.jobs.worker.options import WorkerSettings
lazy from acemq.jobs.worker.worker import check_kill_after

commands = typer.Typer()


@commands.command("work", epilog="Example: acemq jobs work shop.jobs:jobs reports.  Exit codes: 0, 1, 2, 4, 5.")
def work(
    program: Annotated[str, typer.Argument(metavar="MODULE:NAME", description="Your Jobs, such as shop.jobs:jobs.")],
    queues: Annotated[list[str], typer.Argument(metavar="QUEUE...", description="Names of queues, such as default.")],
    concurrency: Annotated[
        int, typer.Option(metavar="N", description="Jobs that run at once in a process.", ge=1)
    ] = 10,
    drain: arguments.Drain = None,
    kill_after: arguments.KillAfter = None,
    until_idle: Annotated[
        bool, typer.Option("--until-idle", description="End when no job runs and none can start now.")
    ] = False,
    volatile: Annotated[
        bool, typer.Option("--volatile", description="Accept a store that loses its jobs when this process ends.")
    ] = False,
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
    """Run jobs until SIGTERM or Ctrl-C. Running jobs finish; a second signal cancels them."""

    def prepare(jobs: Jobs) -> Callable[[], Run]:
        if not (volatile or jobs.store.capabilities.durable):
            raise ConfigurationError(
                f"the job store {jobs.store.name} loses its jobs when this process ends, and no other process can "
                "enqueue into it. Use a DbJobStore, or give --volatile"
            )
        check_django_pools(jobs, concurrency)
        limit = drain or WorkerSettings().drain
        grace = min(WorkerSettings().stop_grace, limit / 4)
        app = App(NO_BROKER_URL, close_timeout=limit)
        app.work(jobs, *queues, concurrency=concurrency, until_idle=until_idle, drain=limit, stop_grace=grace)
        check_kill_after(kill_after, limit)
        return program_of(app).start

    launcher = Launcher(
        log_format, health_port, metrics_port, processes, reload, parent, number, max_jobs, max_memory, host
    )
    launcher.run(program, Jobs, prepare)


def check_django_pools(jobs: Jobs, concurrency: int) -> None:
    tasks = runtime_of(jobs).tasks.values()
    has_threads = any(not (task.is_async or task.defaults.process) for task in tasks)
    django.check_pools(concurrency if has_threads else 0, has_async_tasks=any(task.is_async for task in tasks))
