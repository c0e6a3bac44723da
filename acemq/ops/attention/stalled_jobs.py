"""Entries about jobs whose recorded waits do not fit the deployed code. A worker names each one in the audit."""

from datetime import datetime, timedelta

from acemq.jobs.stores import JobStore
from acemq.jobs.tasks.signals import STALLED_WAITS, is_stalled
from acemq.ops.attention.entries import Entry, Findings, NextStep
from acemq.ops.base.wording import quoted

MAX_CHECKED_JOBS = 20


async def stalled_findings(store: JobStore, now: datetime) -> Findings:
    """Each task gets one entry, for the job that has stalled last."""
    entries: dict[str, Entry] = {}
    for record in (await store.audit(None, MAX_CHECKED_JOBS, STALLED_WAITS)).rows:
        if record.detail in entries or not record.sample:
            continue
        job = await store.get(record.sample[0])
        if job is not None and not job.finished_at and is_stalled(runs := await store.attempts(job.id)):
            detail = f"a job of {job.task} cannot go on: {quoted(runs[-1].text or '')}"
            age = max(now - record.at, timedelta())
            entries[job.task] = Entry("job store", "stalled", job.id, detail, NextStep("jobs show", (job.id,)), age)
    return Findings(tuple(entries.values()))
