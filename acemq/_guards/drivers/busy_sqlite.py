"""Asks a connection of sqlite3 on which another thread may run a statement.

In newer SQLite, `in_transaction` waits for that statement while it holds the GIL. If the statement calls a function
in Python, the process stands still for ever. So such a connection never gets that question.
"""

from __future__ import annotations

import sys
from contextlib import closing, suppress
from typing import Any

from acemq._guards.handlers.session_search import serves_threads
from acemq._guards.resources import is_sqlite_connection

_FIRST_VERSION_THAT_WAITS = (3, 52)


def may_be_busy(connection: object) -> bool:
    waits = is_sqlite_connection(connection) and sys.modules["sqlite3"].sqlite_version_info >= _FIRST_VERSION_THAT_WAITS
    return waits and serves_threads(connection)


def has_write_lock(connection: Any) -> bool:
    """A backup waits without the GIL, and is refused while its source writes. It does not see attached databases.

    It also waits for the exclusive lock of another connection, which then counts. So call this in a thread.
    """

    def stop(status: int, *_: int) -> None:
        statuses.append(status)
        raise InterruptedError

    driver = sys.modules["sqlite3"]
    statuses: list[int] = []
    with suppress(InterruptedError, driver.Error), closing(driver.connect(":memory:")) as target:
        driver.Connection.backup(connection, target, pages=1, progress=stop)  # A subclass may have its own `backup`.
    return driver.SQLITE_BUSY in statuses
