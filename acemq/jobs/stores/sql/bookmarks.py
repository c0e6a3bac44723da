"""Tells the fast fetch on PostgreSQL where to begin in the index of pending jobs.

While any transaction keeps an old snapshot, that index keeps the entries of finished jobs. A fetch skips them, and with
them a job that becomes pending among them. That waits for the next look: a job that is committed late for
`BOOKMARK_SECONDS` at most, and one that was released or whose queue was resumed for `LONGEST_PAUSE_SECONDS`.
`acemq/_drivers/sql/looks.py` explains looks and floors.
"""

import time
from collections.abc import Sequence
from operator import attrgetter, itemgetter
from typing import NamedTuple

from acemq._drivers.sql.looks import LONGEST_PAUSE_SECONDS, Durations, OpenWriters, pause_after
from acemq.jobs.stores.sql.rows import Row, to_text
from acemq.jobs.values import JobFetchRequest

BOOKMARK_SECONDS = 1.0
SLOW_LOOK_SECONDS = 0.003
"""The server takes about so long for the entries of 10,000 finished jobs."""
_MAX_HORIZON_AGE_SECONDS = 2 * LONGEST_PAUSE_SECONDS

_subqueue_of = itemgetter("queue", "task", "node", "rank_key")
_scope_of = attrgetter("queues", "tasks", "node")


class Bookmarks:
    """Remembers where the last fetch from a backlog began, in each sub-queue. The next one begins there."""

    def __init__(self) -> None:
        self._marks: dict[str, tuple[int, int, str]] = {}
        self._until = 0.0

    def move_to(self, taken: Sequence[Row]) -> None:
        if not self._marks:
            self._until = time.monotonic() + BOOKMARK_SECONDS
        for subqueue, first in {_subqueue_of(row): row for row in reversed(taken)}.items():
            self._marks[" ".join(map(str, subqueue))] = (first["due_at"], first["created_at"], first["id"])

    def clear(self) -> None:
        self._marks.clear()

    def to_text(self) -> str | None:
        if time.monotonic() > self._until:
            self.clear()
        return to_text(self._marks)


class Floor(NamedTuple):
    due_at: int
    """No job that was due before this time was pending."""
    next_look: int
    """When a fetch reads the whole index again, by the server's clock."""
    until: float


class Floors:
    """Remembers where the fetches of workers without a backlog begin, while it is slow to read the whole index."""

    def __init__(self) -> None:
        self._floors: dict[object, Floor] = {}
        self._looks = Durations()
        self.writers = OpenWriters()

    @property
    def needs_writers(self) -> bool:
        """Whether the next floor may last so long that it must stay below the jobs of open transactions."""
        return pause_after(self._looks.least) > BOOKMARK_SECONDS and not self.writers.is_denied

    def of(self, request: JobFetchRequest) -> Floor | None:
        if not self._floors:
            return None
        now = time.monotonic()
        self._floors = {scope: floor for scope, floor in self._floors.items() if floor.until > now}
        return self._floors.get(_scope_of(request))

    def note_full_look(self, request: JobFetchRequest, now: int, seconds: float) -> None:
        """Note a fetch that has read the whole index, and left no due job."""
        self._looks.note(seconds)
        if self._looks.least <= SLOW_LOOK_SECONDS:
            return
        since = self.writers.horizon.at
        pause = pause_after(self._looks.least)
        # Below a transaction that stays open, fetches would read more and more. Frequent looks find its jobs instead.
        if not 0 <= now - since <= _microseconds(_MAX_HORIZON_AGE_SECONDS):
            since = now
            pause = BOOKMARK_SECONDS
        due_at = since - _microseconds(BOOKMARK_SECONDS)
        next_look = now + _microseconds(seconds + pause)
        self._floors[_scope_of(request)] = Floor(due_at, next_look, time.monotonic() + pause)


def _microseconds(seconds: float) -> int:
    return int(seconds * 1_000_000)
