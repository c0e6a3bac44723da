"""Commands that change jobs by their ids or by a filter: `cancel`, `requeue` and `purge`."""

from collections import Counter
from collections.abc import Awaitable, Callable
from datetime import timedelta
from functools import partial
from typing import Annotated

import typer

from acemq.cli import bulk
from acemq.cli.bulk import DryRun
from acemq.cli.command import command
from acemq.cli.exit_codes import ExitCode, confirm
from acemq.cli.jobs.access import By, Note, StoreAccess, operator
from acemq.cli.jobs.changing import Delay, NewPriority
from acemq.cli.jobs.reading import (
    LISTED_CHARACTERS,
    OfError,
    OfFault,
    OfGroup,
    OfLock,
    OfQueue,
    OfReason,
    OfTag,
    OfTask,
)
from acemq.cli.options import Yes, duration
from acemq.cli.output import counted
from acemq.errors import ConfigurationError
from acemq.jobs.values import Acted, Actor, CancelResult, JobFilter, JobRecord, Place, Requeue
from acemq.jobs.values.records import SLOWEST_PER_SECOND
lazy from acemq.jobs import Jobs
lazy from acemq.jobs.admin.dead_jobs import check_requeue
lazy from acemq.jobs.admin.readers import ALL
lazy from acemq.jobs.limits import cut
lazy from acemq.jobs.tasks.telemetry import error_line
lazy from acemq.ops.base.bulk import BulkResult, BulkScope, Pace
lazy from acemq.ops.jobs import bulk_jobs, workflows
lazy from acemq.ops.jobs import children as family
lazy from acemq.ops.jobs import jobs as ops
lazy from acemq.ops.jobs.bulk_jobs import JobSelection, JobVerb
lazy from acemq.ops.jobs.job_search import arguments_text, error_in

commands = typer.Typer()

CODES = "0, 1, 2, 3, 4, 5"
_DONE = {"cancel": "cancelled", "requeue": "requeued", "purge": "deleted"}
_THINGS = {Place.ACTIVE: "pending job", Place.ARCHIVE: "succeeded job", Place.DEAD: "dead job"}

JobIds = Annotated[list[str] | None, typer.Argument(metavar="[ID]...", description="Ids of jobs, at most 1,000.")]
OlderThan = Annotated[
    timedelta | None,
    typer.Option(
        parser=duration, metavar="TIME", description="Only jobs that are pending or dead for longer than this."
    ),
]
Everything = Annotated[bool, typer.Option("--all", description="All jobs instead of ids or a filter, at most 10,000.")]


@command(commands, "cancel", example="acemq jobs cancel ID --note 'wrong month'", codes=CODES)
def cancel_jobs(
    store: StoreAccess,
    id: Annotated[str | None, typer.Argument(metavar="[ID]", description="Id of a job.")] = None,
    queue: OfQueue = None,
    task: OfTask = None,
    tag: OfTag = None,
    group: OfGroup = None,
    lock: OfLock = None,
    older_than: OlderThan = None,
    everything: Everything = False,
    children: Annotated[
        bool, typer.Option("--children", description="Also cancel the jobs that its steps have enqueued, at any depth.")
    ] = False,
    dry_run: DryRun = False,
    yes: Yes = False,
    note: Note = "",
    by: By = None,
) -> None:
    """Cancel a job, or the pending jobs of a filter. A running one is asked to stop, wherever it runs."""
    match = JobFilter(queue=queue, task=task, tag=tag, group=group, lock=lock)
    actor = operator(by)
    if id is None:
        if children:
            raise ConfigurationError("--children needs the id of one job, and takes no filter; give the id")
        chosen = JobSelection(match=match, older_than=older_than, everything=everything)

        def act(jobs: Jobs, scope: BulkScope, pace: Pace) -> Awaitable[BulkResult]:
            return bulk_jobs.cancel(jobs, chosen, scope, by=actor, note=note, pace=pace)

        return _by_filter(store, "cancel", chosen, act, dry_run=dry_run, yes=yes)
    _refuse_filter(match, older_than, everything, dry_run)
    return _cancel_one(store, id, actor, note, with_children=children)


def _cancel_one(store: StoreAccess, id: str, actor: Actor, note: str, *, with_children: bool) -> None:
    store.run(lambda jobs: ops.find_job(jobs, id))
    # Thousands of children can take longer than `--timeout`. Each call of the store has a time limit of its own.
    result = store.run(
        lambda jobs: jobs.cancel(id, by=actor, note=note, children=with_children), has_own_limits=with_children
    )
    if with_children:
        more = f" {store.run(lambda jobs: family.describe_cancelled(jobs, id))}"
    else:
        left = store.run(lambda jobs: family.describe_left(jobs, id))
        more = left and f" {left} To cancel those too, repeat this with --children."
    match result:
        case CancelResult.DONE:
            store.acted(store.run(lambda jobs: ops.describe_cancelled(jobs, id)) + more, result=result)
        case CancelResult.REQUESTED:
            store.acted(f"The job runs; its worker was asked to stop it.{more}", result=result)
        case _:
            store.acted(f"The job had ended before.{more}", 0, {"ended": 1}, result=result)
            if not with_children:
                raise typer.Exit(ExitCode.REFUSED)


@command(commands, "requeue", example="acemq jobs requeue --fault 3fa91c02 --rate 20", codes=CODES)
def requeue_jobs(
    store: StoreAccess,
    ids: JobIds = None,
    queue: OfQueue = None,
    task: OfTask = None,
    tag: OfTag = None,
    group: OfGroup = None,
    lock: OfLock = None,
    reason: OfReason = None,
    fault: OfFault = None,
    where: OfError = None,
    older_than: OlderThan = None,
    everything: Everything = False,
    dry_run: DryRun = False,
    yes: Yes = False,
    rate: Annotated[
        float | None, typer.Option(metavar="N", description="Jobs that become due each second.", ge=SLOWEST_PER_SECOND)
    ] = None,
    inspected: Annotated[
        bool, typer.Option("--inspected", description="Also requeue jobs that may be half done. Check their effects.")
    ] = False,
    repeat_step: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME",
            description="Repeat this failed step or wait, although others have followed. Can be repeated.",
        ),
    ] = None,
    children: Annotated[
        bool, typer.Option("--children", description="First requeue the children that were cancelled with this job.")
    ] = False,
    delay: Delay = None,
    priority: NewPriority = None,
    by: By = None,
) -> None:
    """Let dead jobs run again, with all their attempts."""
    error = error_in(where)
    match = JobFilter(queue=queue, task=task, tag=tag, group=group, lock=lock, reason=reason, fault=fault, error=error)
    actor = operator(by)
    how = check_requeue(inspected, delay, priority, rate)
    if children:
        if repeat_step or not ids or len(ids) > 1:
            raise ConfigurationError("--children needs the id of one job, and takes no filter or --repeat-step")
        _refuse_filter(match, older_than, everything, dry_run)
        store.run(lambda jobs: ops.find_job(jobs, ids[0]))
        requeue = partial(family.requeue_with_children, job_id=ids[0], how=how, by=actor)
        return _report(store, "requeue", store.run(requeue, has_own_limits=True))
    if repeat_step:
        chosen = JobSelection(match=match, older_than=older_than, everything=everything, ids=tuple(ids or ()))
        return _repeat_steps(store, chosen, repeat_step, how, actor, dry_run=dry_run, yes=yes)
    if not ids:
        chosen = JobSelection(match=match, older_than=older_than, everything=everything)

        def act(jobs: Jobs, scope: BulkScope, pace: Pace) -> Awaitable[BulkResult]:
            return bulk_jobs.requeue(jobs, chosen, scope, how, by=actor, pace=pace)

        return _by_filter(store, "requeue", chosen, act, dry_run=dry_run, yes=yes)
    _refuse_filter(match, older_than, everything, dry_run)
    acted = store.run(
        lambda jobs: jobs.dead.requeue_many(
            ids, by=actor, inspected=inspected, delay=delay, priority=priority, per_second=rate
        )
    )
    _report(store, "requeue", acted)
    if len(ids) == 1 and (left := store.run(lambda jobs: family.describe_left_dead(jobs, ids[0]), has_own_limits=True)):
        store.output.line(f"{left} If the job waits for them, it dies again; then repeat this with --children.")
    return None


def _repeat_steps(
    store: StoreAccess, chosen: JobSelection, steps: list[str], how: Requeue, actor: Actor, *, dry_run: bool, yes: bool
) -> None:
    output = store.output
    later = store.run(lambda jobs: workflows.preview_repeat(jobs, chosen, steps, store.timeout), has_own_limits=True)
    entries = [entry for each in later.values() for entry in each]
    names = ", ".join(map(repr, steps))
    if entries:
        output.line(f"These have followed {names}, and are not undone. Check that none is a refund or the like:")
        counts = Counter((f"{each.kind} {each.name}", each.state) for each in entries)
        output.table(("WHAT", "STATE", "JOBS"), [(*key, count) for key, count in counts.items()], right=("JOBS",))
    else:
        output.line(f"No step is recorded after {names}.")
    if any(each.at is None for each in entries):
        output.line("Some of them have no recorded time, and may also have run earlier.")
    what = f"{names} in {counted(len(later), 'job')}"
    if dry_run:
        store.acted(f"This would repeat {what}.", len(later), dry=True, later=later)
        return
    confirm(f"Repeat {what}?", yes=yes)
    repeat = partial(workflows.repeat, ids=later, steps=steps, how=how, by=actor, per_call=store.timeout)
    _report(store, "requeue", store.run(repeat, has_own_limits=True))


@command(commands, "purge", example="acemq jobs purge --task mail.send.v1 --older-than 7d", codes=CODES)
def purge_jobs(
    store: StoreAccess,
    ids: JobIds = None,
    queue: OfQueue = None,
    task: OfTask = None,
    tag: OfTag = None,
    group: OfGroup = None,
    lock: OfLock = None,
    reason: OfReason = None,
    fault: OfFault = None,
    where: OfError = None,
    older_than: OlderThan = None,
    everything: Everything = False,
    done: Annotated[
        bool, typer.Option("--done", description="Jobs that have succeeded, instead of dead ones.")
    ] = False,
    dry_run: DryRun = False,
    yes: Yes = False,
    by: By = None,
) -> None:
    """Delete dead or succeeded jobs, with their history."""
    error = error_in(where)
    match = JobFilter(queue=queue, task=task, tag=tag, group=group, lock=lock, reason=reason, fault=fault, error=error)
    actor = operator(by)
    if not ids:
        chosen = JobSelection(match=match, older_than=older_than, everything=everything, succeeded=done)

        def act(jobs: Jobs, scope: BulkScope, pace: Pace) -> Awaitable[BulkResult]:
            return bulk_jobs.purge(jobs, chosen, scope, by=actor, pace=pace)

        return _by_filter(store, "purge", chosen, act, dry_run=dry_run, yes=yes)
    _refuse_filter(match, older_than, everything, dry_run)
    confirm(f"Delete {counted(len(ids), 'succeeded job' if done else 'dead job')} for good?", yes=yes)
    place = Place.ARCHIVE if done else Place.DEAD
    gone = (
        "not succeeded, or not in this store" if done else f"{ops.SKIP_REASONS['gone']}; a succeeded job needs --done"
    )
    acted = store.run(lambda jobs: bulk_jobs.purge_by_ids(jobs, place, ids, by=actor))
    return _report(store, "purge", acted, gone=gone)


def _refuse_filter(match: JobFilter, older_than: timedelta | None, everything: bool, dry_run: bool) -> None:
    if match != ALL or older_than is not None or everything:
        raise ConfigurationError("name the jobs by id, or give a filter; not both")
    if dry_run:
        raise ConfigurationError("--dry-run is for a filter; `acemq jobs show ID` shows one job")


def _report(store: StoreAccess, verb: JobVerb, acted: Acted, **reasons: str) -> None:
    asked = acted.affected + sum(acted.skipped.values())
    result = BulkResult(
        asked=asked, affected=acted.affected, skipped=acted.skipped, sample=acted.sample, took=store.took
    )
    bulk.report(store.output, result, "job", _DONE[verb], ops.SKIP_REASONS | reasons)


def _arguments_of(job: JobRecord) -> str:
    return cut(arguments_text(job), LISTED_CHARACTERS)


def _by_filter(
    store: StoreAccess,
    verb: JobVerb,
    chosen: JobSelection,
    act: Callable[[Jobs, BulkScope, Pace], Awaitable[BulkResult]],
    *,
    dry_run: bool,
    yes: bool,
) -> None:
    # This connection is closed before the question, so that none stays open while the operator decides.
    output = store.output
    preview = store.run(lambda jobs: bulk_jobs.preview(jobs, verb, chosen))
    scope = preview.scope
    fault = chosen.match.fault
    if not scope.most and fault is not None and chosen == JobSelection(match=JobFilter(fault=fault)):
        raise ConfigurationError(f"no dead job has fault {fault!r}; `acemq jobs faults` lists the faults")
    rows = [
        (job.id, job.task, job.queue, _arguments_of(job), error_line(job.error_type, job.last_error) or job.reason)
        for job in preview.examples
    ]
    place, _ = chosen.search(verb, scope.before)
    thing = _THINGS[place]
    columns = ("ID", "TASK", "QUEUE", "ARGUMENTS", "LAST ERROR")
    bulk.agree(output, preview, thing, columns, rows, dry_run=dry_run, yes=yes)

    def run(pace: Pace) -> BulkResult:
        return store.run(lambda jobs: act(jobs, scope, pace), has_own_limits=True)

    result = bulk.carry_out(output, verb, scope.most, store.timeout, run)
    reasons = {**ops.SKIP_REASONS, "gone": f"no longer a {thing}"}
    bulk.report(output, result, "job", _DONE[verb], reasons, more=preview.more)
