"""Entries about sagas that are dead, and neither done nor undone."""

from __future__ import annotations

from datetime import datetime, timedelta

from acemq.jobs import DeadReason, JobFilter, Jobs, Place
from acemq.jobs.saga_log import is_saga
from acemq.ops.attention.entries import Entry, Findings, NextStep
from acemq.stores.jobs.half_done import HALF_DONE_FAULT

MAX_SAGA_ENTRIES = 10
MAX_CHECKED_JOBS = 50
"""Of one search."""


async def saga_findings(jobs: Jobs, now: datetime) -> Findings:
    """They are listed at any age."""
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
