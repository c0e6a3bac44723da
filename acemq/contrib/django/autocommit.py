"""Gives a task the autocommit of a worker, within the transaction of a test."""

from collections.abc import Callable, Generator
from contextlib import ExitStack, closing, contextmanager
from typing import Any
from unittest.mock import patch

from django.db import connections


@contextmanager
def as_in_autocommit() -> Generator[None]:
    """Hide the open transactions of this thread from Django, and make savepoints of the new ones.

    A failed statement then undoes only itself, and `on_commit` functions run at the end of the outermost `atomic()`.
    """
    with ExitStack() as stack:
        for database in connections.all(initialized_only=True):
            if database.in_atomic_block:
                stack.enter_context(patch.multiple(database, **_Savepoints(database).attributes()))
        yield


class _Savepoints:
    """Replaces the calls with which one of Django's connections begins and ends transactions."""

    def __init__(self, database: Any) -> None:
        self._database = database

    def attributes(self) -> dict[str, Any]:
        database = self._database
        # Only PostgreSQL ends a transaction at a failed statement.
        wrappers = [self._execute] if database.vendor == "postgresql" else []
        found: dict[str, Any] = {
            "autocommit": True,
            "in_atomic_block": False,
            "needs_rollback": False,
            "commit_on_exit": True,
            "atomic_blocks": [],
            "savepoint_ids": [],
            "run_on_commit": [],
            "execute_wrappers": [*database.execute_wrappers, *wrappers],
            "_set_autocommit": self._set_autocommit,
            "_commit": lambda: self._in_transaction("RELEASE SAVEPOINT", "SAVEPOINT"),
            "_rollback": lambda: self._in_transaction("ROLLBACK TO SAVEPOINT"),
            "close": lambda: None,
        }
        if database.vendor == "sqlite":
            found["_start_transaction_under_autocommit"] = lambda: self._set_autocommit(False)
        return found

    def _set_autocommit(self, autocommit: bool) -> None:
        if autocommit != self._database.autocommit:
            self._send("RELEASE SAVEPOINT" if autocommit else "SAVEPOINT")

    def _in_transaction(self, *commands: str) -> None:
        if not self._database.autocommit:
            self._send(*commands)

    def _execute(self, execute: Callable[..., object], *statement: object) -> object:
        if not self._database.autocommit:
            return execute(*statement)
        self._send("SAVEPOINT")
        try:
            return execute(*statement)
        except BaseException:
            self._send("ROLLBACK TO SAVEPOINT")
            raise
        finally:
            self._send("RELEASE SAVEPOINT")

    def _send(self, *commands: str) -> None:
        """Send the commands past Django's cursor, so that `assertNumQueries` does not count them."""
        with self._database.wrap_database_errors, closing(self._database.connection.cursor()) as cursor:
            for command in commands:
                cursor.execute(f"{command} acemq_{id(self)}")
