"""Dead-lettered and parked messages: reading them without removing them."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterable, Mapping
from datetime import datetime, timedelta

import msgspec
from msgspec.structs import replace

from acemq._util.checks import check_range
from acemq.core.connection import Connection, runtime_of
from acemq.core.headers import HeaderValue
from acemq.core.message import Message
from acemq.core.transport import Settlement, Verb
from acemq.errors import ConfigurationError, ConnectionFailedError, ReplayError, TopologyError
from acemq.ops.bulk import MAX_ITEMS
from acemq.ops.queues import queues_named
from acemq.patterns.replay import DEAD_LETTER_SUFFIXES, Replay, ReplayResult, ReplayStopReason, replay_count
from acemq.patterns.replay.run import ReplayRun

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
    """The part of a queue that was read."""

    source: str
    messages: tuple[DeadLetter, ...]
    """Without their headers and bodies."""
    unread: int
    """Number of messages behind them."""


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


async def scan(mq: Connection, source: str, *, within: timedelta | None = None) -> QueueScan:
    """Read the first 10,000 messages as a preview does, for at most `within`. They are fetched, then requeued."""
    found = list[DeadLetter]()
    unread = await _look(mq, source, lambda each: found.append(replace(each, headers={}, body=b"")), within)
    return QueueScan(source, tuple(found), unread)


async def _look(mq: Connection, source: str, see: Callable[[DeadLetter], None], within: timedelta | None) -> int:
    """Return the number of messages that were not read."""
    places = itertools.count(1)

    def refuse(message: Message[bytes]) -> bool:
        see(dead_letter_of(next(places), message))
        return False

    reader = Replay(mq, source, filters=(refuse,), hold=MAX_ITEMS, deadline=within)
    waiting = await reader.pending()
    ended = await run_without_copies(reader, None, dry=True)
    return 0 if ended.stopped is ReplayStopReason.DRAINED else max(waiting - ended.looked_at, 0)


async def run_without_copies(reader: Replay, most: int | None, *, dry: bool) -> ReplayResult:
    """Read as a replay does. Unless the run is `dry`, the messages that pass its filters are deleted."""
    try:
        return await ReplayRun(reader, reader.queue, most, dry, copies=False).go()
    except ReplayError as error:  # whose text speaks of copies
        raise ConnectionFailedError(error.result.last_error) from error


async def find(mq: Connection, source: str, id: str, *, within: timedelta | None = None) -> DeadLetter:
    """Return the message with this id among the first 10,000. The beginning of an id is enough if it is unique.

    `within` limits the search behind the first 1,000.
    """
    first = await peek(mq, source, limit=MAX_MESSAGES)
    read, found = len(first), [each for each in first if each.id.startswith(id)]

    def see(message: DeadLetter) -> None:
        nonlocal read
        read = message.place
        if message.id.startswith(id):
            found.append(message)

    if read == MAX_MESSAGES and all(each.id != id for each in found):
        found.clear()
        await _look(mq, source, see, within)
    found = [each for each in found if each.id == id] or found
    if len(found) == 1:
        return found[0]
    if found:
        raise ConfigurationError(f"{len(found)} messages of {source} begin with {id!r}; give more of the id")
    raise ConfigurationError(f"no message {id!r} is among the first {read:,} of {source}")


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
