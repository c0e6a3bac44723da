"""Decides what becomes of a run whose code does not come to all records of its job.

This build may be older than the records, or a deploy may have put a new step before them. Only a higher version tells
these cases apart for certain. So nothing else lets a run pass a wait for signals or jobs, whose answer may be a
refusal, or a call that has followed the outcome of a branch, since the replay may have decided a race differently.
Other records hold it up only while a younger worker that has run the job is alive, as during a roll-out.
"""

import logging
from collections.abc import Sequence

from acemq.core.builds import LONGEST_PAUSE
from acemq.errors import UnreadableResultError
from acemq.jobs.formats.builds import BuildWait
from acemq.jobs.formats.notes import name_of_wait
from acemq.jobs.stores.signals import BEGAN, VERSION, begun_waits
from acemq.jobs.values import AttemptRecord
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.replay import HandlerReplay
lazy from acemq.jobs.worker.handling.job_run import JobRun

log = logging.getLogger("acemq")

_AFTER_DEPLOY = "if a deploy has changed the steps on purpose, raise the version= of the task"
_FOR_WORKFLOW = "and put the change under job.changed(…), or it applies to this job at once"


async def pass_unknown_records(run: JobRun, worker: WorkerContext, journal: Journal, replay: HandlerReplay) -> None:
    """Let the run go on, or raise the error by which the worker leaves the job for another build."""
    if not (missing := replay.missing()):
        return
    version = run.task.defaults.version
    advice = _AFTER_DEPLOY if run.task.defaults.is_saga else f"{_AFTER_DEPLOY}, {_FOR_WORKFLOW}"
    if missed := [note for note in replay.calls_missed_after_race() if note.version >= version]:
        raise UnreadableResultError(
            f"the code would go on without the recorded {_describe(missed[0].name)}; {advice}. "
            "Otherwise a race or a value outside of steps has changed the path, and belongs in a step"
        )
    questions = [
        BEGAN + name_of_wait(key)
        for key, wait in begun_waits(journal.entries).items()
        if (wait.type or wait.jobs) and wait.version >= version
    ]
    name = min(set(questions).intersection(missing) or missing, key=lambda each: (each.startswith(BEGAN), each))
    record = _describe(name)
    runs = await journal.earlier_runs()
    started_at = worker.describe().started_at
    has_all_runs = all(each.worker == worker.id and each.ended_at >= started_at for each in runs)
    if not has_all_runs and (name in questions or await _awaits_younger_worker(runs, worker, journal)):
        raise UnreadableResultError(f"the code would go on without the recorded {record}; {advice}")
    if f"{VERSION}{version}" in journal.entries:  # The job comes from a lower version, so the change is intended.
        log.info("job %s goes on with the changed steps of version %d", journal.job.id, version)
    else:
        text = "job %s goes on before it has come to its recorded %s. If a deploy has renamed a step, it runs again"
        log.warning(text, journal.job.id, record)
    replay.is_lenient = True


def _describe(name: str) -> str:
    return f"wait {name.removeprefix(BEGAN)!r}" if name.startswith(BEGAN) else f"step {name!r}"


async def _awaits_younger_worker(runs: Sequence[AttemptRecord], worker: WorkerContext, journal: Journal) -> bool:
    now = await journal.now()
    limit = worker.settings.unreadable_after
    margin = min(LONGEST_PAUSE, limit / 10)  # At the limit itself, the worker would bury the job.
    if (wait := BuildWait.after(runs)) is not None and now >= wait.since + limit - margin:
        return False
    others = {each.worker for each in runs} - {worker.id}
    started_at = worker.describe().started_at
    alive_since = now - worker.settings.heartbeat_timeout
    return any(
        each.id in others and each.started_at > started_at and (each.heartbeat_at or now) > alive_since
        for each in await journal.ask(lambda store: store.workers())
    )
