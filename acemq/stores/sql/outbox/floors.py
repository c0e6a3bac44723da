"""Tells a relay's fetch on PostgreSQL where to begin in the indexes of pending records.

While any transaction keeps an old snapshot, those indexes keep the entries of published records, and each fetch would
read them all. Instead, one *look* in a second reads them and finds a *floor*. The next fetches begin there.

The floor by age is a guess: a record that is committed late can lie below it, and waits for the next look. The floor by
`seq` must be certain, because a fetch that overlooked the first record of a key would publish the second. So it never
passes a number that an open transaction may still commit. Such a transaction has locked the table before it drew its
number, which `pg_locks` shows.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row

from acemq.stores.sql.outbox.statements import OutboxStatements

FLOOR_SECONDS = 1.0
SLOW_LOOK_SECONDS = 0.002
"""The server takes about so long for the entries of 10,000 published records."""
ROWS_BETWEEN_PROBES = 1_000
_FLOOR_TIME_PER_LOOK_TIME = 4
"""A floor lasts longer after a very slow look, so that most of the time is left for fetches."""


class OutboxFloor(NamedTuple):
    """Where a fetch begins. The names are parameters of its statement."""

    floor_seq: int
    floor_created_at: int
    held_keys: Sequence[str]
    """These keys wait behind a failed record, which may lie below the floor. The fetch leaves them out."""
    server: int
    """The start time of the server. After a failover, numbers below the floor may be given again."""


class OutboxFloors:
    """The floor of one table on one run of a server."""

    def __init__(self, server: int = 0) -> None:
        self.server = server
        self.floor: OutboxFloor | None = None
        self._until = 0.0
        self._rows_since_probe = 0
        self._highest_seq = 0
        self._settled_seq = 0
        """No open transaction has a number up to this one."""
        self._awaited: tuple[int, frozenset[str]] = (0, frozenset())
        """A number, and the transactions after whose end it is settled."""

    def note_leased(self, rows: Sequence[Row[Any]]) -> None:
        self._rows_since_probe += len(rows)
        self._highest_seq = max([self._highest_seq, *(row.seq for row in rows)])

    def is_look_due(self) -> bool:
        if self.floor is None:
            return self._rows_since_probe >= ROWS_BETWEEN_PROBES
        return time.monotonic() >= self._until

    def look(self, connection: Connection, sql: OutboxStatements, max_attempts: int) -> None:
        """Find a new floor, or drop the floor if the index is quick to read."""
        began = time.monotonic()
        self.floor = None
        self._rows_since_probe = 0
        if connection.execute(sql.time_oldest).scalar_one() < SLOW_LOOK_SECONDS:
            return
        # The writers are read first, so that the next statement sees the records of those that have ended.
        given = {"seq": self._settle(connection, sql), "ceiling": max_attempts}
        found = connection.execute(sql.find_floor, given).one()
        now = time.monotonic()
        self._until = now + max(FLOOR_SECONDS, _FLOOR_TIME_PER_LOOK_TIME * (now - began))
        self.floor = OutboxFloor(found.seq, found.created_at, found.held_keys, self.server)

    def _settle(self, connection: Connection, sql: OutboxStatements) -> int:
        """Return a number up to which no record can be committed any more."""
        highest_seq = self._highest_seq
        awaited_seq, awaited_writers = self._awaited
        locks = connection.execute(sql.find_writers).all()
        writers = frozenset(lock.virtualtransaction for lock in locks)
        # A transaction loses its process, and may change its name, when it is prepared for a two-phase commit.
        if all(lock.pid for lock in locks) and writers.isdisjoint(awaited_writers):
            self._settled_seq = awaited_seq if writers else highest_seq
            self._awaited = highest_seq, writers
        return self._settled_seq
