"""Entries about schedules that no worker runs, and about missed occurrences."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Sequence
from datetime import datetime, timedelta
from itertools import islice

from acemq.jobs import Jobs
from acemq.jobs.cron import Cron
from acemq.jobs.schedules.planning import NO_WORKER_DECLARES, cron_of
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.values import Cursor, WorkerRecord
from acemq.jobs.values.schedules import Occurrence, ScheduleRecord, Scope
from acemq.ops.attention.entries import Entry, Findings, NextStep
from acemq.ops.base.wording import counted, quoted
from acemq.ops.jobs.schedules import ScheduleReport, report

type ScheduleCheck = Callable[[Jobs, Sequence[WorkerRecord], datetime, datetime], Awaitable[Findings]]

MAX_SCHEDULES = 200
MAX_OCCURRENCES = 10_000
"""Most occurrences that are checked for all schedules together. Each schedule gets an equal share."""
SPARE_OCCURRENCES = 5
CONCURRENT_READS = 4
_MICROSECOND = timedelta.resolution


async def schedule_findings(jobs: Jobs, workers: Sequence[WorkerRecord], since: datetime, now: datetime) -> Findings:
    records = await jobs.schedules.all(most=MAX_SCHEDULES)
    has_more = len(records) == MAX_SCHEDULES and bool(await jobs.schedules.all(records[-1].name, most=1))
    notes = [f"Only the first {MAX_SCHEDULES} schedules are checked; `acemq schedules ls` shows all."] * has_more
    share = MAX_OCCURRENCES // max(len(records), 1)
    turns = asyncio.Semaphore(CONCURRENT_READS)
    cut = list[str]()

    async def check(record: ScheduleRecord) -> list[Entry]:
        async with turns:
            entries, is_whole = await check_schedule(jobs, record, workers, since, now, share)
            cut.extend(() if is_whole else (record.name,))
            return entries

    checks = [asyncio.create_task(check(record)) for record in records]
    try:
        found = await asyncio.gather(*checks)
    finally:
        for each in checks:
            each.cancel()
    if cut:
        notes.append(f"Only the newest {share:,} occurrences are checked of: {quoted(', '.join(sorted(cut)))}.")
    return Findings(tuple(entry for entries in found for entry in entries), tuple(notes))


async def check_schedule(
    jobs: Jobs,
    record: ScheduleRecord,
    workers: Sequence[WorkerRecord],
    since: datetime,
    now: datetime,
    most: int = MAX_OCCURRENCES,
) -> tuple[list[Entry], bool]:
    """Return its entries, and whether `most` occurrences were enough to find them all."""
    found = await report(jobs, record, now)
    entries = list(_unserved(found, workers, now))
    if found.record.unreadable is not None or not (due := cron_of(record).count(since, now)):
        return entries, True
    history, is_whole = await _history(jobs, record.name, since, due, most)
    return [*entries, *_missed(record, history, since, now)], is_whole


def _unserved(found: ScheduleReport, workers: Sequence[WorkerRecord], now: datetime) -> Iterator[Entry]:
    record = found.record
    call = found.record.call
    overdue = found.overdue_since
    if not record.enabled:
        return
    step = NextStep("schedules show", (record.name,))
    if record.unreadable is not None:
        cause = quoted(record.unreadable)
    elif not any(call.task in worker.tasks and call.queue in worker.queues for worker in workers):
        cause = f"no live worker has {call.task} and queue {call.queue}"
        if not any(call.queue in worker.queues for worker in workers):
            step = NextStep("jobs work", (call.queue,))
    elif overdue is not None and record.declared:
        cause = f"{NO_WORKER_DECLARES}. If one does, its log has the cause"
    elif overdue is not None:
        cause = "no worker has recorded its occurrence; their logs have the cause"
    else:
        return
    yield Entry(
        "job store",
        "schedule unserved",
        record.name,
        f"{record.name}: {cause}",
        step,
        None if overdue is None else now - overdue,
    )


async def _history(jobs: Jobs, name: str, since: datetime, due: int, most: int) -> tuple[list[Occurrence], bool]:
    """Return the occurrences back to the last record before `since`, and whether `most` was enough for that.

    That record may stand for missed occurrences after `since`.
    """
    found: list[Occurrence] = []
    after: Cursor | None = None
    size = due + SPARE_OCCURRENCES
    while len(found) < most:
        page = await jobs.schedules.occurrences(name, after, min(size, PAGE_LIMIT, most - len(found)))
        found += page.rows
        after = page.next
        size = PAGE_LIMIT
        if after is None or any(each.due_at <= since and each.triggered_by is None for each in page.rows):
            return found, True
    return found, False


def _missed(record: ScheduleRecord, history: Sequence[Occurrence], since: datetime, now: datetime) -> Iterator[Entry]:
    cron = cron_of(record)
    by_scope = dict[str, list[datetime]]()
    made = {(each.scope, each.due_at) for each in history if each.outcome == "made"}
    for each in history:
        if each.outcome == "missed":
            times = (at for at in _times_of(each, cron, since) if (each.scope, at) not in made)
            by_scope.setdefault(each.scope, []).extend(times)
    for scope, missed in by_scope.items():
        if missed:
            oldest = min(missed)
            node = scope.removeprefix("node/") if record.scope is Scope.NODE else None
            time = oldest.astimezone(cron.tzinfo).isoformat()
            where = record.name if node is None else f"{record.name} on {node}"
            detail = f"{where}: {counted(len(missed), 'occurrence')} without a job, from {time}"
            step = NextStep("schedules trigger", (record.name,), {"--for": time} | ({"--node": node} if node else {}))
            yield Entry("job store", "missed", record.name, detail, step, now - oldest)


def _times_of(missed: Occurrence, cron: Cron, since: datetime) -> Iterator[datetime]:
    """Return the times after `since` that a record stands for. There are none if the schedule has other times now."""
    before = missed.due_at - _MICROSECOND
    if not cron.count(before, missed.due_at):
        return iter(())
    start = max(before, since)
    return islice(cron.between(start, missed.made_at), max(missed.count - cron.count(before, start), 0))
