"""Commands that change jobs by their ids: `cancel`, `edit`, `requeue` and `purge`."""

from __future__ import annotations

from datetime import timedelta
from typing import Annotated

import msgspec
import typer

from acemq.cli.command import command
from acemq.cli.exit_codes import ExitCode, confirm
from acemq.cli.jobs.access import By, JobId, Note, StoreAccess, operator
from acemq.cli.options import Yes, duration
from acemq.cli.output import counted
from acemq.errors import ConfigurationError, UnknownTaskError
from acemq.ops import jobs as ops
from acemq.stores.job_values import Acted, CancelResult, JobState

commands = typer.Typer()

JobIds = Annotated[list[str], typer.Argument(metavar="ID...", help="Ids of dead jobs, at most 1,000.")]
NewPriority = Annotated[int | None, typer.Option("--priority", metavar="N", help="New priority, from -100 to 100.")]
Delay = Annotated[
    timedelta | None, typer.Option("--delay", parser=duration, metavar="TIME", help="Time until the job is due.")
]


@command(commands, "cancel", example="acemq jobs cancel ID --note 'wrong month'", codes="0, 1, 2, 3, 4")
def cancel_job(store: StoreAccess, id: JobId, note: Note = "", by: By = None) -> None:
    """Cancel a job. A running one is asked to stop, wherever it runs."""
    match result := store.run(lambda jobs: ops.cancel(jobs, id, by=operator(by), note=note)):
        case CancelResult.DONE:
            store.acted("The job is cancelled.", result=result)
        case CancelResult.REQUESTED:
            store.acted("The job runs; its worker was asked to stop it.", result=result)
        case _:
            store.acted("The job had ended before.", 0, {"ended": 1}, result=result)
            raise typer.Exit(ExitCode.REFUSED)


@command(commands, "edit", example="acemq jobs edit ID --app shop.jobs:jobs --set month=2026-07")
def edit_job(
    store: StoreAccess,
    id: JobId,
    assignments: Annotated[
        list[str] | None,
        typer.Option("--set", metavar="NAME=VALUE", help="New value of an argument: JSON, or else text. Repeatable."),
    ] = None,
    unset: Annotated[list[str] | None, typer.Option(metavar="NAME", help="Argument to remove. Repeatable.")] = None,
    priority: NewPriority = None,
    delay: Delay = None,
    by: By = None,
) -> None:
    """Change a job that waits or is dead. New arguments are checked against the task, so they need --app."""
    changes, actor = dict(map(_assignment, assignments or ())), operator(by)
    if not (changes or unset or delay) and priority is None:
        raise ConfigurationError("this edit changes nothing; give --set, --unset, --priority or --delay")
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


def _assignment(text: str) -> tuple[str, object]:
    name, equals, value = text.partition("=")
    if not (name and equals):
        raise ConfigurationError("--set must be NAME=VALUE, for example --set month=2026-07")
    try:
        return name, msgspec.json.decode(value)
    except (msgspec.DecodeError, UnicodeError, RecursionError):
        return name, value


@command(commands, "requeue", example="acemq jobs requeue ID --delay 10m", codes="0, 1, 2, 3, 4, 5")
def requeue_jobs(
    store: StoreAccess,
    ids: JobIds,
    inspected: Annotated[
        bool, typer.Option("--inspected", help="You have checked the effects of work that may be half done.")
    ] = False,
    delay: Delay = None,
    priority: NewPriority = None,
    by: By = None,
) -> None:
    """Let dead jobs run again, with all their attempts."""
    acted = store.run(
        lambda jobs: jobs.dead.requeue_many(ids, by=operator(by), inspected=inspected, delay=delay, priority=priority)
    )
    _report(store, acted, "requeued")


@command(commands, "purge", example="acemq jobs purge ID --yes", codes="0, 1, 2, 3, 4, 5")
def purge_jobs(store: StoreAccess, ids: JobIds, yes: Yes = False, by: By = None) -> None:
    """Delete dead jobs, with their history."""
    confirm(f"Delete {counted(len(ids), 'dead job')} for good?", yes=yes)
    _report(store, store.run(lambda jobs: jobs.dead.purge(ids, by=operator(by))), "deleted")


def _report(store: StoreAccess, acted: Acted, verb: str) -> None:
    store.acted(f"{counted(acted.affected, 'job')} {verb}.", acted.affected, acted.skipped, sample=acted.sample)
    for reason, count in acted.skipped.items():
        store.output.line(f"{count:,} skipped: {ops.SKIP_REASONS.get(reason, reason)}.")
    if acted.skipped:
        raise typer.Exit(ExitCode.PARTLY if acted.affected else ExitCode.REFUSED)
