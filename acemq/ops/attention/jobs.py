"""Entries about dead jobs, job queues and circuit breakers. Each read is bounded, however many jobs have ended."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta

from acemq._inspection import implements
from acemq.jobs import Jobs
from acemq.jobs.jobs import opened_store
from acemq.jobs.lag import LATE_AFTER, lag_of
from acemq.jobs.worker.options import WorkerSettings
from acemq.ops.attention.entries import Entry, Findings, NextStep
from acemq.ops.attention.sagas import saga_findings
from acemq.ops.attention.schedules import ScheduleCheck, check_schedule
from acemq.ops.wording import counted, quoted
from acemq.stores.job_values import BreakerState, DeadReason, Fault, JobFilter, QueueView, WorkerRecord
from acemq.stores.job_values.schedules import ScheduleRecord
from acemq.stores.jobs import JobStore, LiveWorkerReader

RECENT = timedelta(hours=24)
MAX_GROUPED_JOBS = 1_000
MAX_FAULT_ENTRIES = 10
_NO_FAULTS = (DeadReason.CANCELLED, DeadReason.COMPENSATED, DeadReason.UNRESOLVED)
"""The first two are ordinary ends. The third has entries of its own."""


async def job_findings(jobs: Jobs, check_schedules: ScheduleCheck) -> Findings:
    store = await opened_store(jobs)
    await store.check()
    now, queues, breakers = await store.now(), await store.queues(), await store.breakers()
    workers = await live_workers(store, now)
    parts = (
        await saga_findings(jobs, now),
        await _dead_jobs(store, now),
        await check_schedules(jobs, workers, now - RECENT, now),
    )
    entries = (
        *(entry for part in parts for entry in part.entries),
        *(entry for queue in queues for entry in queue_entries(queue, workers, now)),
        *(_breaker_entry(each) for each in breakers if each.state == "open"),
    )
    return Findings(entries, tuple(note for part in parts for note in part.notes))


async def schedule_entries(jobs: Jobs, record: ScheduleRecord) -> list[Entry]:
    """Return the entries about one schedule, also if it is not among those that the list checks."""
    store = await opened_store(jobs)
    now = await store.now()
    entries, _ = await check_schedule(jobs, record, await live_workers(store, now), now - RECENT, now)
    return entries


async def live_workers(store: JobStore, now: datetime) -> list[WorkerRecord]:
    if implements(store, LiveWorkerReader):
        return await store.live_workers()
    since = now - WorkerSettings().heartbeat_timeout
    return [worker for worker in await store.workers() if (worker.heartbeat_at or now) > since]


async def _dead_jobs(store: JobStore, now: datetime) -> Findings:
    # By reason, so that many cancelled jobs do not hide one that has failed before them.
    reasons = (reason for reason in DeadReason if reason not in _NO_FAULTS)
    groups = [await store.faults(JobFilter(since=now - RECENT, reason=each), MAX_GROUPED_JOBS) for each in reasons]
    faults = [(each, _is_cut(group)) for group in groups for each in group]
    faults.sort(key=lambda pair: -pair[0].count)
    entries = [await _fault_entry(store, fault, is_cut, now) for fault, is_cut in faults[:MAX_FAULT_ENTRIES]]
    if others := faults[MAX_FAULT_ENTRIES:]:
        detail = f"{sum(fault.count for fault, _ in others):,} more with {counted(len(others), 'other fault')}"
        entries.append(Entry("job store", "dead jobs", "", detail, NextStep("jobs faults")))
    note = f"Only the newest {MAX_GROUPED_JOBS:,} dead jobs are checked; `acemq jobs faults` shows more."
    return Findings(tuple(entries), (note,) if any(map(_is_cut, groups)) else ())


def _is_cut(faults: Sequence[Fault]) -> bool:
    return sum(each.count for each in faults) >= MAX_GROUPED_JOBS


async def _fault_entry(store: JobStore, fault: Fault, is_cut: bool, now: datetime) -> Entry:
    sample = await store.get(fault.sample)
    task = "" if sample is None else f" in {sample.task}"
    detail = f"{'at least ' if is_cut else ''}{fault.count:,} with {quoted(fault.error_type or fault.reason)}{task}"
    step = NextStep("jobs ls", options={"--fault": fault.fault} if fault.fault else {"--reason": fault.reason.value})
    return Entry("job store", "dead jobs", fault.fault, detail, step, max(now - fault.last, timedelta()))


def queue_entries(queue: QueueView, workers: Sequence[WorkerRecord], now: datetime) -> Iterator[Entry]:
    """A queue that is held or has no worker is also late. Only the cause gets an entry."""
    name, lag = queue.name, lag_of(queue, now).runnable
    pending = f"{'' if queue.is_exact else 'over '}{counted(queue.pending, 'pending job')}"
    if queue.paused_since is not None:
        detail = f"job queue {name} is paused by {queue.paused_by}{f': {quoted(queue.note)}' if queue.note else ''}"
        yield Entry("job store", "paused", name, detail, NextStep("jobs resume", (name,)), now - queue.paused_since)
    elif queue.cap == 0:
        yield Entry(
            "job store", "paused", name, f"job queue {name} has a cap of 0", NextStep("jobs cap", (name, "none"))
        )
    elif queue.oldest_due is not None and not any(name in worker.queues for worker in workers):
        detail = f"job queue {name} has {pending} and no live worker"
        yield Entry("job store", "unserved", name, detail, NextStep("jobs work", (name,)), lag)
    elif lag > LATE_AFTER:
        detail = f"job queue {name} has {pending}, and {queue.fetched + queue.running:,} running"
        yield Entry("job store", "late", name, detail, NextStep("jobs ls", options={"--queue": name}), lag)


def _breaker_entry(breaker: BreakerState) -> Entry:
    detail = f"the jobs of {breaker.task} are held; opened by {breaker.forced_by or 'failures'}"
    # A breaker that failures have opened closes by itself. Closing it by hand would spend the attempts of its jobs.
    step = (
        NextStep("jobs breakers", options={"--close": breaker.task})
        if breaker.forced_by
        else NextStep("jobs ls", options={"--task": breaker.task})
    )
    return Entry("job store", "breaker open", breaker.task, detail, step)
