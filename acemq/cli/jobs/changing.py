"""Commands that make or change one job: `enqueue`, `edit` and `signal`."""

from datetime import timedelta
from typing import Annotated

import msgspec
import typer

from acemq.cli.command import command
from acemq.cli.jobs.access import By, JobId, StoreAccess, operator
from acemq.cli.options import duration
from acemq.errors import ConfigurationError, ConnectionFailedError, UnknownTaskError
lazy from acemq.jobs.values import JobState
lazy from acemq.ops.base.typed_numbers import decode_typed
lazy from acemq.ops.jobs import jobs as ops

commands = typer.Typer()

Assignments = Annotated[
    list[str] | None,
    typer.Option("--set", metavar="NAME=VALUE", description="Value of an argument: JSON, or plain text. Repeatable."),
]
NewPriority = Annotated[int | None, typer.Option("--priority", metavar="N", description="Priority, from -100 to 100.")]
Delay = Annotated[
    timedelta | None, typer.Option("--delay", parser=duration, metavar="TIME", description="Time until the job is due.")
]


@command(commands, "enqueue", example="acemq jobs enqueue reports.monthly.v1 --app shop.jobs:jobs --set month=2026-07")
def enqueue_job(
    store: StoreAccess,
    task: Annotated[str, typer.Argument(metavar="TASK", description="Name of a task.")],
    assignments: Assignments = None,
    queue: Annotated[str | None, typer.Option(metavar="NAME", description="Queue instead of that of the task.")] = None,
    priority: NewPriority = None,
    delay: Delay = None,
    group: Annotated[
        str | None, typer.Option(metavar="NAME", description="Group of the job, such as a tenant.")
    ] = None,
    by: By = None,
) -> None:
    """Enqueue a job. Its arguments are checked against the task, so it needs --app."""
    arguments = dict(map(_assignment, assignments or ()))
    actor = operator(by)
    try:
        job = store.run(
            lambda jobs: ops.enqueue(
                jobs, task, arguments, by=actor, queue=queue, priority=priority, delay=delay, group=group
            )
        )
    except ConnectionFailedError as error:
        text = f"{error}; the job may be stored: look at `acemq jobs ls` before you repeat this"
        raise ConnectionFailedError(text) from error
    store.acted(f"Job {job.id} is enqueued in {job.queue}.", id=job.id, queue=job.queue)


@command(commands, "edit", example="acemq jobs edit ID --app shop.jobs:jobs --set month=2026-07")
def edit_job(
    store: StoreAccess,
    id: JobId,
    assignments: Assignments = None,
    unset: Annotated[
        list[str] | None, typer.Option(metavar="NAME", description="Argument to remove. Repeatable.")
    ] = None,
    priority: NewPriority = None,
    delay: Delay = None,
    now: Annotated[bool, typer.Option("--now", description="Make a pending job due at once.")] = False,
    by: By = None,
) -> None:
    """Change a job that waits or is dead. New arguments are checked against the task, so they need --app."""
    changes = dict(map(_assignment, assignments or ()))
    actor = operator(by)
    if now and delay is not None:
        raise ConfigurationError("--now and --delay exclude each other; give one of them")
    delay = timedelta() if now else delay
    if not (changes or unset) and delay is None and priority is None:
        raise ConfigurationError("this edit changes nothing; give --set, --unset, --priority, --delay or --now")
    try:
        job = store.run(
            lambda jobs: ops.edit(
                jobs, id, by=actor, changes=changes, unset=unset or (), priority=priority, delay=delay
            )
        )
    except UnknownTaskError as error:
        text = "the arguments cannot be checked without the task of this job; name its Jobs with --app MODULE:NAME"
        raise ConfigurationError(text) from error
    then = f" To run it: acemq jobs requeue {id}" if job.state is JobState.DEAD else ""
    store.acted(f"The job is edited.{then}", revision=job.revision)


@command(commands, "signal", example="""acemq jobs signal ID approval '{"is_granted": true}'""")
def signal_job(
    store: StoreAccess,
    id: Annotated[str, typer.Argument(metavar="ID", description="Id of the job, or with --task, its dedupe key.")],
    name: Annotated[
        str, typer.Argument(metavar="NAME", description="Name of the signal, which `acemq jobs show` prints.")
    ],
    value: Annotated[
        str | None, typer.Argument(metavar="[JSON]", description="Value of the signal. Default: null.")
    ] = None,
    signal_id: Annotated[
        str | None, typer.Option("--id", description="Tells it from an earlier signal with the same value.")
    ] = None,
    task: Annotated[
        str | None, typer.Option(metavar="NAME", description="Find the job of this task by its key. Needs --id.")
    ] = None,
    by: By = None,
) -> None:
    """Send a signal to a job that waits for it, or will. It ends with 1 if the job or the wait has ended."""
    if task is not None and signal_id is None:
        raise ConfigurationError("a signal by key needs --id, so that a repeat counts once; give a ticket's number")
    job_id = id if task is None else store.run(lambda jobs: ops.receiver_by_key(jobs, task, id, name))
    is_first, text = store.run(lambda jobs: ops.signal(jobs, job_id, name, value, by=operator(by), id=signal_id))
    store.acted(text, int(is_first))


def _assignment(text: str) -> tuple[str, object]:
    name, equals, value = text.partition("=")
    if not (name and equals):
        raise ConfigurationError("--set must be NAME=VALUE, for example --set month=2026-07")
    try:
        return name, decode_typed(value)
    except msgspec.DecodeError, UnicodeError, RecursionError:
        return name, value
