"""The tree of an explanation. The command line, its JSON and the Deck all draw these values."""

from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import Literal

import msgspec

from acemq.ops.attention.entries import NextStep

type Level = Literal["stopped", "under way", "unknown", "dropped", "done", "not reached"]
"""`stopped`: it needs an operator. `unknown`: no row tells its end. `dropped`: it has ended without its work."""

DISCARDED_REPEAT = "discarded repeat"
"""The state of a send under a known id, which an operator has found to be no new work."""


class PartOutcome(msgspec.Struct, frozen=True):
    """The latest known state of a part."""

    state: str
    """One or two words, such as `handled` or `dead letter`."""
    level: Level
    summary: str
    """The state with its place, as a heading says it."""
    at: datetime | None = None
    """The time since which it has this state, or at which a delayed part is due."""
    note: str = ""
    """What it waits for, or why no more is known."""
    error: str = ""
    raised_in: str | None = None
    """The place of the error in the code, as `module:function`."""
    next_step: NextStep | None = None
    stop: OrderedStop | None = None
    quoted_error: str = ""
    """The part of `note` that is the text of an error. The Deck hides it from the role `view`."""


class OrderedStop(msgspec.Struct, frozen=True):
    """The message at which a key is held or a partition is halted."""

    queue: str
    partition: int
    message_id: str
    has_process: bool = True
    """False: no process has answered for the partition, so none would hear of a repair."""


class TreePart(msgspec.Struct, frozen=True, kw_only=True):
    """A message in one queue, a step or a job. An event and a run only group those of their subscribers or steps."""

    kind: Literal["message", "notice", "event", "subscriber", "run", "step", "job"]
    name: str
    """Its queue, exchange, pipeline, step or task."""
    id: str
    key: str | None = None
    service: str | None = None
    """In a tree of several services, the one that handles or repairs it."""
    has_only_key: bool = False
    """True for a root that was found by its key, beside others that have the same text as an id."""
    payload: str | None = None
    """An excerpt. `None`: acemq has no copy, the part above has the same one, or bodies are not shown."""
    body: str | None = None
    """The whole body of a held or halted message, which has no other page."""
    is_as_sent: bool = False
    """Whether `payload` and `body` are those of the outbox, while the handler may have got others."""
    began_at: datetime | None = None
    outcome: PartOutcome | None = None
    """`None`: the part is a group."""
    parts: tuple[TreePart, ...] = ()
    """Its steps or subscribers, and then the work that it has caused, oldest first."""

    @property
    def is_labelled(self) -> bool:
        """Whether its kind stands before its name. An exchange `events` says it already."""
        return self.kind in ("job", "event", "notice") and not self.name.startswith(f"{self.kind}s ")

    @property
    def at(self) -> datetime | None:
        """The time of its state, if a row has one."""
        return None if self.outcome is None else self.outcome.at


def all_parts(parts: Iterable[TreePart]) -> Iterator[TreePart]:
    """Yield each part, and then those below it."""
    for part in parts:
        yield part
        yield from all_parts(part.parts)
