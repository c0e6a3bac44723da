"""The relays that run in the process of their writers.

On PostgreSQL, a notification costs a busy writer a further statement, and wakes the relays of all processes. A writer
with a running relay beside it wakes only that one. If the process then ends, another relay's poll finds the record.
"""

import asyncio
import os
from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple


class OwnRelay(NamedTuple):
    process: int
    """A forked child inherits the list of relays, but they do not run there."""
    loop: asyncio.AbstractEventLoop
    wake: Callable[[], None]
    is_running: Callable[[], bool]

    def wake_from_thread(self) -> None:
        with suppress(RuntimeError):  # the loop is closed
            self.loop.call_soon_threadsafe(self.wake)


class OwnRelays:
    def __init__(self) -> None:
        self._relays: list[OwnRelay] = []

    async def listen(self, wake: Callable[[], None], is_running: Callable[[], bool]) -> None:
        self._relays.append(relay := OwnRelay(os.getpid(), asyncio.get_running_loop(), wake, is_running))
        try:
            await asyncio.Event().wait()
        finally:
            self._relays.remove(relay)

    def find_running(self) -> OwnRelay | None:
        for relay in tuple(self._relays):
            if relay.process == os.getpid() and relay.loop.is_running() and relay.is_running():
                return relay
        return None
