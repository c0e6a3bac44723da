"""Waits for a connection of sqlite3 on which another thread may run a statement.

In newer SQLite, `in_transaction` waits for that statement while it holds the GIL. If the statement calls a function
in Python, the process stands still for ever.
"""

from __future__ import annotations

import sys
from contextlib import closing, suppress
from typing import Any

from acemq._util.resources import is_sqlite_connection
from acemq.core.dependencies.session_search import serves_threads

_FIRST_VERSION_THAT_WAITS = (3, 52)


def may_be_busy(connection: object) -> bool:
    waits = is_sqlite_connection(connection) and sys.modules["sqlite3"].sqlite_version_info >= _FIRST_VERSION_THAT_WAITS
    return waits and serves_threads(connection)


def wait_for_statement(connection: Any) -> None:
    """A backup waits without the GIL. That of an unknown database then fails, before it needs a lock on a file."""
    if may_be_busy(connection):
        driver = sys.modules["sqlite3"]
        with suppress(driver.Error), closing(driver.connect(":memory:")) as target:
            connection.backup(target, name="no database of acemq")
