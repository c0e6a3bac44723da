"""`Message`, which a handler receives, and the result of its settlement."""

import functools
from collections.abc import Awaitable, Callable, Sequence
from contextvars import ContextVar
from datetime import datetime, timedelta
from typing import Any, Protocol, overload

import msgspec
from msgspec.structs import replace

from acemq.core import headers as h
from acemq.core.ack import Ack
from acemq.core.claims import failure_notices
from acemq.core.claims.claim_fingerprints import PlainHashes
from acemq.core.claims.replay_marks import doubt_of
from acemq.core.clock import SYSTEM, Clock
from acemq.core.envelope import (
    MAX_EPOCH_MS,
    Envelope,
    attempt_in,
    correlation_id_in,
    from_millis,
    message_id_in,
    replayed_at,
    to_millis,
    type_in,
)
from acemq.core.faults import fault_id, is_fault_id
from acemq.core.headers import Headers
from acemq.core.transport import Delivery


class FailureInfo(msgspec.Struct, frozen=True):
    """Why a message is in a dead-letter or parked queue. Messages of other libraries have `text` only."""

    text: str
    """Text of the error or the reason. Empty if it is not known."""
    queue: str | None = None
    at: datetime | None = None
    how: str | None = None
    """One of `exhausted`, `too_old`, `fatal`, `rejected`, `refused`, `parked`, `undecodable`, `delivery_limit` and
    `expired`."""
    error_type: str | None = None
    by: str | None = None
    raised_in: str | None = None
    """The place of the error in your code, as `module:function`."""
    traceback: str | None = None
    """It has at most 4,000 bytes."""
    original_faults: tuple[str, ...] = ()
    """For a duplicate that `once` has refused, the `faults` of its original. Empty for other messages."""
    is_final: bool = True
    """Whether the message has ended. False if it is parked, and so waits for a person or another build.

    In a notice, it is also true for an undecodable message that an operator has skipped.
    """
    key: str | None = None
    """In a notice, the `ordering_key` of the failed message, which on Kafka is the key of its record.

    It is `None` if there is none, if the body is encrypted, and outside of a notice.
    """
    needs_force: str | None = None
    """Why a replay leaves this message unless it has `force=True`. `None`: a plain replay moves it."""

    @property
    def reason(self) -> str:
        """The text without its first words, which repeat `how`."""
        if self.how is None:
            return self.text
        return self.text.partition(": ")[2] or self.text

    @property
    def fault(self) -> str:
        """An id that all failures with the same cause share. See `Replay.faults`."""
        return self.faults[0]

    @property
    def faults(self) -> tuple[str, ...]:
        """The ids that select this failure: `fault`, and for an exception that of all with its class and place."""
        if self.original_faults:
            return self.original_faults
        causes = (self.how or "", self.error_type or "", self.raised_in or "")
        own = fault_id(*causes, text=self.reason)
        if self.error_type is None or self.raised_in is None:
            return (own,)
        return own, fault_id("any text", *causes, text="")


PARKED_AS = ("parked", "undecodable")
"""The values of `FailureInfo.how` with which a message goes to its parked queue."""
NO_FAILURE = FailureInfo("")
"""Stands in for the failure of a dead letter whose headers record none."""


class SettlementResult(msgspec.Struct, frozen=True):
    """How a delivery was settled. It may differ from the `Ack` of the handler, for example after the last attempt."""

    outcome: str
    """One of `acked`, `retried`, `rejected`, `dead_lettered`, `parked` and `in_progress`."""
    target: str | None
    """Queue to which the message was republished."""
    reason: str | None
    attempt: int
    delay: timedelta | None
    landed: bool
    """False if the copy could not be published. The original is then requeued."""


class Message[T]:
    """One delivery with its decoded payload. Envelope and headers are read at their first use."""

    __slots__ = (
        "__weakref__",
        "_attempt",
        "_clock",
        "_declared_queue",
        "_envelope",
        "_headers",
        "_payload",
        "_state",
        "_wire_headers",
        "delivery",
        "is_over",
        "listeners",
        "plain_hashes",
        "reader",
        "sentry_scope",
    )

    def __init__(self, payload: T, delivery: Delivery, clock: Clock = SYSTEM) -> None:
        self._payload = payload
        self._clock = clock
        self.delivery = delivery
        """The delivery of the transport, for the library itself."""
        self._attempt = 0
        self._declared_queue: str | None = None
        self._envelope: Envelope | None = None
        self._headers: Headers | None = None
        self._state: dict[str, Any] | None = None
        self._wire_headers: Headers | None = None
        self.listeners: list[Callable[[SettlementResult], None]] | None = None
        self.plain_hashes: PlainHashes | None = None
        """Lets a claim compare a body that is encrypted or in a payload store; for the library itself."""
        self.sentry_scope: object = None
        """The scope in which its handler has run; for the library itself."""
        self.reader = ""
        """Name of the reader, if this is an entry of a stream."""
        self.is_over = False
        """Whether its handler has ended. Tasks that the handler left behind then have no current message."""

    @property
    def payload(self) -> T:
        return self._payload

    def fill(self, payload: Any) -> None:
        """Set the payload after an awaited decode; for the library itself."""
        self._payload = payload

    @property
    def envelope(self) -> Envelope:
        if self._envelope is None:
            self._envelope = envelope_of(self.delivery, self._clock)
        return self._envelope

    @property
    def headers(self) -> Headers:
        """Headers of the application, without those that begin with `x-acemq-`."""
        if self._headers is None:
            self._headers = h.application(self.delivery.headers)
        return self._headers

    @property
    def wire_headers(self) -> Headers:
        """All headers as they arrived, and that of a forced resume."""
        return self._wire_headers or self.delivery.headers

    def force(self, at: int) -> None:
        """Let the age count from this time, also in later steps, as a forced replay does; for the library itself."""
        self._wire_headers = {**self.delivery.headers, h.FORCED_AT: at}
        self._envelope = self.envelope.replace(carried=h.carried(self._wire_headers))

    @property
    def queue(self) -> str:
        return self.delivery.queue

    @property
    def declared_queue(self) -> str:
        """Name with which the program declared the queue, also for a priority lane or a partition."""
        return self._declared_queue or self.delivery.queue

    def came_from(self, queue: str) -> None:
        """Set `declared_queue`; for the library itself."""
        self._declared_queue = queue

    @property
    def exchange(self) -> str:
        return exchange_of(self.delivery)

    @property
    def routing_key(self) -> str:
        return routing_key_of(self.delivery)

    @property
    def content_type(self) -> str | None:
        return self.delivery.content_type

    @property
    def body(self) -> bytes:
        """The body as it arrived, before decoding."""
        return self.delivery.body

    @property
    def redelivered(self) -> bool:
        """The broker's flag for a repeated delivery. For the number of tries, use `attempt`."""
        return self.delivery.redelivered or h.EARLIER_DELIVERIES in self.delivery.headers

    @property
    def deliveries(self) -> int | None:
        """The broker's count of deliveries, including this one. `None` if it does not count."""
        counted = self.delivery.deliveries
        headers = self.delivery.headers
        return (counted or 1) + h.count(headers, h.EARLIER_DELIVERIES) if h.EARLIER_DELIVERIES in headers else counted

    @property
    def fence(self) -> int | None:
        """Fencing token, which grows with each delivery. Your own store can use it to refuse a late write."""
        return self.delivery.fence

    @property
    def reply_to(self) -> str | None:
        return h.text(self.delivery.headers.get(h.REPLY_TO)) or self.delivery.reply_to or None

    @property
    def failure(self) -> FailureInfo | None:
        """Why the message was dead-lettered or parked, or the failure of which a notice of `once` tells.

        `None` for other messages.
        """
        headers = self.delivery.headers
        if (own := failure_of(headers)) is None:
            return _noticed_failure(headers)
        # Other libraries do not say how a message has failed.
        return replace(own, is_final=False) if own.how is None and self.queue.endswith(".parked") else own

    @property
    def state(self) -> dict[str, Any]:
        """Empty dict in which interceptors can pass values to the handler."""
        if self._state is None:
            self._state = {}
        return self._state

    @property
    def id(self) -> str:
        # Most handlers and telemetry need only these four fields, which take far less time to read than the envelope.
        delivery = self.delivery
        known = message_id_in(delivery.headers, delivery.message_id) if self._envelope is None else None
        return known or self.envelope.id

    @property
    def type(self) -> str:
        return type_in(self.delivery.headers, self.delivery.routing_key)

    @property
    def attempt(self) -> int:
        """Number of this try, from 1. On an ordered queue or a stream, it counts the tries of this process."""
        return self._attempt or attempt_in(self.delivery.headers)

    def count_as(self, attempt: int) -> None:
        """Set `attempt` of a message that is tried in its place, and keeps its headers; for the library itself."""
        self._attempt = attempt

    @property
    def correlation_id(self) -> str:
        return correlation_id_in(self.delivery.headers) or self.id

    @property
    def age(self) -> timedelta | None:
        return self.envelope.age(self._clock.now())

    def when_settled(self, listener: Callable[[SettlementResult], None]) -> None:
        """Call `listener`, a plain function, once on the event loop, after the message was settled.

        It is not called if a shutdown interrupts the handler. Its exceptions are reported and change nothing.
        """
        if self.listeners is None:
            self.listeners = []
        self.listeners.append(listener)

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.envelope.id} of {self.queue}, attempt {self.attempt}>"


type HandlerResult = Awaitable[Ack | None] | Ack | None

type Handler[T] = Callable[[Message[T]], Awaitable[Ack | None] | Ack | None]
"""Type alias: a function from `Message[T]` to `Ack` or `None`, `async` or not. `consume()` calls it."""


class Takes[T, **P, R](Protocol):
    """A function with the parameters `P`, whose first one takes a `T`.

    Unlike `Concatenate`, it keeps the name and class of that parameter. Type checkers do not infer the parameter of a
    lambda from it, which is right: a lambda has no annotation, so it never gets the payload instead of the message.
    """

    @overload
    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> R: ...
    @overload
    def __call__(self, first: T, /, *args: Any, **kwargs: Any) -> Any: ...


type Handles[T, R] = Callable[[Message[T]], R] | Takes[Message[T], ..., R] | Takes[T, ..., R]
type HandlerFunction[T] = Handles[T, HandlerResult]
"""Type alias: a `Handler[T]`, or a function that takes the payload instead, or one of these with dependencies."""


class HandlerDecorator[T](Protocol):
    """Registers a handler of `T`, and returns the function itself."""

    @overload
    def __call__[**P, A: HandlerResult](self, handler: Takes[Message[T], P, A], /) -> Callable[P, A]: ...
    @overload
    def __call__[**P, A: HandlerResult](self, handler: Takes[T, P, A], /) -> Callable[P, A]: ...


CURRENT: ContextVar[Message[Any] | None] = ContextVar("acemq_message", default=None)
"""Read it with `current_message()`: a task keeps the message with which it was started."""

IN_BATCH: ContextVar[Sequence[Message[Any]] | None] = ContextVar("acemq_batch", default=None)
"""The current batch. A batch has no current message, so messages that its handler publishes get no correlation id."""


def current_message() -> Message[Any] | None:
    """Return the message of the running handler. `None` outside a handler, and in a task that outlives it."""
    message = CURRENT.get()
    return None if message is None or message.is_over else message


def is_in_handler() -> bool:
    """Whether the caller is part of a running handler of a message or batch."""
    batch = IN_BATCH.get()
    return current_message() is not None or (batch is not None and not batch[0].is_over)


def exchange_of(delivery: Delivery) -> str:
    """The exchange to which the message was published, also if a copy has replaced it since."""
    return h.text(delivery.headers.get(h.EARLIER_EXCHANGE)) or delivery.exchange


def routing_key_of(delivery: Delivery) -> str:
    """The routing key with which the message was published, also if a copy has replaced it since."""
    earlier = delivery.headers.get(h.EARLIER_ROUTING_KEY)
    return earlier if isinstance(earlier, str) else delivery.routing_key


def is_event_of(exchange: str, delivery: Delivery) -> bool:
    """Whether the exchange has routed the message by its routing key alone, and not also by those in a header."""
    return exchange_of(delivery) == exchange and h.CC_HEADER not in delivery.headers


def route_headers(delivery: Delivery) -> dict[str, str]:
    """The headers with which a copy keeps the exchange and the routing key of the message."""
    return {h.EARLIER_EXCHANGE: exchange_of(delivery), h.EARLIER_ROUTING_KEY: routing_key_of(delivery)}


def envelope_of(delivery: Delivery, clock: Clock) -> Envelope:
    now = None if clock is SYSTEM else clock.now()
    return Envelope.from_headers(
        delivery.headers, routing_key=delivery.routing_key, message_id=delivery.message_id, now=now
    )


def failure_of(headers: Headers) -> FailureInfo | None:
    text = h.text(headers.get(h.ERROR))
    how = h.text(headers.get(h.FAILED_AS))
    if text is None and how is None:
        return None
    if has_old_failure(headers):
        return None if text is None else FailureInfo(text)
    at = h.integer(headers.get(h.FAILED_AT))
    raised_in, _, traceback = _after_time(headers.get(h.FAILED_TRACE), at, "\n").partition("\n")
    return FailureInfo(
        text=text or "",
        queue=h.text(headers.get(h.FAILED_QUEUE)),
        at=from_millis(at) if at is not None and 0 < at < MAX_EPOCH_MS else None,
        how=how,
        error_type=h.text(headers.get(h.FAILED_WITH)),
        by=h.text(headers.get(h.FAILED_BY)),
        raised_in=raised_in or None,
        traceback=traceback or None,
        original_faults=tuple(filter(is_fault_id, _after_time(headers.get(h.FAILED_LIKE), at, " ").split(" ", 2))),
        is_final=how not in PARKED_AS,
        needs_force=doubt.reason if (doubt := doubt_of(headers)) else None,
    )


def _noticed_failure(headers: Headers) -> FailureInfo | None:
    told = failure_notices.noticed_failure(headers)
    if (failure := failure_of(told)) is None:
        return None
    return replace(
        failure, is_final=failure.is_final or failure_notices.SKIPPED in told, key=h.text(told.get(failure_notices.KEY))
    )


def has_old_failure(headers: Headers) -> bool:
    """Whether the `x-acemq-failed-` headers are from before the last replay. Other libraries do not remove them."""
    failed_at = h.integer(headers.get(h.FAILED_AT))
    return failed_at is not None and (replayed := replayed_at(headers)) is not None and to_millis(replayed) > failed_at


def _after_time(header: object, failed_at: int | None, separator: str) -> str:
    """Return the rest of a header that begins with the time of its failure, unless it is left from an earlier one."""
    written_at, _, rest = (h.text(header) or "").partition(separator)
    return rest if written_at == str(failed_at) else ""


def callable_name(call: Any) -> str:
    while isinstance(call, functools.partial):
        call = call.func
    return getattr(call, "__name__", None) or type(call).__name__
