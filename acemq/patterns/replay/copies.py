"""The copy that a replay publishes, and the headers that tell of earlier replays."""

from collections.abc import Iterable
from datetime import UTC, datetime

from acemq.core import headers as h
from acemq.core.claims.replay_marks import doubt_of
from acemq.core.clock import utc_timestamp
from acemq.core.copies import copy_to
from acemq.core.envelope import message_id_in, new_id, replayed_at, to_millis
from acemq.core.headers import Headers, HeaderValue, replay_count
from acemq.core.message import route_headers
from acemq.core.transport import (
    Delivery,
    Outgoing,
)


class NewArrivals:
    """Recognises messages that came after the start of a replay, in a queue without order or exact depth."""

    def __init__(self, start: datetime) -> None:
        self._start_ms = to_millis(start)
        self._copies: set[int] = set()
        """Times come from other clocks. With these, no message is replayed twice even if those are slow."""

    def expect(self, copies: Iterable[Outgoing]) -> None:
        """Note copies that are published now, and may fail again."""
        self._copies.update(hash((copy.message_id, replay_count(copy.headers))) for copy in copies)

    def is_new(self, delivery: Delivery) -> bool:
        headers = delivery.headers
        if hash((message_id_in(headers, delivery.message_id), replay_count(headers))) in self._copies:
            return True
        sent_ms = 0 if delivery.enqueued_at is None else to_millis(delivery.enqueued_at)
        return (h.integer(headers.get(h.FAILED_AT)) or sent_ms) > self._start_ms


def has_moved_since(headers: Headers, moment: datetime) -> bool:
    """Whether the message was dead-lettered or replayed at this moment or later."""
    if (h.integer(headers.get(h.FAILED_AT)) or 0) >= to_millis(moment):
        return True
    # The header may have whole seconds only.
    return (at := replayed_at(headers)) is not None and at >= moment.replace(microsecond=0)


def build_replay_copy(
    delivery: Delivery, target: str, *, now: datetime, keep_attempts: bool = False, interop: bool = False
) -> Outgoing:
    """Return the copy of a dead-lettered message: attempt 1, no error, and the headers of a replay."""
    headers = replay_headers(delivery.headers, source=delivery.queue, now=now, keep_attempts=keep_attempts)
    if h.EARLIER_EXCHANGE in delivery.headers:
        headers |= route_headers(delivery)
    if interop:
        headers[h.REPLAYED_AT] = now.astimezone(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    id = message_id_in(delivery.headers, delivery.message_id) or new_id()
    if (doubt := doubt_of(delivery.headers)) is not None:
        id = headers[h.ID] = doubt.forced_id(id)
        headers |= doubt.forced_headers(to_millis(now))
    return copy_to(target, delivery, headers, id)


def replay_headers(
    headers: Headers, *, source: str, now: datetime, keep_attempts: bool = False
) -> dict[str, HeaderValue]:
    out = {name: value for name, value in h.without_broker_headers(headers).items() if name not in _REMOVED_HEADERS}
    if not keep_attempts:
        out[h.ATTEMPT] = 1
    out[h.REPLAYED_FROM] = source
    out[h.REPLAYED_AT] = utc_timestamp(now)
    out[h.REPLAY_COUNT] = h.cap_integer(replay_count(headers) + 1)
    return out


_REMOVED_HEADERS = frozenset({h.ERROR, h.EXPIRES_AT, h.PUBLISHED_AT, h.CC_HEADER, *h.FORENSICS, *h.LEGACY_REPLAY})
