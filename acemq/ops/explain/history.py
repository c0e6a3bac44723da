"""The values of which an explanation consists."""

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Literal

import msgspec
from msgspec.structs import replace

from acemq.core.topology.names import DEAD_LETTER_SUFFIXES
from acemq.ops.attention.entries import NextStep
from acemq.ops.base.sources import SourceName, SourceStatus
from acemq.ops.explain.message_rows import MessageRow
from acemq.ops.explain.parts import TreePart, all_parts

if TYPE_CHECKING:
    from acemq.ops.explain.tree import TreeBranch

MAX_MATCHES = 20
"""Most messages of a key, dead letters or jobs that are shown from one place."""
OPTIONAL_SHARE = 0.1
"""Share of the time limit for rows that are older than the id, and can only have the same text as their key."""
CLOCK_MARGIN = timedelta(minutes=1)
"""The clock of a sender may be ahead of that of the job store."""
MAX_NAMED_QUEUES = 8
DELETED_RECORDS_TEXT = "An outbox deletes a published record after a time."
DELETED_JOBS_TEXT = "Ended jobs are deleted after a time. A tracked message needs its task in the app or a worker."
LAST_FAILURE_TEXT = "Headers keep only the last failure and the last replay of a message."
ONLY_KEY_TEXT = "The following parts have this text only as their key, and may belong to other work."
ROUTINE_GAPS = (DELETED_RECORDS_TEXT, DELETED_JOBS_TEXT, LAST_FAILURE_TEXT)
"""These hold for nearly every id. They matter beside the single events, or if nothing was found."""


class Event(msgspec.Struct, frozen=True):
    """Something that has happened to a job or a message, or its present state."""

    at: datetime | None
    """`None`: the present state, or an event whose time is not recorded."""
    kind: str
    where: str
    """A queue, a job or an outbox."""
    detail: str = ""
    by: str | None = None
    attempt: int | None = None
    message: str | None = None
    """The id of the message, if the event is not about a job."""
    quoted_error: str = ""
    """The part of `detail` that is the text of an error. The Deck hides it from the role `view`."""


class Standing(msgspec.Struct, frozen=True):
    """The answer in one sentence."""

    level: Literal["stopped", "unknown", "under way", "ended"]
    text: str
    at: datetime | None = None


class Leads(msgspec.Struct, frozen=True):
    """The text that the operator has given, and what earlier sources have found with it."""

    text: str
    ids: frozenset[str]
    """The text, and the ids of the messages that were found."""
    correlations: frozenset[str]
    """These ids, and the correlation ids of those messages."""
    queues: frozenset[str] = frozenset()
    """The queues to which an outbox has published them."""
    began_at: datetime | None = None
    """When the first of them was sent, if the text is the id of a message or job."""


class SourceResult(msgspec.Struct, frozen=True, kw_only=True):
    """The part of an id's history that one source knows."""

    source: SourceName
    looked: tuple[str, ...]
    """The places that were searched."""
    events: tuple[Event, ...] = ()
    gaps: tuple[str, ...] = ()
    """Notes on the parts of the history that cannot be known."""
    next_steps: tuple[NextStep, ...] = ()
    rows: tuple[MessageRow, ...] = ()
    branches: tuple[TreeBranch, ...] = ()
    """The jobs. A message becomes a branch only when all sources have given their rows."""
    unsearched: tuple[str, ...] = ()
    """Notes on the places that could have a match, and were not searched."""
    missing: tuple[str, ...] = ()
    """Notes on the effects of the found work that may be missing."""


class Explanation(msgspec.Struct, frozen=True):
    id: str
    heading: Standing
    tally: str
    """The number of parts in each state. It is empty unless there are several."""
    parts: tuple[TreePart, ...]
    """The roots of the tree, oldest first. Those that have only the key come last."""
    correlation_id: str | None
    """The id of the larger tree to which this one belongs."""
    events: tuple[Event, ...]
    """Events of all sources, oldest first; those without a time come last. An id that was not found has none."""
    unsearched: tuple[str, ...]
    """Notes on what the search has not seen."""
    gaps: tuple[str, ...]
    results: tuple[SourceResult, ...]
    statuses: Mapping[str | None, tuple[SourceStatus, ...]]
    """This has the statuses of the sources by service. The key of a single service is `None`."""

    @property
    def sources(self) -> tuple[SourceStatus, ...]:
        return tuple(status for each in self.statuses.values() for status in each)

    @property
    def is_done(self) -> bool:
        """Whether the search has seen the whole, and each part has ended well."""
        levels = {each.outcome.level for each in all_parts(self.parts) if each.outcome is not None}
        is_whole = not any(each.missing for each in self.results)
        return self.heading.level == "ended" and is_whole and levels <= {"done", "not reached"}

    @property
    def is_job(self) -> bool:
        """Whether the id is that of a job. Its runs are then part of the answer."""
        return any(each.kind == "job" and each.id == self.id for each in self.parts)

    def places(self, *, in_full: bool = False) -> list[str]:
        """Return where it has looked. Many queues are only counted, as an ordered queue has two in each partition."""
        looked = list(dict.fromkeys(place for result in self.results for place in result.looked))
        queues = [each for each in looked if each.endswith(DEAD_LETTER_SUFFIXES)]
        if in_full or len(queues) <= MAX_NAMED_QUEUES:
            return looked
        return [*(each for each in looked if each not in queues), f"{len(queues):,} dead-letter and parked queues"]

    def shown_events(self) -> list[Event]:
        """Return the events. One about another message than the event before it names that message in its detail."""
        shown = list[Event]()
        named = self.id
        for event in self.events:
            detail = event.detail
            if event.message is not None and event.message != named:
                named = event.message
                detail = f"message {named}: {detail}" if detail else f"message {named}"
            shown.append(replace(event, detail=detail))
        return shown
