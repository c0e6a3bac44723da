"""Lets a caller's transaction on MariaDB write a job that another one has changed since its snapshot."""

from collections.abc import Generator
from contextlib import contextmanager

import sqlalchemy as sa

from acemq._drivers.sql.statements import decode_text

_SWITCH = "innodb_snapshot_isolation"
"""This setting is on by default from MariaDB 11.6.2. The server then rolls back a transaction that locks such a row."""


@contextmanager
def latest_rows(connection: sa.Connection) -> Generator[None]:
    """Within the block, statements that lock see the latest rows, as on MySQL. The caller's own keep the check."""
    if not _checks_snapshots(connection):
        yield
        return
    connection.exec_driver_sql(f"SET @acemq_snapshots = @@{_SWITCH}, {_SWITCH} = OFF")
    try:
        yield
    finally:
        if not connection.invalidated:
            connection.exec_driver_sql(f"SET {_SWITCH} = @acemq_snapshots")


def _checks_snapshots(connection: sa.Connection) -> bool:
    if not getattr(connection.dialect, "is_mariadb", False):
        return False
    if (key := f"acemq {_SWITCH}") not in connection.info:
        found = connection.exec_driver_sql(f"SHOW VARIABLES LIKE '{_SWITCH}'").all()
        connection.info[key] = any(decode_text(value) == "ON" for _, value in found)
    return bool(connection.info[key])
