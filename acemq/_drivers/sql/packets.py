"""Tells beforehand whether a row is too large for one statement to MySQL or MariaDB.

These servers end the connection at a statement beyond `max_allowed_packet`, which looks like an outage.
"""

from __future__ import annotations

from collections.abc import Callable, Sized

import sqlalchemy as sa

from .asyncmy_driver import sendable_bytes
from .dialects import find_dialect

_RESERVE_BYTES = 4_096
"""The part of a statement that is reserved for its text and its short values."""


def exceeded_packet_limit(connection: sa.Connection, *values: bytes) -> int | None:
    """Return the length of the longest statement, if one with these values would be longer."""
    if find_dialect(connection.dialect.name).kind != "mysql":
        return None
    limit = int(connection.exec_driver_sql("SELECT @@max_allowed_packet").scalar_one())
    if connection.dialect.driver == "asyncmy":
        limit = sendable_bytes(limit)
    # Only the driver knows the length: newer ones write each byte as two digits, and older ones escape a few.
    as_sent: Callable[[bytes], Sized] = getattr(connection.connection.driver_connection, "escape", bytes)
    return limit if _RESERVE_BYTES + sum(len(as_sent(each)) for each in values) > limit else None
