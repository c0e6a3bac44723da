"""Dead-lettered and parked messages: reading them without removing them."""

from collections import Counter
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta

import msgspec
from msgspec.structs import replace

from acemq._util.checks import check_range
from acemq.core.claims.replay_marks import doubt_of
from acemq.core.headers import FAILED_TRACE, HeaderValue
from acemq.core.message import NO_FAILURE, Message
from acemq.core.transport import Settlement, Verb
from acemq.engine.connection import Connection, runtime_of
from acemq.errors import ConfigurationError, TopologyError
from acemq.ops.base.bulk import MAX_ITEMS
from acemq.ops.messages.excerpts import excerpt, given_key
from acemq.ops.messages.filters import MessageFilter
from acemq.ops.messages.looks import HIDDEN, Extent, look, queues_to_read
from acemq.ops.messages.references import fingerprint_in, fingerprint_of, id_in, reference_to
from acemq.patterns.replay import DEAD_LETTER_SUFFIXES, MAX_SEARCHED_MESSAGES, replay_count
from acemq.patterns.replay.faults import FaultCounter, MessageFault
from acemq.patterns.replay.result import name_unforced

MAX_MESSAGES = 1_000
"""Largest number of messages or records that one call reads or changes."""
PULL_WAIT = timedelta(milliseconds=200)
MAX_LISTED_CHOICES = 5


class AmbiguousIdError(ConfigurationError):
    """Several different messages of a queue have the id that was to name one."""


class DeadLetter(msgspec.Struct, frozen=True):
    """One dead-lettered or parked message. Fields are empty if another library wrote it without them."""

    place: int
    """Position in the queue, from 1."""
    id: str
    reference: str
    """Names this message alone, also if others have its id. It changes when the message fails again."""
    type: str
    attempt: int
    replays: int
    """Number of earlier replays."""
    error: str
    how: str | None
    error_type: str | None
    fault: str
    raised_in: str | None
    traceback: str | None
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
    key: str | None = None
    """The key that its sender has given. One that `keyed_by` reads is only in the body."""
    excerpt: str = ""
    """The beginning of the body, which is never decrypted."""
    needs_force: str | None = None
    """Why a replay leaves it without force."""

    @property
    def forced_id(self) -> str | None:
        """The id that a replay by force gives it, if that is a new one."""
        id = self.id if (doubt := doubt_of(self.headers)) is None else doubt.forced_id(self.id)
        return None if id == self.id else id

    @property
    def force_warning(self) -> str | None:
        warning = force_warning({self.needs_force: 1} if self.needs_force else {})
        return warning if self.forced_id is None else f"{warning} By force, it gets the new id {self.forced_id}."

    @property
    def listed_headers(self) -> dict[str, HeaderValue]:
        """The headers without that of the traceback, which is shown by itself."""
        return {name: value for name, value in self.headers.items() if name != FAILED_TRACE}


class QueueScan(msgspec.Struct, frozen=True):
    """The messages of a queue that pass some filters, and how far it was read for them."""

    source: str
    messages: tuple[DeadLetter, ...]
    """Only the first matches are kept. The faults count all of them."""
    faults: tuple[MessageFault, ...]
    extent: Extent
    needs_force: Mapping[str, int] = {}
    """The matches that a replay leaves without force, by reason."""
    read_at: datetime | None = None

    @property
    def matches(self) -> int:
        return sum(each.count for each in self.faults)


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


async def scan(
    mq: Connection,
    source: str,
    where: Sequence[MessageFilter] = (),
    *,
    rows: int = MAX_ITEMS,
    limit: int | None = None,
    with_contents: bool = False,
    within: timedelta | None = None,
    known: int = 0,
) -> QueueScan:
    """Group the messages that pass all filters, and keep the first `rows` of them. It ends after `limit` matches.

    The rows have their headers, body and traceback only `with_contents`.
    """
    counter = FaultCounter(source)
    found = list[DeadLetter]()
    needs_force = Counter[str]()
    matches = 0

    def see(place: int, message: Message[bytes]) -> bool:
        nonlocal matches
        if not all(accepts(message) for accepts in where):
            return False
        matches += 1
        counter.add(message)
        if (doubt := doubt_of(message.wire_headers)) is not None:
            needs_force[doubt.reason] += 1
        if matches <= rows:
            row = dead_letter_of(place, message)
            found.append(row if with_contents else replace(row, headers={}, body=b"", traceback=None))
        return matches == limit

    most = MAX_SEARCHED_MESSAGES if where or limit is None else limit
    extent = await look(mq, source, see, most=most, within=within, known=known)
    return QueueScan(source, tuple(found), tuple(counter.faults()), extent, dict(needs_force), datetime.now(UTC))


async def find(mq: Connection, source: str, name: str, *, known: int = 0, completes: bool = False) -> DeadLetter:
    """Return the one message that a reference or an id names. With `completes`, the beginning of an id is enough.

    For an id it reads on after the first match, as a second message can have that id.
    """
    fingerprint = fingerprint_in(name)
    exact = dict[str, DeadLetter]()
    completed = dict[str, DeadLetter]()

    def see(place: int, message: Message[bytes]) -> bool:
        is_referred_to = fingerprint is not None and fingerprint_of(message) == fingerprint
        is_named = is_referred_to or message.id == name
        choices = exact if is_named else completed
        if (is_named or (completes and message.id.startswith(name))) and len(choices) <= MAX_LISTED_CHOICES:
            choices.setdefault(reference_to(message), dead_letter_of(place, message))
        # A look at a whole queue of live messages would keep them from their consumers.
        return is_referred_to or (is_named and not source.endswith(DEAD_LETTER_SUFFIXES))

    extent = await look(mq, source, see, known=known)
    found = exact or completed
    if len({each.id for each in found.values()}) > 1:
        raise ConfigurationError(f"several messages of {source} begin with {name!r}; give more of the id")
    if len(found) > 1:
        raise AmbiguousIdError(f"several messages of {source} have this id; name one of them: {_choices(found)}")
    if found:
        return found.popitem()[1]
    rest = f"; {extent.unread:,} were not read: {HIDDEN}" if extent.hidden else ""
    if fingerprint is not None:
        raise ConfigurationError(f"message {id_in(name)!r} has left {source}, or has failed again since{rest}")
    where = f"among the first {extent.read:,} of" if extent.read or extent.unread else "in"
    advice = "acemq explain looks for it elsewhere, also at a halted partition"
    raise ConfigurationError(f"no message {name!r} is {where} {source}{rest}; {advice}")


def _choices(found: Mapping[str, DeadLetter]) -> str:
    listed = [f"{name} (place {each.place:,})" for name, each in found.items()][:MAX_LISTED_CHOICES]
    return ", ".join(listed) + (" and more" if len(found) > len(listed) else "")


def dead_letter_of(place: int, message: Message[bytes]) -> DeadLetter:
    failure = message.failure or NO_FAILURE
    envelope = message.envelope
    wire = message.wire_headers
    return DeadLetter(
        place=place,
        id=envelope.id,
        reference=reference_to(message),
        type=envelope.type,
        attempt=envelope.attempt,
        replays=replay_count(wire),
        error=failure.text,
        how=failure.how,
        error_type=failure.error_type,
        fault=failure.fault,
        raised_in=failure.raised_in,
        traceback=failure.traceback,
        failed_queue=failure.queue,
        failed_at=failure.at,
        failed_by=failure.by,
        first_seen=envelope.first_seen if message.age is not None else None,
        correlation_id=envelope.correlation_id,
        content_type=message.content_type,
        size=len(message.body),
        headers=wire,
        body=message.body,
        key=given_key(wire) or message.delivery.ordering_key,
        excerpt=excerpt(message.body, message.content_type),
        needs_force=doubt.reason if (doubt := doubt_of(wire)) else None,
    )


def force_warning(needs_force: Mapping[str, int]) -> str | None:
    """Return the sentence with which the commands and the Deck name marked messages before a replay."""
    return f"Unless the replay is forced, {name_unforced(needs_force)}." if needs_force else None
