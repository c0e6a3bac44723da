"""The default retention of dead jobs: it deletes the cancelled and compensated ones, with their followers.

A follower is dead as `dependency` because of such a job, directly or through other followers. A requeue would run it
once its dependency is deleted, so followers go first. A chain can be longer than one transaction may take. Each store
therefore gives three short operations, and the search is here.
"""

from collections import defaultdict
from collections.abc import AsyncGenerator, Sequence
from contextlib import aclosing
from typing import NamedTuple, Protocol

from msgspec.structs import replace

from acemq.jobs.values import Purged

CANCELLED_PER_PAGE = 1_000


class Follower(NamedTuple):
    id: str
    dependency: str
    is_expired: bool


class CancelledJobs(Protocol):
    """A dead job is expired if it is older than `Retention.cancelled`, and its queue has no time of its own."""

    def expired(self) -> AsyncGenerator[Sequence[str]]:
        """Yield pages of the expired jobs that are cancelled or compensated, and are no half done sagas."""
        ...

    async def followers(self, ids: Sequence[str]) -> Sequence[Follower]:
        """Return the jobs that are dead as `dependency`, and wait for one of these."""
        ...

    async def delete(self, ids: Sequence[str]) -> int:
        """Delete the first of these jobs, and return how many. It stops before one that is no longer expired."""
        ...


async def purge_cancelled(jobs: CancelledJobs, purged: Purged, most: int) -> Purged:
    """Add to a call of `purge_expired`, until that has deleted `most` dead jobs."""
    async with aclosing(jobs.expired()) as pages:
        async for page in pages:
            if ids := await _with_followers_first(jobs, page):
                deleted = await jobs.delete(ids[: most - purged.dead])
                purged = replace(purged, dead=purged.dead + deleted)
                if purged.dead >= most or 0 < deleted < len(ids):
                    return replace(purged, is_cut_short=True)
    return purged


async def _with_followers_first(jobs: CancelledJobs, cancelled: Sequence[str]) -> list[str]:
    """Return the jobs to delete, in that order. A follower that has not expired keeps its dependencies."""
    found = list(cancelled)
    dependencies: defaultdict[str, list[str]] = defaultdict(list)
    staying: list[str] = []
    searched = 0
    while ids := found[searched : searched + CANCELLED_PER_PAGE]:
        searched += len(ids)
        for follower in await jobs.followers(ids):
            if follower.id not in dependencies:
                found.append(follower.id)
                if not follower.is_expired:
                    staying.append(follower.id)
            dependencies[follower.id].append(follower.dependency)
    going = dict.fromkeys(reversed(found))
    while staying:
        going.pop(job_id := staying.pop(), None)
        staying += dependencies.pop(job_id, ())
    return list(going)
