"""Asks a connection of sqlite3 on which another thread may run a statement.

`may_be_busy` in `resources.py` says why such a connection is never asked for `in_transaction`.
"""

import sys
from contextlib import closing, suppress
from typing import Any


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
