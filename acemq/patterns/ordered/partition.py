"""State of a partition: its counters, and the failed message for which it waits."""

from __future__ import annotations

import asyncio
import shlex
from collections.abc import Callable
from datetime import datetime, timedelta
from enum import Enum, auto
from typing import Any

import msgspec

from acemq.core.clock import Timer
from acemq.core.consuming import Decision


class PartitionFailure(Enum):
    """What happens to a partition when a handler fails."""

    STOP = auto()
    """Try it as often as allowed, then halt the partition until an operator decides."""
    RETRY_IN_PLACE = auto()
    """Try it again without a limit, while the messages behind it wait."""
    SKIP = auto()
    """Try it as often as allowed, then dead-letter it and handle the next one."""


class Halt(msgspec.Struct, frozen=True):
    """The message at which a partition is halted, and why."""

    partition: int
    message_id: str
    key: str | None
    """Key of the message. `None`: it cannot be read from the payload."""
    error: str
    attempts: int
    """Attempts by this process since the last resume. 0: it was not tried here."""
    since: datetime


class OrderedCounters(msgspec.Struct):
    """What this process has done with one ordered queue."""

    sent: int = 0
    handled: int = 0
    retried: int = 0
    halted: int = 0
    resumed: int = 0
    skipped: int = 0
    """Dead-lettered by `SKIP` or by `skip()`."""
    parked: int = 0


class PartitionContext(msgspec.Struct, frozen=True):
    """What the consumer of a partition knows of its ordered queue."""

    name: str
    number: int
    failure: PartitionFailure
    hold: timedelta
    key_of: Callable[[Any], str | None]
    counters: OrderedCounters


class BlockedHead:
    """The first message of a partition, after it has failed. The partition waits for it."""

    def __init__(self, message_id: str) -> None:
        self.message_id = message_id
        self.tries = 0
        self.is_due = False
        """Whether it may be tried again. True until it fails again, even if it is delivered several times."""
        self.reason: str | None = None
        """Why its last try has left it in its place, without a halt."""
        self.timer: Timer | None = None
        self.halt: Halt | None = None
        self.decision: Decision | None = None
        """Decision that `skip()` applies to the halted message."""
        self.skipping: asyncio.Future[str] | None = None


def halt_text(name: str, halt: Halt) -> str:
    """Return why a partition is halted, and what an operator can do."""
    key = "" if halt.key is None else f" (key {halt.key!r})"
    return (
        f"partition {halt.partition} of {name!r} is halted by message {halt.message_id}{key}: {halt.error}. "
        f"To try it again: `{resume_command(name, halt.partition)}`; "
        f"to dead-letter it and continue: `{skip_command(name, halt.partition, halt.message_id)}`"
    )


def resume_command(name: str, partition: int) -> str:
    return f"acemq ordered resume {shlex.quote(name)} {partition}"


def skip_command(name: str, partition: int, message_id: str) -> str:
    """Return a command that names the message, so that it skips no other."""
    return f"acemq ordered skip {shlex.quote(name)} {partition} --message {shlex.quote(message_id)}"
