"""Tells beforehand whether a row is too large for one statement to MySQL or MariaDB.

These servers end the connection at a statement beyond `max_allowed_packet`, which looks like an outage.
"""

from typing import Any

import sqlalchemy as sa

from .asyncmy_driver import sendable_bytes
from .dialects import find_dialect

_RESERVE_BYTES = 4_096
"""The part of a statement that is reserved for its text and its short values."""
_ESCAPED = b"\0\n\r\x1a\"'\\"
"""The bytes that get a backslash in a quoted value."""


def exceeded_packet_limit(connection: sa.Connection, *values: bytes) -> int | None:
    """Return the length of the longest statement, if one with these values would be longer."""
    if find_dialect(connection.dialect.name).kind != "mysql":
        return None
    limit = int(connection.exec_driver_sql("SELECT @@max_allowed_packet").scalar_one())
    if connection.dialect.driver == "asyncmy":
        limit = sendable_bytes(limit)
    room = limit - _RESERVE_BYTES
    length = sum(map(len, values))
    if 2 * length <= room:
        return None
    added = length if _writes_hex(connection) else sum(each.count(byte) for each in values for byte in _ESCAPED)
    return limit if length + added > room else None


def _writes_hex(connection: sa.Connection) -> bool:
    """asyncmy and PyMySQL write each byte as two digits. Other drivers quote the bytes."""
    driver: Any = connection.connection.driver_connection
    cursor = driver.cursor()
    return hasattr(cursor, "mogrify") and b"12".hex() in cursor.mogrify("%s", (b"12",))
