"""Dead-lettered and parked messages: reading them without removing them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta

import msgspec

from acemq._util.checks import check_range
from acemq.core.connection import Connection, runtime_of
from acemq.core.headers import HeaderValue
from acemq.core.message import Message
from acemq.core.transport import Settlement, Verb
from acemq.errors import ConfigurationError, TopologyError
from acemq.ops.queues import queues_named
from acemq.patterns.replay import DEAD_LETTER_SUFFIXES, replay_count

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
        # Not the partitions themselves: a message that is fetched there could be passed by a later one.
        if not source.endswith(DEAD_LETTER_SUFFIXES) and await queues_named(mq, source) != [source]:
            raise TopologyError(f"{source!r} is an ordered queue", advice=f"Name {source}.dlq") from None
        queues = await queues_named(mq, source)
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


async def find(mq: Connection, source: str, id: str) -> DeadLetter:
    """Return the message with this id among the first 1,000. The beginning of an id is enough if it is unique."""
    messages = await peek(mq, source, limit=MAX_MESSAGES)
    found = [each for each in messages if each.id == id] or [each for each in messages if each.id.startswith(id)]
    if len(found) == 1:
        return found[0]
    if found:
        raise ConfigurationError(f"{len(found)} messages of {source} begin with {id!r}; give more of the id")
    raise ConfigurationError(f"no message {id!r} is among the first {len(messages):,} of {source}")


def dead_letter_of(place: int, message: Message[bytes]) -> DeadLetter:
    failure, envelope, wire = message.failure, message.envelope, message.wire_headers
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
