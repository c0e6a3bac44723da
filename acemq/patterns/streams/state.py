"""State of a reader: its counters, and the entry at which it has stopped."""

import shlex
from datetime import datetime
from enum import Enum, auto

import msgspec


class StreamFailure(Enum):
    """Decides what a reader does when the last attempt at an entry has failed."""

    STOP = auto()
    """End the subscription until `resume`. Nothing is copied."""
    SKIP = auto()
    """Copy the entry to `{stream}.dlq`, and read on."""


class StreamCounters(msgspec.Struct):
    """The counters of one reader."""

    handled: int = 0
    """Entries whose handler has succeeded."""
    failed: int = 0
    """Attempts that have failed."""
    skipped: int = 0
    """Entries that were dead-lettered, parked, or passed by `resume(skip=True)`."""


class ReaderName(msgspec.Struct, frozen=True):
    """The name under which a reader claims entries: that of its offsets, or else of its connection and handler."""

    text: str
    is_used: bool
    """Whether the handler has `once()` or `idempotency=` with the default key."""


class ReaderStop(msgspec.Struct, frozen=True):
    """The entry at which a reader has stopped, and why."""

    stream: str
    offset: int
    error: str
    since: datetime

    def __str__(self) -> str:
        where = f"{shlex.quote(self.stream)} {self.offset}"
        return (
            f"{self.headline}: {self.error}. To continue with this entry: `acemq streams resume {where}`; "
            f"to pass it: `acemq streams skip {where}`"
        )

    @property
    def headline(self) -> str:
        return f"the reader of stream {self.stream!r} has stopped at offset {self.offset}"
