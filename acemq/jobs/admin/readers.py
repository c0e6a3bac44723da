"""The calls with which programs and operators read what a job store holds."""

from collections.abc import Sequence
from datetime import datetime, timedelta

import msgspec

from acemq._util.checks import check_count
from acemq.core.clock import Duration, check_duration
from acemq.errors import ConfigurationError, UnknownQueueError
from acemq.jobs.admin.timeline import JobStep, TimelineEntry, read_timeline, steps_of
from acemq.jobs.formats.builds import BuildWait
from acemq.jobs.formats.notes import last_progress, latest_progress
from acemq.jobs.formats.saga_log import SagaProgress, is_saga, progress_of
from acemq.jobs.limits import (
    KEY_LIMIT,
    NAME_LIMIT,
    actor_of,
    check_choice,
    check_id,
    check_instant,
    check_job_name,
    check_text,
)
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import PAGE_LIMIT, has_error
from acemq.jobs.stores.signals import Entries, signals_for
from acemq.jobs.tasks.child_counts import ChildCounter
from acemq.jobs.tasks.client_runtime import ClientRuntime
from acemq.jobs.tasks.records import readable, revealed
from acemq.jobs.tasks.signals import JobWait, open_waits
from acemq.jobs.values import (
    Actor,
    AttemptRecord,
    AuditRecord,
    Count,
    Cursor,
    DeadReason,
    JobFilter,
    JobRecord,
    JobState,
    JobView,
    Page,
    Place,
    Point,
    Progress,
    WorkerRecord,
)
from acemq.jobs.values.lag import Lag, lag_of

ALL = JobFilter()
PAGE_SIZE = 50
EXACT_COUNT = 10_000


class JobReader:
    """`Jobs.read`: lists, counts and histories. No call changes a job."""

    def __init__(self, runtime: ClientRuntime) -> None:
        self._runtime = runtime

    async def page(
        self, place: Place, match: JobFilter = ALL, after: Cursor | None = None, most: int = PAGE_SIZE
    ) -> Page[JobRecord]:
        """Return at most 200 jobs, the newest first. Pass `page.next` as `after` for the next ones."""
        checked = check_choice("place", place, Place), check_filter(match), after, _check_page(after, most)
        page = await read_page(await self._runtime.opened(), *checked)
        return Page([await self._current(record) for record in page.rows], page.next)

    async def _current(self, listed: JobRecord) -> JobRecord:
        """A list has only committed rows, but the caller's `once` may have edited one."""
        if self._runtime.has_changed(listed.id) and (changed := await self._runtime.get(listed.id)) is not None:
            return changed
        return readable(listed, self._runtime.tasks)

    async def count(self, place: Place, match: JobFilter = ALL) -> Count:
        """Count jobs, exactly up to 10,000."""
        checked = check_choice("place", place, Place), check_filter(match)
        return await (await self._runtime.opened()).count(*checked, EXACT_COUNT)

    async def lag(self, queue: str) -> Lag:
        """Return the lag of a queue, by the store's clock. Raises `UnknownQueueError`."""
        check_job_name("queue", queue)
        store = await self._runtime.opened()
        for view in await store.queues():
            if view.name == queue:
                return lag_of(view, await store.now())
        raise UnknownQueueError(queue)

    async def attempts(self, job_id: str) -> list[AttemptRecord]:
        """Return the newest 50 runs of a job that did not succeed, the oldest first."""
        check_id(job_id)
        return await (await self._runtime.opened()).attempts(job_id)

    async def series(self, *, since: datetime, step: Duration, queue: str | None = None) -> list[Point]:
        """Return how many runs have ended in each step of time, by task and outcome. `step` is whole minutes."""
        check_instant("since", since)
        step = check_duration("step", step)
        if step % timedelta(minutes=1):
            raise ConfigurationError(f"step={step} must be whole minutes, as the store counts by the minute")
        if queue is not None:
            check_job_name("queue", queue)
        return await (await self._runtime.opened()).series(since, step, queue)

    async def reveal(self, job_id: str, *, by: str | Actor) -> JobRecord | None:
        """Return a job with the arguments that its task redacts. The audit records each such call."""
        checked = check_id(job_id), actor_of(by)
        record = await (await self._runtime.opened_apart("reveals a job")).reveal(*checked)
        return None if record is None else revealed(record, self._runtime.tasks)

    async def saga(self, job_id: str) -> SagaProgress | None:
        """Return which steps of a saga are done and undone. Returns `None` if the job is unknown or not a saga."""
        job = await self._runtime.get(job_id)
        store = self._runtime.store
        if job is None or not is_saga(job):
            return None
        return progress_of(job, await store.steps(job_id), await store.attempts(job_id))

    async def steps(self, job_id: str) -> list[JobStep]:
        """Return the recorded steps of a job with their results, in the order of their names."""
        if (job := await self._runtime.get(job_id)) is None:
            return []
        return steps_of(await self._runtime.store.steps(job_id), self._runtime.codecs, is_saga=is_saga(job))

    async def timeline(self, job_id: str, *, revealed_by: str | Actor | None = None) -> list[TimelineEntry]:
        """Return the steps, waits, signals and children of a job in their order. An unknown job has none.

        If its task has `redact=`, results and the values of signals are `•••`, since they may repeat an argument.
        `revealed_by` shows them, which the audit records.
        """
        job = await (self._runtime.get(job_id) if revealed_by is None else self.reveal(job_id, by=revealed_by))
        return [] if job is None else await read_timeline(job, self._runtime)

    async def waits(self, job_id: str) -> list[JobWait]:
        """Return what a job waits for, the oldest wait first. A job that has ended or is unknown has no waits."""
        job = await self._runtime.get(job_id)
        if job is None or job.finished_at:
            return []
        store = self._runtime.store
        entries = await store.steps(job_id)
        waits = [await self._with_counts(each, job, entries) for each in open_waits(entries)]
        if job.view is JobView.SUSPENDED or not waits:
            return waits
        # The job is due or runs, so a wait may have an end that is not recorded yet.
        now = await store.now()
        unanswered = (each for each in waits if each.signals or not signals_for(each.name, entries))
        return [each for each in unanswered if each.until is None or each.until > now]

    async def _with_counts(self, wait: JobWait, job: JobRecord, entries: Entries) -> JobWait:
        if wait.jobs and (counts := await ChildCounter(job, entries, wait.name, wait.jobs).count(self._runtime.store)):
            return msgspec.structs.replace(wait, done=counts[0], dead=counts[1])
        return wait

    async def progress(self, job_id: str) -> Progress | None:
        """Return the last report of `job.progress`. The job's record can lack a report made just before a wait."""
        if (job := await self._runtime.get(job_id)) is None:
            return None
        if job.view is not JobView.SUSPENDED and (of_run := latest_progress(job, None)):
            return of_run
        return latest_progress(job, last_progress(await self._runtime.store.steps(job_id)))

    async def explain(self, job_id: str) -> list[JobEvent]:
        """Return what has happened to a job, in the order of time. The result is empty for an unknown job."""
        record = await self._runtime.get(job_id)
        if record is None:
            return []
        store = self._runtime.store
        return history_of(record, await store.attempts(job_id), (await store.audit(None, PAGE_LIMIT, job_id)).rows)


class WorkerReader:
    """`Jobs.workers`: the workers of all processes."""

    def __init__(self, runtime: ClientRuntime) -> None:
        self._runtime = runtime

    async def all(self) -> list[WorkerRecord]:
        """Return each worker as of its last heartbeat. A killed one stays in the list for a day."""
        return await (await self._runtime.opened()).workers()


class Audit:
    """`Jobs.audit`: who has changed what."""

    def __init__(self, runtime: ClientRuntime) -> None:
        self._runtime = runtime

    async def page(self, after: Cursor | None = None, most: int = PAGE_SIZE) -> Page[AuditRecord]:
        """Return at most 200 actions of operators, the newest first."""
        _check_page(after, most)
        return await (await self._runtime.opened()).audit(after, most)


def _check_page(after: object, most: int) -> int:
    if isinstance(after, Cursor):
        check_instant("after.at", after.at)
        check_id(after.id)
    elif after is not None:
        raise ConfigurationError(f"after={after!r} must be `next` of the page before, or None")
    return check_count("most", most, most=PAGE_LIMIT)


async def read_page(
    store: JobStore, place: Place, match: JobFilter, after: Cursor | None, most: int
) -> Page[JobRecord]:
    """Read a page. A store that was written before a field of the filter would ignore it, and return other jobs."""
    page = await store.page(place, match, after, most)
    if any(match.group not in (None, job.group) or match.lock not in (None, job.lock) for job in page.rows):
        raise ConfigurationError(f"the job store {store.name} cannot select by group or lock; select by a tag")
    if any(match.dedupe_key not in (None, job.dedupe_key) for job in page.rows):
        raise ConfigurationError(f"the job store {store.name} cannot select by dedupe key; select by a tag")
    if match.error and not all(has_error(job.error_type, job.last_error, match.error) for job in page.rows):
        raise ConfigurationError(f"the job store {store.name} cannot select by the error; select the jobs by their ids")
    return page


def check_filter(match: object) -> JobFilter:
    if not isinstance(match, JobFilter):
        raise ConfigurationError(f"match={match!r} must be a JobFilter, for example JobFilter(queue='reports')")
    for field, value in msgspec.structs.asdict(match).items():
        if value is None:
            continue
        if field in ("queue", "task", "fault", "schedule"):
            check_job_name(field, value)
        elif field in ("tag", "created_by"):
            check_text(field, value, NAME_LIMIT)
        elif field in ("group", "lock", "dedupe_key", "error"):
            check_text(field, value, KEY_LIMIT)
        elif field in ("since", "until"):
            check_instant(field, value)
    return msgspec.structs.replace(
        match,
        reason=None if match.reason is None else check_choice("reason", match.reason, DeadReason),
        state=None if match.state is None else check_choice("state", match.state, JobState),
    )


# The history of one job, from its record, its attempts and the audit


class JobEvent(msgspec.Struct, frozen=True):
    """Something that has happened to a job."""

    at: datetime
    kind: str
    """`enqueued`, `started`, how a run or the job ended, or the action of an operator."""
    by: str | None = None
    """The creator, worker or operator."""
    attempt: int | None = None
    fence: int | None = None
    detail: str = ""
    quoted_error: str = ""
    """The part of `detail` that is the text of an error. The Deck hides it from the role `view`."""


def history_of(job: JobRecord, attempts: Sequence[AttemptRecord], audit: Sequence[AuditRecord]) -> list[JobEvent]:
    events = [JobEvent(job.created_at, "enqueued", job.created_by)]
    for run in attempts:
        attempt = run.attempt if outcome_of(run) == run.outcome else None  # A step counts its own attempts.
        whose = run.worker, attempt, run.fence
        if run.started_at is not None:
            events.append(JobEvent(run.started_at, "started", *whose))
        events.append(JobEvent(run.ended_at, outcome_of(run), *whose, _joined(run.reason, run.text), _error_of(run)))
    events += [JobEvent(act.at, act.action, act.by, detail=act.detail or "") for act in reversed(audit)]
    if job.state in (JobState.RUNNING, JobState.SUCCEEDED) and job.started_at is not None:
        whose = job.worker, job.attempt, job.fence
        events.append(JobEvent(job.started_at, "started", *whose))
        if job.finished_at is not None:
            events.append(JobEvent(job.finished_at, job.outcome or job.state, *whose, job.note or ""))
    elif job.finished_at is not None and not any(e.kind == "dead" and e.at == job.finished_at for e in events):
        error = job.last_error or ""
        events.append(JobEvent(job.finished_at, "dead", detail=_joined(job.reason, error), quoted_error=error))
    return sorted(events, key=lambda event: event.at)


def outcome_of(run: AttemptRecord) -> str:
    """A run that ends for the retry of a step is stored as snoozed, because it uses no attempt of its job."""
    return "retried" if run.outcome == "snoozed" and run.reason is not None else run.outcome


def _error_of(run: AttemptRecord) -> str:
    """The text of a snooze is a note of acemq, which quotes an error only if the job waits for another build."""
    if (wait := BuildWait.after([run])) is not None:
        return wait.cause
    return "" if outcome_of(run) == "snoozed" else run.text or ""


def _joined(*texts: str | None) -> str:
    return ": ".join(text for text in texts if text)
