"""Keeps a deploy from changing the past of a job.

A run begins no new step, and does not end its job, while a finished wait and a later recorded step lie ahead. If a
lower version has begun the wait, that is enough. A loop that polls outside of steps skips only sleeps, so it goes on.
"""

import logging
from collections.abc import Sequence

from acemq.core.builds import LONGEST_PAUSE
from acemq.errors import UnreadableResultError
from acemq.jobs.formats.builds import BuildWait
from acemq.jobs.formats.notes import name_of_wait
from acemq.jobs.formats.step_failures import END, describe_changed_past
from acemq.jobs.stores.signals import (
    BEGAN,
    ENDED,
    GUARDS_PAST,
    PREFIX,
    VERSION,
    Entries,
    StoredWait,
    begun_waits,
    permissions,
)
from acemq.jobs.tasks.results import RecordReader
from acemq.jobs.values import AttemptRecord
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.handling.run_state import RunState
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.replay import HandlerReplay

log = logging.getLogger("acemq")

_AFTER_DEPLOY = "if a deploy has changed the steps on purpose, raise the version= of the task"
_FOR_WORKFLOW = "and put the change under job.changed(…), or it applies to this job at once"


class ChangedPastError(UnreadableResultError):
    """Ends a run, and stalls its job."""


class Past:
    """A wait has the name of the entry for its beginning."""

    def __init__(self, entries: Entries, replay: HandlerReplay, version: int, reader: RecordReader) -> None:
        self._entries = entries
        self._replay = replay
        self._reader = reader
        waits = sorted(replay.waits.items(), key=lambda each: (each[1].position or 0, each[1].since))
        names = dict.fromkeys(BEGAN + name_of_wait(key) for key, _ in waits)
        self._places = {name: place for place, name in enumerate(names)}
        self._finished = {BEGAN + name_of_wait(key): wait for key, wait in waits if ENDED + key in entries}
        self._raised_to = version if entries.get(f"{VERSION}{version}") == GUARDS_PAST else 0
        self._passed = -1
        """The place of the latest wait that the run has reached before any branch. It has skipped the earlier ones."""
        self.latest_wait = next(reversed(names), None)
        """The wait that the job has begun last, until the run reaches it."""
        self.is_permitted = False
        """An operator's permission has let this run into its past."""

    def reach(self, name: str, *, has_branched: bool) -> None:
        if name == self.latest_wait:
            self.latest_wait = None
        if not has_branched:
            self._passed = max(self._passed, self._places.get(name, -1))

    def error_for(self, step: str = END) -> ChangedPastError | None:
        """Return the error if this new step, or the end of the job, would come in its past."""
        self._finished = {name: wait for name, wait in self._finished.items() if self._lies_ahead(name)}
        if not self._finished:
            return None
        name, wait = next(iter(self._finished.items()))
        if not (wait.version < self._raised_to or self._lacks_step_after(wait)):
            return None
        if self._is_allowed(step):
            self.is_permitted = True
            return None
        return ChangedPastError(describe_changed_past(name.removeprefix(BEGAN), step))

    def _lies_ahead(self, wait: str) -> bool:
        return self._replay.lacks(wait) and self._places[wait] > self._passed

    def _lacks_step_after(self, wait: StoredWait) -> bool:
        """Records without a stamp prove nothing: the first of their releases ran a caught step again at each wake."""
        steps = (name for name in self._entries if not name.startswith(PREFIX) and self._replay.lacks(name))
        stamps = (self._reader.read(self._entries[name])[1] for name in steps)
        return any(stamp is not None and stamp.position > (wait.position or 0) for stamp in stamps)

    def _is_allowed(self, step: str) -> bool:
        return any(self._reader.read(self._entries[each])[0] == step for each in permissions(self._entries))


async def pass_unknown_records(run: RunState, worker: WorkerContext, journal: Journal, replay: HandlerReplay) -> None:
    """Decide what becomes of a run whose code does not come to all records of its job.

    Let the run go on, or raise the error by which the worker leaves the job for another build.

    This build may be older than the records, or a deploy may have put a new step before them. Only a higher version
    tells these cases apart for certain. So nothing else lets a run pass a wait for signals or jobs, whose answer may be
    a refusal, or a call that has followed the outcome of a branch, since the replay may have decided a race
    differently. Other records hold it up only while a younger worker that has run the job is alive, as during a
    roll-out.
    """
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
