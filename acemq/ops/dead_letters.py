"""Dead-lettered and parked messages: reading them without removing them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime, timedelta

import msgspec
from msgspec.structs import replace

from acemq._util.checks import check_range
from acemq.core.connection import Connection, runtime_of
from acemq.core.headers import HeaderValue
from acemq.core.message import Message
from acemq.core.transport import Settlement, Verb
from acemq.errors import ConfigurationError, TopologyError
from acemq.ops.filters import MessageFilter
from acemq.ops.looks import HIDDEN, Extent, look, queues_to_read
from acemq.patterns.replay import replay_count

MAX_MESSAGES = 1_000
"""Largest number of messages or records that one call reads or changes."""
PULL_WAIT = timedelta(milliseconds=200)


class DeadLetter(msgspec.Struct, frozen=True):
    """One dead-lettered or parked message. Fields are empty if another library wrote it without them."""

    place: int
    """Position in the queue, from 1."""
    id: str
    type: str
    attempt: int
    replays: int
    """Number of earlier replays."""
    error: str
    how: str | None
    error_type: str | None
    failed_queue: str | None
    failed_at: datetime | None
    failed_by: str | None
    first_seen: datetime | None
    correlation_id: str
    content_type: str | None
    size: int
    headers: Mapping[str, HeaderValue]
    """All headers of the message, as the broker has them."""
    body: bytes


class MessageFault(msgspec.Struct, frozen=True):
    """Messages of one queue that have failed in the same way."""

    source: str
    how: str
    error_type: str
    messages: tuple[DeadLetter, ...]

    @property
    def times(self) -> list[datetime]:
        """When they failed, as far as that is recorded. The first comes first."""
        return sorted(each.failed_at for each in self.messages if each.failed_at is not None)


class QueueScan(msgspec.Struct, frozen=True):
    """Messages of a queue, and how far it was read for them."""

    source: str
    messages: tuple[DeadLetter, ...]
    extent: Extent


def faults_of(source: str, messages: Iterable[DeadLetter]) -> list[MessageFault]:
    groups: dict[tuple[str, str], list[DeadLetter]] = {}
    for each in messages:
        groups.setdefault((each.how or "", each.error_type or ""), []).append(each)
    return [MessageFault(source, *cause, tuple(group)) for cause, group in sorted(groups.items())]


def check_limit(limit: int) -> int:
    """Return the limit, or raise `ConfigurationError` if one call cannot read so many."""
    check_range("limit", limit, 1, MAX_MESSAGES)
    return limit


async def peek(mq: Connection, source: str, *, limit: int = 20) -> list[DeadLetter]:
    """Return the first messages of a queue. They are fetched, then requeued to their places.

    The broker marks them as redelivered, and a queue that counts deliveries counts this one. After four
    such deliveries, a message of a quorum queue moves to the end.
    For an ordered queue, the partitions follow each other. Raises `TopologyError` if the queue does not exist.
    """
    check_limit(limit)
    try:
        return await _peek(mq, source, limit, 1)
    except TopologyError:
        queues = await queues_to_read(mq, source)
    found: list[DeadLetter] = []
    for queue in queues:
        if len(found) < limit:
            found += await _peek(mq, queue, limit - len(found), len(found) + 1)
    return found


async def _peek(mq: Connection, queue: str, limit: int, first_place: int) -> list[DeadLetter]:
    fetched = await mq.pull_many(queue, bytes, most=limit, wait=PULL_WAIT)
    try:
        return [dead_letter_of(place, message) for place, message in enumerate(fetched, first_place)]
    finally:
        # Through the settler, which ends the renewal of their leases.
        await runtime_of(mq).pulling.settler.settle([Settlement(each.delivery, Verb.REQUEUE) for each in fetched])


async def scan(mq: Connection, source: str, *, within: timedelta | None = None, known: int = 0) -> QueueScan:
    """Return the messages that `look` reads, without their headers and bodies."""
    found = list[DeadLetter]()

    def see(place: int, message: Message[bytes]) -> None:
        found.append(replace(dead_letter_of(place, message), headers={}, body=b""))

    extent = await look(mq, source, see, within=within, known=known)
    return QueueScan(source, tuple(found), extent)


async def search(mq: Connection, source: str, where: Sequence[MessageFilter], limit: int) -> QueueScan:
    """Return the first `limit` messages that pass all filters, among the first 10,000."""
    found = list[DeadLetter]()

    def see(place: int, message: Message[bytes]) -> bool:
        if all(accepts(message) for accepts in where):
            found.append(dead_letter_of(place, message))
        return len(found) == limit

    extent = await (look(mq, source, see) if where else look(mq, source, see, most=limit))
    return QueueScan(source, tuple(found), extent)


async def find(mq: Connection, source: str, id: str, *, within: timedelta | None = None, known: int = 0) -> DeadLetter:
    """Return the first message with this id among the first 10,000. A unique beginning of an id is enough."""
    found = list[DeadLetter]()

    def see(place: int, message: Message[bytes]) -> bool:
        if message.id.startswith(id):
            found.append(dead_letter_of(place, message))
        return message.id == id

    extent = await look(mq, source, see, within=within, known=known)
    found = [each for each in found if each.id == id] or found
    if len(found) == 1:
        return found[0]
    if found:
        raise ConfigurationError(f"{len(found)} messages of {source} begin with {id!r}; give more of the id")
    rest = f"; {extent.unread:,} were not read: {HIDDEN}" if extent.hidden else ""
    raise ConfigurationError(f"no message {id!r} is among the first {extent.read:,} of {source}{rest}")


def dead_letter_of(place: int, message: Message[bytes]) -> DeadLetter:
    failure = message.failure
    envelope = message.envelope
    wire = message.wire_headers
    return DeadLetter(
        place=place,
        id=envelope.id,
        type=envelope.type,
        attempt=envelope.attempt,
        replays=replay_count(wire),
        error=failure.text if failure is not None else "",
        how=failure.how if failure is not None else None,
        error_type=failure.error_type if failure is not None else None,
        failed_queue=failure.queue if failure is not None else None,
        failed_at=failure.at if failure is not None else None,
        failed_by=failure.by if failure is not None else None,
        first_seen=envelope.first_seen if message.age is not None else None,
        correlation_id=envelope.correlation_id,
        content_type=message.content_type,
        size=len(message.body),
        headers=wire,
        body=message.body,
    )
