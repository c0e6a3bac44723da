"""Commands that read jobs: `ls`, `faults`, `show` and `attempts`."""

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Annotated

import msgspec
import typer
from msgspec.structs import asdict, replace

from acemq.cli.command import command
from acemq.cli.jobs.access import By, JobId, Limit, StoreAccess, operator
from acemq.cli.output import Output, format_value
from acemq.core.faults import MASK
from acemq.errors import ConfigurationError
from acemq.jobs.values import Cursor, DeadReason, JobFilter, JobRecord, JobView, Place
lazy from acemq.jobs import Jobs, TimelineEntry
lazy from acemq.jobs.admin.readers import outcome_of
lazy from acemq.jobs.limits import cut
lazy from acemq.jobs.tasks.telemetry import error_line
lazy from acemq.ops.attention import remedies
lazy from acemq.ops.attention.jobs import step_for_fault
lazy from acemq.ops.base.wording import counted
lazy from acemq.ops.facts import job_facts, state_of
lazy from acemq.ops.jobs import jobs as ops
lazy from acemq.ops.jobs.job_search import EVERY_JOB, JobQuery, arguments_text, error_in, search_jobs
lazy from acemq.ops.jobs.workflows import Fold, folded, traceback_of

MAX_LOOKED_AT = 10_000
LISTED_CHARACTERS = 40

commands = typer.Typer()

OfQueue = Annotated[str | None, typer.Option("--queue", metavar="NAME", description="Only jobs of this queue.")]
OfTask = Annotated[str | None, typer.Option("--task", metavar="NAME", description="Only jobs of this task.")]
OfTag = Annotated[str | None, typer.Option("--tag", metavar="TEXT", description="Only jobs with this tag.")]
OfGroup = Annotated[str | None, typer.Option("--group", metavar="TEXT", description="Only jobs of this group.")]
OfLock = Annotated[str | None, typer.Option("--lock", metavar="TEXT", description="Only jobs with this lock.")]
OfReason = Annotated[
    DeadReason | None, typer.Option("--reason", metavar="NAME", description="Only dead jobs with this reason.")
]
OfFault = Annotated[str | None, typer.Option("--fault", metavar="HASH", description="Only dead jobs with this fault.")]
OfError = Annotated[
    list[str] | None,
    typer.Option("--where", metavar="error~TEXT", description="Only dead jobs whose error contains this text."),
]

MAX_DETAIL_CHARACTERS = 200


@command(commands, "ls", example="acemq jobs ls --dead --queue reports")
def list_jobs(
    store: StoreAccess,
    dead: Annotated[bool, typer.Option("--dead", description="Dead jobs, with their reasons.")] = False,
    done: Annotated[bool, typer.Option("--done", description="Jobs that have succeeded.")] = False,
    queue: OfQueue = None,
    task: OfTask = None,
    tag: OfTag = None,
    group: OfGroup = None,
    lock: OfLock = None,
    reason: OfReason = None,
    fault: OfFault = None,
    where: OfError = None,
    retrying: Annotated[
        bool, typer.Option("--retrying", description="Only jobs that are tried again after a failure.")
    ] = False,
    arg: Annotated[
        str,
        typer.Option(
            "--arg", metavar="TEXT", description="Only jobs with this NAME=VALUE, or this text in an argument."
        ),
    ] = "",
    after: Annotated[str | None, typer.Option(metavar="POSITION", description="Go on where a list has ended.")] = None,
    limit: Limit = 20,
) -> None:
    """List jobs. Without an option: those that wait or run."""
    output = store.output
    dead = dead or (reason is not None and not retrying) or fault is not None or bool(where)
    if retrying and (dead or done):
        raise ConfigurationError("--retrying selects jobs that have not ended; leave out --dead, --done and --fault")
    if dead and done:
        raise ConfigurationError("--dead, --reason and --fault select dead jobs; leave out --done")
    if dead:
        place = Place.DEAD
    elif done:
        place = Place.ARCHIVE
    else:
        place = Place.ACTIVE
    error = error_in(where)
    match = JobFilter(queue=queue, task=task, tag=tag, group=group, lock=lock, reason=reason, fault=fault, error=error)
    search = JobQuery(retrying, arg)
    start = None if after is None else _cursor(after)
    found = store.run(lambda jobs: search_jobs(jobs, place, match, search, start, most=limit, among=MAX_LOOKED_AT))
    position = found.next and f"{found.next.at.astimezone(UTC):%Y-%m-%dT%H:%M:%S.%fZ},{found.next.id}"
    suspended = [job.id for job in found.rows if job.view is JobView.SUSPENDED]
    signals = store.run(lambda jobs: ops.signals_awaited_by(jobs, suspended)) if suspended else {}
    more = position is not None
    output.json_items("jobs", found.rows, more=more, next=position, looked_at=found.looked_at, signals=signals)
    if found.rows:
        due = ("DUE",) if place is Place.ACTIVE else ()
        output.table(
            ("ID", "TASK", "QUEUE", "STATE", *due, "ATTEMPT", "ARGUMENTS", "LAST ERROR"),
            [_row(job, signals.get(job.id, ()), is_whole=output.wide) for job in found.rows],
            right=("ATTEMPT",),
            one_line_each=True,
        )
        if place is Place.ACTIVE and (queue or task or retrying):
            store.advise(store.run(lambda jobs: remedies.for_waiting_jobs(jobs, found.rows, queue)))
        elif (fault or reason or error) and not arg:  # An act cannot select by --arg, and would take more jobs.
            selection = {f"--{name}": str(value) for name, value in asdict(match).items() if value is not None}
            if selection.pop("--error", None):
                selection["--where"] = f"error~{error}"
            # The jobs of one fault have failed alike. The newest may be one that an operator has tried again.
            failed_steps = store.run(lambda jobs: ops.failed_steps_of(jobs, found.rows[-1])) if fault else []
            store.advise(remedies.for_dead_jobs(found.rows, (), selection, failed_steps))
    elif position is None:
        advice = " --done and --dead list those that have ended." if place is Place.ACTIVE and not retrying else ""
        output.line(f"There are no such jobs.{advice}")
    if search != EVERY_JOB:
        output.line(f"Found {len(found.rows):,} among {counted(found.looked_at, 'job')}.")
    if position is not None:
        output.line("There are older ones; raise --limit, select with --queue and --task, or go on with:")
        output.unbroken(f"--after {position}")


def _row(job: JobRecord, signals: tuple[str, ...], *, is_whole: bool) -> tuple[object, ...]:
    text = arguments_text(job)
    error = error_line(job.error_type, job.last_error)
    shown = text if is_whole or len(text) <= LISTED_CHARACTERS else f"{text[: LISTED_CHARACTERS - 1]}…"
    due_at = None if job.view is JobView.SUSPENDED else job.due_at  # Without a timeout, it is due in ten years.
    due = () if job.finished_at else (due_at,)
    state = f"{state_of(job)} for {', '.join(signals)}" if signals else state_of(job)
    return job.id, job.task, job.queue, state, *due, job.attempt, shown, error


def _cursor(position: str) -> Cursor:
    at, _, id = position.partition(",")
    try:
        return Cursor(datetime.fromisoformat(at), id)
    except ValueError:
        raise ConfigurationError("--after is no position; give the one that the list before has printed") from None


@command(commands, "faults", example="acemq jobs faults --queue reports")
def list_faults(store: StoreAccess, queue: OfQueue = None, task: OfTask = None, where: OfError = None) -> None:
    """Group the newest 5,000 dead jobs by their cause."""
    output = store.output
    match = JobFilter(queue=queue, task=task, error=error_in(where))
    faults = store.run(lambda jobs: jobs.dead.faults(match))
    output.json_items("jobs.faults", faults)
    if not faults:
        output.line("There are no such dead jobs.")
        return
    output.table(
        ("FAULT", "JOBS", "REASON", "LAST", "ERROR"),
        [
            (each.fault or None, each.count, each.reason, each.last, error_line(each.error_type, each.text))
            for each in faults
        ],
        right=("JOBS",),
        one_line_each=True,
    )
    output.line()
    output.table(("REASON", "NEXT STEP"), list({each.reason: each.reason.next_step for each in faults}.items()))
    if any(MASK in (each.text or "") and each.count > 1 for each in faults):
        output.line("The errors differ at each #. If that is a status code, select one with --where error~TEXT.")
    step = step_for_fault(faults[0])
    step = replace(step, options={**step.options, "--where": where[0]}) if where else step
    store.advise([remedies.Remedy("To see the jobs of the first fault", step)])


@command(commands, "show", example="acemq jobs show 01a2a25e-c449-7186-932a-228ddae5f607")
def show_job(
    store: StoreAccess,
    id: JobId,
    reveal: Annotated[
        bool, typer.Option("--reveal", description="Show redacted values. The audit records this.")
    ] = False,
    by: By = None,
) -> None:
    """Show the state, arguments, timeline and history of a job. A dead one also has a next step."""
    output = store.output
    revealed_by = operator(by) if reveal else None

    async def read(jobs: Jobs) -> ops.JobDetails:
        return await ops.details(jobs, await ops.whole_id(jobs, id), revealed_by=revealed_by)

    found = store.run(read)
    job = found.job
    output.json_items("job", [job], **{name: value for name, value in found._asdict().items() if name != "job"})
    output.table(("JOB", job.id), job_facts(found))
    output.line()
    if found.timeline:
        _show_timeline(found.timeline, output)
        output.line()
    output.table(("TIME", "EVENT", "BY", "DETAIL"), [(e.at, e.kind, e.by, e.detail) for e in found.history])
    if traceback := job.traceback or traceback_of(found.timeline):
        output.line()
        output.line(traceback)
    cancelled = found.cancelled_children
    store.advise(store.run(lambda jobs: remedies.for_job(jobs, job, found.failed_steps, cancelled_children=cancelled)))


@command(commands, "attempts", example="acemq jobs attempts ID")
def list_attempts(store: StoreAccess, id: JobId) -> None:
    """List the runs of a job that did not succeed: the newest 50."""
    output = store.output
    runs = store.run(lambda jobs: ops.attempts(jobs, id))
    output.json_items("jobs.attempts", runs)
    if not runs:
        output.line("No run of this job has failed.")
        return
    output.table(
        ("ATTEMPT", "FENCE", "ENDED", "OUTCOME", "WORKER", "ERROR"),
        [
            (run.attempt, run.fence, run.ended_at, outcome_of(run), run.worker, error_line(run.error_type, run.text))
            for run in runs
        ],
        right=("ATTEMPT", "FENCE"),
    )


# The timeline of a workflow as a table


def _show_timeline(entries: Sequence[TimelineEntry], output: Output) -> None:
    rows = entries if output.wide else folded(entries)
    columns = ("TIME", "WHAT", "STATE", "ATTEMPTS", "DETAIL")
    output.table(columns, [_timeline_row(each, is_whole=output.wide) for each in rows], right=("ATTEMPTS",))
    if len(rows) < len(entries):
        output.line(f"--wide lists all {len(entries):,}.")


def _timeline_row(entry: TimelineEntry | Fold, *, is_whole: bool) -> tuple[object, ...]:
    if isinstance(entry, Fold):
        return "", "…", "", "", entry.summary
    parts = [entry.job_id]
    if entry.result is not None:
        parts.append(msgspec.json.encode(entry.result).decode())
    if entry.error:
        parts.append(f"after {entry.error}" if entry.state in ("done", "succeeded") else entry.error)
    if entry.until is not None:
        parts.append(f"{'next attempt at' if entry.kind == 'step' else 'until'} {format_value(entry.until)}")
    detail = "; ".join(part if is_whole else cut(part, MAX_DETAIL_CHARACTERS) for part in parts if part)
    return entry.at, f"{entry.kind} {entry.name}", entry.state, entry.attempts, detail
