"""Finds the jobs that come back with a cancelled workflow, and refuses a requeue that would miss some."""

from collections.abc import Iterator
from dataclasses import dataclass

from acemq.errors import ConfigurationError
from acemq.jobs.admin.readers import read_page
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.stores.signals import CANCEL_TASK
from acemq.jobs.tasks.cancels import is_cancelled_with, is_stopping_with
from acemq.jobs.tasks.children import AnyJob, Children, read_statuses
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.values import Cursor, JobFilter, JobRecord, JobState, JobView, Place

_WITHOUT_WORKER = (JobView.PAUSED, JobView.UNSERVED, JobView.HELD)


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
    family = await _read_family(store, Children(store, runtime), job)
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
