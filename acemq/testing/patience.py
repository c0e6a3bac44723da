"""The rule of both harnesses: the clock stands while work waits for something other than the clock."""

import asyncio
import logging
from collections.abc import Callable, Hashable, Mapping
from contextlib import suppress
from datetime import timedelta

log = logging.getLogger("acemq")

type Busy = Callable[[], Mapping[Hashable, str]]
"""Returns the runs that do not wait for the clock, each with its name."""

_MIN_PAUSE_SECONDS = 0.001
_MAX_PAUSE_SECONDS = 0.1


class Patience:
    """Waits in real time for busy runs, for `limit` at most. After that, it ignores them."""

    def __init__(self, limit: timedelta, busy: Busy) -> None:
        self.seconds = limit.total_seconds()
        self._busy = busy
        self.exhausted: set[Hashable] = set()
        """Runs that were still busy at the limit."""

    @property
    def is_needed(self) -> bool:
        return not self.exhausted.issuperset(self._busy())

    async def wait(self, changed: asyncio.Event | None = None) -> bool:
        """Wait for the runs that are busy now. `False`: there are none. `changed` shortens the pauses between looks."""
        left = self._busy().keys() - self.exhausted
        if not left:
            return False
        loop = asyncio.get_running_loop()
        changed = changed or asyncio.Event()
        began = loop.time()
        await asyncio.sleep(0)  # most runs end within one turn of the event loop, and need no timer
        while left := left.intersection(busy := self._busy()):
            if (waited := loop.time() - began) >= self.seconds:
                self.exhausted |= left
                names = ", ".join(sorted({busy[each] for each in left}))
                log.warning("the clock of the test moves on after patience=%g s; still busy: %s", self.seconds, names)
                break
            changed.clear()
            with suppress(TimeoutError):
                async with asyncio.timeout(min(max(waited / 10, _MIN_PAUSE_SECONDS), _MAX_PAUSE_SECONDS)):
                    await changed.wait()
        return True
