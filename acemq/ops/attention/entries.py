"""The attention list, its entries, and their next steps."""

from collections.abc import Iterable, Mapping
from datetime import timedelta
from typing import Literal, get_args

import msgspec

from acemq.ops.base.sources import SourceName, SourceStatus
lazy from acemq.ops.processes.broker_survey import BrokerSurvey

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
    service: str | None = None
    """In a list of several services, the one whose commands and pages lead on."""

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

    @property
    def is_whole(self) -> bool:
        return not self.notes and all(each.what not in ("no answer", "unknown") for each in self.entries)


class Overview(msgspec.Struct, frozen=True):
    """The entries that need attention, and how completely their sources were read."""

    entries: tuple[Entry, ...]
    """The most urgent kind first."""
    sources: tuple[SourceStatus, ...]
    notes: tuple[str, ...]
    """Notes on the checks that were left out."""
    broker: BrokerSurvey | None = None
    """The broker's queues and processes, if it has answered. Of several services, that of the one that was asked."""
    holds: tuple[str, ...] = ()
    """Sentences on the groups that wait for their rate. They need no operator."""

    @property
    def is_whole(self) -> bool:
        """Only then does a list without entries mean that all is well."""
        return not self.notes and all(each.is_whole for each in self.sources)


def by_urgency(entries: Iterable[Entry]) -> tuple[Entry, ...]:
    return tuple(sorted(entries, key=lambda entry: get_args(What.__value__).index(entry.what)))
