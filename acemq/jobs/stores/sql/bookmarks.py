"""Tells the fast fetch on PostgreSQL where to begin in the index of pending jobs.

While any transaction keeps an old snapshot, that index keeps the entries of finished jobs. A fetch skips them, and with
them a job that becomes pending among them, by a late commit or by recovery. That waits for `BOOKMARK_SECONDS` at most.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from operator import attrgetter, itemgetter
from typing import NamedTuple

from acemq.jobs.stores.sql.rows import Row, to_text
from acemq.jobs.values import JobFetchRequest

BOOKMARK_SECONDS = 1.0
SLOW_LOOK_SECONDS = 0.003
"""The server takes about so long for the entries of 10,000 finished jobs."""
_SLOW_LOOKS = 3
"""This many slow looks in a row are no accident."""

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
        self._slow_looks = 0

    def of(self, request: JobFetchRequest) -> Floor | None:
        if not self._floors:
            return None
        now = time.monotonic()
        self._floors = {scope: floor for scope, floor in self._floors.items() if floor.until > now}
        return self._floors.get(_scope_of(request))

    def note_full_look(self, request: JobFetchRequest, now: int, seconds: float) -> None:
        """Note a fetch that has read the whole index, and left no due job."""
        self._slow_looks = self._slow_looks + 1 if seconds > SLOW_LOOK_SECONDS else 0
        if self._slow_looks >= _SLOW_LOOKS:
            span = int(BOOKMARK_SECONDS * 1_000_000)
            self._floors[_scope_of(request)] = Floor(now - span, now + span, time.monotonic() + BOOKMARK_SECONDS)
