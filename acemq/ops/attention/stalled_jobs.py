"""Entries about jobs whose recorded waits do not fit the deployed code. A worker names each one in the audit."""

from datetime import datetime, timedelta

from acemq.jobs.stores import JobStore
from acemq.jobs.tasks.signals import STALLED_WAITS, is_stalled
from acemq.ops.attention.entries import Entry, Findings, NextStep
from acemq.ops.base.wording import quoted

MAX_CHECKED_JOBS = 20


async def stalled_findings(store: JobStore, now: datetime) -> Findings:
    """Each task gets one entry, for the job that has stalled last."""
    page = await store.audit(None, MAX_CHECKED_JOBS, STALLED_WAITS)
    stalls: dict[str, dict[str, tuple[datetime, str]]] = {}
    for record in page.rows:
        job = await store.get(record.sample[0]) if record.sample else None
        if job is not None and not job.finished_at and is_stalled(runs := await store.attempts(job.id)):
            stalls.setdefault(job.task, {}).setdefault(job.id, (record.at, runs[-1].text or ""))
    entries: list[Entry] = []
    for task, of_task in stalls.items():
        job_id, (since, note) = next(iter(of_task.items()))
        count = f"at least {len(of_task)}" if page.next else len(of_task)
        lead = f"a job of {task} cannot go on"
        if len(of_task) > 1:
            lead = f"{count} jobs of {task} cannot go on; the last one"
        step, age = NextStep("jobs show", (job_id,)), max(now - since, timedelta())
        entries.append(Entry("job store", "stalled", job_id, f"{lead}: {quoted(note)}", step, age))
    return Findings(tuple(entries))
