"""`acemq schedules`: lets operators read, trigger and change the schedules of a job store."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated

import typer
from msgspec.structs import replace

from acemq.cli.exit_codes import confirm
from acemq.cli.jobs.access import By, Limit, StoreAccess, operator, store_command
from acemq.cli.output import to_json
from acemq.errors import ConfigurationError, ScheduleError
from acemq.jobs import JobHandle, Jobs, Occurrence, Page, ScheduleRecord, Scope
from acemq.jobs.schedules.planning import cron_of

schedules = typer.Typer(help="Look at schedules, run and change them.", no_args_is_help=True, rich_markup_mode=None)

Name = Annotated[str, typer.Argument(metavar="NAME", help="Name of a schedule.")]


@store_command(schedules, "ls", example="acemq schedules ls")
def list_schedules(store: StoreAccess) -> None:
    """List the schedules, with their next due times."""

    async def read(jobs: Jobs) -> list[tuple[ScheduleRecord, datetime | None]]:
        records: list[ScheduleRecord] = []
        while page := await jobs.schedules.all(records[-1].name if records else None):
            records += page
        now = await jobs.store.now()
        return [_with_next_due(record, now) for record in records]

    output, found = store.output, store.run(read)
    output.json_items("schedules.ls", [{**to_json(record), "next_due": due} for record, due in found])
    if not found:
        output.line("There are no schedules. A worker stores those of its program when it starts.")
        return
    rows = [
        (each.name, each.cron, each.zone, due if each.enabled else "disabled", each.call.task) for each, due in found
    ]
    output.table(("SCHEDULE", "CRON", "ZONE", "NEXT", "TASK"), rows)
    for record, _ in found:
        if record.unreadable:
            output.line(f"{record.name}: {record.unreadable}")


@store_command(schedules, "show", example="acemq schedules show nightly")
def show(store: StoreAccess, name: Name) -> None:
    """Show a schedule with all its options."""

    async def read(jobs: Jobs) -> tuple[ScheduleRecord, datetime | None]:
        record = await jobs.schedules.get(name)
        return _with_next_due(record, await jobs.store.now())

    record, due = store.run(read)
    store.output.json_items("schedules.show", [{**to_json(record), "next_due": due}])
    options = [each for each in record.__struct_fields__ if each not in ("name", "call", "declared")]
    call = [("task", record.call.task), ("queue", record.call.queue), ("arguments", record.call.payload)]
    rows = [*call, *((each.replace("_", " "), getattr(record, each)) for each in options), ("next", due)]
    store.output.table(("SCHEDULE", name), rows)


def _with_next_due(record: ScheduleRecord, now: datetime) -> tuple[ScheduleRecord, datetime | None]:
    try:
        return record, cron_of(record).next(now) if record.enabled else None
    except ScheduleError as error:  # for example a zone that this host lacks
        return replace(record, unreadable=str(error)), None


@store_command(schedules, "next", example="acemq schedules next nightly --count 10")
def list_next(
    store: StoreAccess,
    name: Name,
    count: Annotated[int, typer.Option("--count", min=1, max=200, help="Number of due times.")] = 5,
) -> None:
    """List the next due times of a schedule, in its zone and in UTC."""

    async def read(jobs: Jobs) -> tuple[ScheduleRecord, list[datetime]]:
        record = await jobs.schedules.get(name)
        return record, jobs.schedules.next(record, count, after=await jobs.store.now())

    record, times = store.run(read)
    zone = cron_of(record).tzinfo
    store.output.json_items("schedules.next", times, enabled=record.enabled)
    rows = [(f"{at.astimezone(zone):%a %Y-%m-%d %H:%M:%S%z}", f"{at:%Y-%m-%d %H:%M:%S}") for at in times]
    store.output.table((record.zone, "UTC"), rows)
    if not record.enabled:
        store.output.line(f"The schedule is disabled. To run it at these times: acemq schedules enable {name}")


@store_command(schedules, "history", example="acemq schedules history nightly --limit 50")
def history(store: StoreAccess, name: Name, limit: Limit = 20) -> None:
    """List what became of the occurrences of a schedule."""

    async def read(jobs: Jobs) -> Page[Occurrence]:
        page = await jobs.schedules.occurrences(name, most=limit)
        if not page.rows:
            await jobs.schedules.get(name)  # refuses a misspelt name
        return page

    output, page = store.output, store.run(read)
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


@store_command(schedules, "trigger", example="acemq schedules trigger nightly", codes="0, 1, 2, 3, 4")
def trigger(
    store: StoreAccess,
    name: Name,
    force: Annotated[bool, typer.Option("--force", help="Also while a job of the schedule has not ended.")] = False,
    node: Annotated[str | None, typer.Option("--node", metavar="NAME", help="For a schedule per node.")] = None,
    by: By = None,
) -> None:
    """Enqueue a job of a schedule now, even if it is disabled."""

    async def enqueue(jobs: Jobs) -> JobHandle:
        if node is None and (await jobs.schedules.get(name)).scope is Scope.NODE:
            raise ConfigurationError(f"schedule {name!r} runs per node; name one with --node")
        return await jobs.schedules.trigger(name, by=operator(by), force=force, node=node, unchecked=True)

    job = store.run(enqueue)
    store.acted(f"Job {job.id} is enqueued in {job.queue}.", sample=[job.id])


@store_command(schedules, "enable", example="acemq schedules enable nightly")
def enable(store: StoreAccess, name: Name, by: By = None) -> None:
    """Let a schedule enqueue jobs, from now on."""
    _switch(store, name, by, enabled=True)


@store_command(schedules, "disable", example="acemq schedules disable nightly")
def disable(store: StoreAccess, name: Name, by: By = None) -> None:
    """Stop a schedule at once. Its existing jobs stay."""
    _switch(store, name, by, enabled=False)


def _switch(store: StoreAccess, name: str, by: str | None, *, enabled: bool) -> None:
    async def switch(jobs: Jobs) -> bool:
        record = await jobs.schedules.get(name)
        if record.enabled != enabled:
            await jobs.schedules.edit(name, revision=record.revision, by=operator(by), enabled=enabled)
        return record.enabled != enabled

    is_changed, state = store.run(switch), "enabled" if enabled else "disabled"
    store.acted(f"Schedule {name} is {state}{'' if is_changed else ' already'}.", int(is_changed))


@store_command(schedules, "edit", example='acemq schedules edit nightly --cron "0 4 * * *"')
def edit(
    store: StoreAccess,
    name: Name,
    cron: Annotated[str | None, typer.Option("--cron", metavar="EXPRESSION", help="New CRON expression.")] = None,
    zone: Annotated[str | None, typer.Option("--zone", metavar="NAME", help="New time zone.")] = None,
    by: By = None,
) -> None:
    """Change the times of a schedule, until a program declares a higher version."""
    if cron is None and zone is None:
        raise ConfigurationError("this edit changes nothing; give --cron or --zone")

    async def change(jobs: Jobs) -> ScheduleRecord:
        revision = (await jobs.schedules.get(name)).revision
        return await jobs.schedules.edit(name, revision=revision, by=operator(by), cron=cron, zone=zone)

    record = store.run(change)
    store.acted(f"Schedule {name} is {record.cron!r} in {record.zone}.")


@store_command(schedules, "remove", example="acemq schedules remove nightly --yes", codes="0, 1, 2, 3, 4")
def remove(
    store: StoreAccess,
    name: Name,
    yes: Annotated[bool, typer.Option("--yes", help="Do not ask.")] = False,
    by: By = None,
) -> None:
    """Delete a schedule that no program declares any more. Its jobs and its history stay."""
    record = store.run(lambda jobs: jobs.schedules.get(name))
    confirm(f"Remove schedule {name}?", yes=yes)
    store.run(lambda jobs: jobs.schedules.remove(name, revision=record.revision, by=operator(by)))
    store.acted(f"Schedule {name} is removed. The next worker that declares it stores it anew.")
