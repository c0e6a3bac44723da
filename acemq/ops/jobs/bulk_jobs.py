"""Cancelling, requeueing and purging the jobs of a filter. The store audits each change."""

import asyncio
import re
from collections import Counter
from collections.abc import AsyncGenerator, Awaitable, Callable, Sequence
from contextlib import aclosing
from datetime import UTC, datetime, timedelta
from functools import partial
from itertools import batched
from typing import Literal

import msgspec
from msgspec.structs import force_setattr, replace

from acemq._util.checks import check_switch
from acemq.errors import ConfigurationError
from acemq.jobs import Acted, Actor, CancelResult, JobFilter, JobRecord, Jobs, JobState, Place
from acemq.jobs.admin.dead_jobs import JOBS_PER_TRANSACTION, cancelled_among, spread, with_filter
from acemq.jobs.admin.readers import ALL, check_filter, read_page
from acemq.jobs.jobs import opened_store, runtime_of, tasks_of
from acemq.jobs.limits import check_ids, optional_span
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.sagas import HALF_DONE_FAULT
from acemq.jobs.stores.signals import BUILT_IN_TASKS
from acemq.jobs.tasks.records import readable
from acemq.jobs.values import Cursor, Requeue
from acemq.ops.base.bulk import MAX_EXAMPLES, MAX_ITEMS, UNLIMITED, BulkResult, BulkScope, Pace, Preview, Tally
from acemq.ops.base.mentions import PayloadReader
from acemq.ops.jobs.job_search import with_plain_arguments
from acemq.ops.jobs.jobs import list_jobs

type JobVerb = Literal["cancel", "requeue", "purge"]

_JOBS_PER_CALL = 50
_JOB_ID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")


class JobSelection(msgspec.Struct, frozen=True, kw_only=True):
    """The jobs of a bulk act. An empty filter raises `ConfigurationError`: all jobs need `everything`."""

    match: JobFilter = ALL
    older_than: timedelta | None = None
    """Counts from the enqueue of a pending job, and from the death of a dead one."""
    everything: bool = False
    ids: tuple[str, ...] = ()
    """Ticked rows, instead of a filter."""
    succeeded: bool = False
    """Whether a purge by a filter takes succeeded jobs instead of dead ones."""

    def __post_init__(self) -> None:
        check_switch("everything", self.everything)
        check_filter(self.match)
        force_setattr(self, "older_than", optional_span("--older-than", self.older_than))
        is_empty = self.match == ALL and self.older_than is None
        if self.ids:
            check_ids(self.ids)
            if self.everything or not is_empty:
                raise ConfigurationError("ids and filters exclude each other; give one of them")
        elif is_empty and not self.everything:
            raise ConfigurationError("no jobs are selected; name them by id, or give a filter or --all")
        if self.everything and not is_empty:
            raise ConfigurationError("--all selects every job; leave it out, or the other filters")

    def named_in(self, actor: Actor) -> Actor:
        """Return the actor whose audit records name this selection."""
        age = () if self.older_than is None else (f"older than {self.older_than}",)
        return with_filter(actor, self.match, *(("all",) if self.everything else age))

    def search(self, verb: JobVerb, before: datetime) -> tuple[Place, JobFilter]:
        """Return where the jobs are, and their filter as of the time `before`."""
        until = before - (self.older_than or timedelta())
        match = replace(self.match, until=min(until, self.match.until or until))
        if self.succeeded:
            return Place.ARCHIVE, match
        if verb != "cancel":
            return Place.DEAD, match
        if match.state not in (None, JobState.PENDING):
            raise ConfigurationError("a filter cancels only pending jobs; cancel a running one by its id")
        return Place.ACTIVE, replace(match, state=JobState.PENDING)


async def preview(jobs: Jobs, verb: JobVerb, selection: JobSelection) -> Preview[JobRecord]:
    """Count the jobs as of now, by the store's clock. The examples are the newest that the act will not skip."""
    store = await opened_store(jobs)
    now = await store.now()
    place, match = selection.search(verb, now)
    if selection.ids:
        ticked = await _ticked(store, selection.ids, place, match, None)
        scope = BulkScope(most=len(ticked), before=now)
        shown = [job for job in ticked if not _is_spared(verb, job)][:MAX_EXAMPLES]
        examples = [with_plain_arguments(readable(job, tasks_of(jobs))) for job in shown]
        return Preview(verb=verb, scope=scope, examples=examples, more=False)
    count = await store.count(place, match, MAX_ITEMS)
    scope = BulkScope(most=count.value, before=now)
    if verb == "requeue" and not count.exact:
        scope = await _first_to_die(store, selection, now)
    page = await list_jobs(jobs, *selection.search(verb, scope.before), MAX_EXAMPLES)
    skipped = await cancelled_among(store, match, page.rows) if verb == "requeue" else set[str]()
    examples = [job for job in page.rows if job.id not in skipped and not _is_spared(verb, job)]
    built_in = await _count_built_in(store, match) if verb == "cancel" and count.exact else 0
    return Preview(verb=verb, scope=scope, examples=examples, more=not count.exact, built_in=min(built_in, scope.most))


async def _count_built_in(store: JobStore, match: JobFilter) -> int:
    matches = [replace(match, task=task) for task in BUILT_IN_TASKS if match.task in (None, task)]
    return sum([(await store.count(Place.ACTIVE, each, MAX_ITEMS)).value for each in matches])


def _is_spared(verb: JobVerb, job: JobRecord) -> bool:
    return verb == "cancel" and job.task in BUILT_IN_TASKS


async def _first_to_die(store: JobStore, selection: JobSelection, now: datetime) -> BulkScope:
    """Limit a requeue of too many jobs to those that have died first, as later ones of a lock must not pass them.

    Stores list only the newest first, so the time is found by bisection.
    """
    fitting = BulkScope(most=0, before=datetime.fromtimestamp(0, UTC))
    too_late = now
    while fitting.most < MAX_ITEMS and too_late - fitting.before > timedelta.resolution:
        middle = fitting.before + (too_late - fitting.before) / 2
        count = await store.count(*selection.search("requeue", middle), MAX_ITEMS)
        if count.exact:
            fitting = BulkScope(most=count.value, before=middle)
        else:
            too_late = middle
    return fitting if fitting.most else BulkScope(most=MAX_ITEMS, before=too_late)


async def cancel(
    jobs: Jobs, selection: JobSelection, scope: BulkScope, *, by: Actor, note: str = "", pace: Pace = UNLIMITED
) -> BulkResult:
    """Cancel pending jobs. One that starts between the read and its cancel is asked to stop."""

    async def cancel_one(batch: Sequence[JobRecord]) -> Acted:
        if _is_spared("cancel", batch[0]):
            return Acted(skipped={"built_in": 1})
        if await jobs.cancel(batch[0].id, by=by, note=note) in (CancelResult.DONE, CancelResult.REQUESTED):
            return Acted(affected=1, sample=(batch[0].id,))
        return Acted(skipped={"gone": 1})

    # The newest first: the end of a job would let the next one with its lock start.
    return await _newest_first(jobs, "cancel", selection, scope, pace, cancel_one, per_call=1)


async def purge(
    jobs: Jobs, selection: JobSelection, scope: BulkScope, *, by: Actor, pace: Pace = UNLIMITED
) -> BulkResult:
    """Delete ended jobs, with their history. A half done saga is deleted only by its id, or by its fault.

    A succeeded job stays while an unfinished one refers to it.
    """
    place, _ = selection.search("purge", scope.before)
    call_seconds = None if pace.per_call is None else pace.per_call.total_seconds()
    referred_to = await ids_referred_to(jobs, call_seconds) if selection.succeeded else set[str]()
    takes_half_done = selection.ids or selection.match.fault == HALF_DONE_FAULT

    def reason_to_spare(job: JobRecord) -> str | None:
        if job.fault == HALF_DONE_FAULT and not takes_half_done:
            return "half_done"
        return "referred_to" if job.id in referred_to else None

    async def delete(batch: Sequence[JobRecord]) -> Acted:
        spared = {job.id: reason for job in batch if (reason := reason_to_spare(job))}
        ids = [job.id for job in batch if job.id not in spared]
        acted = await purge_by_ids(jobs, place, ids, by=selection.named_in(by)) if ids else Acted()
        return replace(acted, skipped=dict(Counter(acted.skipped) + Counter(spared.values())))

    return await _newest_first(jobs, "purge", selection, scope, pace, delete, per_call=JOBS_PER_TRANSACTION)


async def purge_by_ids(jobs: Jobs, place: Place, ids: Sequence[str], *, by: Actor) -> Acted:
    """Delete up to 1,000 dead or succeeded jobs."""
    return await (await opened_store(jobs)).purge(place, check_ids(ids), by)


async def requeue(
    jobs: Jobs, selection: JobSelection, scope: BulkScope, how: Requeue, *, by: Actor, pace: Pace = UNLIMITED
) -> BulkResult:
    """Requeue dead jobs in the order of enqueue, so that a job follows those that it waits for.

    A filter skips cancelled jobs unless it names their reason. The store then skips the jobs that wait for them.
    """
    tally = Tally(scope.most, pace)
    found = list[tuple[datetime, str]]()
    cancelled = set[str]()
    by = selection.named_in(by)

    async def requeue_some(ids: Sequence[str]) -> Acted:
        wanted = [id for id in ids if id not in cancelled]
        acted = Acted()
        if wanted:
            delay = spread(how, scope.affected + tally.result.affected).delay
            acted = await jobs.dead.requeue_many(
                wanted, by=by, inspected=how.inspected, delay=delay, priority=how.priority, per_second=how.per_second
            )
        return replace(acted, skipped={**acted.skipped, "cancelled": len(ids) - len(wanted)})

    async with aclosing(_pages(jobs, "requeue", selection, replace(scope, after=None), tally)) as pages:
        async for page in pages:
            if not selection.ids:
                cancelled |= await tally.read(cancelled_among(jobs.store, selection.match, page))
            keys = ((job.created_at, job.id) for job in page)
            found += (key for key in keys if scope.after is None or key > (scope.after.at, scope.after.id))
            if len(found) >= scope.most:
                break
    found = sorted(found[: scope.most])
    for batch in batched(found, JOBS_PER_TRANSACTION, strict=False):
        if not tally.goes_on:
            return tally.result
        await tally.change(len(batch), partial(requeue_some, [id for _, id in batch]), Cursor(*batch[-1]))
    tally.no_more_found()
    return tally.result


async def _newest_first(
    jobs: Jobs,
    verb: JobVerb,
    selection: JobSelection,
    scope: BulkScope,
    pace: Pace,
    change: Callable[[Sequence[JobRecord]], Awaitable[Acted]],
    *,
    per_call: int,
) -> BulkResult:
    """Change each page right after it is read, so that its jobs still match."""
    tally = Tally(scope.most, pace)
    async with aclosing(_pages(jobs, verb, selection, scope, tally)) as pages:
        async for page in pages:
            wanted = page[: tally.result.left]
            for start in range(0, len(wanted), per_call):
                batch = wanted[start : start + per_call]
                position = Cursor(*_position(batch[-1]))
                await tally.change(len(batch), partial(change, batch), position)
                if not tally.goes_on:
                    return tally.result
    tally.no_more_found()
    return tally.result


async def _pages(
    jobs: Jobs, verb: JobVerb, selection: JobSelection, scope: BulkScope, tally: Tally
) -> AsyncGenerator[Sequence[JobRecord]]:
    store = await tally.read(opened_store(jobs))  # `jobs.read` would decode the arguments of each job
    search = selection.search(verb, scope.before)
    after = scope.after
    if selection.ids:
        yield await tally.read(_ticked(store, selection.ids, *search, after))
        return
    while tally.result.left:
        page = await tally.read(read_page(store, *search, after, JOBS_PER_TRANSACTION))
        yield page.rows
        if (after := page.next) is None:
            return


async def _ticked(
    store: JobStore, ids: Sequence[str], place: Place, match: JobFilter, after: Cursor | None
) -> list[JobRecord]:
    """Return those of the jobs that a page of this search would have, in its order."""
    assert match.until is not None
    state = JobState.DEAD if place is Place.DEAD else match.state
    end = (match.until, "") if after is None else (after.at, after.id)
    found = [job for id in dict.fromkeys(ids) if (job := await store.get(id)) and job.state is state]
    return sorted((job for job in found if _position(job) < end), key=_position, reverse=True)


def _position(job: JobRecord) -> tuple[datetime, str]:
    return job.finished_at or job.created_at, job.id


async def ids_referred_to(jobs: Jobs, call_seconds: float | None) -> set[str]:
    """Find the jobs whose ends or results unfinished jobs may still ask for, so that a deletion can spare them.

    Return the ids in the dependencies, arguments and steps of all unfinished jobs.

    A workflow records the ids of its children as plain text, so these are found without its codec.
    """
    store = await asyncio.wait_for(opened_store(jobs), call_seconds)
    payloads = PayloadReader(runtime_of(jobs).codecs)
    ids = set[str]()
    after = None
    while True:
        page = await asyncio.wait_for(store.page(Place.ACTIVE, JobFilter(), after, _JOBS_PER_CALL), call_seconds)
        for job in page.rows:
            steps = await asyncio.wait_for(store.steps(job.id), call_seconds)
            values = [await payloads.read_stored(each.payload, each.content_type) for each in steps.values()]
            values.append(await payloads.read_stored(job.payload, job.content_type))
            ids.update(job.after, _JOB_ID.findall(repr(values)))
        if (after := page.next) is None:
            return ids
