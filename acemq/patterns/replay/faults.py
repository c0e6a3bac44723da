"""Groups the messages of a dead-letter queue into faults, by the rule of `acemq.core.faults`."""

from __future__ import annotations

from collections import defaultdict
from datetime import datetime

import msgspec

from acemq.core.faults import SharedText, fault_id
from acemq.core.message import NO_FAILURE, FailureInfo, Message

MAX_FAULTS = 1_000
MAX_FAULTS_OF_ONE_PLACE = 20
"""More faults of one class and place are folded into one, as their texts will differ in a name or the like."""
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


def fault_of(message: Message[bytes]) -> str:
    return (message.failure or NO_FAILURE).fault


def has_fault(message: Message[bytes], fault: str) -> bool:
    failure = message.failure or NO_FAILURE
    return fault in (failure.fault, _folded_fault(failure))


def _folded_fault(failure: FailureInfo) -> str | None:
    """Return the id of all faults with this class and place. A rejection has only its text, so it is never folded."""
    if failure.error_type is None or failure.raised_in is None:
        return None
    return fault_id("any text", failure.how or "", failure.error_type, failure.raised_in, text="")


class FaultCounter:
    """Counts messages by fault. It keeps one example of each, so its size does not depend on that of the queue."""

    def __init__(self, source: str) -> None:
        self._source = source
        self._groups: dict[str, _FaultGroup] = {}
        self._members: defaultdict[str, list[str]] = defaultdict(list)
        """The faults of each class and place, by the id that they would share."""

    def add(self, message: Message[bytes]) -> None:
        failure = message.failure or NO_FAILURE
        folded = _folded_fault(failure)
        fault = folded if folded in self._groups else failure.fault
        if fault not in self._groups and len(self._groups) >= MAX_FAULTS:
            failure = _OTHER_FAULTS
            fault = ""
        if is_new := fault not in self._groups:
            self._groups[fault] = _FaultGroup(message.id, failure)
        self._groups[fault].add(failure)
        if is_new and fault and folded:
            self._members[folded].append(fault)
            if len(self._members[folded]) > MAX_FAULTS_OF_ONE_PLACE:
                self._fold(folded)

    def _fold(self, folded: str) -> None:
        first, *others = (self._groups.pop(each) for each in self._members.pop(folded))
        for other in others:
            first.merge(other)
        self._groups[folded] = first

    def faults(self) -> list[MessageFault]:
        """Return the faults, the largest first. The group of all others comes last, as it cannot be selected."""
        found = (group.as_fault(fault, self._source) for fault, group in self._groups.items())
        return sorted(found, key=lambda each: (not each.fault, -each.count, each.fault))


class _FaultGroup:
    def __init__(self, sample: str, failure: FailureInfo) -> None:
        self._sample, self._failure = sample, failure
        self._text = SharedText(failure.reason)
        self._count = 0
        self._first = self._last = failure.at

    def add(self, failure: FailureInfo) -> None:
        self._count += 1
        if failure.text != self._failure.text:
            self._text.add(failure.reason)
        if failure.at is not None:
            self._first = min(self._first or failure.at, failure.at)
            self._last = max(self._last or failure.at, failure.at)

    def merge(self, other: _FaultGroup) -> None:
        self._count += other._count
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
