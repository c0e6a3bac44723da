"""Decides what becomes of a run whose code does not come to all records of its job.

A newer build may have written them, so the job is left for that build. A deploy may also have removed those steps, or
put a new one before them. A run cannot tell these cases apart, so it goes on if no other build takes the job in time.
"""

from __future__ import annotations

import logging
from hashlib import sha256
from typing import TYPE_CHECKING

from acemq.core.builds import LONGEST_PAUSE
from acemq.errors import UnreadableResultError
from acemq.jobs.builds import BuildWait
from acemq.jobs.stores.signals import BEGAN, VERSION, as_entry
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.replay import HandlerReplay

if TYPE_CHECKING:
    from acemq.jobs.worker.job_run import JobRun

log = logging.getLogger("acemq")


async def pass_unknown_records(run: JobRun, worker: WorkerContext, journal: Journal, replay: HandlerReplay) -> None:
    """Let the run go on, or raise the error by which the worker leaves the job for another build."""
    if not (missing := replay.missing()):
        return
    digest = sha256(ascii(missing).encode()).hexdigest()
    if not journal.notes(digest, "passed"):
        name = min(missing, key=lambda each: each.startswith(BEGAN))
        record = f"wait {name.removeprefix(BEGAN)!r}" if name.startswith(BEGAN) else f"step {name!r}"
        has_raised_version = journal.entries.get(f"{VERSION}{run.task.defaults.version}") == as_entry(journal.job.fence)
        if not has_raised_version and await _may_have_other_build(worker, journal):
            raise UnreadableResultError(
                f"the code would go on without the recorded {record}; "
                "if a deploy has changed the steps on purpose, raise the version= of the task"
            )
        log.warning(
            "job %s goes on before it has come to its recorded %s. If a deploy has renamed a step, it runs again",
            journal.job.id, record,
        )  # fmt: skip
        journal.note("passed", digest)
    replay.is_lenient = True


async def _may_have_other_build(worker: WorkerContext, journal: Journal) -> bool:
    runs = await journal.earlier_runs()
    if (wait := BuildWait.after(runs)) is not None:
        limit = worker.settings.unreadable_after
        margin = min(LONGEST_PAUSE, limit / 10)  # At the limit itself, the worker would bury the job.
        return await journal.now() < wait.since + limit - margin
    started_at = worker.describe().started_at
    return not all(run.worker == worker.id and run.ended_at >= started_at for run in runs)
