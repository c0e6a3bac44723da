"""`acemq schedules`: lets operators read, trigger and change the schedules of a job store."""

from collections.abc import Sequence
from datetime import datetime
from typing import Annotated

import typer

from acemq.cli.command import command
from acemq.cli.exit_codes import ExitCode, confirm
from acemq.cli.jobs.access import By, Limit, StoreAccess, operator
from acemq.cli.output import Output, format_value, to_json
from acemq.errors import ConfigurationError
lazy from acemq.jobs import Occurrence
lazy from acemq.jobs.schedules.planning import cron_of
lazy from acemq.ops.attention import remedies
lazy from acemq.ops.jobs import schedules as ops

schedules = typer.Typer(
    description="List, trigger and change the schedules of jobs.", no_args_is_help=True, rich_markup_mode=None
)

Name = Annotated[str, typer.Argument(metavar="NAME", description="Name of a schedule.")]


@command(schedules, "ls", example="acemq schedules ls")
def list_schedules(store: StoreAccess) -> None:
    """List the schedules, with their next due times. It ends with 1 if an occurrence is overdue."""
    output = store.output
    found = store.run(ops.list_all)
    output.json_items("schedules.ls", [_as_json(each) for each in found])
    if not found:
        output.line("There are no schedules. A worker stores those of its program when it starts.")
        return
    rows = [
        (each.name, each.cron, each.zone, due if each.enabled else "disabled", each.call.task) for each, due, _ in found
    ]
    output.table(("SCHEDULE", "CRON", "ZONE", "NEXT", "TASK"), rows)
    for record, *_ in found:
        if record.unreadable:
            output.line(f"{record.name}: {record.unreadable}")
    _end_if_overdue(output, found)


def _as_json(report: ops.ScheduleReport) -> dict[str, object]:
    return {**to_json(report.record), "next_due": report.next_due, "overdue_since": report.overdue_since}


def _end_if_overdue(output: Output, reports: Sequence[ops.ScheduleReport]) -> None:
    overdue = [(record, since) for record, _, since in reports if since is not None]
    for record, since in overdue:
        output.line(f"{record.name} is overdue: no worker has recorded an occurrence since {format_value(since)}.")
    if overdue:
        output.hint("Start a worker that has the task, and imports the schedule if code declares it; or remove it.")
        output.hint("To run a missed time: acemq schedules trigger NAME --for TIME")
        raise typer.Exit(ExitCode.ATTENTION)


@command(schedules, "show", example="acemq schedules show nightly")
def show(store: StoreAccess, name: Name) -> None:
    """Show a schedule with all its options. It ends with 1 if an occurrence is overdue."""
    record, due, _ = found = store.run(lambda jobs: ops.find(jobs, name))
    store.output.json_items("schedules.show", [_as_json(found)])
    options = [each for each in record.__struct_fields__ if each not in ("name", "call", "declared")]
    call = [("task", record.call.task), ("queue", record.call.queue), ("arguments", record.call.payload)]
    rows = [*call, *((each.replace("_", " "), getattr(record, each)) for each in options), ("next", due)]
    store.output.table(("SCHEDULE", name), rows)
    store.advise(store.run(lambda jobs: remedies.for_schedule(jobs, record)))
    _end_if_overdue(store.output, [found])


@command(schedules, "next", example="acemq schedules next nightly --count 10")
def list_next(
    store: StoreAccess,
    name: Name,
    count: Annotated[int, typer.Option("--count", description="Number of due times.", ge=1, le=200)] = 5,
) -> None:
    """List the next due times of a schedule, in its zone and in UTC."""
    record, times = store.run(lambda jobs: ops.next_times(jobs, name, count))
    zone = cron_of(record).tzinfo
    store.output.json_items("schedules.next", times, enabled=record.enabled)
    rows = [(f"{at.astimezone(zone):%a %Y-%m-%d %H:%M:%S%z}", f"{at:%Y-%m-%d %H:%M:%S}") for at in times]
    store.output.table((record.zone, "UTC"), rows)
    if not record.enabled:
        store.output.hint(f"The schedule is disabled. To run it at these times: acemq schedules enable {name}")


@command(schedules, "history", example="acemq schedules history nightly --limit 50")
def history(store: StoreAccess, name: Name, limit: Limit = 20) -> None:
    """List the occurrences of a schedule: made, skipped or missed."""
    output = store.output
    page = store.run(lambda jobs: ops.history(jobs, name, limit))
    output.json_items("schedules.history", page.rows, more=page.next is not None)
    if not page.rows:
        output.line(f"Schedule {name} has no recorded occurrences.")
        return
    rows = [(each.due_at, each.scope, each.outcome, _detail(each)) for each in page.rows]
    output.table(("DUE", "SCOPE", "OUTCOME", "DETAIL"), rows)


def _detail(occurrence: Occurrence) -> str:
    match occurrence.outcome:
        case "missed":
            return f"{occurrence.count:,} in a row"
        case "skipped":
            return f"job {occurrence.job_id} had not ended"
        case "made":
            by = occurrence.triggered_by
            return f"job {occurrence.job_id}" + (f", triggered by {by}" if by else "")


def _instant(text: str) -> datetime:
    try:
        return datetime.fromisoformat(text.upper())
    except ValueError:
        raise typer.BadParameter(f"invalid time {text!r}; write 2027-01-31T02:30 or 2027-01-31T01:30:00Z") from None


@command(schedules, "trigger", example="acemq schedules trigger nightly", codes="0, 1, 2, 3, 4")
def trigger(
    store: StoreAccess,
    name: Name,
    scheduled_for: Annotated[
        datetime | None,
        typer.Option(
            "--for",
            parser=_instant,
            metavar="TIME",
            description="The past due time to run it for, in RFC 3339. Without an offset it is in the schedule's zone.",
        ),
    ] = None,
    force: Annotated[
        bool,
        typer.Option("--force", description="Enqueue even if an earlier job has not ended, or this time has a job."),
    ] = False,
    node: Annotated[
        str | None,
        typer.Option("--node", metavar="NAME", description="The node, for a schedule that runs on each node."),
    ] = None,
    by: By = None,
) -> None:
    """Enqueue a job of a schedule now, even if it is disabled."""
    job = store.run(
        lambda jobs: ops.trigger(jobs, name, by=operator(by), force=force, node=node, scheduled_for=scheduled_for)
    )
    store.acted(f"Job {job.id} is enqueued in {job.queue}.", sample=[job.id])


@command(schedules, "enable", example="acemq schedules enable nightly")
def enable(store: StoreAccess, name: Name, by: By = None) -> None:
    """Let a schedule enqueue jobs, from now on."""
    _switch(store, name, by, enabled=True)


@command(schedules, "disable", example="acemq schedules disable nightly")
def disable(store: StoreAccess, name: Name, by: By = None) -> None:
    """Stop a schedule at once. Its existing jobs stay."""
    _switch(store, name, by, enabled=False)


def _switch(store: StoreAccess, name: str, by: str | None, *, enabled: bool) -> None:
    is_changed = store.run(lambda jobs: ops.set_enabled(jobs, name, enabled, by=operator(by)))
    state = "enabled" if enabled else "disabled"
    store.acted(f"Schedule {name} is {state}{'' if is_changed else ' already'}.", int(is_changed))


@command(schedules, "edit", example='acemq schedules edit nightly --cron "0 4 * * *"')
def edit(
    store: StoreAccess,
    name: Name,
    cron: Annotated[
        str | None, typer.Option("--cron", metavar="EXPRESSION", description="New CRON expression.")
    ] = None,
    zone: Annotated[str | None, typer.Option("--zone", metavar="NAME", description="New time zone.")] = None,
    by: By = None,
) -> None:
    """Change the times of a schedule. The change lasts until a program declares a higher version."""
    if cron is None and zone is None:
        raise ConfigurationError("this edit changes nothing; give --cron or --zone")
    record = store.run(lambda jobs: ops.set_times(jobs, name, cron=cron, zone=zone, by=operator(by)))
    store.acted(f"Schedule {name} is {record.cron!r} in {record.zone}.")


@command(schedules, "remove", example="acemq schedules remove nightly --yes", codes="0, 1, 2, 3, 4")
def remove(
    store: StoreAccess,
    name: Name,
    yes: Annotated[bool, typer.Option("--yes", description="Do not ask for confirmation.")] = False,
    by: By = None,
) -> None:
    """Delete a schedule that no program declares any more. Its jobs and its history stay."""
    record = store.run(lambda jobs: jobs.schedules.get(name))
    confirm(f"Remove schedule {name}?", yes=yes)
    store.run(lambda jobs: jobs.schedules.remove(name, revision=record.revision, by=operator(by)))
    store.acted(f"Schedule {name} is removed. The next worker that declares it stores it anew.")
