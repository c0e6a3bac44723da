"""Groups the messages of a dead-letter queue into faults, by the rule of `acemq.core.faults`."""

from __future__ import annotations

from datetime import datetime

import msgspec

from acemq.core.faults import SharedText
from acemq.core.message import NO_FAILURE, FailureInfo, Message

MAX_FAULTS = 1_000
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
    """The first line of their errors, with `#` for each number or id in which they differ."""
    count: int
    first: datetime | None
    last: datetime | None
    sample: str
    """The id of the first of these messages."""
    traceback: str | None
    """The traceback of `sample`."""


def fault_of(message: Message[bytes]) -> str:
    return (message.failure or NO_FAILURE).fault


class FaultCounter:
    """Counts messages by fault. It keeps one example of each, so its size does not depend on that of the queue."""

    def __init__(self, source: str) -> None:
        self._source = source
        self._groups: dict[str, _FaultGroup] = {}

    def add(self, message: Message[bytes]) -> None:
        failure = message.failure or NO_FAILURE
        fault = failure.fault
        if fault not in self._groups and len(self._groups) >= MAX_FAULTS:
            failure = _OTHER_FAULTS
            fault = ""
        if fault not in self._groups:
            self._groups[fault] = _FaultGroup(message.id, failure)
        self._groups[fault].add(failure)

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
