"""What the floors of the outbox, the job store and the SQL transport on PostgreSQL have in common.

While any transaction keeps an old snapshot, as a backup does, the indexes keep the entries of all rows that were
handled since. A fetch that began at the first entry would read them all. So one *look* reads them now and then, and
finds a *floor*. The fetches until the next look begin there.
"""

from collections import deque
from collections.abc import Generator, Sequence
from contextlib import contextmanager
from typing import NamedTuple

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError

from .dialects import POSTGRESQL
from .errors import error_code

SHORTEST_PAUSE_SECONDS = 1.0
LONGEST_PAUSE_SECONDS = 5.0
PAUSE_PER_LOOK_TIME = 40
_INSUFFICIENT_PRIVILEGE = "42501"

STATEMENT_SECONDS = "CAST(extract(epoch FROM clock_timestamp() - statement_timestamp()) AS float8)"
"""How long the statement has run so far. It leaves out the network, the pool, and waits for the lock of a table."""


class Durations:
    """The last three durations of a statement. Only the least one counts, because chance can inflate any single one."""

    def __init__(self, assumed: float = 0.0) -> None:
        """`assumed` stands for the durations that are still missing."""
        self._seconds = deque([assumed] * 3, maxlen=3)
        self.least = assumed

    def note(self, seconds: float) -> None:
        self._seconds.append(seconds)
        self.least = min(self._seconds)


def pause_after(look_seconds: float) -> float:
    """Return the seconds until the next look."""
    return min(max(PAUSE_PER_LOOK_TIME * look_seconds, SHORTEST_PAUSE_SECONDS), LONGEST_PAUSE_SECONDS)


def table_version(table: str) -> str:
    """Return SQL for a number that changes with a restart, a failover, or a restore that creates or empties the table.

    After each of these, rows below a floor may be back, and their numbers may be given again. The number stays when the
    server recovers from the crash of one backend. The floors are then dropped only because their connection fails.
    """
    started = "CAST(1000000 * extract(epoch FROM pg_postmaster_start_time()) AS bigint)"
    return f"({started} + coalesce(CAST(pg_relation_filenode('{table}') AS bigint), 0))"


def find_writers(table: str) -> str:
    """Return the query for `OpenWriters.note`. It must be a transaction of its own, and come before the look."""
    return (
        f"SELECT {POSTGRESQL.statement_now}, ARRAY(SELECT CASE WHEN pid IS NOT NULL THEN virtualtransaction END "
        f"FROM pg_locks WHERE relation = CAST('{table}' AS regclass) AND mode = 'RowExclusiveLock' "
        "AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))"
    )


class Horizon(NamedTuple):
    """Each row that is yet to be committed has a higher number, and was written later."""

    seq: int = 0
    at: int = 0
    """Microseconds, by the server's clock."""


class OpenWriters:
    """Follows the transactions that write to a table, so that no floor passes a row that is committed late.

    Such a transaction has locked the table before it drew its number, which `pg_locks` shows. If an administrator has
    revoked that view, the horizon stands still. Fetches then read the dead entries, but miss nothing.
    """

    def __init__(self) -> None:
        self.horizon = Horizon()
        self.is_denied = False
        self._next_horizon = Horizon()
        self._awaited: frozenset[str | None] = frozenset()
        """The transactions after whose end the next horizon holds."""
        self._is_reading = False

    def read(self, connection: sa.Connection, query: sa.Executable, highest_seq: int) -> Horizon:
        """Run the query of `find_writers`, and note its result.

        Only one runs at a time: an older result that came second would lack writers which are still open.
        """
        if self.is_denied or self._is_reading:
            return self.horizon
        self._is_reading = True
        try:
            with self.noting_denial():
                self.note(highest_seq, *connection.execute(query).one())
        finally:
            self._is_reading = False
        return self.horizon

    @contextmanager
    def noting_denial(self) -> Generator[None]:
        try:
            yield
        except Exception as error:
            if error_code(error.orig if isinstance(error, DBAPIError) else error) != _INSUFFICIENT_PRIVILEGE:
                raise
            self.is_denied = True

    def note(self, highest_seq: int, now: int, writers: Sequence[str | None]) -> Horizon:
        """Take the result of `find_writers`. `highest_seq` is a number that was seen before that query."""
        # A transaction loses its process, and may change its name, when it is prepared for a two-phase commit.
        if None not in writers and self._awaited.isdisjoint(writers):
            current = Horizon(highest_seq, now)
            self.horizon = self._next_horizon if writers else current
            self._next_horizon = current
            self._awaited = frozenset(writers)
        return self.horizon
