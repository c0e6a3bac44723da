"""The writes that the steps of one run have left open on the connections that its dependencies have yielded."""

from __future__ import annotations

import asyncio
from collections.abc import Container, Generator, Iterable
from contextlib import contextmanager
from typing import TYPE_CHECKING

from acemq._guards.drivers.connection_writes import ConnectionWrites
from acemq._guards.drivers.listeners import listen_to
from acemq._guards.drivers.on_psycopg2 import Psycopg2Writes, is_psycopg2, listen_to_cursors
from acemq._guards.resources import is_aiosqlite_connection
from acemq._util.inspection import class_names_of

if TYPE_CHECKING:
    from acemq.jobs.worker.workflow.steps import Step


class DriverWrites:
    def __init__(self, connections: Iterable[object], recorded: Container[str], *, is_test: bool) -> None:
        self._connections = [_writes_on(each) for each in map(_unwrapped, connections) if _can_follow(each)]
        self._recorded, self._is_test = recorded, is_test
        self.open_steps: set[str] = set()

    @contextmanager
    def watching(self, step: Step) -> Generator[None]:
        for each in self._connections:
            each.listen()
        try:
            yield
        except asyncio.CancelledError:
            if step.name in self._recorded:  # Its thread has returned.
                self._note_return(step)
            raise
        self._note_return(step)

    def _note_return(self, step: Step) -> None:
        for each in self._connections:
            if each.note_return(step):
                self.open_steps.add(step.name)

    def note_handler_end(self, *, will_commit: bool) -> None:
        for each in self._connections:
            each.note_handler_end(will_commit=will_commit)

    async def note_cleanup(self, result: object) -> None:
        self.note_handler_end(will_commit=False)  # The wait for late steps may have raised.
        for each in self._connections:
            await each.note_cleanup(result)

    @property
    def lost_steps(self) -> list[str]:
        """After the run, the recorded steps whose writes were not committed."""
        self.note_handler_end(will_commit=False)  # The handler may be abandoned.
        lost = (name for each in self._connections for name in each.lost_steps(is_test=self._is_test))
        return [name for name in lost if name in self._recorded]


def listen_before_handler(connection: object) -> None:
    if is_psycopg2(connection):  # The handler may make the cursors of its steps.
        listen_to_cursors(connection)
    elif is_aiosqlite_connection(connection):  # Nothing else shows the handler's transaction.
        listen_to(connection)


def _unwrapped(connection: object) -> object:
    is_proxy = "asyncpg.PoolConnectionProxy" in class_names_of(connection)
    return getattr(connection, "_con", None) if is_proxy else connection


def _can_follow(connection: object) -> bool:
    return connection is not None and "sqlite3.Connection" not in class_names_of(connection)


def _writes_on(connection: object) -> ConnectionWrites:
    if is_psycopg2(connection):
        return Psycopg2Writes(connection)
    return ConnectionWrites(connection)
