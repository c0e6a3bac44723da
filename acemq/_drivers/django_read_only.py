"""Keeps the open transaction of a Django connection to PostgreSQL from writing, for as long as a step runs."""

from collections.abc import Generator
from contextlib import AbstractContextManager, closing, contextmanager, nullcontext
from typing import Any

from acemq._drivers.django import watches

_BEGIN = "SAVEPOINT acemq_step; SET LOCAL transaction_read_only = on"
_END = "RELEASE SAVEPOINT acemq_step"
"""Nothing else makes the transaction writable again. Other settings outlast the release."""
_IN_FORCE: dict[int, ReadOnlySavepoint] = {}
"""The savepoint that is in force on each connection, by the id of the driver's connection."""


class ReadOnlySavepoint:
    """It raises no error of a transaction that is aborted or lost, which would cost a step its call or its record."""

    end_error: Exception | None = None

    def __init__(self, database: Any) -> None:
        self._database = database
        self._connection = database.connection
        self._depth = len(database.savepoint_ids)

    @contextmanager
    def in_force(self) -> Generator[None]:
        if self._database.vendor != "postgresql" or id(self._connection) in _IN_FORCE or self._send(_BEGIN):
            yield
            return
        _IN_FORCE[id(self._connection)] = self
        try:
            yield
        finally:
            del _IN_FORCE[id(self._connection)]
            self.end_error = self._send(_END)

    @contextmanager
    def lifted(self) -> Generator[None]:
        """The release also ends the savepoints of the step. They have no writes, so new ones can take their place."""
        inner = [f'SAVEPOINT "{each}"' for each in self._database.savepoint_ids[self._depth :] if each]
        self._send(_END)
        try:
            yield
        finally:
            self._send("; ".join([_BEGIN, *inner]))

    def _send(self, statement: str) -> Exception | None:
        """A cursor of the driver keeps the statement from the program's wrappers, and from its counts of queries."""
        # The server cannot prepare several commands. psycopg2 never tries, and has no such option.
        options = {"prepare": False} if hasattr(self._connection, "prepare_threshold") else {}

        def execute() -> None:
            with closing(self._connection.cursor()) as cursor:
                cursor.execute(statement, **options)

        try:
            if (watch := watches.get(self._database.alias)) is None:
                execute()
            else:
                watch.call(self._database, execute)
        except Exception as error:  # Each driver has its own errors.
            return error
        return None


def writable(driver_connection: object) -> AbstractContextManager[None]:
    """For the job store of a test. It shares the connection of the steps, where a worker's store has its own."""
    read_only = _IN_FORCE.get(id(driver_connection))
    return nullcontext() if read_only is None else read_only.lifted()
