"""Entries about jobs whose recorded waits do not fit the deployed code. A worker names each one in the audit."""

from datetime import datetime, timedelta

from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.tasks.child_counts import read_statuses
from acemq.jobs.tasks.signals import STALLED_WAITS, is_stalled
from acemq.ops.attention.entries import Entry, Findings, NextStep
from acemq.ops.base.wording import quoted

MAX_RECORDS = 2_000
MAX_CHECKED_JOBS = 50
"""Most unfinished jobs whose runs are read."""
_CUT_NOTE = "Many jobs have stalled before, and only the newest were checked; the workers log each one that still does."


async def stalled_findings(store: JobStore, now: datetime) -> Findings:
    """Each task gets one entry, for the job that has stalled last."""
    stalled_at, is_cut = await _recorded_stalls(store)
    unfinished = [job for job in await read_statuses(store, stalled_at) if not job.has_ended]
    is_cut = is_cut or len(unfinished) > MAX_CHECKED_JOBS
    notes: dict[str, dict[str, str]] = {}
    for job in unfinished[:MAX_CHECKED_JOBS]:
        if is_stalled(runs := await store.attempts(job.id)):
            notes.setdefault(job.task, {})[job.id] = runs[-1].text or ""
    entries: list[Entry] = []
    for task, of_task in notes.items():
        job_id, note = next(iter(of_task.items()))
        lead = f"a job of {task} cannot go on"
        if len(of_task) > 1:
            lead = f"{'at least ' if is_cut else ''}{len(of_task)} jobs of {task} cannot go on; the last one"
        age = max(now - stalled_at[job_id], timedelta())
        step = NextStep("jobs show", (job_id,))
        entries.append(Entry("job store", "stalled", job_id, f"{lead}: {quoted(note)}", step, age))
    return Findings(tuple(entries), (_CUT_NOTE,) if is_cut else ())


async def _recorded_stalls(store: JobStore) -> tuple[dict[str, datetime], bool]:
    """Return when each job has last stalled, the newest first, and whether older records were left out."""
    page = await store.audit(None, PAGE_LIMIT, STALLED_WAITS)
    records = list(page.rows)
    while page.next is not None and len(records) < MAX_RECORDS:
        page = await store.audit(page.next, PAGE_LIMIT, STALLED_WAITS)
        records += page.rows
    stalled_at = dict[str, datetime]()
    for record in records:
        for job_id in record.sample:
            stalled_at.setdefault(job_id, record.at)
    return stalled_at, page.next is not None
