"""Dead jobs: read, correct, requeue and delete them."""

import sys
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from itertools import batched

from msgspec.structs import asdict, replace

from acemq._util.builders import needs_await
from acemq._util.checks import check_count, check_kind
from acemq.core.clock import Duration
from acemq.errors import ConfigurationError
from acemq.jobs.admin.queues import with_arguments
from acemq.jobs.admin.readers import ALL, EXACT_COUNT, PAGE_SIZE, JobReader, check_filter, read_page
from acemq.jobs.admin.step_repeats import StepRepeat, check_steps
from acemq.jobs.admin.timeline import TimelineEntry
from acemq.jobs.limits import (
    NOTE_LIMIT,
    actor_of,
    check_id,
    check_ids,
    check_job_name,
    check_note,
    check_priority,
    cut,
    optional_span,
)
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.stores.signals import CANCEL_TASK
from acemq.jobs.tasks.cancels import is_cancelled_with, is_stopping_with
from acemq.jobs.tasks.child_counts import read_statuses
from acemq.jobs.tasks.children import AnyJob, Children
from acemq.jobs.tasks.records import readable
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.values import (
    Acted,
    Actor,
    Cursor,
    DeadReason,
    Fault,
    JobEdit,
    JobFilter,
    JobRecord,
    JobState,
    JobView,
    Page,
    Place,
    Requeue,
)
from acemq.jobs.values.records import SLOWEST_PER_SECOND

JOBS_PER_TRANSACTION = 100
_PERSONAL_FIELDS = ("tag", "created_by", "group", "lock", "error")
"""The values of these filters could name a person, and the audit outlasts the jobs."""
_WITHOUT_WORKER = (JobView.PAUSED, JobView.UNSERVED, JobView.HELD)


class DeadJobs:
    """`Jobs.dead`: the jobs that have ended without success. `record.reason.next_step` says what to do about one.

    A change takes effect at once, also under `once`, so that the next page shows it.
    """

    def __init__(self, runtime: JobRuntime) -> None:
        self._runtime = runtime

    async def page(self, match: JobFilter = ALL, after: Cursor | None = None, most: int = PAGE_SIZE) -> Page[JobRecord]:
        """Return at most 200 dead jobs, the latest first."""
        return await JobReader(self._runtime).page(Place.DEAD, match, after, most)

    async def faults(self, match: JobFilter = ALL, newest: int = 5_000) -> list[Fault]:
        """Group the newest dead jobs by cause: reason, type of error and place in the code. The largest comes first."""
        checked = check_filter(match), check_count("newest", newest)
        return await (await self._runtime.opened()).faults(*checked)

    async def get(self, job_id: str) -> JobRecord | None:
        """Return the job if it is dead."""
        record = await self._runtime.get(job_id)
        return record if record is not None and record.state is JobState.DEAD else None

    @needs_await("BlockingJobs(jobs).run(…)")
    async def edit(
        self,
        job_id: str,
        *,
        revision: int,
        by: str | Actor,
        arguments: Mapping[str, object],
        note: str = "",
        unchecked: bool = False,
    ) -> JobRecord:
        """Replace all arguments of a dead job. It stays dead, and the store keeps its first arguments.

        A redacted argument that is given as `•••` keeps its stored value.

        Raises `StaleRevisionError` if the job has changed since `revision`. Raises `UnknownTaskError` if this program
        lacks its task; `unchecked=True` then stores the arguments as JSON.
        """
        check_kind("unchecked", unchecked, bool)
        actor = actor_of(by)
        edit = JobEdit(id=check_id(job_id), revision=check_count("revision", revision), note=check_note(note))
        edit = await with_arguments(self._runtime, edit, arguments, unchecked=unchecked)
        store = await self._runtime.opened_apart("edits a dead job")
        return readable(await store.edit_dead(edit, actor), self._runtime.tasks)

    @needs_await("BlockingJobs(jobs).run(…)")
    async def requeue(
        self,
        job_id: str,
        *,
        by: str | Actor,
        inspected: bool = False,
        delay: Duration | None = None,
        priority: int | None = None,
        repeat_step: str | Sequence[str] | None = None,
        children: bool = False,
    ) -> Acted:
        """Let a dead job run again, with all its attempts. It keeps its id and its history.

        A job whose work may be half done is skipped as `needs_inspection`. Check its effects, then pass `inspected`.

        `repeat_step` names failed steps or waits that are to run again although the workflow has gone on after them.
        Nothing is undone, so look at `steps_after` first: one of those may be a refund.

        `children=True` first requeues the jobs that were cancelled with it, at any depth. Its other dead children are
        skipped as `other_dead`. While some are still stopping, or if some are deleted, it raises `ConfigurationError`
        and changes nothing. It is safe to repeat.
        """
        check_kind("children", children, bool)
        if children and repeat_step is not None:
            raise ConfigurationError("children and repeat_step exclude each other; give one of them")
        if repeat_step is None and not children:
            return await self.requeue_many([job_id], by=by, inspected=inspected, delay=delay, priority=priority)
        how = check_requeue(inspected, delay, priority, None)
        actor = actor_of(by)
        if repeat_step is None:
            job = await self.get(job_id)
            return Acted(skipped={"gone": 1}) if job is None else await requeue_family(self._runtime, job, how, actor)
        if (repeat := await self._plan_repeat(job_id, repeat_step)) is None:
            return Acted(skipped={"gone": 1})
        store = await self._runtime.opened_apart("requeues a job")
        return await store.requeue([job_id], replace(how, repair=repeat.repair()), actor)

    async def steps_after(self, job_id: str, step: str | Sequence[str]) -> list[TimelineEntry]:
        """Return the steps and waits that have followed a failed step of a dead job, without their results.

        Steps without a time are included, as they may have followed it. Raises `ConfigurationError` if the job is not
        dead, or if `repeat_step` cannot name this step.
        """
        if (repeat := await self._plan_repeat(job_id, step)) is None:
            raise ConfigurationError(f"there is no dead job {job_id!r}; give the whole id of one")
        return repeat.later

    async def _plan_repeat(self, job_id: str, steps: str | Sequence[str]) -> StepRepeat | None:
        names = check_steps(steps)
        if (job := await self.get(job_id)) is None:
            return None
        return StepRepeat(job, await self._runtime.store.steps(job_id), names, self._runtime)

    @needs_await("BlockingJobs(jobs).run(…)")
    async def requeue_many(
        self,
        ids: Sequence[str],
        *,
        by: str | Actor,
        inspected: bool = False,
        delay: Duration | None = None,
        priority: int | None = None,
        per_second: float | None = None,
    ) -> Acted:
        """Requeue up to 1,000 jobs. Those that are no longer dead are skipped as `gone`.

        `per_second` spreads their due times.
        """
        how = check_requeue(inspected, delay, priority, per_second)
        checked = check_ids(ids), how, actor_of(by)
        return await (await self._runtime.opened_apart("requeues a job")).requeue(*checked)

    @needs_await("BlockingJobs(jobs).run(…)")
    async def requeue_matching(
        self,
        match: JobFilter,
        *,
        by: str | Actor,
        inspected: bool = False,
        per_second: float | None = None,
        delay: Duration | None = None,
        priority: int | None = None,
    ) -> Acted:
        """Requeue all dead jobs of a filter, the oldest first, so that the jobs of a lock run in their order.

        Each 100 jobs are one transaction, so repeat a call that was interrupted. An empty filter is refused, because a
        tenant that is `None` by mistake would select the jobs of all others.

        Cancelled jobs are skipped as `cancelled`, unless the filter names their `reason` or their `fault`. Jobs
        that have died with a cancelled one stay dead, too.
        """
        match = check_filter(match)
        if match == ALL:
            raise ConfigurationError("the filter is empty; to requeue all dead jobs, give JobFilter(until=now)")
        actor = with_filter(actor_of(by), match)
        how = check_requeue(inspected, delay, priority, per_second)
        store = await self._runtime.opened_apart("requeues a job")
        found, cancelled = await jobs_to_requeue(store, match, sys.maxsize)
        acted = await _requeue_in_order(store, found, how, actor)
        return replace(acted, skipped=dict(Counter(acted.skipped) + Counter(cancelled=cancelled)))

    @needs_await("BlockingJobs(jobs).run(…)")
    async def requeue_fault(
        self,
        fault: str,
        *,
        by: str | Actor,
        inspected: bool = False,
        most: int = 1_000,
        per_second: float | None = None,
        delay: Duration | None = None,
        priority: int | None = None,
    ) -> Acted:
        """Requeue the newest `most` dead jobs with one fault of `faults()`, at most 10,000, in the order of enqueue.

        Older ones are skipped as `over_cap`, which counts up to 10,000. `per_second` spreads the due times, to spare a
        service that has just recovered. Each 100 jobs are one transaction, so repeat a call that was interrupted.
        """
        match = JobFilter(fault=check_job_name("fault", fault))
        actor = with_filter(actor_of(by), match)
        how = check_requeue(inspected, delay, priority, per_second)
        check_count("most", most, most=EXACT_COUNT)
        store = await self._runtime.opened_apart("requeues a job")
        found = await newest_jobs(store, Place.DEAD, match, most)
        skipped = Counter(over_cap=(await store.count(Place.DEAD, match, most + EXACT_COUNT)).value - most)
        acted = await _requeue_in_order(store, found, how, actor)
        return replace(acted, skipped=dict(skipped + Counter(acted.skipped)))

    @needs_await("BlockingJobs(jobs).run(…)")
    async def purge(self, what: Sequence[str], *, by: str | Actor) -> Acted:
        """Delete up to 1,000 dead jobs by their ids, for good."""
        checked = check_ids(what), actor_of(by)
        return await (await self._runtime.opened_apart("purges a job")).purge(Place.DEAD, *checked)


async def requeue_family(runtime: JobRuntime, job: JobRecord, how: Requeue, actor: Actor) -> Acted:
    """Requeue the jobs that the cancel of a workflow has ended, at any depth, and then the workflow. Safe to repeat."""
    requeue = _FamilyRequeue(await runtime.opened_apart("requeues a job"), how, actor)
    await requeue.run([await family_to_requeue(runtime, job)])
    return Acted(affected=requeue.affected, skipped=dict(requeue.skipped))


class _FamilyRequeue:
    def __init__(self, store: JobStore, how: Requeue, actor: Actor) -> None:
        self._store = store
        self._how = how
        self._actor = actor
        self.affected = 0
        self.skipped = Counter[str]()

    async def run(self, jobs: Sequence[Family]) -> bool:
        """Return whether all are back. A job stays dead if one of its children does, as it would only die again."""
        ready = [job.id for job in jobs if await self.run(job.cancelled)]
        back = 0
        for ids in batched(ready, JOBS_PER_TRANSACTION, strict=False):
            acted = await self._store.requeue(ids, spread(self._how, self.affected), self._actor)
            self.affected += acted.affected
            self.skipped.update(acted.skipped)
            back += acted.affected + acted.skipped.get("gone", 0)
        self.skipped += Counter(children=len(jobs) - len(ready), other_dead=sum(job.other_dead for job in jobs))
        return back == len(jobs)


def with_filter(actor: Actor, match: JobFilter, *further: str) -> Actor:
    """Name the filter in the audit records of an act. The store that writes them gets only the ids of the jobs."""
    given = {name: "…" if name in _PERSONAL_FIELDS else value for name, value in asdict(match).items() if value}
    parts = [f"{name}{'~' if name == 'error' else '='}{value}" for name, value in given.items()]
    return replace(actor, request=actor.request or cut(" and ".join((*parts, *further)), NOTE_LIMIT) or None)


async def _requeue_in_order(store: JobStore, found: list[tuple[datetime, str]], how: Requeue, actor: Actor) -> Acted:
    """All ids were read before, so a job that fails again meanwhile is not requeued twice."""
    ids = [id for _, id in sorted(found)]
    total = Acted()
    for start in range(0, len(ids), JOBS_PER_TRANSACTION):
        acted = await store.requeue(ids[start : start + JOBS_PER_TRANSACTION], spread(how, total.affected), actor)
        skipped = Counter(total.skipped) + Counter(acted.skipped)
        total = Acted(
            affected=total.affected + acted.affected, skipped=dict(skipped), sample=total.sample or acted.sample
        )
    return total


async def cancelled_among(store: JobStore, match: JobFilter, jobs: Sequence[JobRecord]) -> set[str]:
    """Return the ids of the jobs that a requeue by this filter leaves. A fault has one reason, so it names that too.

    The store itself skips a job whose dependency is dead. One that is deleted since may have been cancelled.
    """
    if match.reason is not None or match.fault is not None:
        return set()
    dependants = (job for job in jobs if job.reason is DeadReason.DEPENDENCY)
    causes = {job.id: id for job in dependants for id in job.after if id in (job.last_error or "")}
    deleted = {id for id in set(causes.values()) if await store.get(id) is None}
    return {job.id for job in jobs if job.reason is DeadReason.CANCELLED or causes.get(job.id) in deleted}


async def jobs_to_requeue(store: JobStore, match: JobFilter, most: int) -> tuple[list[tuple[datetime, str]], int]:
    """Return the dead jobs of a filter as `newest_jobs` does, and the number of cancelled ones that it leaves out."""
    found: list[tuple[datetime, str]] = []
    left_out = 0
    after: Cursor | None = None
    while len(found) < most:
        page = await read_page(store, Place.DEAD, match, after, min(most - len(found), PAGE_LIMIT))
        cancelled = await cancelled_among(store, match, page.rows)
        found += [(job.created_at, job.id) for job in page.rows if job.id not in cancelled]
        left_out += len(cancelled)
        if (after := page.next) is None:
            break
    return found, left_out


def check_requeue(inspected: bool, delay: Duration | None, priority: int | None, per_second: float | None) -> Requeue:
    check_kind("inspected", inspected, bool)
    delay = optional_span("delay", delay, zero=True)
    if priority is not None:
        check_priority(priority)
    if per_second is not None and not (type(per_second) in (int, float) and per_second >= SLOWEST_PER_SECOND):
        raise ConfigurationError(f"per_second={per_second!r} must be a number of at least {SLOWEST_PER_SECOND}")
    return Requeue(inspected=inspected, delay=delay or timedelta(), priority=priority, per_second=per_second)


def spread(how: Requeue, requeued: int) -> Requeue:
    """Return the options for the jobs that follow so many others, whose due times come first."""
    return replace(how, delay=how.delay + timedelta(seconds=requeued / how.per_second)) if how.per_second else how


async def newest_jobs(store: JobStore, place: Place, match: JobFilter, most: int) -> list[tuple[datetime, str]]:
    """Return the time of enqueue and the id of each. The id of a tracked message does not tell its order."""
    found: list[tuple[datetime, str]] = []
    after: Cursor | None = None
    while len(found) < most:
        page = await read_page(store, place, match, after, min(most - len(found), PAGE_LIMIT))
        found += [(job.created_at, job.id) for job in page.rows]
        if (after := page.next) is None:
            break
    return found


# The children that are requeued with a cancelled workflow. A requeue that would miss some is refused.


@dataclass(frozen=True)
class Family:
    """A dead job, and what has become of its direct children."""

    id: str
    cancelled: list[Family]
    """The children that its cancel has ended, in the order of their enqueue."""
    stopping: int
    lost: int
    other_dead: int

    def members(self) -> Iterator[Family]:
        yield self
        for child in self.cancelled:
            yield from child.members()


async def family_to_requeue(runtime: JobRuntime, job: JobRecord) -> Family:
    """A workflow that came back without one of its children would die, and its parent take that for an outcome."""
    store = await runtime.opened()
    being_cancelled = await _parents_being_cancelled(store, job)  # First, as such a cancel outdates the next read.
    family = await _read_family(store, Children(store, runtime.codecs), job)
    members = list(family.members())
    if lost := sum(each.lost for each in members):
        raise ConfigurationError(
            f"job {job.id} cannot continue without its deleted children ({lost:,}); enqueue the workflow anew. "
            "If it does not wait for those, requeue its other children and then this job, by their ids"
        )
    if stopping := sum(each.stopping for each in members):
        raise ConfigurationError(
            f"children of job {job.id} are still stopping ({stopping:,}), so nothing was requeued; "
            "repeat this when they have ended"
        )
    if any(each.id in being_cancelled for each in members):
        raise ConfigurationError(
            f"the cancel of the children of job {job.id} is under way, so nothing was requeued; repeat this shortly"
        )
    return family


async def _read_family(store: JobStore, children: Children, job: AnyJob) -> Family:
    ids = await children.ids_of(job)
    found = await read_statuses(store, reversed(ids))
    cancelled = [await _read_family(store, children, each) for each in found if is_cancelled_with(job.id, each)]
    return Family(
        job.id,
        cancelled,
        stopping=sum(is_stopping_with(job.id, each) for each in found),
        lost=len(await children.lost_among(job, set(ids) - {each.id for each in found})),
        other_dead=sum(each.state is JobState.DEAD for each in found) - len(cancelled),
    )


async def _parents_being_cancelled(store: JobStore, top: JobRecord) -> set[str]:
    """A worker could cancel their children again between two requeues. A cancel without a worker ends with these."""
    match = JobFilter(task=CANCEL_TASK, since=top.created_at)
    parents = set[str]()
    after: Cursor | None = None
    while True:
        page = await read_page(store, Place.ACTIVE, match, after, PAGE_LIMIT)
        parents.update(tag for job in page.rows if job.view not in _WITHOUT_WORKER for tag in job.tags)
        if (after := page.next) is None:
            return parents
