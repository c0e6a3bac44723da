"""Idempotency claims of early versions, whose keys say less.

The first release wrote `{id}`. Up to 0.1, a pipeline's step wrote `{step}:{id}`, and up to 0.3, a stream's reader wrote
`{stream}:{id}`. While the table may have such claims, each new claim first reads the row of its legacy key. A legacy
claim does not name its queue, so it counts for all.
"""

import time
from math import inf

from sqlalchemy import Connection
from sqlalchemy.exc import IntegrityError, OperationalError

from acemq._drivers.sql.errors import is_lock_timeout
from acemq._drivers.sql.install_lock import stable_hash
from acemq._drivers.sql.lock_waits import short_lock_waits
from acemq.core.claims.keys import LegacyForm, LegacyKey
from acemq.stores.sql.claims.statements import IdempotencyStatements

# The rows with these keys say until when such claims can matter. They never expire.
_BY_ID = "acemq: claims by message id alone"
_MARKERS = {
    LegacyForm.STEP: "acemq: claims by step alone",
    LegacyForm.STREAM: "acemq: claims by stream alone",
    LegacyForm.ID: _BY_ID,
}


class LegacyClaims:
    """Knows whether legacy claims can still matter. Where a table has none, each process looks once."""

    def __init__(self, sql: IdempotencyStatements) -> None:
        self.statements = sql
        self._relevant_until: dict[str, float] = {}

    def note_age(self, connection: Connection) -> None:
        """Note how long legacy claims can last, before the first claim of this process.

        It needs a transaction of its own. That of a handler may be rolled back, and other claims would then look old.
        """
        for marker in _MARKERS.values():
            self._look_up(connection, marker, is_callers=False)

    def legacy_key(self, connection: Connection, legacy: LegacyKey | None) -> str | None:
        """Return the legacy form of a key, or `None` once no claim can have it."""
        if legacy is None:
            return None
        marker = _MARKERS[legacy.form]
        # Without the first marker, this claim would make a new table look old to the handlers of queues.
        for each in dict.fromkeys((_BY_ID, marker)):
            if each not in self._relevant_until:
                self._look_up(connection, each, is_callers=True)
        return legacy.key if time.monotonic() < self._relevant_until.get(marker, -inf) else None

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
        # Without the marker, all claims in the table may be legacy ones.
        left = max(int(longest or 0), 0)
        self._write_marker(connection, marker, left, is_callers=is_callers)
        # If the caller rolls back the marker of a table without claims, the next claim must write it again.
        if left or not is_callers:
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
