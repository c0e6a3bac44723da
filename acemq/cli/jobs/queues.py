"""Commands for the queues of a job store, and for their groups."""

from datetime import timedelta
from typing import Annotated

import typer
from msgspec.structs import asdict

from acemq.cli.command import command
from acemq.cli.exit_codes import ExitCode
from acemq.cli.jobs.access import By, Note, StoreAccess, operator
from acemq.cli.options import duration
from acemq.cli.output import counted, format_value
from acemq.errors import ConfigurationError
lazy from acemq.jobs import Jobs
lazy from acemq.jobs.values import Count, GroupView, Rate
lazy from acemq.jobs.values.lag import LATE_AFTER
lazy from acemq.ops.jobs import jobs as ops

commands = typer.Typer()

QueueName = Annotated[str, typer.Argument(metavar="QUEUE", description="Name of a queue, such as default.")]


@command(commands, "queues", example="acemq jobs queues")
def list_queues(store: StoreAccess) -> None:
    """List the queues with their lag, their counts and their pauses. It ends with 1 at a lag of over 60 s."""
    output = store.output
    reports = store.run(ops.list_queues)
    output.json_items(
        "jobs.queues", [{**asdict(each.queue), "lag": each.lag, "dead_24h": each.dead} for each in reports]
    )
    if not reports:
        output.line("There are no queues. The first job or worker creates one.")
        return
    numbers = ("LAG", "PENDING", "RUNNING", "CAP", "DEAD 24H")
    output.table(("QUEUE", *numbers, "STATE"), [_row(report) for report in reports], right=numbers)
    if late := [report.queue.name for report in reports if report.lag.runnable > LATE_AFTER]:
        output.hint(f"Due jobs have waited for over a minute in {', '.join(late)}. For the cause: acemq overview")
        raise typer.Exit(ExitCode.ATTENTION)


def _row(report: ops.QueueReport) -> tuple[object, ...]:
    queue = report.queue
    lag = report.lag
    counts = Count(queue.pending, queue.is_exact), report.dead
    pending, dead = (f"{count.value:,}{'' if count.exact else '+'}" for count in counts)
    note = f": {queue.note}" if queue.note else ""
    facts = (
        (queue.paused_since, f"paused by {queue.paused_by} at {format_value(queue.paused_since)}{note}"),
        (queue.group_cap, f"group cap {queue.group_cap}"),
        (queue.rate, f"rate limit {queue.rate}"),
        (queue.oldest_held, f"jobs are held for {format_value(lag.held)}"),
        (queue.held_groups, counted(queue.held_groups, "held group")),
        (queue.locked, f"{queue.locked:,} locked"),
        (queue.waiting, f"{queue.waiting:,} waiting"),
        (queue.suspended, f"{queue.suspended:,} suspended"),
    )
    state = ", ".join(text for holds, text in facts if holds)
    return queue.name, lag.runnable, pending, queue.fetched + queue.running, queue.cap, dead, state


@command(commands, "groups", example="acemq jobs groups imports")
def list_groups(
    store: StoreAccess,
    queue: QueueName,
    limit: Annotated[int, typer.Option(description="Number of groups.", ge=1, le=200)] = 10,
) -> None:
    """List the groups of a queue that have the most unfinished jobs, and until when they wait for their rate."""

    async def read(jobs: Jobs) -> tuple[int | None, list[GroupView]]:
        return (await ops.find_queue(jobs, queue)).group_cap, await jobs.queues.groups(queue, limit)

    output = store.output
    (cap, groups) = store.run(read)
    output.json_items("jobs.groups", groups, group_cap=cap)
    if groups:
        numbers = ("PENDING", "RUNNING")
        heads = ("GROUP", *numbers, *(["HELD UNTIL"] if any(each.held_until for each in groups) else []))
        rows = [(each.name, each.pending, each.running, each.held_until)[: len(heads)] for each in groups]
        output.table(heads, rows, right=numbers)
    else:
        output.line("No unfinished job of this queue has a group.")
    output.line("There is no group cap." if cap is None else f"Each group runs at most {counted(cap, 'job')} at once.")
    if any(each.held_until for each in groups):
        output.hint(f"To end a hold: acemq jobs reset-group {queue} GROUP")


@command(commands, "reset-group", example="acemq jobs reset-group imports acme")
def reset_group(
    store: StoreAccess,
    queue: QueueName,
    group: Annotated[str, typer.Argument(metavar="GROUP", description="Name of a group, such as a tenant.")],
    by: By = None,
) -> None:
    """End the hold of a group, and give it its whole rate again."""
    store.acted(store.run(lambda jobs: ops.reset_group(jobs, queue, group, by=operator(by))))


@command(commands, "pause", example="acemq jobs pause mail --note 'provider is down'")
def pause_queue(store: StoreAccess, queue: QueueName, note: Note = "", by: By = None) -> None:
    """Start no more jobs of a queue, on any worker. Running jobs continue."""
    is_new = store.run(lambda jobs: jobs.queues.pause(queue, by=operator(by), note=note))
    store.acted(f"Queue {queue} {'is paused' if is_new else 'was paused already'}.", int(is_new))


@command(commands, "resume", example="acemq jobs resume mail")
def resume_queue(store: StoreAccess, queue: QueueName, by: By = None) -> None:
    """End the pause of a queue."""
    was_paused = store.run(lambda jobs: jobs.queues.resume(queue, by=operator(by)))
    store.acted(f"Queue {queue} {'is resumed' if was_paused else 'was not paused'}.", int(was_paused))


@command(commands, "cap", example="acemq jobs cap reports 4")
def cap_queue(
    store: StoreAccess,
    queue: QueueName,
    number: Annotated[
        str, typer.Argument(metavar="N|none", description="Most jobs that run at once; none removes the cap.")
    ],
    per_group: Annotated[bool, typer.Option("--per-group", description="Set the cap of each group instead.")] = False,
    by: By = None,
) -> None:
    """Limit the running jobs of a queue over all workers. A lower cap cancels nothing."""
    most = _number_or_none(number)
    if per_group:
        is_changed, text = store.run(lambda jobs: ops.cap_groups(jobs, queue, most, by=operator(by)))
        store.acted(text, int(is_changed))
        return
    revision = store.run(lambda jobs: ops.cap_queue(jobs, queue, most, by=operator(by)))
    effect = "has no cap" if most is None else f"runs at most {counted(most, 'job')} at once"
    store.acted(f"Queue {queue} {effect}.", revision=revision)


@command(commands, "limit", example="acemq jobs limit mail 100 --per 1m")
def limit_queue(
    store: StoreAccess,
    queue: QueueName,
    number: Annotated[
        str, typer.Argument(metavar="N|none", description="Most starts in a period; none removes the limit.")
    ],
    per: Annotated[
        timedelta | None, typer.Option(parser=duration, metavar="TIME", description="The period. Default: 1s.")
    ] = None,
    by: By = None,
) -> None:
    """Set the rate limit of a queue. It counts the starts of all workers together."""
    starts = _number_or_none(number)
    period = timedelta(seconds=1) if per is None else per
    rate = None if starts is None else Rate(starts, per=period)
    is_changed = store.run(lambda jobs: jobs.queues.limit(queue, rate, by=operator(by)))
    store.acted(f"The rate limit of queue {queue} is {rate or 'removed'}.", int(is_changed))


@command(commands, "keep", example="acemq jobs keep mail --done 1d --dead 90d")
def keep_queue(
    store: StoreAccess,
    queue: QueueName,
    done: Annotated[
        timedelta | None, typer.Option(parser=duration, metavar="TIME", description="Retention of succeeded jobs.")
    ] = None,
    dead: Annotated[
        timedelta | None, typer.Option(parser=duration, metavar="TIME", description="Retention of dead jobs.")
    ] = None,
    reset: Annotated[bool, typer.Option("--reset", description="Return to the retention of the workers.")] = False,
    by: By = None,
) -> None:
    """Set how long the ended jobs of a queue are kept. Workers delete older ones."""
    if reset == bool(done or dead):
        raise ConfigurationError("give --done, --dead or both, or else --reset alone")
    store.run(lambda jobs: ops.set_retention(jobs, queue, done=done, dead=dead, by=operator(by)))
    store.acted(f"The retention of queue {queue} is {'that of the workers' if reset else 'set'}.")


def _number_or_none(text: str) -> int | None:
    try:
        return None if text == "none" else int(text)
    except ValueError:
        raise ConfigurationError(f"{text!r} must be a whole number, or none") from None
