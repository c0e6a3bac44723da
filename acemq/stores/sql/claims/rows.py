"""Reads claims for an operator, without taking or locking them."""

from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Any, Literal, NamedTuple

import msgspec
from sqlalchemy import Connection, Row, text

from acemq._drivers.sql.ddl import TableLocation
from acemq._drivers.sql.dialects import DIALECTS
from acemq.core.claims.claim_fingerprints import BODY, kind_of
from acemq.core.envelope import from_millis
from acemq.stores.sql.claims.claiming import StoredRefusal
from acemq.stores.sql.claims.statements import CLAIMED, REFUSED, IdempotencyStatements
from acemq.stores.sql.store_engine import NOW_MILLISECONDS

KEYS_PER_STATEMENT = 500

BYTES_PER_CLAIM = 278
"""A row with its indexes on PostgreSQL 15, without bloat."""
MAX_ROWS_PER_READ = 20_000
SAMPLES = 288
"""The seconds that are read of all busy days together."""
_MIN_SAMPLES_PER_DAY = 12
_MAX_DAYS = 31
_DAY_MS = 86_400_000
_NEVER_MS = 2**53
_GOLDEN_RATIO = 0.6180339887


class StoredClaim(msgspec.Struct, frozen=True):
    """What the row of one key says."""

    state: Literal["running", "handled", "refused", "expired"]
    """An expired row proves nothing: it is a lease that has run out, or a claim that was undone."""
    at: datetime
    """When the key was claimed, by the clock of the database. For `once`, that is the beginning of the run."""
    note: bytes | None = None
    """The `note_of` the body that was handled."""
    refusal: StoredRefusal | None = None
    ended_at: datetime | None = None
    """The end of its retention, if that has passed. The row says nothing about a message that was sent since."""


def read_claims(connection: Connection, sql: IdempotencyStatements, keys: Collection[str]) -> dict[str, StoredClaim]:
    """Return the claims of those keys that have a row."""
    by_stored = {sql.key_parameter(connection, key): key for key in keys}
    stored = list(by_stored)
    found = dict[str, StoredClaim]()
    for start in range(0, len(stored), KEYS_PER_STATEMENT):
        for row in connection.execute(sql.read_many, {"wanted": stored[start : start + KEYS_PER_STATEMENT]}):
            key = row.message_id if isinstance(row.message_id, str) else bytes(row.message_id)
            found[by_stored[key]] = _claim_in(row)
    return found


def _claim_in(row: Row[Any]) -> StoredClaim:
    at = from_millis(row.recorded_at)
    fingerprint = b"" if row.fingerprint is None else bytes(row.fingerprint)
    if row.state == CLAIMED or not row.expires_at:
        return StoredClaim("running" if row.is_live else "expired", at)
    ended_at = None if row.is_live else from_millis(abs(row.expires_at))
    if row.state == REFUSED:
        return StoredClaim("refused", at, refusal=StoredRefusal.read(fingerprint), ended_at=ended_at)
    return StoredClaim("handled", at, note=fingerprint if kind_of(fingerprint) == BODY else None, ended_at=ended_at)


class ClaimGrowth(NamedTuple):
    claims_per_day: int
    size: int
    """Bytes."""


def estimate_growth(connection: Connection, location: TableLocation, max_wait: timedelta) -> ClaimGrowth:
    """Estimate the size that a table of claims reaches, if claims keep coming at the rate of the last day.

    Only the end of a claim has an index, and the retention of each handler decides on which day that is. So each day
    with such ends is read. Of a busy day only some seconds are read, so that the cost does not depend on the table's
    size.

    It reads the table without a lock. The copies in the schemas of tenants are left out.
    """
    ends = _ClaimEnds(connection, location)
    days = {start: ends.read(start, _DAY_MS) for start in ends.days()}
    busy = [start for start, found in days.items() if found is None]
    totals = [found for found in days.values() if found is not None]
    totals += [ends.sample(start, max(SAMPLES // len(busy), _MIN_SAMPLES_PER_DAY)) for start in busy]
    claims = sum(each.claims for each in totals)
    kept_ms = sum(each.retention_ms for each in totals) + claims * max_wait.total_seconds() * 1000
    return ClaimGrowth(round(claims), round(kept_ms / _DAY_MS * BYTES_PER_CLAIM))


class _Total(NamedTuple):
    """Claims that were made in the last day, and the sum of their retentions."""

    claims: float
    retention_ms: float


class _ClaimEnds:
    """Reads claims by the time of their end, in milliseconds of the epoch."""

    def __init__(self, connection: Connection, location: TableLocation) -> None:
        self._connection = connection
        dialect = connection.dialect
        names = filter(None, (location.schema, location.table))
        self._table = ".".join(map(dialect.identifier_preparer.quote, names))
        kind = DIALECTS[dialect.name].kind
        if kind == "mysql":
            self._table += f" FORCE INDEX (`{location.table}_expiry`)"
        self._since = int(connection.execute(text(f"SELECT {NOW_MILLISECONDS[kind]}")).scalar_one()) - _DAY_MS

    def days(self) -> set[int]:
        """Return the beginnings of the days on which the claims of the last day may end."""
        days = {self._since, self._since + _DAY_MS}
        before = _NEVER_MS
        for _ in range(_MAX_DAYS):
            query = f"SELECT expires_at FROM {self._table} WHERE expires_at < {before} ORDER BY expires_at DESC LIMIT 1"
            latest: int | None = self._connection.scalar(text(query))
            if latest is None or latest < self._since:
                break
            before = latest - (latest - self._since) % _DAY_MS
            days.add(before)
        return days

    def read(self, start: int, length: int) -> _Total | None:
        """Return the total of the claims that end in this time. `None`: there are too many to read."""
        rows, total = self._read_first(start, length)
        return total if rows < MAX_ROWS_PER_READ else None

    def sample(self, day: int, seconds: int) -> _Total:
        """Return the total of a day from some of its seconds. They are uneven, as work may come at each full minute."""
        step = _DAY_MS // seconds
        starts = (day + number * step + int(number * _GOLDEN_RATIO % 1 * (step - 1000)) for number in range(seconds))
        samples = [self._read_first(start, 1000)[1] for start in starts]
        weight = step / 1000
        estimate = _Total(*(weight * sum(column) for column in zip(*samples, strict=True)))
        return max(estimate, self._read_first(day, _DAY_MS)[1])  # The seconds may miss a short burst.

    def _read_first(self, start: int, length: int) -> tuple[int, _Total]:
        query = (
            f"SELECT COUNT(*), COUNT(retention), SUM(retention) FROM ("
            f"SELECT CASE WHEN recorded_at > {self._since} THEN expires_at - recorded_at END AS retention "
            f"FROM {self._table} WHERE expires_at >= {start} AND expires_at < {min(start + length, _NEVER_MS)} "
            f"ORDER BY expires_at LIMIT {MAX_ROWS_PER_READ}) AS claims"
        )
        rows, claims, retention_ms = self._connection.execute(text(query)).one()
        return rows, _Total(claims, float(retention_ms or 0))
