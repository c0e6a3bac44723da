"""Idempotency claims of released versions, whose keys say less: `{id}`, `{step}:{id}` and `{stream}:{id}`.

While such claims can matter, a claim of `{queue}:{id}` also claims the row of the legacy key. So each version finds the
claims of the other. A legacy claim does not name its queue, so it counts for all. Rows that this version writes under a
legacy key have a negative token, and do not block its other queues.
"""

from __future__ import annotations

import time
from datetime import timedelta
from math import inf

from sqlalchemy import Connection
from sqlalchemy.exc import IntegrityError, OperationalError

from acemq._drivers.sql.errors import is_lock_timeout
from acemq._drivers.sql.install_lock import stable_hash
from acemq.stores import ClaimKey, ReaderKey, StepKey
from acemq.stores.sql.idempotency_statements import IdempotencyStatements, short_lock_waits

# The rows with these keys say until when such claims can matter. They never expire.
_BY_ID = "acemq: claims by message id alone"
_MARKERS = {StepKey: "acemq: claims by step alone", ReaderKey: "acemq: claims by stream alone", ClaimKey: _BY_ID}
_SIDE_BY_SIDE = timedelta(days=7)
"""How long processes of both versions may run side by side."""


class LegacyClaims:
    """Knows whether legacy claims can still matter. Where a table has none, each process looks once."""

    def __init__(self, sql: IdempotencyStatements) -> None:
        self.statements = sql
        self._relevant_until: dict[str, float] = {}

    def note_age(self, connection: Connection) -> None:
        """Note whether the table is new, before the first claim of this process.

        It needs a transaction of its own. That of a handler may be rolled back, and other claims would then look old.
        """
        self._look_up(connection, _BY_ID, is_callers=False)

    def legacy_key(self, connection: Connection, key: str) -> str | None:
        """Return the key of the released version, or `None` once its claims no longer matter."""
        if not isinstance(key, ClaimKey) or not key.legacy:
            return None
        marker = _MARKERS[type(key)]
        # The first marker is always written: without it, f29e087 would take the second for a claim that never expires.
        for each in dict.fromkeys((_BY_ID, marker)):
            if each not in self._relevant_until:
                self._look_up(connection, each, is_callers=True)
        return key.legacy if time.monotonic() < self._relevant_until.get(marker, -inf) else None

    def _look_up(self, connection: Connection, marker: str, *, is_callers: bool) -> None:
        """Learn until when legacy claims can matter, and write the marker if it is missing."""
        if self.statements.kind == "sqlite":
            # After these reads, the claim's write would fail if another transaction had committed meanwhile.
            connection.execute(self.statements.become_writer)
        # This is read before the marker. Otherwise the first claim of another process could be seen without its marker.
        longest: int | None = connection.execute(self.statements.longest_remaining).scalar()
        noted: int | None = connection.execute(
            self.statements.read_marker, {"key": self.statements.key_parameter(connection, marker)}
        ).scalar()
        if noted is not None:
            self._relevant_until[marker] = time.monotonic() + int(noted) / 1000
            return
        # Without the marker, all claims in the table may be legacy ones. In a quiet table all may have expired while
        # processes of a released version still run. Only an empty one is taken for too new to have met fcf3eb7.
        is_new = longest is None and marker == _BY_ID
        left = 0 if is_new else max(int(longest or 0), 0) + _SIDE_BY_SIDE // timedelta(milliseconds=1)
        self._write_marker(connection, marker, left, is_callers=is_callers)
        # If the caller rolls back the marker of a new table, the next claim must write it again.
        if not (is_new and is_callers):
            self._relevant_until[marker] = time.monotonic() + left / 1000

    def _write_marker(self, connection: Connection, marker: str, left: int, *, is_callers: bool) -> None:
        """Write the marker, unless another transaction is doing so: that one may take long."""
        sql = self.statements
        if (
            sql.try_lock is not None
            and not connection.execute(sql.try_lock, {"lock": stable_hash(marker)}).scalar_one()
        ):
            return
        with short_lock_waits(connection, sql.kind) as session:
            if session.undoes_all and is_callers:
                return
            try:
                connection.execute(sql.write_marker, {"key": sql.key_parameter(connection, marker), "length": left})
            except IntegrityError:
                return  # MySQL has the marker already. With INSERT IGNORE, the driver would log a warning.
            except OperationalError as error:
                if not is_lock_timeout(error):
                    raise
