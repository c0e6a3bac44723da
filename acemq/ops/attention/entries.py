"""An entry of the attention list, and its next step."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Literal

import msgspec

from acemq.ops.base.sources import SourceName

type What = Literal[
    "no answer",
    "blocked",
    "halted",
    "held",
    "dead letters",
    "retired",
    "half done",
    "stalled",
    "dead jobs",
    "failing",
    "late",
    "unserved",
    "schedule unserved",
    "missed",
    "paused",
    "breaker open",
    "unhealthy",
    "unknown",
]
"""The kinds of entry, in the order of the attention list."""
STOPPED: frozenset[What] = frozenset(
    {"no answer", "blocked", "halted", "held", "dead letters", "retired", "half done", "stalled"}
)


class NextStep(msgspec.Struct, frozen=True):
    """A command without the options that name its source. A web page makes a link of the same fields."""

    command: str
    """Such as `ordered resume`."""
    arguments: tuple[str, ...] = ()
    options: Mapping[str, str | None] = {}
    """`None`: the option has no value."""


class Entry(msgspec.Struct, frozen=True):
    """Something that an operator should look at."""

    source: SourceName
    what: What
    subject: str
    """The queue, task, fault, schedule, outbox or process that it is about."""
    detail: str
    """One sentence. It may quote any text of a user, so a surface must escape it."""
    next_step: NextStep
    age: timedelta | None = None
    quoted_error: str = ""
    """The part of `detail` that is the text of an error. The Deck hides it from the role `view`."""

    @property
    def level(self) -> Literal["stopped", "watch"]:
        return "stopped" if self.what in STOPPED else "watch"


class Findings(msgspec.Struct, frozen=True):
    """The result of reading one source."""

    entries: tuple[Entry, ...] = ()
    notes: tuple[str, ...] = ()
    """Notes on the checks that were left out."""
    holds: tuple[str, ...] = ()
    """Sentences on the groups that wait for their rate. They need no operator."""
