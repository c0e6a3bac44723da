"""Reading and repairing jobs and their queues, where that takes more than one call of `Jobs`."""

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any, NamedTuple

import msgspec

from acemq._util.inspection import implements
from acemq.core.clock import Duration, optional_duration
from acemq.errors import ConfigurationError, UnknownQueueError
from acemq.jobs import (
    Acted,
    Actor,
    AttemptRecord,
    Count,
    DeadReason,
    Dedupe,
    JobEvent,
    JobFilter,
    JobRecord,
    Jobs,
    JobState,
    JobWait,
    Page,
    Place,
    QueueView,
    SagaProgress,
    TimelineEntry,
)
from acemq.jobs.admin.dead_jobs import newest_jobs
from acemq.jobs.admin.step_repeats import final_failures, steps_to_advise
from acemq.jobs.admin.timeline import read_timeline
from acemq.jobs.formats.headers import is_reserved, start_within_of, timeout_of
from acemq.jobs.jobs import opened_store, runtime_of, tasks_of
from acemq.jobs.limits import KEY_LIMIT, check_job_name, check_span, check_text
from acemq.jobs.stores import AddressedJobStore, JobStore
from acemq.jobs.stores.rules import check_not_built_in
from acemq.jobs.stores.signals import ALLOW
from acemq.jobs.tasks.cancels import CANCELLED_CHILDREN, WITH_CHILDREN
from acemq.jobs.tasks.signals import awaited_signals, names_of_signals, receiver_of, unread_after_success
from acemq.jobs.tasks.task import ConfiguredTask
from acemq.jobs.values.lag import Lag, lag_of
from acemq.jobs.values.limits import cost_of, own_group_rate
from acemq.ops.base.audit import audit_act
from acemq.ops.base.trend import Trend
from acemq.ops.base.wording import counted
from acemq.ops.jobs.children import children_of, describe_unfinished_cancel
from acemq.ops.jobs.edited_arguments import editable_arguments, read_argument, read_edited
from acemq.ops.jobs.job_search import search_jobs, with_plain_arguments
from acemq.ops.jobs.runs import queue_trends
from acemq.ops.jobs.signal_values import awaited_type, read_value

MAX_SEARCHED_JOBS = 1_000
"""Most jobs of each place (active, succeeded, dead) that are searched for the beginning of an id."""
_ID_CHARACTERS = 36
REPEAT_WINDOW = timedelta(days=1)
"""A form that is sent again within this time enqueues no second job."""

SKIP_REASONS = {
    "built_in": "a job of acemq itself, which a workflow needs; it ends by itself",
    "children": "one of its cancelled children was skipped, and it cannot continue without that one",
    "gone": "not dead, or not in this store",
    "cancelled": "it was cancelled, or its dependency is deleted; requeue it by its id, or filter by its reason",
    "dependency": "a job that it waits for is dead; requeue that one",
    "half_done": "a saga that is neither done nor undone; requeue it, or purge it by its id",
    "key_held": "another job holds the dedupe key",
    "needs_inspection": "the work may be half done; check its effects, then add --inspected",
    "other_dead": "a child that was cancelled separately, or has failed, stays dead; requeue it by its id",
    "referred_to": "an unfinished job may still need its result; let that one end, or purge this one by its id",
}
"""Explanations of the keys of `Acted.skipped`."""


class JobDetails(NamedTuple):
    job: JobRecord
    history: list[JobEvent]
    steps: list[str]
    """Names of its recorded steps, with the state of those without a result. Those of a saga are in `saga`."""
    next_step: str | None
    """Advice for a dead job."""
    saga: SagaProgress | None = None
    waits: Sequence[JobWait] = ()
    unread_signals: Sequence[str] = ()
    """Names of the signals that the job has succeeded without reading."""
    timeline: Sequence[TimelineEntry] = ()
    failed_steps: Sequence[str] = ()
    """The steps of a dead job that a requeue repeats only if it names them."""
    unfinished_cancel: str | None = None
    """What a cancel of its children still waits for."""
    cancelled_children: int = 0
    """The number of direct children that have died with the cancel of this dead job."""


class _KeptValue(msgspec.Struct):
    result: msgspec.Raw


class EnqueuedJob(NamedTuple):
    id: str
    queue: str
    was_new: bool


class QueueReport(msgspec.Struct, frozen=True):
    queue: QueueView
    lag: Lag
    dead: Count
    """Jobs that have died in the last 24 hours."""
    trend: Trend = Trend()
    """The queue's runs of the last 30 minutes."""


def address_of(store: JobStore) -> str | None:
    """Name the server and the tables or keys of a store in a database or in Redis, without secrets."""
    return store.display_address if implements(store, AddressedJobStore) else None


async def list_jobs(jobs: Jobs, place: Place, match: JobFilter, most: int) -> Page[JobRecord]:
    found = await search_jobs(jobs, place, match, most=most)
    return Page(found.rows, found.next)


async def details(jobs: Jobs, job_id: str, *, revealed_by: Actor | None = None) -> JobDetails:
    """Return a job with its history. `revealed_by` shows its redacted arguments, which the audit records."""
    revealed = None if revealed_by is None else await jobs.read.reveal(job_id, by=revealed_by)
    job = with_plain_arguments(revealed or await find_job(jobs, job_id))
    saga = await jobs.read.saga(job_id)
    steps = [] if saga is not None else [str(each) for each in await jobs.read.steps(job_id)]
    if (progress := await jobs.read.progress(job_id)) is not None:
        job = msgspec.structs.replace(job, progress=progress.percent, progress_note=progress.note)
    history = await jobs.read.explain(job_id)
    waits = await jobs.read.waits(job_id)
    unread = await _unread_signals(jobs, job)
    timeline = await read_timeline(job, runtime_of(jobs))
    failed = await failed_steps_of(jobs, job)
    next_step = _next_step(job, saga, failed, timeline)
    return await _with_children(jobs, JobDetails(job, history, steps, next_step, saga, waits, unread, timeline, failed))


async def _with_children(jobs: Jobs, found: JobDetails) -> JobDetails:
    job = found.job
    if not (states := {each.state for each in found.timeline if each.kind == "child"}):
        return found
    may_resume = job.state is JobState.DEAD and found.saga is None and "cancelled" in states
    cancelled = await (await children_of(jobs)).cancelled_with(job) if may_resume else []
    unfinished = await describe_unfinished_cancel(jobs, job)
    return found._replace(unfinished_cancel=unfinished, cancelled_children=len(cancelled))


async def failed_steps_of(jobs: Jobs, job: JobRecord) -> list[str]:
    """Return the steps and waits of a dead job that run again only if a requeue names them."""
    if job.state is not JobState.DEAD:
        return []
    store = await opened_store(jobs)
    return steps_to_advise(job, final_failures(await store.steps(job.id)))


async def _unread_signals(jobs: Jobs, job: JobRecord) -> list[str]:
    if job.outcome != "succeeded":  # A duplicate passes its signals on.
        return []
    return names_of_signals(unread_after_success(await jobs.store.steps(job.id)))


def _next_step(
    job: JobRecord, saga: SagaProgress | None, failed_steps: Sequence[str], timeline: Sequence[TimelineEntry]
) -> str | None:
    if job.reason is None or job.state is not JobState.DEAD:
        return None
    if CANCELLED_CHILDREN in (job.last_error or "") and job.reason is DeadReason.FATAL:
        return WITH_CHILDREN
    if saga is not None and job.reason is DeadReason.UNRESOLVED and "unresolved" in saga.steps.values():
        return _next_step_of_unresolved(job, saga, timeline)
    if failed_steps:
        return f"{job.reason.next_step}; the failed step {failed_steps[-1]!r} runs again only if the requeue names it"
    if saga is not None and job.reason is DeadReason.CANCELLED:
        return "the saga is half done; requeue to undo its steps" if saga.is_half_done else "none"
    if job.reason is DeadReason.CANCELLED and any(
        (each.kind, each.state) == ("child", "cancelled") for each in timeline
    ):
        return f"none, or {WITH_CHILDREN}"
    return f"the saga is half done; {job.reason.next_step}" if saga and saga.is_half_done else job.reason.next_step


def _next_step_of_unresolved(job: JobRecord, saga: SagaProgress, timeline: Sequence[TimelineEntry]) -> str:
    """The saga has turned back at its last step. Only that one can have an unknown outcome, and it has no undo."""
    *earlier, last = saga.steps
    advice: list[str] = []
    if not_undone := ", ".join(repr(step) for step in earlier if saga.steps[step] == "unresolved"):
        advice.append(f"the saga is half done; repair the cause, then requeue to undo {not_undone}")
    if saga.steps[last] == "unresolved":
        undone = ", ".join(repr(step) for step in earlier if saga.steps[step] == "undone") or "nothing"
        called = {each.name.removesuffix("/undo") for each in timeline if each.kind == "step"}
        has_inner_steps = not called.issubset(saga.steps)
        key = f"{job.id}/{last}{' or that of a step within it' if has_inner_steps else ''}"
        advice.append(f"step {last!r} may have had its effect (undone: {undone})")
        advice.append(f"check at the provider with the step_key {key}, repair by hand, and purge the job")
    return "; ".join(advice)


async def attempts(jobs: Jobs, job_id: str) -> list[AttemptRecord]:
    return await jobs.read.attempts(await whole_id(jobs, job_id))


async def result_text(jobs: Jobs, job_id: str) -> str | None:
    """Return what a job has returned, as JSON, or as it is stored if it is no JSON. `None`: no result is kept."""
    if (kept := (await jobs.store.results([job_id])).get(job_id)) is None:
        return None
    try:
        return msgspec.json.format(msgspec.json.decode(kept.value.payload, type=_KeptValue).result).decode()
    except msgspec.DecodeError, RecursionError:
        return kept.value.payload


async def describe_cancelled(jobs: Jobs, job_id: str) -> str:
    """Tell the operator what the cancel of a job leaves behind. A saga has advice of its own."""
    done = sum(each.state == "done" for each in await jobs.read.steps(job_id))
    if not done or await jobs.read.saga(job_id):
        return "The job is cancelled."
    return (
        f"The job is cancelled after {counted(done, 'step')}. No further step runs, not even one in `finally`; "
        "if its task has no on_death=, check what needs a cleanup."
    )


async def signals_awaited_by(jobs: Jobs, ids: Sequence[str]) -> dict[str, tuple[str, ...]]:
    """Return the names of the signals for which each of these jobs waits."""
    store = await opened_store(jobs)
    return {job_id: awaited_signals(await store.steps(job_id)) for job_id in ids}


async def receiver_by_key(jobs: Jobs, task: str, key: str, name: str) -> str:
    """Return the id of the job that `Task.signal` would choose. Only a known task has its aliases."""
    known = tasks_of(jobs).get(check_job_name("task", task))
    names = (task,) if known is None else known.names
    return await receiver_of(await opened_store(jobs), names, check_text("dedupe key", key, KEY_LIMIT), name)


async def signal(
    jobs: Jobs, job_id: str, name: str, json: str | None, *, by: Actor, id: str | None = None
) -> tuple[bool, str]:
    """Send a signal whose value is given as JSON. Returns whether it counts, and what happens now."""
    if (job := await jobs.get(job_id)) is None:
        raise _no_job(job_id, "give its whole id, or for a dedupe key, add --task and --id")
    value = None if json is None else read_value(json, await awaited_type(jobs, job_id, name))
    waits = await jobs.read.waits(job.id)
    awaited = [each for wait in waits for each in wait.signal_names]
    if not await jobs.signal(job_id, name, value, id=id, by=by):
        if any(name in wait.signals for wait in waits):
            return False, f"The job has had this signal {name!r} before. To send it once more, give it a new id."
        return False, f"The job has had a signal {name!r} before. It takes the first one that fits its type."
    if job.state is JobState.DEAD:
        return True, f"Signal {name!r} is kept, but job {job.id} is dead. It reads the signal after a requeue."
    if name == ALLOW:
        return True, f"The permission for {value!r} is sent. A job that has stalled there goes on now."
    if name in awaited:
        return True, f"Signal {name!r} is sent."
    instead = f" Now it waits for: {', '.join(map(repr, awaited))}." if awaited else ""
    return True, f"Signal {name!r} is kept until the job waits for it.{instead}"


async def enqueue(
    jobs: Jobs,
    name: str,
    arguments: Mapping[str, object],
    *,
    by: Actor,
    queue: str | None = None,
    priority: int | None = None,
    delay: Duration | None = None,
    group: str | None = None,
    like: str | None = None,
    request_id: str | None = None,
) -> EnqueuedJob:
    """Enqueue a job in the operator's name. The task checks the arguments, which are JSON values.

    `like` is the job that it repeats. A second call with one `request_id` returns the job of the first.
    """
    tasks = tasks_of(jobs)
    if (task := tasks.get(name)) is None:
        known = ", ".join(sorted({each.name for each in tasks.values()}))
        advice = f"the tasks are: {known}" if known else "name its Jobs with --app MODULE:NAME"
        raise ConfigurationError(f"there is no task {name!r} in this program; {advice}")
    if group is None and task.defaults.group_rate is not None:
        raise ConfigurationError(f"task {name!r} has a rate for each group, so its jobs need one; give it with --group")
    earlier = None if like is None else await find_job(jobs, like)
    configured: ConfiguredTask[..., Any] = task
    if earlier and tasks.get(earlier.task) is task:
        configured = _as_before(task, earlier, delay)
        arguments = await read_edited(jobs, earlier.id, arguments)
    else:
        arguments = {name: read_argument(task, name, value) for name, value in arguments.items()}
    if request_id is not None:
        configured = configured.options(dedupe=Dedupe(request_id, REPEAT_WINDOW))
    try:
        call = configured.options(queue=queue, priority=priority, delay=delay, group=group, created_by=by.by).call(
            **arguments
        )
    except TypeError as error:
        raise ConfigurationError(f"{error}; its parameters are: {', '.join(task.arguments.names) or 'none'}") from None
    (handle,) = await jobs.enqueue_many([call])
    if handle.was_new:
        await audit_act(by, "enqueue", task.name, Acted(affected=1, sample=(handle.id,)), jobs=jobs)
    return EnqueuedJob(handle.id, handle.queue, handle.was_new)


def _as_before(task: ConfiguredTask[..., Any], job: JobRecord, delay: Duration | None) -> ConfiguredTask[..., Any]:
    """Leave out what would refuse the new job or end it at once: the dedupe key, `expires_at`, dependencies."""
    start_within = start_within_of(job.headers)
    return task.options(
        queue=job.queue,
        lock=job.lock,
        tags=job.tags,
        cost=cost_of(job.headers),
        group_rate=task.defaults.group_rate and own_group_rate(job.headers),
        timeout=timeout_of(job.headers),
        expires_in=start_within and start_within + check_span("delay", delay or 0, zero=True),
        headers={name: value for name, value in job.headers.items() if not is_reserved(name)},
    )


async def edit(
    jobs: Jobs,
    job_id: str,
    *,
    by: Actor,
    changes: Mapping[str, object],
    unset: Sequence[str],
    priority: int | None,
    delay: Duration | None,
) -> JobRecord:
    """Change a job that waits or is dead. Arguments that are neither in `changes` nor in `unset` stay."""
    job = await find_job(jobs, job_id)
    check_not_built_in(job.id, job.task)
    arguments = None
    if changes or unset:
        arguments = await read_edited(jobs, job.id, await _changed_arguments(jobs, job, changes, unset))
    if job.state is JobState.PENDING:
        run_at = None if delay is None else await jobs.store.now() + check_span("--delay", delay, zero=True)
        return await jobs.edit(
            job_id, revision=job.revision, by=by, arguments=arguments, priority=priority, run_at=run_at
        )
    if job.state is not JobState.DEAD:
        raise ConfigurationError(f"the state of job {job_id} is {job.state}; only pending and dead jobs can be edited")
    if arguments is None or delay is not None or priority is not None:
        raise ConfigurationError(f"job {job_id} is dead; requeue it, which also takes a priority and a delay")
    return await jobs.dead.edit(job_id, revision=job.revision, by=by, arguments=arguments)


async def list_queues(jobs: Jobs) -> list[QueueReport]:
    queues = await jobs.queues.all()
    now = await jobs.store.now()
    trends = await queue_trends(jobs.store, now)
    return [await report_of(jobs, queue, trends.get(queue.name, Trend()), now) for queue in queues]


async def queue_report(jobs: Jobs, name: str) -> QueueReport:
    queue = await find_queue(jobs, name)
    now = await jobs.store.now()
    return await report_of(jobs, queue, (await queue_trends(jobs.store, now, name)).get(name, Trend()), now)


async def report_of(jobs: Jobs, queue: QueueView, trend: Trend, now: datetime) -> QueueReport:
    dead = await jobs.read.count(Place.DEAD, JobFilter(queue=queue.name, since=now - timedelta(days=1)))
    return QueueReport(queue, lag_of(queue, now), dead, trend)


async def cap_queue(jobs: Jobs, name: str, most: int | None, *, by: Actor) -> int:
    """Set the cap without a check of its revision. Returns the new revision."""
    return await jobs.queues.cap(name, most, revision=(await find_queue(jobs, name)).revision, by=by)


async def cap_groups(jobs: Jobs, name: str, most: int | None, *, by: Actor) -> tuple[bool, str]:
    """Set the group cap. Returns whether that has changed it, and its effect."""
    is_changed = await jobs.queues.cap_groups(name, most, by=by)
    effect = "has no group cap" if most is None else f"runs at most {counted(most, 'job')} of each group at once"
    return is_changed, f"Queue {name} {effect}."


async def reset_group(jobs: Jobs, name: str, group: str, *, by: Actor) -> str:
    """End the hold of a group. Returns the effect."""
    was_held = await jobs.queues.reset_group(name, group, by=by)
    hold = "is no longer held" if was_held else "was not held"
    return f"Group {group!r} of queue {name} {hold}, and has its whole rate again."


async def set_retention(jobs: Jobs, name: str, *, done: Duration | None, dead: Duration | None, by: Actor) -> None:
    """Change one or both times of a queue. Without either, return to the retention of the workers."""
    done = optional_duration("done", done)
    dead = optional_duration("dead", dead)
    queue = await find_queue(jobs, name)
    if done or dead:
        done = done or queue.keep_done
        dead = dead or queue.keep_dead
    await jobs.queues.keep(name, done=done, dead=dead, by=by)


async def find_job(jobs: Jobs, job_id: str) -> JobRecord:
    job = await jobs.get(job_id)
    if job is None:
        raise _no_job(job_id, "give its whole id, which `acemq jobs show` prints")
    return job


async def whole_id(jobs: Jobs, start: str) -> str:
    """Complete the beginning of an id. Only for reading: an older job, which is not looked at, may begin alike."""
    if await jobs.get(start) is not None:
        return start
    found = {
        id
        for place in Place
        for _, id in await newest_jobs(jobs.store, place, JobFilter(), MAX_SEARCHED_JOBS)
        if id.startswith(start)
    }
    if len(found) > 1:
        raise ConfigurationError(f"{len(found):,} jobs begin with {start!r}; give more of the id")
    if not found:
        raise _no_job(start, f"give its whole id, as only the newest {MAX_SEARCHED_JOBS:,} are found by a beginning")
    return found.pop()


def _no_job(job_id: str, advice_for_part: str) -> ConfigurationError:
    advice = advice_for_part if len(job_id) < _ID_CHARACTERS else "ended jobs are deleted after a time"
    return ConfigurationError(f"there is no job {job_id!r}; {advice}")


async def find_queue(jobs: Jobs, name: str) -> QueueView:
    for queue in await jobs.queues.all():
        if queue.name == name:
            return queue
    raise UnknownQueueError(name)


async def _changed_arguments(
    jobs: Jobs, job: JobRecord, changes: Mapping[str, object], unset: Sequence[str]
) -> dict[str, object]:
    if (before := await editable_arguments(jobs, job)) is None:
        raise ConfigurationError(f"the arguments of job {job.id} are not JSON; replace them all with jobs.dead.edit()")
    if missing := [name for name in unset if name not in before]:
        raise ConfigurationError(f"job {job.id} has no argument {missing[0]!r}; it has: {', '.join(before) or 'none'}")
    return {name: value for name, value in before.items() if name not in unset} | dict(changes)
