"""The records that queues have missed, for the log and the health."""

import time
from collections import Counter
from collections.abc import Callable

from .clients import log

_SHOWN_SECONDS = 3_600.0


class Losses:
    def __init__(self, on_change: Callable[[], None]) -> None:
        self.lost = Counter[str]()
        """Offsets that retention has deleted before they were read, by queue."""
        self._on_change = on_change
        self._last: str | None = None
        self._last_at = 0.0

    @property
    def recent(self) -> str | None:
        return self._last if time.monotonic() - self._last_at < _SHOWN_SECONDS else None

    def report_lost(self, queue: str, count: int, text: str) -> None:
        self.lost[queue] += count
        self.report_error(text)

    def report_error(self, text: str) -> None:
        """Say in the log and the health that a queue has left its group's offset."""
        log.error("%s", text)
        self._last = text
        self._last_at = time.monotonic()
        self._on_change()
