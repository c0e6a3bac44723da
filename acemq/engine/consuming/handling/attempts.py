"""The attempt and the age by which a retry policy judges a message.

A dead letter shows the attempt at which it failed. A consumer of its dead-letter queue still has a whole policy of its
own, so it counts from that failure.
"""

from datetime import timedelta
from typing import Any

from acemq.core import headers as h
from acemq.core.clock import Clock
from acemq.core.envelope import attempt_in, replayed_at
from acemq.core.headers import Headers
from acemq.core.message import Message
from acemq.core.topology.names import DEAD_LETTER_SUFFIXES
from acemq.core.transport import Delivery


def attempt_in_queue(message: Message[Any]) -> int:
    attempt = message.envelope.attempt
    if not is_dead_letter(message.delivery):
        return attempt
    return max(attempt - _failed_attempt(message.wire_headers), 0) + 1


def age_in_queue(message: Message[Any], clock: Clock) -> timedelta | None:
    """Return the age for `give_up_after`. Unlike `Message.age`, it begins anew with a replay."""
    failure = message.failure if is_dead_letter(message.delivery) else None
    if failure is not None and failure.at is not None:
        return max(clock.now() - failure.at, timedelta())
    age = message.age
    if age is None or (replay := replayed_at(message.envelope.headers)) is None:
        return age
    return min(age, max(clock.now() - replay, timedelta()))


def failure_to_keep(delivery: Delivery) -> Headers:
    """Return the headers with which a dead letter remains one through its retries. Other messages have none."""
    if not is_dead_letter(delivery):
        return h.NONE
    kept = {name: delivery.headers[name] for name in (h.ERROR, *h.FORENSICS) if name in delivery.headers}
    return {**kept, h.FAILED_ATTEMPT: _failed_attempt(delivery.headers)}


def is_dead_letter(delivery: Delivery) -> bool:
    return delivery.queue.endswith(DEAD_LETTER_SUFFIXES)


def _failed_attempt(headers: Headers) -> int:
    return h.count(headers, h.FAILED_ATTEMPT) or attempt_in(headers)
