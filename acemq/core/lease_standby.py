"""The thread that keeps the leases of messages, idempotency claims and jobs while their renewals are overdue.

Renewals need many turns of the event loop, and an open connection. Handlers can use up both, and a connection can go
silent. The thread needs neither: each of its renewals has a new connection.
"""

import asyncio
import logging
import threading
from collections.abc import Callable
from contextlib import suppress
from math import inf

from acemq._util.aio.daemons import stopped_at_exit
from acemq.core.clock import Clock, SystemClock

log = logging.getLogger("acemq")

_CHECKS_PER_LEASE = 24
STANDBY_THREAD_NAME = "acemq standby"


def is_standby_thread() -> bool:
    return threading.current_thread().name == STANDBY_THREAD_NAME


class LeaseStandby:
    """A renewal counts from when the event loop last ran, so a process whose loop hangs still loses its work."""

    def __init__(self, clock: Clock, shortest: Callable[[], float], renew_overdue: Callable[[float], None]) -> None:
        """Start the thread, which calls both functions at each check.

        `shortest` returns the seconds of the shortest lease. `renew_overdue` gets the time when this loop last ran.
        """
        self._clock = clock
        self._loop = asyncio.get_running_loop()
        self._renew_overdue = renew_overdue
        self._shortest = shortest
        self._has_turned = True
        self._is_over = threading.Event()
        if isinstance(clock, SystemClock):
            with suppress(RuntimeError):  # the program ends, and starts no more threads
                threading.Thread(target=self._watch, name=STANDBY_THREAD_NAME, daemon=True).start()

    def close(self) -> None:
        self._is_over.set()

    def _watch(self) -> None:
        task: object = None
        moved_at = -inf
        while not self._is_over.wait(self._shortest() / _CHECKS_PER_LEASE) and not self._loop.is_closed():
            before = task
            task = asyncio.current_task(self._loop)
            if self._has_turned or task is not before:  # one turn of the loop may have the blocks of many handlers
                moved_at = self._clock.monotonic()
            self._ask_loop()
            try:
                with stopped_at_exit(self.close):
                    self._renew_overdue(moved_at)
            except Exception as error:  # the ordinary renewals report an outage
                log.debug("the leases were not renewed on an extra connection either: %s", error)

    def _ask_loop(self) -> None:
        if self._has_turned:
            self._has_turned = False
            with suppress(RuntimeError):  # the loop has just been closed
                self._loop.call_soon_threadsafe(setattr, self, "_has_turned", True)
