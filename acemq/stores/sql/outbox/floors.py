"""Tells a relay's fetch on PostgreSQL where to begin in the indexes of pending records.

`acemq/_drivers/sql/looks.py` explains looks and floors. The floor by `seq` must be certain, because a fetch that
overlooked the first record of a key would publish the second. So it never passes the horizon of the open writers.
The floor by age is a guess, because programs write the times.

A *short look* moves both floors each second, and reads only what is new. A *complete look* reads all dead entries, and
is made the less often, the longer it takes.

    a record below the floor by age   is found
    is committed late                 by the next short look, which finds it by its number
    has a delay that ends             at once, as its release lowers the floor
    has failed, and its pause ends    by a complete look at that time
    is released by an operator        by the next complete look
"""

import time
from collections.abc import Sequence
from math import inf
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row

from acemq._drivers.sql.looks import Durations, OpenWriters, pause_after
from acemq.stores.outbox import OutboxStatus
from acemq.stores.sql.outbox.due import figure_parameters, read_status
from acemq.stores.sql.outbox.look_statements import LookStatements
from acemq.stores.sql.outbox.statements import OutboxStatements

FLOOR_SECONDS = 1.0
SLOW_LOOK_SECONDS = 0.002
"""The server takes about so long for the entries of 10,000 published records."""
ROWS_BETWEEN_PROBES = 1_000
_FLOOR_TIME_PER_LOOK_TIME = 4
"""A floor lasts longer if three looks in a row were very slow, so that most of the time is left for fetches."""


class OutboxFloor(NamedTuple):
    """Where a fetch begins. The names are parameters of its statement."""

    floor_seq: int
    floor_created_at: int
    held_keys: Sequence[str]
    """These keys wait behind a failed record, which may lie below the floor. The fetch leaves them out."""
    table_version: int


class OutboxFloors:
    """The floor of one version of a table."""

    def __init__(self, table_version: int = 0) -> None:
        self.table_version = table_version
        self.floor: OutboxFloor | None = None
        self._writers = OpenWriters()
        self._searches = Durations()
        self._looks = Durations()
        self._complete_looks = Durations()
        self._is_looking = False
        self._look_at = 0.0
        self._complete_look_at = 0.0
        self._rows_since_probe = 0
        self._highest_seq = 0

    def note_leased(self, rows: Sequence[Row[Any]]) -> None:
        self._rows_since_probe += len(rows)
        self._highest_seq = max([self._highest_seq, *(row.seq for row in rows)])

    def note_search(self, seconds: float) -> None:
        """Note how long a search for the oldest record has taken. A quiet relay learns of dead entries by that."""
        self._searches.note(seconds)

    def lower_to(self, created_at: int) -> None:
        if self.floor is not None and created_at < self.floor.floor_created_at:
            self.floor = self.floor._replace(floor_created_at=created_at)

    @property
    def is_slow(self) -> bool:
        return self.floor is not None or self._searches.least > SLOW_LOOK_SECONDS

    def is_look_due(self) -> bool:
        if self._is_looking:  # Another relay has the same store.
            return False
        if self.floor is None:
            return self._searches.least > SLOW_LOOK_SECONDS or self._rows_since_probe >= ROWS_BETWEEN_PROBES
        return time.monotonic() >= self._look_at

    def look(self, connection: Connection, sql: OutboxStatements, max_attempts: int) -> OutboxStatus | None:
        """Find a new floor, or drop it if the index is quick to read. A complete look returns the figures, too."""
        if not self.is_look_due():
            return None
        self._is_looking = True
        try:
            return self._look(connection, sql.looks, max_attempts)
        finally:
            self._is_looking = False

    def _look(self, connection: Connection, sql: LookStatements, max_attempts: int) -> OutboxStatus | None:
        began = time.monotonic()
        # While this look runs, and if it fails, other relays of this store fetch without a floor.
        last, self.floor = self.floor, None
        self._rows_since_probe = 0
        self._searches = Durations()
        looked_up_to = self._writers.horizon.seq
        # The writers are read first, so that the next statement sees the records of those that have ended.
        horizon_seq = self._find_horizon(connection, sql)
        status = None
        if last is None or not looked_up_to or began >= self._complete_look_at:
            status = self._look_at_all(connection, sql, horizon_seq, max_attempts)
        else:
            given = {"seq": horizon_seq, "after": looked_up_to, **last._asdict()}
            found = connection.execute(sql.move_floor, given).one()
            self.floor = last._replace(floor_seq=found.seq, floor_created_at=found.created_at)
        now = time.monotonic()
        self._looks.note(now - began)
        self._look_at = now + max(FLOOR_SECONDS, _FLOOR_TIME_PER_LOOK_TIME * self._looks.least)
        return status

    def _find_horizon(self, connection: Connection, sql: LookStatements) -> int:
        """Return a number up to which no record can be committed any more."""
        highest_seq = self._highest_seq
        self._highest_seq = highest_seq = connection.scalar(sql.highest_seq, {"after": highest_seq}) or highest_seq
        return self._writers.read(connection, sql.find_writers, highest_seq).seq

    def _look_at_all(
        self, connection: Connection, sql: LookStatements, horizon_seq: int, max_attempts: int
    ) -> OutboxStatus | None:
        began = time.monotonic()
        given = {"seq": horizon_seq, "slow": int(SLOW_LOOK_SECONDS * 1_000_000), **figure_parameters(max_attempts)}
        found = connection.execute(sql.find_floor, given).first()
        if found is None:
            return None
        self.floor = OutboxFloor(found.seq, found.created_at, found.held_keys, self.table_version)
        self._complete_looks.note(found.seconds)
        retry_in = inf if found.retry_in is None else found.retry_in / 1000
        self._complete_look_at = began + min(pause_after(self._complete_looks.least), retry_in)
        return read_status(found)
