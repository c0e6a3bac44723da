"""Encodes payloads as messages for the transport, with their headers and options. No I/O."""

import time
from datetime import timedelta
from typing import Any

import msgspec
from msgspec.structs import replace

from acemq._util.inspection import implements
from acemq.codec import Codecs
from acemq.core import headers as h
from acemq.core.clock import SYSTEM, Clock, Duration, check_duration, optional_duration
from acemq.core.envelope import MAX_EPOCH_MS, Envelope, new_id, to_millis, write
from acemq.core.headers import Headers, HeaderValue
from acemq.core.message import IN_BATCH, Message, current_message
from acemq.core.optional_parts import DividesTopics, Measures
from acemq.core.topology import SCHEDULE_QUEUE, check_key, lane_queues_of
from acemq.core.topology.names import MAX_NAME_BYTES
from acemq.core.transport import (
    AmqpProperties,
    Capabilities,
    MessageRefused,
    MessageTooLarge,
    Outgoing,
    Published,
    PublishResult,
    Transport,
)
from acemq.core.transport_registry import imitates_topics
from acemq.engine.publishing import delay_queues, delays
from acemq.engine.publishing.delays import DelayMethod
from acemq.engine.publishing.options import (
    PublishOptions,
    check_destination,
    check_envelope_options,
    check_values,
    delay_of,
    without_options,
)
from acemq.engine.publishing.public_errors import publish_error
from acemq.engine.publishing.read_back import ReadBack
from acemq.errors import CapabilityError, ConfigurationError

_ZERO = timedelta()
_MILLISECOND = timedelta(milliseconds=1)
_NEW_ENVELOPE_MS = 1_000
"""Age up to which the time in an envelope is that of its publish. A draft that is sent again has an older one."""


class CheckedPublish(msgspec.Struct, frozen=True):
    """A destination and options that have passed all checks. The messages of one call share them."""

    exchange: str
    routing_key: str
    """The routing key that the caller has given."""
    final_key: str
    """The routing key with which the message arrives. It differs for a priority lane."""
    options: PublishOptions
    codecs: Codecs
    delay_method: DelayMethod = DelayMethod.NATIVE


class Encoder:
    """Encodes the messages of one connection, and refuses options that its broker does not support.

    `check` runs once for a call. Each message then gets its `headers` and its body, and `build` joins them.
    """

    def __init__(
        self, transport: Transport, *, codecs: Codecs, origin: str, correlate: bool, interop: bool, clock: Clock
    ) -> None:
        """`correlate` and `interop` are the options of the connection."""
        self._transport = transport
        self.codecs = codecs
        self._origin = origin
        self._clock = clock
        self.correlate = correlate
        self.interop = interop
        self.has_quorum_delay_queues = False
        self.read_back = ReadBack(codecs)
        self.hash_key = transport.hash_key if implements(transport, DividesTopics) else None
        """The hash by which the broker's clients choose the partition of a key. `None`: it has no partitions."""
        self.may_stand_for_kafka = imitates_topics(transport.capabilities)
        """Whether the real broker may be Kafka. An `App` without a URL writes its outbox as for `memory://`."""

    def encode(
        self,
        exchange: str,
        routing_key: str,
        payload: object,
        options: PublishOptions | None = None,
        encoded: tuple[bytes, str] | None = None,
    ) -> Outgoing:
        """Take all steps for one message. `encoded`: body and content type, if a codec had to be awaited for them."""
        checked = self.check(exchange, routing_key, options or {})
        body, content_type = encoded or checked.codecs.write(payload, checked.options.get("content_type"))
        return self.build(checked, self.headers(routing_key, checked.options), body, content_type)

    # Checks

    def check(
        self, exchange: str, routing_key: str, options: PublishOptions, has_lanes: bool = False
    ) -> CheckedPublish:
        """Refuse invalid arguments. `has_lanes`: the priority chooses one of the queue's priority lanes."""
        check_destination(exchange, routing_key)
        if not options:
            return CheckedPublish(exchange, routing_key, routing_key, options, self.codecs)
        delay = options.get("delay") if len(options) == 1 else None
        if type(delay) is timedelta and _ZERO < delay <= delays.MAX_DELAY and self._uses_delay_queues():
            # Nothing else has to be checked. Schedulers publish many such messages.
            return CheckedPublish(exchange, routing_key, routing_key, options, self.codecs, DelayMethod.DELAY_QUEUES)
        final_key = routing_key
        if has_lanes:
            final_key, options = choose_lane(routing_key, options)
        method = self.check_options(exchange, final_key, options)
        codecs = self.codecs if (codec := options.get("codec")) is None else Codecs.of(codec)
        return CheckedPublish(exchange, routing_key, final_key, check_envelope_options(options), codecs, method)

    def check_options(self, exchange: str, routing_key: str, options: PublishOptions) -> DelayMethod:
        """Refuse options that are unknown, invalid or not supported. Return how the delay is kept. No I/O."""
        check_values(options)
        can = self.capabilities_of(exchange, routing_key)
        priority = options.get("priority")
        if priority is not None and priority >= max(can.priorities, 1) and not (exchange and can.priorities):
            levels = f"{priority + 1} priority levels"
            advice = "" if exchange else _priority_advice(routing_key, priority, self._transport.capabilities)
            where = can.transport if exchange else f"queue {routing_key!r} on {can.transport}"
            raise CapabilityError(where, levels, f"priority={priority}", advice)
        delay = delay_of(options)
        method = self._check_delay(exchange, delay, options, can) if delay else DelayMethod.NATIVE
        if exchange and can.unroutable == "unknown" and options.get("mandatory", True):
            raise CapabilityError(
                can.transport, "notification of unroutable messages", "mandatory=True", "Publish with mandatory=False"
            )
        return method

    def _check_delay(self, exchange: str, delay: timedelta, options: PublishOptions, can: Capabilities) -> DelayMethod:
        method = delays.choose_delay_method(exchange, delay, can, self._control_queue_capabilities)
        if method is None:
            raise CapabilityError(can.transport, "delayed publishes of this length", f"delay={delay}")
        waits_in = self._control_queue_capabilities() if method is DelayMethod.HOPS else can
        if refusal := delays.refusal_of_wait(delay, waits_in, f"delay={delay}"):
            raise refusal
        if method is not DelayMethod.NATIVE:
            delays.check_max_delay(delay)
        if method.passes_scheduler:
            delays.check_kept_options(options, can.transport, loses_envelope=self.loses_envelope(method))
        expires_in = optional_duration("expires_in", options.get("expires_in"))
        if (
            expires_in is not None
            and delay >= expires_in
            and (self._broker_keeps_expiry(method) or method is DelayMethod.DELAY_QUEUES)
            and not self._is_endless(expires_in)
        ):
            raise ConfigurationError(
                f"expires_in={expires_in} ends before delay={delay}: the broker would remove the message before a "
                "consumer gets it. Both count from the publish"
            )
        return method

    # The envelope

    def headers(self, type: str, options: PublishOptions) -> dict[str, HeaderValue]:
        """Return the headers of a new message with these checked options. `type`: applies if the options name none."""
        handled = current_message() if self.correlate else None
        if options or handled is not None:
            return envelope_headers(type, options, self._origin, self._now_ms(), handled)
        identity = new_id()
        return write(id=identity, type=type, correlation_id=identity, first_seen_ms=self._now_ms(), origin=self._origin)

    def envelope(self, type: str, options: PublishOptions) -> Envelope:
        """Return the envelope of a publish with these options. `type`: applies if the options name none."""
        headers = self.headers(check_key("type", type), check_envelope_options(options))
        return Envelope.from_headers(headers, routing_key=type, message_id=None, now=self._clock.now())

    # The message

    def build(self, checked: CheckedPublish, headers: Headers, body: bytes, content_type: str) -> Outgoing:
        """Return the message for the transport. A delay that the broker cannot keep addresses it to the scheduler."""
        if checked.options:
            return self._build_with_options(checked, headers, body, content_type)
        return Outgoing(
            exchange=checked.exchange,
            routing_key=checked.final_key,
            body=body,
            headers=headers,
            message_id=str(headers[h.ID]),
            content_type=content_type,
            is_first=True,
        )

    def _build_with_options(
        self, checked: CheckedPublish, headers: Headers, body: bytes, content_type: str
    ) -> Outgoing:
        options = checked.options
        delay = delay_of(options) or None
        identity = str(headers[h.ID])
        headers, expires_in = self._with_expiry(checked, headers)
        if delay and checked.delay_method is DelayMethod.REQUEUE:
            longest = self.capabilities_of(checked.exchange, checked.final_key).publish_delay or _ZERO
            headers, delay = delays.first_delay(headers, delay, longest, self._now_ms())
        # Consumers count early deliveries from the first time, so they take the age of such a message from `DUE_AT`.
        if delay and h.DUE_AT not in headers:
            headers = delays.aged_from_due_time(headers, delay)
        outgoing = Outgoing(
            exchange=checked.exchange,
            routing_key=checked.final_key,
            body=body,
            headers=headers,
            message_id=identity,
            content_type=content_type,
            reply_to=options.get("reply_to"),
            mandatory=options.get("mandatory", True),
            persistent=options.get("persistent", True),
            delay=delay,
            expires_in=expires_in,
            priority=options.get("priority"),
            ordering_key=_as_text(options.get("ordering_key")),
            amqp=_request_properties(identity) if "reply_to" in options and h.REPLY_TO in headers else None,
            is_first=is_first_publish(options, identity),
        )
        if delay and checked.delay_method is DelayMethod.DELAY_QUEUES:
            return self._into_delay_queue(outgoing, delay, content_type)
        if delay and checked.delay_method is DelayMethod.HOPS:
            return self._into_control_queue(outgoing, delay, content_type)
        return outgoing

    def _with_expiry(self, checked: CheckedPublish, headers: Headers) -> tuple[Headers, timedelta | None]:
        """Return the headers, and the expiry for the broker. An expiry that it cannot keep becomes a header."""
        if "expires_in" not in checked.options:
            return headers, None
        expires_in = check_duration("expires_in", checked.options["expires_in"])
        if self._is_endless(expires_in):
            return headers, None
        now_ms = self._now_ms()
        if not self._broker_keeps_expiry(checked.delay_method):
            return {**headers, h.EXPIRES_AT: now_ms + expires_in // _MILLISECOND}, None
        # A consumer counts the expiry from the time in the envelope, unless this header names another one.
        has_other_time = "envelope" in checked.options or checked.options.get("delay")
        if has_other_time or abs(now_ms - h.count(headers, h.FIRST_SEEN)) > _NEW_ENVELOPE_MS:
            return {**headers, h.PUBLISHED_AT: now_ms}, expires_in
        return headers, expires_in

    def _is_endless(self, expires_in: timedelta) -> bool:
        return self._now_ms() + expires_in // _MILLISECOND >= MAX_EPOCH_MS

    def _into_delay_queue(self, outgoing: Outgoing, delay: timedelta, content_type: str) -> Outgoing:
        now_ms = self._now_ms()
        due_ms = now_ms + delay_queues.padded_ms(delay)
        target = delay_queues.DelayedTarget(outgoing.exchange, outgoing.routing_key, due_ms, content_type)
        if self.interop:
            copy = delay_queues.next_copy(target, outgoing.body, now_ms=now_ms, origin=self._origin)
        else:
            copy = delay_queues.on_its_way(target, replace(outgoing, delay=None), now_ms)
        return delay_queues.to_quorum_queue(copy) if self.has_quorum_delay_queues else copy

    def _into_control_queue(self, outgoing: Outgoing, delay: timedelta, content_type: str) -> Outgoing:
        self.check_size(outgoing)
        now_ms = self._now_ms()
        due_ms = now_ms + delay // _MILLISECOND
        target = delay_queues.DelayedTarget(outgoing.exchange, outgoing.routing_key, due_ms, content_type)
        longest = self._control_queue_capabilities().publish_delay or _ZERO
        return delays.first_hop(target, outgoing, now_ms=now_ms, longest=longest)

    def check_size(self, out: Outgoing) -> None:
        """Refuse a message that waits on its way, if its destination is known to refuse it afterwards. No I/O."""
        limit = self.capabilities_of(out.exchange, out.routing_key).max_message
        try:
            size = self._transport.size_of(out) if implements(self._transport, Measures) else len(out.body)
            if limit is not None and size > limit:
                text = f"it has {size:,} bytes; {limit:,} are allowed. Send a larger payload with a claim check"
                raise MessageTooLarge(text, size=size, limit=limit)
        except MessageRefused as error:
            raise publish_error(PublishResult(Published.REFUSED, error), out) from error

    # The broker's capabilities

    def loses_envelope(self, method: DelayMethod | None) -> bool:
        """Whether a message that is delayed in this way arrives with a new id and type, and without its headers."""
        return self.interop and method is DelayMethod.DELAY_QUEUES

    def _broker_keeps_expiry(self, method: DelayMethod) -> bool:
        return bool(self._transport.capabilities.expiry) and not method.passes_scheduler

    def _uses_delay_queues(self) -> bool:
        """Whether all delayed messages pass the delay queues on this transport."""
        can = self._transport.capabilities
        return can.publish_delay is None and can.dead_letter_routes and can.unroutable != "unknown"

    def delay_method(self, exchange: str, routing_key: str, delay: Duration | None) -> DelayMethod | None:
        """Return how such a delay is kept. `None`: it is not possible. No I/O."""
        if not delay:
            return DelayMethod.NATIVE
        delay = check_duration("delay", delay, zero=True)
        return delays.choose_delay_method(
            exchange, delay, self.capabilities_of(exchange, routing_key), self._control_queue_capabilities
        )

    def _control_queue_capabilities(self) -> Capabilities:
        return self.capabilities_of("", SCHEDULE_QUEUE)

    def capabilities_of(self, exchange: str, routing_key: str) -> Capabilities:
        can = self._transport.capabilities_of
        return can("exchange", exchange) if exchange else can("queue", routing_key)

    def _now_ms(self) -> int:
        return time.time_ns() // 1_000_000 if self._clock is SYSTEM else to_millis(self._clock.now())


def envelope_headers(
    type: str, options: PublishOptions, origin: str | None, now_ms: int, handled: Message[Any] | None
) -> dict[str, HeaderValue]:
    """Write the envelope that checked options describe. `handled`: its cause, unless the options name one."""
    envelope = options.get("envelope")
    if envelope is not None:
        sent = envelope if envelope.origin else envelope.replace(origin=origin)
        # An envelope that came with a delivery may have headers that the broker has added.
        return h.without_broker_headers(sent.to_headers())
    identity = options.get("message_id") or new_id()
    correlation = _as_text(options.get("correlation_id"))
    causation = _as_text(options.get("causation_id"))
    if handled is not None and correlation is None and causation is None:
        correlation = handled.correlation_id
        causation = handled.id
    return write(
        id=identity,
        type=options.get("type", type),
        version=options.get("version", 1),
        correlation_id=correlation or identity,
        causation_id=causation,
        first_seen_ms=now_ms,
        origin=origin,
        claim=_as_text(options.get("claim")),
        headers=options.get("headers"),
    )


def choose_lane(queue: str, options: PublishOptions) -> tuple[str, PublishOptions]:
    """Return the priority lane of a queue for the priority among the options, and the other options."""
    priority = options.get("priority")
    if priority not in (0, 1, 2):
        raise ConfigurationError(f"priority={priority!r}: queue {queue!r} has priority lanes: 0 low, 1 normal, 2 high")
    return lane_queues_of(queue)[priority], without_options(options, {"priority"})


def is_first_publish(options: PublishOptions, identity: str) -> bool:
    """False where an id may be used again on purpose: a message is passed on, or a request wants another reply."""
    if "envelope" in options or "reply_to" in options:
        return False
    if IN_BATCH.get() is not None:
        return "message_id" not in options
    return (handled := current_message()) is None or handled.id != identity


def _request_properties(identity: str) -> AmqpProperties | None:
    """Servers without acemq repeat `correlation_id` in their reply. An id that has arrived may be too long for it."""
    return AmqpProperties(correlation_id=identity) if len(identity.encode()) <= MAX_NAME_BYTES else None


def _as_text(given: object) -> str | None:
    """Return an id or a key as text. Programs often have it as a number or a UUID."""
    if given is None or isinstance(given, str):
        return given
    return h.text(given) if isinstance(given, bytes) else str(given)


def _priority_advice(queue: str, priority: int, transport: Capabilities) -> str:
    if not transport.priorities:
        return f"Declare it with .queue({queue!r}, priorities='lanes'), which has the priorities 0, 1 and 2"
    lanes = ", or priorities='lanes'" if priority < 3 else ""
    return f"Declare it with .queue({queue!r}, priorities={priority + 1}){lanes}"
