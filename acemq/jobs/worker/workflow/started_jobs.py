"""The children whose handles the steps of a run have returned. A wait for them may come long after their ends."""

from collections.abc import Container
from datetime import datetime, timedelta
from operator import methodcaller
from typing import Any

from acemq.jobs.stores.signals import PREFIX
from acemq.jobs.tasks.child_records import unpack_handles
from acemq.jobs.tasks.enqueueing import JobHandle
from acemq.jobs.tasks.record_reader import RecordReader
from acemq.jobs.values import JobView
from acemq.jobs.worker.workflow.child_results import LONGEST_INTERVAL, ChildResults, is_collected
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.step_codec import are_handles
lazy from acemq.jobs.worker.context import WorkerContext


class StartedJobs:
    """Collects their results at each suspension. A dead or deleted child is an error only in a wait for it."""

    def __init__(self, created_at: datetime, worker: WorkerContext, journal: Journal) -> None:
        self._created_at, self._worker, self._journal = created_at, worker, journal
        self._handles: list[JobHandle] = []

    def note_result(self, result: Any) -> None:
        """Take the result of a step, from any thread."""
        if are_handles(result):
            self._handles.extend(result if result.__class__ is list else [result])

    def note_all_records(self) -> None:
        """A run that stalls does not come to all steps that have started children."""
        runtime = self._worker.runtime
        reader = RecordReader(runtime.codecs)
        for name, entry in self._journal.entries.items():
            if not name.startswith(PREFIX):
                result, _ = reader.read(entry)
                self.note_result(unpack_handles(result, runtime))

    async def collect(self, awaited: Container[str] = (), *, may_write: bool = True) -> timedelta | None:
        """Return after what time to collect again, if at all. The jobs in `awaited` are left to their waits."""
        left = [each for each in self._handles if each.id not in awaited and not is_collected(each.id, self._journal)]
        if not left:
            return None
        children = ChildResults(left, self._worker, self._journal)
        if not may_write:
            return children.interval
        now = await self._journal.now()
        await children.collect(now, reads_all=await self._is_first_in(children.interval, now))
        if children.has_unfinished:
            return await self._time_to_first_end(children, now)
        return LONGEST_INTERVAL if children.dead else None  # A requeue may let it succeed, and then be deleted.

    async def _time_to_first_end(self, children: ChildResults, now: datetime) -> timedelta:
        """A short interval begins only when the first child is due."""
        soonest = LONGEST_INTERVAL
        for job_id in children.left:
            if soonest <= children.interval:
                break
            job = await self._journal.ask(methodcaller("get", job_id))
            if job is not None and job.finished_at is None:
                soonest = min(soonest, job.due_at - now if job.view is JobView.DELAYED else timedelta())
        return max(soonest, children.interval)

    async def _is_first_in(self, interval: timedelta, now: datetime) -> bool:
        """Whether the job has not been suspended in the present interval of its life. Signals may wake it often."""
        suspensions = (run for run in await self._journal.earlier_runs() if run.outcome == "snoozed")
        last = max((run.started_at or run.ended_at for run in suspensions), default=now)
        return (last - self._created_at) // interval < (now - self._created_at) // interval
