"""Delays, also those that are longer than the broker's longest.

Where a broker can requeue with a delay, consumers requeue an early message until it is due, before any handler gets it.
Otherwise it passes the scheduler's control queue several times. On brokers that dead-letter expired messages it passes
delay queues.
"""

from collections.abc import Callable, Mapping
from datetime import timedelta
from enum import StrEnum

from msgspec.structs import replace

from acemq.core import headers as h
from acemq.core.envelope import message_id_in
from acemq.core.headers import Headers, HeaderValue
from acemq.core.topology import SCHEDULE_EXCHANGE, SCHEDULE_QUEUE
from acemq.core.transport import FOREVER, Capabilities, Delivery, Outgoing
from acemq.engine.publishing.delay_queues import DELAYED_CONTENT_TYPE, DelayedTarget
from acemq.engine.publishing.options import ENVELOPE_FIELDS
from acemq.errors import CapabilityError, ConfigurationError

_MILLISECOND = timedelta(milliseconds=1)
MAX_DELAY = timedelta(days=366)
"""Longest wait for a scheduler, and for `delay=` where the broker has no such delay: 8,784 hops of an hour."""


class DelayMethod(StrEnum):
    NATIVE = "native"
    """The broker delays the message, if it has a delay."""
    REQUEUE = "requeue"
    """The message arrives early, and consumers requeue it until it is due."""
    DELAY_QUEUES = "delay queues"
    HOPS = "hops"
    """The message passes the control queue, as often as necessary."""

    @property
    def passes_scheduler(self) -> bool:
        return self is DelayMethod.DELAY_QUEUES or self is DelayMethod.HOPS


_LOST_IN_SCHEDULER = frozenset({"priority", "ordering_key", "mandatory", "persistent"})
"""Options of a publish that the delivered message would not have."""
_LOST_WITH_ENVELOPE = frozenset({*ENVELOPE_FIELDS, "envelope", "expires_in", "reply_to"})

_ALWAYS_TRUE_IN_COPIES = ("mandatory", "persistent")
"""Options that are lost only if false, as they are true for every copy."""


def choose_delay_method(
    exchange: str, delay: timedelta, can: Capabilities, control: Callable[[], Capabilities]
) -> DelayMethod | None:
    """Return how a delay is kept, or `None` if it is not possible.

    `can` has the capabilities of the target, and `control` returns those of the control queue.
    """
    if can.publish_delay is not None and delay <= can.publish_delay:
        return DelayMethod.NATIVE
    if can.dead_letter_routes:
        return DelayMethod.DELAY_QUEUES
    if not exchange and can.publish_delay and can.requeue_delay:
        return DelayMethod.REQUEUE
    return DelayMethod.HOPS if control().publish_delay else None


def check_max_delay(delay: timedelta) -> None:
    """Refuse a delay with which a message would stay in the scheduler for years."""
    if delay > MAX_DELAY:
        raise ConfigurationError(
            f"a message cannot be delayed by more than {MAX_DELAY.days} days. Let a job of your own "
            "schedule it when it is nearer"
        )


def refusal_of_wait(wait: timedelta, can: Capabilities, option: str) -> CapabilityError | None:
    """Return the error for a wait after which the retention would leave too little time to handle the message."""
    if can.retention is None or wait <= can.retention / 2:
        return None
    return CapabilityError(
        can.transport,
        f"a retention of twice that time instead of {can.retention}",
        option,
        "Use a job for such a wait: see acemq.jobs",
    )


def check_kept_options(options: Mapping[str, object], transport: str, *, loses_envelope: bool) -> None:
    """Refuse options that the message would lose on its way through a scheduler."""
    if loses_envelope and (of_envelope := _LOST_WITH_ENVELOPE & options.keys()):
        raise CapabilityError(
            f"{transport} with interop=True",
            "a delayed publish that keeps its envelope",
            f"{min(of_envelope)}= together with delay=",
            "A pipeline or an interceptor may have set it. Delay the message in an outbox, which keeps its envelope",
        )
    lost = [
        name for name in _LOST_IN_SCHEDULER & options.keys() if name not in _ALWAYS_TRUE_IN_COPIES or not options[name]
    ]
    if lost:
        raise CapabilityError(
            transport,
            "a delayed publish that keeps this option",
            f"{min(lost)}= together with delay=",
            "Delay the message in an outbox" if lost == ["mandatory"] else "Leave out one of both",
        )


def aged_from_due_time(headers: Headers, delay: timedelta) -> dict[str, HeaderValue]:
    """Return the headers with a later first time. `give_up_after` counts from it, and a delay is not a failure."""
    return {**headers, h.FIRST_SEEN: h.count(headers, h.FIRST_SEEN) + delay // _MILLISECOND}


# Requeued until due


def first_delay(headers: Headers, delay: timedelta, longest: timedelta, now_ms: int) -> tuple[Headers, timedelta]:
    """Return the headers, with the due time if the delay is too long for one step, and the first delay."""
    if delay <= longest:
        return headers, delay
    return {**headers, h.DUE_AT: now_ms + delay // _MILLISECOND}, longest


def may_arrive_early(can: Capabilities) -> bool:
    """Whether deliveries of such a queue may be early, so that they must be requeued."""
    ends = [longest for longest in (can.publish_delay, can.requeue_delay) if longest and longest != FOREVER]
    return bool(can.requeue_delay and ends)


def time_until_due(headers: Headers, now_ms: int) -> timedelta:
    """Return the time until a message is due. Zero or less: it is due."""
    due_ms = h.integer(headers.get(h.DUE_AT)) if h.DUE_AT in headers else None
    return timedelta() if due_ms is None else _milliseconds(due_ms - now_ms)


def early_deliveries(headers: Headers, can: Capabilities) -> int:
    """Return how many of the deliveries so far may have been early. A broker counts them with the others."""
    due_ms, sent_ms = (h.integer(headers.get(name)) for name in (h.DUE_AT, h.FIRST_SEEN))
    if due_ms is None or sent_ms is None or not can.requeue_delay:
        return 0
    return max(-(_milliseconds(sent_ms - due_ms) // can.requeue_delay), 0)


def _milliseconds(millis: int) -> timedelta:
    """Return a difference of two times within the limits of `timedelta`. Another program may have chosen them."""
    return max(-_MAX_MILLISECONDS, min(millis, _MAX_MILLISECONDS)) * _MILLISECOND


_MAX_MILLISECONDS = timedelta.max // _MILLISECOND


# Hops through the control queue


def first_hop(target: DelayedTarget, out: Outgoing, *, now_ms: int, longest: timedelta) -> Outgoing:
    """Return the first copy of a delayed message, for the control queue."""
    headers: dict[str, HeaderValue] = {**out.headers, **target.to_headers()}
    return _to_control_queue(target, out.body, headers, out.message_id, out.reply_to, now_ms, longest)


def next_hop(target: DelayedTarget, delivery: Delivery, *, now_ms: int, longest: timedelta) -> Outgoing:
    """Return the next copy of a message from the control queue: for that queue again, or for the destination."""
    identity = message_id_in(delivery.headers, delivery.message_id) or ""
    if target.due_ms > now_ms:
        headers = {name: value for name, value in delivery.headers.items() if name not in _QUEUE_HEADERS}
        again = _to_control_queue(target, delivery.body, headers, identity, delivery.reply_to, now_ms, longest)
        return replace(again, is_copy=True)
    return Outgoing(
        exchange=target.exchange,
        routing_key=target.routing_key,
        body=delivery.body,
        headers={name: value for name, value in delivery.headers.items() if name not in _SCHEDULE_HEADERS},
        message_id=identity,
        content_type=target.content_type,
        reply_to=delivery.reply_to,
        is_copy=True,
    )


_QUEUE_HEADERS = frozenset({h.DUE_AT, *h.DELIVERY_COUNTS})
_SCHEDULE_HEADERS = _QUEUE_HEADERS | {
    h.SCHEDULE_EXCHANGE,
    h.SCHEDULE_ROUTING_KEY,
    h.SCHEDULE_DUE_AT,
    h.SCHEDULE_CONTENT_TYPE,
}


def _to_control_queue(
    target: DelayedTarget,
    body: bytes,
    headers: Headers,
    identity: str,
    reply_to: str | None,
    now_ms: int,
    longest: timedelta,
) -> Outgoing:
    return Outgoing(
        exchange="",
        routing_key=SCHEDULE_QUEUE,
        body=body,
        headers=headers,
        message_id=identity,
        content_type=DELAYED_CONTENT_TYPE,
        reply_to=reply_to,
        delay=min(_milliseconds(target.due_ms - now_ms), longest),
    )


def is_delayed_copy(out: Outgoing) -> bool:
    """Whether the message goes to a queue of the scheduler, and not to its destination yet."""
    if out.exchange != SCHEDULE_EXCHANGE and (out.exchange or out.routing_key != SCHEDULE_QUEUE):
        return False
    return h.SCHEDULE_DUE_AT in out.headers
