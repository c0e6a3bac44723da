"""Entries about jobs that wait for a build that can do them. Workers name some of them in the audit."""

from datetime import datetime, timedelta

from acemq.core.builds import AWAITS_BUILD
from acemq.jobs.formats.builds import LEFT_JOBS, BuildWait
from acemq.jobs.stores import JobStore
from acemq.ops.attention.entries import Entry, Findings, NextStep
from acemq.ops.base.wording import quoted

MAX_RECORDS = 50
RECENT = timedelta(minutes=5)
"""A worker repeats its record within this time, so an old deploy costs no reads."""


async def left_findings(store: JobStore, now: datetime) -> Findings:
    """Return one entry for each task, with one of its jobs."""
    entries: dict[str, Entry] = {}
    for record in (await store.audit(None, MAX_RECORDS, LEFT_JOBS)).rows:
        if record.detail in entries or not record.sample or now - record.at > RECENT:
            continue
        job = await store.get(record.sample[0])
        if job is not None and not job.finished_at and (wait := BuildWait.after(await store.attempts(job.id))):
            detail = f"a job of {job.task} {AWAITS_BUILD}: {quoted(wait.cause)}"
            age = max(now - wait.since, timedelta())
            step = NextStep("jobs show", (job.id,))
            entries[job.task] = Entry("job store", "stalled", job.id, detail, step, age, quoted(wait.cause))
    return Findings(tuple(entries.values()))
