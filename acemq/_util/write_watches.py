"""Tells those who watch a driver's connection that acemq writes on it. Django's cursors do not see such a write."""

from typing import Protocol


class ConnectionWatch(Protocol):
    def note_write(self, driver_connection: object) -> None: ...


OPEN_WATCHES: set[ConnectionWatch] = set()
"""The open watches of all threads, because a blocking send does not write in the thread of its caller."""


def note_write(driver_connection: object) -> None:
    for watch in OPEN_WATCHES.copy():
        watch.note_write(driver_connection)
