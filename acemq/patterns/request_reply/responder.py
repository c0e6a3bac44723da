"""The responder: a consumer that sends the result of its handler back to the requester."""

from collections.abc import Awaitable, Callable, Mapping
from typing import Any, Protocol, overload
from weakref import WeakSet

from acemq._util.aio import Opening
from acemq._util.annotations import Annotations, Unresolved
from acemq._util.dicts import drop_oldest
from acemq._util.inspection import signature_of
from acemq.codec import OCTET_STREAM, Codecs, Payload, media_type
from acemq.core import headers as h
from acemq.core.ack import DUPLICATE, UNCLAIMED, Ack, InDoubt, RepeatedRefusal
from acemq.core.clock import sleep
from acemq.core.envelope import new_id, to_millis, write
from acemq.core.message import Handles, Message, Takes, callable_name
from acemq.core.reasons import reason_text
from acemq.core.retry import RetryPolicy
from acemq.core.transport import AmqpProperties, Outgoing, Published, PublishResult, TransportError
from acemq.core.unknown_outcomes import leaves_doubt
from acemq.engine.connection import Runtime
from acemq.engine.consuming import (
    ConsumeOptions,
    Consumer,
    Decision,
    HandlerCall,
    Stage,
    adapt_handler,
    atomic_handler,
)
from acemq.engine.publishing import AllowedTargets, is_too_large
from acemq.engine.telemetry import REPLY_UNDELIVERED, Diagnostic
from acemq.errors import (
    CapabilityError,
    CodecError,
    ConfigurationError,
    DecodeError,
    FatalError,
    HandlerTypeError,
    PayloadStoreError,
    RouteError,
)
from acemq.patterns.request_reply.requester import MAX_CACHED, REPLY_PREFIX, TIMEOUT

_ALLOWED_REPLY_PREFIXES = (REPLY_PREFIX, "acemq-reply-")
"""The second is that of the libraries for Go, Python and Ruby (fixtures/wire/CONTRACT.md section 9)."""
_RELEASE_PAUSE_SECONDS = 1.0
"""Time before a request is requeued whose reply the broker has refused."""
_MAX_SHORT_REASON = 100
"""Length to which a reason is cut that does not fit into the largest message."""

type RequestHandler[T] = Callable[[Message[T]], Awaitable[object] | object]
"""Type alias: a function from `Message[T]` to the reply, `async` or not. `respond()` calls it."""


class Responder(Consumer):
    """A consumer that sends the result of its handler to the caller as a reply. Made by `AceMQ.respond()`."""

    stage = Stage.RESPONDERS

    def __init__(
        self,
        queue: str,
        *,
        codecs: Codecs,
        origin: str,
        call: HandlerCall,
        allowed: AllowedTargets | None = None,
        runtime: Runtime | None = None,
        **made: Any,
    ) -> None:
        super().__init__(
            queue,
            call=_CheckedCall(call, self._check_address),
            follow_up=self._follow_up,
            before_dead_letter=self._reply_with_failure,
            remembers_refusals=False,  # A requester that has got an error may send the same request again.
            **made,
        )
        self.answered = 0
        self.unanswerable = 0
        """Requests without an address for the reply."""
        self.failed = 0
        """Requests that failed, or whose reply queue did not exist any more."""
        self._codecs = codecs
        self._origin = origin
        self._allowed = allowed
        self._runtime = runtime
        self._missing_reply_queues: dict[str, None] = {}
        self._late_replies = 0
        """Replies that wait for the node of their queue."""
        self._errors_after_work = WeakSet[BaseException]()
        """The errors of replies. Their handlers have succeeded, so they are no refusals."""

    def _check_address(self, message: Message[Any]) -> None:
        address = message.reply_to
        if self._allowed is not None and address is not None and not address.startswith(_ALLOWED_REPLY_PREFIXES):
            self._allowed.check("", address)

    async def _follow_up(self, message: Message[Any], answer: object) -> Ack | None:
        try:
            return await self._reply(message, answer)
        except (CodecError, FatalError) as error:
            self._errors_after_work.add(error)
            raise

    async def _reply(self, message: Message[Any], answer: object) -> Ack | None:
        if answer is UNCLAIMED:
            return UNCLAIMED
        if isinstance(answer, InDoubt | RepeatedRefusal):  # These are answers of once(), and not of the function.
            return answer
        if answer is DUPLICATE:  # The only reply under once() is `None`, so a duplicate gets the same.
            return await self._reply(message, None) or DUPLICATE
        if isinstance(answer, Ack):
            raise FatalError(
                f"{self.handler!r} returned an Ack; a responder returns the reply, and raises if it has none"
            )
        address = message.reply_to
        if address is None:
            self.unanswerable += 1
            return None
        try:
            reply = await self._build_reply(message, address, answer)
        except PayloadStoreError:
            await sleep(self._env.clock, _RELEASE_PAUSE_SECONDS)
            return Ack.release()
        self.answered += 1
        result = await self._env.producer.publish_copy(reply)
        if result.outcome is Published.ROUTED:
            return None
        self.answered -= 1
        if (
            self._runtime is not None
            and result.outcome is not Published.REFUSED
            and await self._runtime.topology.is_unavailable(address)
        ):
            # A requeue would run the handler every second until the node is back.
            self._runtime.run_background(self._send_later(reply, message), f"replies to {address}")
            return None
        if result.outcome is Published.UNROUTABLE:
            self.failed += 1
            ended = f"there is no queue {address!r} for the reply: the program that sent the request has ended"
            self._report_undelivered(message, address, ended)
            return None
        if _is_refused_for_good(result):
            raise FatalError(f"the reply cannot be sent: {result.error}") from result.error
        await sleep(
            self._env.clock, _RELEASE_PAUSE_SECONDS
        )  # otherwise it is handled again and again while the broker refuses
        return Ack.release()

    async def _send_later(self, reply: Outgoing, request: Message[Any]) -> None:
        """Try to publish a reply whose queue is unavailable, for as long as a request waits by default."""
        self._late_replies += 1
        try:
            for _ in range(int(TIMEOUT.total_seconds()) if self._late_replies <= MAX_CACHED else 0):
                await sleep(self._env.clock, 1.0)
                if (await self._env.producer.publish_copy(reply)).outcome is Published.ROUTED:
                    self.answered += 1
                    return
        finally:
            self._late_replies -= 1
        self.failed += 1
        text = f"the reply is dropped, because the node of its queue {reply.routing_key!r} is down"
        self._report_undelivered(request, reply.routing_key, text)

    async def _reply_with_failure(self, decision: Decision, message: Message[Any]) -> None:
        """Send the reason of a failure to the requester, before the request is dead-lettered."""
        self.failed += 1
        address = message.reply_to
        if address is None:
            return
        try:
            self._check_address(message)
        except RouteError:
            return
        marks = {h.REPLY_IN_DOUBT: "1"} if self._is_in_doubt(decision) else {}
        recorder = self.settler.recorder
        decision = recorder.for_broker(recorder.redact(decision), message.delivery)
        reason = reason_text(decision.error if decision.error is not None else decision.reason or decision.error_header)
        if type(decision.error) is KeyError and decision.error.args:  # its text is only the key
            reason = reason_text(f"KeyError: {reason}")
        for text in (reason, f"{reason[:_MAX_SHORT_REASON]}…"):
            reply = await self._build_reply(message, address, None, failure={h.REPLY_ERROR: text, **marks})
            if not is_too_large(await self._env.producer.publish_copy(reply)):
                return

    def _is_in_doubt(self, decision: Decision) -> bool:
        if decision.doubt is not None:
            return True
        # The handler has not seen a request that cannot be decoded.
        if (error := decision.error) is None or decision.outcome.failed_as == "undecodable":
            return False
        return any(error is each for each in self._errors_after_work) or leaves_doubt(error)

    async def _build_reply(
        self, message: Message[Any], address: str, answer: object, *, failure: Mapping[str, str] | None = None
    ) -> Outgoing:
        try:
            codecs = self._codecs_of(message.content_type)
            body, content_type = await codecs.write_async(answer)
            self._env.producer.encoder.read_back.check(answer, (body, content_type), codecs, None, address)
        except CodecError:
            if failure is None:
                raise
            body = b"null"
            content_type = "application/json"
        identity = new_id()
        asked = message.delivery.amqp
        return Outgoing(
            exchange="",
            routing_key=address,
            body=body,
            headers=write(
                id=identity,
                type=address,
                correlation_id=message.correlation_id,
                causation_id=message.id,
                first_seen_ms=to_millis(self._env.clock.now()),
                origin=self._origin,
                headers=failure,
            ),
            message_id=identity,
            content_type=content_type,
            # Clients without acemq recognise their reply by this property.
            amqp=None if asked is None else AmqpProperties(correlation_id=asked.correlation_id),
        )

    def _codecs_of(self, content_type: str | None) -> Codecs:
        """Return the codec of the request, or those of this connection if that one writes only bytes.

        A connection that encrypts does so here, too. A requester that writes plain text may not be able to read the
        reply.
        """
        if self._codecs.encrypts:
            return self._codecs
        try:
            codec = self._codecs.reader_of(content_type)
        except DecodeError:
            return self._codecs
        return self._codecs if media_type(codec.content_type) == OCTET_STREAM else Codecs.of(codec)

    def _report_undelivered(self, message: Message[Any], address: str, text: str) -> None:
        if address in self._missing_reply_queues:
            return
        self._missing_reply_queues[address] = None
        drop_oldest(self._missing_reply_queues, keep=MAX_CACHED)
        self._env.report(
            Diagnostic(REPLY_UNDELIVERED, "warning", text, self.queue, address, message.id, message.attempt)
        )


class ResponderDecorator[T](Protocol):
    """Registers the function that answers requests of `T`, and returns the function itself."""

    @overload
    def __call__[**P, R](self, handler: Takes[Message[T], P, R], /) -> Callable[P, R]: ...
    @overload
    def __call__[**P, R](self, handler: Takes[T, P, R], /) -> Callable[P, R]: ...


def _is_refused_for_good(result: PublishResult) -> bool:
    """Whether the broker would refuse the same reply again, for its size, its headers or a missing permission."""
    error = result.error
    is_final = isinstance(error, CapabilityError) or (isinstance(error, TransportError) and not error.retryable)
    return result.outcome is Published.REFUSED and is_final


class _CheckedCall(HandlerCall):
    """A handler that runs only if `check` raises nothing."""

    def __init__(self, call: HandlerCall, check: Callable[[Message[Any]], None]) -> None:
        super().__init__(call.handler, call.threads, call.env)
        self._check = check

    def __call__(self, given: Any) -> Awaitable[object]:
        self._check(given)
        return super().__call__(given)

    async def begin(self, given: Any) -> Awaitable[object]:
        self._check(given)
        return await super().begin(given)


def check_responder(handler: Any, options: ConsumeOptions) -> None:
    """Refuse the arguments of a responder that are wrong on any connection."""
    if "retry_for" in options or options.get("retry", RetryPolicy.none()) != RetryPolicy.none():
        raise ConfigurationError(
            "retry= is not for respond(): the requester gets the error at once and can send the request again"
        )
    if (atomic := atomic_handler(handler)) is not None and not _may_return_none(atomic.written):
        raise HandlerTypeError(
            f"{callable_name(handler)!r} returns a reply, but once() keeps no result for a repeated request. "
            "Return None, or leave out once() and make the work safe to repeat"
        )


def _may_return_none(function: Callable[..., Any]) -> bool:
    kinds = Annotations(function).members(signature_of(function).return_annotation)
    return any(kind in (type(None), Any, object) or isinstance(kind, Unresolved) for kind in kinds)


def responder[T](
    runtime: Runtime, queue: str, payload: Payload[T], handler: Handles[T, object], options: ConsumeOptions
) -> Opening[Responder]:
    check_responder(handler, options)
    handler = adapt_handler(handler, payload, is_success=lambda reply: not isinstance(reply, Ack))
    codecs = Codecs.of(options["codec"]) if "codec" in options else runtime.codecs

    def make(queue: str, **made: Any) -> Responder:
        return Responder(
            queue, codecs=codecs, origin=runtime.origin, allowed=runtime.allowed_targets, runtime=runtime, **made
        )

    given: ConsumeOptions = {**options, "retry": RetryPolicy.none()}
    return runtime.create_consumer(make, queue, payload, handler, given, may_postpone=True)
