"""Reading and repairing jobs and their queues, where that takes more than one call of `Jobs`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import NamedTuple

import msgspec

from acemq.codec import JsonCodec
from acemq.errors import ConfigurationError, EncodeError, UnknownQueueError
from acemq.jobs import (
    Actor,
    AttemptRecord,
    CancelResult,
    Count,
    JobEvent,
    JobFilter,
    JobRecord,
    Jobs,
    JobState,
    Page,
    Place,
    QueueView,
)
from acemq.jobs.lag import Lag, lag_of
from acemq.jobs.limits import check_span

SKIP_REASONS = {
    "gone": "not dead, or not in this store",
    "dependency": "a job that it waits for is dead; requeue that one",
    "key_held": "another job holds the dedupe key",
    "needs_inspection": "the work may be half done; check its effects, then add --inspected",
}
"""Explanations of the keys of `Acted.skipped`."""


class JobDetails(NamedTuple):
    job: JobRecord
    history: list[JobEvent]
    steps: list[str]
    """Names of its recorded steps."""
    next_step: str | None
    """Advice for a dead job."""


class QueueReport(NamedTuple):
    queue: QueueView
    lag: Lag
    dead: Count
    """Jobs that have died in the last 24 hours."""


async def list_jobs(jobs: Jobs, place: Place, match: JobFilter, most: int) -> Page[JobRecord]:
    page = await jobs.read.page(place, match, most=most)
    return Page([_with_plain_arguments(job) for job in page.rows], page.next)


async def details(jobs: Jobs, job_id: str, *, revealed_by: Actor | None = None) -> JobDetails:
    """Return a job with its history. `revealed_by` shows its redacted arguments, which the audit records."""
    revealed = None if revealed_by is None else await jobs.read.reveal(job_id, by=revealed_by)
    job = _with_plain_arguments(revealed or await _find_job(jobs, job_id))
    next_step = job.reason.next_step if job.reason and job.state is JobState.DEAD else None
    return JobDetails(job, await jobs.read.explain(job_id), sorted(await jobs.store.steps(job_id)), next_step)


async def attempts(jobs: Jobs, job_id: str) -> list[AttemptRecord]:
    return await jobs.read.attempts((await _find_job(jobs, job_id)).id)


async def cancel(jobs: Jobs, job_id: str, *, by: Actor, note: str) -> CancelResult:
    return await jobs.cancel((await _find_job(jobs, job_id)).id, by=by, note=note)


async def edit(
    jobs: Jobs,
    job_id: str,
    *,
    by: Actor,
    changes: Mapping[str, object],
    unset: Sequence[str],
    priority: int | None,
    delay: timedelta | None,
) -> JobRecord:
    """Change a job that waits or is dead. Arguments that are neither in `changes` nor in `unset` stay."""
    job = await _find_job(jobs, job_id)
    arguments = _changed_arguments(job, changes, unset) if changes or unset else None
    if job.state is JobState.PENDING:
        run_at = None if delay is None else await jobs.store.now() + check_span("--delay", delay)
        return await jobs.edit(
            job_id, revision=job.revision, by=by, arguments=arguments, priority=priority, run_at=run_at
        )
    if job.state is not JobState.DEAD:
        raise ConfigurationError(f"the state of job {job_id} is {job.state}; only pending and dead jobs can be edited")
    if arguments is None or delay or priority is not None:
        raise ConfigurationError(f"job {job_id} is dead; give --priority and --delay to `acemq jobs requeue`")
    return await jobs.dead.edit(job_id, revision=job.revision, by=by, arguments=arguments)


async def list_queues(jobs: Jobs) -> list[QueueReport]:
    queues, now = await jobs.queues.all(), await jobs.store.now()
    since = now - timedelta(days=1)
    dead = [await jobs.read.count(Place.DEAD, JobFilter(queue=queue.name, since=since)) for queue in queues]
    return [QueueReport(queue, lag_of(queue, now), count) for queue, count in zip(queues, dead, strict=True)]


async def cap_queue(jobs: Jobs, name: str, most: int | None, *, by: Actor) -> int:
    """Set the cap without a check of its revision. Returns the new revision."""
    return await jobs.queues.cap(name, most, revision=(await _find_queue(jobs, name)).revision, by=by)


async def set_retention(jobs: Jobs, name: str, *, done: timedelta | None, dead: timedelta | None, by: Actor) -> None:
    """Change one or both times of a queue. Without either, return to the retention of the workers."""
    queue = await _find_queue(jobs, name)
    if done or dead:
        done, dead = done or queue.keep_done, dead or queue.keep_dead
    await jobs.queues.keep(name, done=done, dead=dead, by=by)


async def _find_job(jobs: Jobs, job_id: str) -> JobRecord:
    job = await jobs.get(job_id)
    if job is None:
        raise ConfigurationError(f"there is no job {job_id!r}; ended jobs are deleted after a time")
    return job


async def _find_queue(jobs: Jobs, name: str) -> QueueView:
    for queue in await jobs.queues.all():
        if queue.name == name:
            return queue
    raise UnknownQueueError(name)


def _with_plain_arguments(job: JobRecord) -> JobRecord:
    """Replace the program's own types, such as pydantic models, by JSON values."""
    try:
        plain = msgspec.json.decode(JsonCodec().encode(job.arguments))
    except EncodeError:  # another codec can write more; the stored payload is shown then
        plain = None
    return msgspec.structs.replace(job, arguments=plain)


def _changed_arguments(job: JobRecord, changes: Mapping[str, object], unset: Sequence[str]) -> dict[str, object]:
    before = job.arguments
    if before is None:  # they do not fit the task, which is the usual reason for an edit
        try:
            before = msgspec.json.decode(job.payload, type=dict[str, object])
        except (msgspec.DecodeError, RecursionError):
            text = f"the arguments of job {job.id} are redacted or not JSON; replace them all with jobs.dead.edit()"
            raise ConfigurationError(text) from None
    if missing := [name for name in unset if name not in before]:
        raise ConfigurationError(f"job {job.id} has no argument {missing[0]!r}; it has: {', '.join(before) or 'none'}")
    return {name: value for name, value in before.items() if name not in unset} | dict(changes)
