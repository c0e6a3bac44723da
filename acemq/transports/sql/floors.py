"""Tells the fetches of a queue on PostgreSQL where to begin while an old snapshot keeps dead rows.

`acemq/_drivers/sql/looks.py` explains looks and floors. These floors are certain, so that ordered queues can use them:
until a floor ends, a fetch that begins there finds what one from the first row would find, whatever other processes do.

    a message becomes available   why the fetch finds it
    by a commit                   no floor passes the horizon of the open writers
    by a requeue or a takeover    at the look it was ready, or it was leased and the floor lists it
    when its lease ends           the same
    when its delay ends           the floor lists it, or it is due only after the floor's end
    by a failover or a restore    the fetch sees another version of the table, and begins again at the first row

So each look can begin at the last floor, too. Only a rare *complete look* begins at the first row. It finds that the
dead rows are gone, and what a person has changed with SQL.
"""

import time
from collections.abc import Container, Sequence
from math import inf
from typing import NamedTuple

import sqlalchemy as sa

from acemq._drivers.sql.looks import LONGEST_PAUSE_SECONDS, Durations, OpenWriters, pause_after
from acemq._drivers.sql.statements import Row, Statements

SLOW_LOOK_SECONDS = 0.001
"""The server takes about so long for the entries of 4,000 handled messages."""
SECONDS_PER_FETCHED_ROW = 0.00003
"""A fetch may take so much longer for each message, without being slow."""
FLOOR_SECONDS = 2 * LONGEST_PAUSE_SECONDS
PAUSE_PER_COMPLETE_LOOK_TIME = 200
LONGEST_COMPLETE_PAUSE_SECONDS = 60.0
MAX_LISTED_ROWS = 100
"""A floor passes so many messages that are leased or soon due. It stays below any further ones."""


class QueueFloor(NamedTuple):
    """Where a fetch begins. The names are parameters of its statement, and the times are those of the server."""

    floor_seq: int
    floor_visible_at: int
    listed: Sequence[int]
    """The rows below `floor_seq` that are leased, or due before the floor ends. Each fetch checks them by their key."""
    found_at: int
    ends_at: int
    table_version: int


_ENDED_FLOOR = QueueFloor(0, 0, [], 0, 0, 0)


class Seen(NamedTuple):
    """The highest row that any fetch has taken from this version of the table."""

    table_version: int = 0
    highest_seq: int = 0


class LookPlan(NamedTuple):
    seen: Seen
    is_complete: bool


class QueueLooks:
    """The floor of one queue, and what its looks have found."""

    def __init__(self, writers: OpenWriters) -> None:
        self.floor: QueueFloor | None = None
        self.durations = Durations()
        self.complete_durations = Durations(assumed=inf)
        self.looked_at = -inf
        self.looked_at_all_at = -inf
        self._writers = writers
        self._fetches = Durations()

    def note_complete_fetch(self, seconds: float, rows: int) -> None:
        self._fetches.note(seconds - rows * SECONDS_PER_FETCHED_ROW)

    @property
    def is_slow(self) -> bool:
        return self.floor is not None or self._fetches.least >= SLOW_LOOK_SECONDS

    def look(self, connection: sa.Connection, statements: Statements, queue: int, levels: int, plan: LookPlan) -> None:
        """Find a new floor, or drop the floor if the indexes are quick to read. Each statement is a transaction."""
        seen = plan.seen
        last = _ENDED_FLOOR if plan.is_complete or self.floor is None else self.floor
        horizon = self._writers.read(connection, statements["find_writers"], seen.highest_seq)
        given = {
            **last._asdict(),
            "queue": queue,
            "ranks": list(range(min(1 - levels, 0), 1)),
            "horizon_seq": horizon.seq,
            "horizon_at": horizon.at,
            "life": int(FLOOR_SECONDS * 1_000_000),
            "most": MAX_LISTED_ROWS,
            "slow": SLOW_LOOK_SECONDS,
        }
        found = connection.execute(statements["find_floor"], given).one()
        seq, visible_at, listed, found_at, ends_at, is_slow, was_complete, seconds = found
        self.floor = QueueFloor(seq, visible_at, listed, found_at, ends_at, seen.table_version) if is_slow else None
        self._fetches = Durations()
        self.looked_at = time.monotonic()
        if was_complete:
            self.complete_durations.note(seconds)
            self.looked_at_all_at = self.looked_at
        else:
            self.durations.note(seconds)


class TableFloors:
    """The floors of the queues of one transport."""

    def __init__(self) -> None:
        self.seen = Seen()
        self._queues: dict[int, QueueLooks] = {}
        self._writers = OpenWriters()
        """One for all queues, so that a partition which this process takes over has a horizon at its first look."""

    def of(self, queue: int) -> QueueLooks:
        if queue not in self._queues:
            self._queues[queue] = QueueLooks(self._writers)
        return self._queues[queue]

    def begin_look(self, looks: QueueLooks) -> LookPlan | None:
        """Return the look that is due for this queue. No other one is due until that has ended."""
        if not (looks.is_slow and self.seen.highest_seq):
            return None
        # The looks of all queues count together, so that sixteen partitions cost no more than one queue.
        with_floor = [each for each in self._queues.values() if each.floor]
        now = time.monotonic()
        if now - looks.looked_at < pause_after(sum(each.durations.least for each in with_floor)):
            return None
        looks.looked_at = inf
        pause = PAUSE_PER_COMPLETE_LOOK_TIME * sum(each.complete_durations.least for each in with_floor)
        return LookPlan(self.seen, now - looks.looked_at_all_at >= min(pause, LONGEST_COMPLETE_PAUSE_SECONDS))

    def note_fetch(self, table_version: int, rows: Sequence[Row]) -> None:
        if table_version != self.seen.table_version:
            self._queues.clear()
            self._writers = OpenWriters()
            self.seen = Seen(table_version)
        if rows:
            self.seen = Seen(table_version, max(self.seen.highest_seq, rows[-1][0]))

    def keep_only(self, queues: Container[int]) -> None:
        self._queues = {queue: looks for queue, looks in self._queues.items() if queue in queues}
