"""Entries about a job store. Each read is bounded, however many jobs have ended.

They name dead jobs, queues, circuit breakers, schedules, sagas, and jobs that wait for another build.
"""

import asyncio
from collections import Counter
from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from itertools import starmap

from msgspec.structs import replace

from acemq._util.durations import duration_text
from acemq.core.builds import AWAITS_BUILD
from acemq.jobs import Jobs, Place
from acemq.jobs.formats.builds import LEFT_JOBS, BuildWait
from acemq.jobs.formats.saga_log import is_saga
from acemq.jobs.jobs import opened_store
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.stores.sagas import HALF_DONE_FAULT
from acemq.jobs.tasks.breaker_aliases import follower_of
from acemq.jobs.values import BreakerState, DeadReason, Fault, JobFilter, QueueView, WorkerRecord
from acemq.jobs.values.lag import LATE_AFTER, lag_of
from acemq.jobs.values.schedules import ScheduleRecord
from acemq.ops.attention.entries import Entry, Findings, NextStep
from acemq.ops.attention.failing_jobs import failing_entries, newest_retrying
from acemq.ops.attention.schedules import CONCURRENT_READS, ScheduleCheck, check_schedule
from acemq.ops.attention.stalled_jobs import stalled_findings
from acemq.ops.base.sources import read_parts
from acemq.ops.base.wording import counted, quoted

RECENT = timedelta(hours=24)
MAX_GROUPED_JOBS = 1_000
MAX_FAULT_ENTRIES = 10
_NO_FAULTS = (DeadReason.CANCELLED, DeadReason.COMPENSATED, DeadReason.UNRESOLVED)
"""The first two are ordinary ends. The third has entries of its own."""
MAX_SAGA_ENTRIES = 10
MAX_CHECKED_JOBS = 50
"""Most dead jobs that one search for half-done sagas reads."""
MAX_JOBS_READ_FOR_GROUPS = 10_000
MAX_NAMED_GROUPS = 3

MAX_AUDIT_RECORDS = 50
RECENTLY_LEFT = timedelta(minutes=5)
"""A worker repeats its record within this time, so an old deploy costs no reads."""


async def job_findings(jobs: Jobs, check_schedules: ScheduleCheck) -> Findings:
    """Return the entries about a job store.

    A part that fails, or is not read in time, is named in an entry `unknown`.
    """
    store = await opened_store(jobs)
    await store.check()
    now = await store.now()
    listed = set[tuple[str, str | None]]()

    async def schedules() -> Findings:
        return await check_schedules(jobs, await store.live_workers(), now - RECENT, now)

    async def retries() -> Findings:
        newest = await newest_retrying(jobs)
        await asyncio.wait((dead, breakers))  # they fill `listed`
        return Findings(tuple(await failing_entries(store, newest, now, listed=listed)))

    async def queues() -> Findings:
        found = await store.queues()
        workers = await store.live_workers()
        holds = [await _describe_holds(jobs, queue, now) for queue in found if queue.held_groups]
        return Findings(
            tuple(entry for queue in found for entry in queue_entries(queue, workers, now)), holds=tuple(holds)
        )

    dead = asyncio.create_task(_dead_jobs(store, now, listed))
    breakers = asyncio.create_task(_breakers(store, listed))
    parts, unread = await read_parts(
        {
            "job queues": queues(),
            "dead jobs": dead,
            "retrying jobs": retries(),
            "unreadable jobs": left_findings(store, now),
            "schedules": schedules(),
            "sagas": saga_findings(jobs, now),
            "stalled jobs": stalled_findings(store, now),
            "circuit breakers": breakers,
        }
    )
    entries = [entry for part in parts for entry in part.entries]
    for reason in dict.fromkeys(unread.values()):
        detail = f"the job store's {', '.join(name for name in unread if unread[name] == reason)} were not read"
        entries.append(Entry("job store", "unknown", "", f"{detail}: {quoted(reason)}", NextStep("jobs check")))
    notes = tuple(note for part in parts for note in part.notes)
    return Findings(tuple(entries), notes, tuple(hold for part in parts for hold in part.holds))


async def schedule_entries(jobs: Jobs, record: ScheduleRecord) -> list[Entry]:
    """Return the entries about one schedule, also if it is not among those that the list checks."""
    store = await opened_store(jobs)
    now = await store.now()
    entries, _ = await check_schedule(jobs, record, await store.live_workers(), now - RECENT, now)
    return entries


async def _dead_jobs(store: JobStore, now: datetime, listed: set[tuple[str, str | None]]) -> Findings:
    """Adds the task and the type of error of each entry to `listed`."""
    recent = await store.faults(JobFilter(since=now - RECENT), MAX_GROUPED_JOBS)
    groups = [[each for each in recent if each.reason not in _NO_FAULTS]]
    # Read each reason separately, so that many cancelled jobs do not hide one that has failed before them.
    if _is_cut(recent):
        reasons = (reason for reason in DeadReason if reason not in _NO_FAULTS)
        groups = [await store.faults(JobFilter(since=now - RECENT, reason=each), MAX_GROUPED_JOBS) for each in reasons]
    faults = [(each, _is_cut(group)) for group in groups for each in group]
    faults.sort(key=lambda pair: -pair[0].count)
    turns = asyncio.Semaphore(CONCURRENT_READS)

    async def entry(fault: Fault, is_cut: bool) -> Entry:
        async with turns:
            return await _fault_entry(store, fault, is_cut, now, listed)

    entries = await asyncio.gather(*starmap(entry, faults[:MAX_FAULT_ENTRIES]))
    details = Counter(each.detail for each in entries)
    entries = [
        each if details[each.detail] == 1 else _with_cause(each, fault)
        for each, (fault, _) in zip(entries, faults, strict=False)
    ]
    if others := faults[MAX_FAULT_ENTRIES:]:
        detail = f"{sum(fault.count for fault, _ in others):,} more with {counted(len(others), 'other fault')}"
        entries.append(Entry("job store", "dead jobs", "", detail, NextStep("jobs faults")))
    note = f"Only the newest {MAX_GROUPED_JOBS:,} dead jobs are checked; `acemq jobs faults` shows more."
    return Findings(tuple(entries), (note,) if any(map(_is_cut, groups)) else ())


def _with_cause(entry: Entry, fault: Fault) -> Entry:
    """Tell an entry from another with the same words. Two faults may differ only in their place in the code."""
    error = quoted(fault.text or "")
    detail = f"{entry.detail}, fault {fault.fault or fault.reason}" + (f": {error}" if error else "")
    return replace(entry, detail=detail, quoted_error=error)


def _is_cut(faults: Sequence[Fault]) -> bool:
    return sum(each.count for each in faults) >= MAX_GROUPED_JOBS


async def _fault_entry(
    store: JobStore, fault: Fault, is_cut: bool, now: datetime, listed: set[tuple[str, str | None]]
) -> Entry:
    sample = await store.get(fault.sample)
    if sample is not None:
        listed.add((sample.task, fault.error_type or ""))
    task = "" if sample is None else f" in {sample.task}"
    if fault.reason is DeadReason.DEPENDENCY:
        task = " from a dependency"  # This fault is the same for all tasks.
    detail = f"{'at least ' if is_cut else ''}{fault.count:,} with {quoted(fault.error_type or fault.reason)}{task}"
    step = step_for_fault(fault)
    return Entry("job store", "dead jobs", fault.fault, detail, step, max(now - fault.last, timedelta()))


def step_for_fault(fault: Fault) -> NextStep:
    return NextStep("jobs ls", options={"--fault": fault.fault} if fault.fault else {"--reason": fault.reason.value})


def queue_entries(queue: QueueView, workers: Sequence[WorkerRecord], now: datetime) -> Iterator[Entry]:
    """Return the entries about a job queue.

    A queue that is held or has no worker is also late. Only the cause gets an entry.
    """
    name = queue.name
    lag = lag_of(queue, now).runnable
    taken = queue.fetched + queue.running
    pending = f"{'' if queue.is_exact else 'over '}{counted(queue.pending - queue.suspended, 'pending job')}"
    if queue.paused_since is not None:
        detail = f"job queue {name} is paused by {queue.paused_by}{f': {quoted(queue.note)}' if queue.note else ''}"
        yield Entry("job store", "paused", name, detail, NextStep("jobs resume", (name,)), now - queue.paused_since)
    elif queue.cap == 0:
        yield Entry(
            "job store", "paused", name, f"job queue {name} has a cap of 0", NextStep("jobs cap", (name, "none"))
        )
    elif (queue.oldest_due or taken) and not any(name in worker.queues for worker in workers):
        held = f", {taken:,} that lost workers have taken," if taken else ""
        detail = f"job queue {name} has {pending}{held} and no live worker"
        yield Entry("job store", "unserved", name, detail, NextStep("jobs work", (name,)), lag)
    elif lag > LATE_AFTER:
        detail = f"job queue {name} has {pending}, and {taken:,} running"
        yield Entry("job store", "late", name, detail, NextStep("jobs ls", options={"--queue": name}), lag)


async def _describe_holds(jobs: Jobs, queue: QueueView, now: datetime) -> str:
    """The names cost a read of all jobs of the queue, so those of a long one are left to the command."""
    is_small = queue.is_exact and queue.pending <= MAX_JOBS_READ_FOR_GROUPS
    groups = await jobs.queues.groups(queue.name, PAGE_LIMIT) if is_small else []
    named = [f"{quoted(each.name)} for {duration_text(each.held_until - now)}" for each in groups if each.held_until]
    largest = f", such as {', '.join(named[:MAX_NAMED_GROUPS])}" if named else ""
    return (
        f"In job queue {queue.name}, a group rate or a ThrottledError holds "
        f"{counted(queue.held_groups, 'group')}{largest}; "
        f"`acemq jobs groups {queue.name}` lists the largest of those that have jobs."
    )


async def _breakers(store: JobStore, listed: set[tuple[str, str | None]]) -> Findings:
    """Adds the task of each open breaker to `listed`."""
    breakers = await store.breakers()
    opened = [each for each in breakers if each.state == "open"]
    listed.update((each.task, None) for each in opened)
    followers = {follower_of(each.task) for each in breakers if each.forced_by}
    return Findings(tuple(_breaker_entry(each) for each in opened if each.forced_by not in followers))


def _breaker_entry(breaker: BreakerState) -> Entry:
    detail = f"the jobs of {breaker.task} are held; opened by {breaker.forced_by or 'failures'}"
    # A breaker that failures have opened closes by itself. Closing it by hand would spend the attempts of its jobs.
    step = (
        NextStep("jobs breakers", options={"--close": breaker.task})
        if breaker.forced_by
        else NextStep("jobs ls", options={"--task": breaker.task})
    )
    return Entry("job store", "breaker open", breaker.task, detail, step)


async def saga_findings(jobs: Jobs, now: datetime) -> Findings:
    """Return the entries about sagas, which are listed at any age."""
    marked = await jobs.store.page(Place.DEAD, JobFilter(fault=HALF_DONE_FAULT), None, MAX_CHECKED_JOBS)
    newest = await jobs.store.page(Place.DEAD, JobFilter(), None, MAX_CHECKED_JOBS)
    # Versions without sagas bury a cancelled one without that fault.
    cancelled = (job for job in newest.rows if job.reason is DeadReason.CANCELLED and job.fault != HALF_DONE_FAULT)
    entries: list[Entry] = []
    for job in (*marked.rows, *cancelled):
        if is_saga(job) and job.fence and (saga := await jobs.read.saga(job.id)) and saga.is_half_done:
            if len(entries) == MAX_SAGA_ENTRIES:
                command = f"acemq jobs ls --dead --fault {HALF_DONE_FAULT}"
                note = f"Only {MAX_SAGA_ENTRIES} half done sagas are listed; `{command}` shows more."
                return Findings(tuple(entries), (note,))
            detail = f"{job.task} is dead as {job.reason}: {saga}"
            age = max(now - (job.finished_at or now), timedelta())
            entries.append(Entry("job store", "half done", job.id, detail, NextStep("jobs show", (job.id,)), age))
    return Findings(tuple(entries))


async def left_findings(store: JobStore, now: datetime) -> Findings:
    """Return the entries about jobs that wait for a build that can do them.

    Workers name some of them in the audit. Each task has one entry, with one of its jobs.
    """
    entries: dict[str, Entry] = {}
    for record in (await store.audit(None, MAX_AUDIT_RECORDS, LEFT_JOBS)).rows:
        if record.detail in entries or not record.sample or now - record.at > RECENTLY_LEFT:
            continue
        job = await store.get(record.sample[0])
        if job is not None and not job.finished_at and (wait := BuildWait.after(await store.attempts(job.id))):
            detail = f"a job of {job.task} {AWAITS_BUILD}: {quoted(wait.cause)}"
            age = max(now - wait.since, timedelta())
            step = NextStep("jobs show", (job.id,))
            entries[job.task] = Entry("job store", "stalled", job.id, detail, step, age, quoted(wait.cause))
    return Findings(tuple(entries.values()))
