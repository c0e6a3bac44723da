"""Groups the messages of a dead-letter queue into faults, by the rule of `acemq.core.faults`."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from copy import deepcopy
from datetime import datetime

import msgspec
from msgspec.structs import replace

from acemq.core.faults import SharedText
from acemq.core.message import NO_FAILURE, FailureInfo, Message

MAX_FAULTS = 1_000
MAX_FAULTS_OF_ONE_PLACE = 20
"""More faults of one class and place are folded into one, as their texts will differ in a name or the like."""
MAX_PARTS = 5
_OTHER_FAULTS = FailureInfo(f"other faults than the first {MAX_FAULTS:,}; use a filter to see them")


class MessageFault(msgspec.Struct, frozen=True, kw_only=True):
    """Dead-lettered or parked messages with one cause."""

    fault: str
    """Pass it to `Replay.run`. Beyond 1,000 faults, the other messages are one group, whose `fault` is empty."""
    source: str
    how: str | None
    error_type: str | None
    raised_in: str | None
    text: str
    """The first line of their errors, with `#` for each word in which they differ."""
    count: int
    first: datetime | None
    last: datetime | None
    sample: str
    """The id of the first of these messages."""
    traceback: str | None
    """The traceback of `sample`."""
    parts: tuple[MessageFault, ...] = ()
    """If over 20 faults of one class and place are folded into this one, the five largest of them."""


def fault_of(message: Message[bytes]) -> str:
    return (message.failure or NO_FAILURE).fault


def has_fault(message: Message[bytes], fault: str) -> bool:
    return fault in (message.failure or NO_FAILURE).faults


class FaultCounter:
    """Counts messages by fault. It keeps one example of each, so its size does not depend on that of the queue."""

    def __init__(self, source: str) -> None:
        self._source = source
        self._groups: dict[str, _FaultGroup] = {}
        self._members: defaultdict[str, list[str]] = defaultdict(list)
        """The faults of each class and place, by the id that they would share."""
        self._parts: dict[str, _FaultGroup] = {}
        """The faults that are folded into another, each still counted by itself."""

    def add(self, message: Message[bytes]) -> None:
        failure = message.failure or NO_FAILURE
        own, *of_place = failure.faults
        folded = of_place[0] if of_place else None  # A rejection has only its text, so it is never folded.
        fault = folded if folded in self._groups else own
        if fault not in self._groups and len(self._groups) >= MAX_FAULTS:
            failure = _OTHER_FAULTS
            fault = ""
        if is_new := fault not in self._groups:
            self._groups[fault] = _FaultGroup(message.id, failure)
        self._groups[fault].add(message.id, failure)
        if fault == folded and (own in self._parts or len(self._parts) < MAX_FAULTS):
            if own not in self._parts:
                self._parts[own] = _FaultGroup(message.id, failure)
                self._members[fault].append(own)
            self._parts[own].add(message.id, failure)
        elif is_new and fault and folded:
            self._members[folded].append(fault)
            if len(self._members[folded]) > MAX_FAULTS_OF_ONE_PLACE:
                self._fold(folded)

    def _fold(self, folded: str) -> None:
        members = {each: self._groups.pop(each) for each in self._members[folded]}
        self._parts |= members
        first, *others = sorted(members.values(), key=lambda each: each.has_only_duplicates)
        whole = self._groups[folded] = deepcopy(first)
        for other in others:
            whole.merge(other)

    def faults(self) -> list[MessageFault]:
        """Return the faults, the largest first. The group of all others comes last, as it cannot be selected."""
        return [
            replace(each, parts=tuple(self._largest_first(self._parts, self._members.get(each.fault, ()))[:MAX_PARTS]))
            for each in self._largest_first(self._groups, self._groups)
        ]

    def _largest_first(self, groups: Mapping[str, _FaultGroup], faults: Iterable[str]) -> list[MessageFault]:
        found = (groups[fault].as_fault(fault, self._source) for fault in faults)
        return sorted(found, key=lambda each: (not each.fault, -each.count, each.fault))


class _FaultGroup:
    def __init__(self, sample: str, failure: FailureInfo) -> None:
        self._sample = sample
        self._failure = failure
        self._text = SharedText(failure.reason)
        self._count = 0
        self._first = self._last = failure.at

    @property
    def has_only_duplicates(self) -> bool:
        return bool(self._failure.original_faults)

    def add(self, id: str, failure: FailureInfo) -> None:
        """A refused duplicate only counts. It stands for its fault until a message with the real error comes."""
        self._count += 1
        if self.has_only_duplicates and not failure.original_faults:
            self._sample = id
            self._failure = failure
            self._text = SharedText(failure.reason)
        elif failure.text != self._failure.text and not failure.original_faults:
            self._text.add(failure.reason)
        if failure.at is not None:
            self._first = min(self._first or failure.at, failure.at)
            self._last = max(self._last or failure.at, failure.at)

    def merge(self, other: _FaultGroup) -> None:
        self._count += other._count
        if not other.has_only_duplicates:
            self._text.merge(other._text)
        self._first = min(filter(None, (self._first, other._first)), default=None)
        self._last = max(filter(None, (self._last, other._last)), default=None)

    def as_fault(self, fault: str, source: str) -> MessageFault:
        return MessageFault(
            fault=fault,
            source=source,
            how=self._failure.how,
            error_type=self._failure.error_type,
            raised_in=self._failure.raised_in,
            text=str(self._text),
            count=self._count,
            first=self._first,
            last=self._last,
            sample=self._sample,
            traceback=self._failure.traceback,
        )
