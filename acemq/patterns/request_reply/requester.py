"""The requester: sends requests, and gives each its reply, or an error within its time limit."""

import asyncio
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from contextvars import Context
from datetime import timedelta
from typing import Any, TypedDict, cast

import msgspec

from acemq._util.aio import mark_as_read, shielded
from acemq._util.checks import check_option_names
from acemq.codec import AnyCodec, Codecs, Payload, Reader
from acemq.core import headers as h
from acemq.core.clock import ClockWait, Duration, check_duration
from acemq.core.envelope import new_id
from acemq.core.headers import HeaderValue
from acemq.core.message import Message, current_message
from acemq.core.topology import Queue, Topology, check_key
from acemq.core.transport import ApplyMode, Phase
from acemq.engine.connection import Runtime
from acemq.engine.consuming import (
    Consumer,
    ConsumerState,
)
from acemq.engine.publishing import PublishOptions, translate_errors
from acemq.engine.telemetry import end_span, within_span
from acemq.errors import (
    AcemqError,
    ClosedError,
    ConfigurationError,
    PublishRefusedError,
    RequestTimeoutError,
    ResponderError,
)

TIMEOUT = timedelta(seconds=30)
REPLY_QUEUE_EXPIRY = timedelta(minutes=10)
"""Time after which RabbitMQ removes a reply queue without a consumer."""

REPLY_PREFETCH = 100
MAX_REQUESTS = 10_000
MAX_CACHED = 1_000
"""Missing reply queues, and classes of replies, that are remembered."""

REPLY_PREFIX = "acemq.reply."
_MAX_CHECK_SECONDS = 5.0
"""Longest time for which a request waits to learn whether the node of its reply queue is down."""


class RequestOptions(TypedDict, total=False):
    """Options of a request. They are those of a publish, except for the ones that acemq sets itself."""

    headers: Mapping[str, HeaderValue]
    """Headers of your application. Names that begin with `x-acemq-` are refused."""
    message_id: str
    """Id of the request, and its correlation id. Default: a new UUID."""
    type: str
    """Type of the request. Default: the routing key."""
    version: int
    """Version of the payload's structure. Default: 1."""
    causation_id: str
    """Id of the message that caused this one. Default: that of the message being handled."""
    claim: str
    """Free text of your application. acemq does not read it."""
    codec: AnyCodec
    """Writes the request and reads the reply. Default: the codec of the connection."""
    content_type: str
    """Selects one of several codecs. For `bytes` it is only a label."""
    persistent: bool
    """The request survives a restart of the broker. Default: true."""
    priority: int
    """Priority from 0 to 255, below the number of levels of the queue. With priority lanes: 0 low, 1 normal, 2 high."""
    expires_in: Duration
    """Time after which the request is no longer handled."""
    ordering_key: str
    """Key of the order, for queues that are declared with `ordered`."""


_OPTIONS = frozenset(RequestOptions.__annotations__)


class RequestCounters(msgspec.Struct):
    """Numbers of the requests of one connection since it was opened. `waiting` is the current number."""

    waiting: int = 0
    """Requests without a reply so far."""
    answered: int = 0
    timed_out: int = 0
    failed: int = 0
    """The request could not be published, the responder failed, or its reply could not be read."""
    unmatched: int = 0
    """Replies without a waiting request, such as those that came too late."""


class Requester:
    """Sends the requests of one connection, and gives each its reply from a reply queue of the connection."""

    def __init__(self, runtime: Runtime) -> None:
        self.counters = RequestCounters()
        self._runtime = runtime
        self._waiting: dict[str, asyncio.Future[Message[bytes]]] = {}
        self._readers: dict[Any, Reader[Any]] = {}
        self._opening: asyncio.Task[None] | None = None
        self._queue: Queue | None = None
        """Reply queue for all requests, made at the first one."""
        self._consumer: Consumer | None = None

    async def ask[R](
        self,
        exchange: str,
        routing_key: str,
        payload: object,
        reply: Payload[R],
        timeout: Duration,
        options: RequestOptions,
    ) -> R:
        timeout = check_duration("timeout", timeout)
        self._check(exchange, routing_key, options)
        await self._runtime.hold_service()
        began = time.perf_counter()
        reader = self._reader_of(reply, options)
        identity = options.get("message_id") or new_id()
        if identity in self._waiting:
            raise ConfigurationError(
                f"a request with message_id={identity!r} waits for its reply; give each request its own id"
            )
        kind = options.get("type", routing_key)
        telemetry = self._runtime.telemetry
        span = telemetry.request_span(exchange, routing_key, identity, kind) if telemetry.tracing else None
        outcome = "failed"
        failure: Exception | None = None
        try:
            with within_span(span):
                answer = await self._request(exchange, routing_key, payload, identity, timeout, options)
                result = await _read(answer, reader)
            outcome = "answered"
            self.counters.answered += 1
            return result
        except RequestTimeoutError as late:
            outcome = "timed_out"
            failure = late
            self.counters.timed_out += 1
            raise
        except Exception as error:
            failure = error
            self.counters.failed += 1
            raise
        finally:
            telemetry.requested(routing_key, kind, outcome, time.perf_counter() - began)
            if span is not None:
                end_span(span, outcome, None if failure is None else self._runtime.report.shown(failure))

    def _reader_of[R](self, reply: Payload[R], options: RequestOptions) -> Reader[R]:
        """Return the reader of a reply class. It takes longer to make than a request, so it is kept with its codec."""
        if "codec" in options:
            return Reader(Codecs.of(options["codec"]), reply)
        reader = self._readers.get(reply)
        if reader is None:
            reader = Reader(self._runtime.codecs, reply)
            if len(self._readers) >= MAX_CACHED:
                self._readers.clear()
            self._readers[reply] = reader
        return reader

    def _check(self, exchange: str, routing_key: str, options: RequestOptions) -> None:
        """Refuse bad arguments before any I/O, such as the declaration of the reply queue."""
        check_option_names("request", options, _OPTIONS)
        check_key("routing key", routing_key)
        self._runtime.producer.check_options(exchange, routing_key, cast("PublishOptions", options))
        if h.REPLY_TO in options.get("headers", {}):
            raise ConfigurationError(f"header {h.REPLY_TO!r} is the address for the reply, which request() sets itself")
        if not self._runtime.topology.may_create:
            raise ConfigurationError(
                "request() creates a reply queue, and this connection creates nothing; connect with "
                "topology=TopologyMode.CREATE"
            )
        if len(self._waiting) >= MAX_REQUESTS:
            raise PublishRefusedError(
                f"{MAX_REQUESTS} requests wait for a reply, so this one was not sent. Send fewer at once, or use a "
                "shorter timeout",
                exchange=exchange,
                routing_key=routing_key,
            )

    async def _request(
        self,
        exchange: str,
        routing_key: str,
        payload: object,
        identity: str,
        timeout: timedelta,
        options: RequestOptions,
    ) -> Message[bytes]:
        runtime = self._runtime
        # The waiter exists before the publish, as a reply may arrive before the confirm.
        waiter: asyncio.Future[Message[bytes]] = ClockWait()
        self._waiting[identity] = waiter
        self.counters.waiting = len(self._waiting)
        late = RequestTimeoutError(
            f"no reply to request {identity} within {timeout.total_seconds():g} s; the work may or may not be done",
            message_id=identity,
            after=timeout,
        )
        timer = runtime.clock.call_later(
            timeout.total_seconds(), lambda: None if waiter.done() else waiter.set_exception(late)
        )
        try:
            try:
                async with asyncio.timeout(timeout.total_seconds()):
                    address = await self._reply_address(timeout)
            except TimeoutError:
                raise late from None
            given = self._request_options(address, identity, timeout, options)
            try:
                await runtime.producer.publish(exchange, routing_key, payload, given)
            except AcemqError:
                if not _has_reply(waiter):  # the request may have arrived anyway, and have its reply
                    raise
            return await waiter
        finally:
            timer.cancel()
            self._waiting.pop(identity, None)
            self.counters.waiting = len(self._waiting)
            if waiter.done() and not waiter.cancelled():
                waiter.exception()  # Python logs errors that no caller has read
            waiter.cancel()

    def _request_options(
        self, address: str, identity: str, timeout: timedelta, options: RequestOptions
    ) -> PublishOptions:
        producer = self._runtime.producer
        handled = current_message()
        given = cast("PublishOptions", {**options})
        given["headers"] = {**options.get("headers", {}), h.REPLY_TO: address}
        given["reply_to"] = address
        # One id for both, as some libraries return the message id with the reply, and others the correlation id.
        given["message_id"] = given["correlation_id"] = identity
        if handled is not None and producer.encoder.correlate:
            given.setdefault("causation_id", handled.id)
        given["timeout"] = min(timeout, producer.timeout)
        return given

    # The reply queue

    async def _reply_address(self, timeout: timedelta) -> str:
        """Return the name of the reply queue, once it is declared and consumed."""
        if self._consumer is not None and self._consumer.state is ConsumerState.RECOVERING:
            await self._replace_if_unavailable(self._consumer, timeout)
        queue = self._queue
        consumer = self._consumer
        if queue is None:
            queue = self._queue = reply_queue(f"{REPLY_PREFIX}{new_id()}")
            self._runtime.on_close(self._end)
        if consumer is None:
            if self._opening is None:
                # The work has a task of its own, which goes on if the request that started it times out.
                # The consumer serves all requests, so it gets nothing of the context of this handler or service.
                self._opening = asyncio.create_task(self._open(queue), name=f"opens {queue.name}", context=Context())
                self._opening.add_done_callback(self._opened)
            await shielded(self._opening)
        elif consumer.state is ConsumerState.RECOVERING and self._runtime.transport.state.phase is Phase.CONNECTED:
            await self._declare(queue)  # it was deleted; its consumer resumes when it is back
        return queue.name

    async def _replace_if_unavailable(self, consumer: Consumer, timeout: timedelta) -> None:
        """Choose a new reply queue if the node of this one is down. RabbitMQ removes the old one by itself."""
        with suppress(TimeoutError):  # without a connection, the publish tells what is wrong
            async with asyncio.timeout(min(timeout.total_seconds() / 2, _MAX_CHECK_SECONDS)):
                if await self._runtime.topology.is_unavailable(consumer.queue) and self._consumer is consumer:
                    self._queue = reply_queue(f"{REPLY_PREFIX}{new_id()}")
                    self._consumer = None
                    closing = _close_after(consumer, list(self._waiting.values()))
                    self._runtime.run_background(closing, f"leaves {consumer.queue}")

    async def _open(self, queue: Queue) -> None:
        await self._declare(queue)
        self._consumer = await self._runtime.consume_internal(queue.name, self._receive, prefetch=REPLY_PREFETCH)

    def _opened(self, opening: asyncio.Task[None]) -> None:
        self._opening = None
        mark_as_read(opening)

    async def _declare(self, queue: Queue) -> None:
        # Without `topology.ensure`, which is for queues that an operator could create beforehand.
        with translate_errors():
            await self._runtime.transport.apply(Topology(queues=(queue,)), ApplyMode.CREATE)

    async def _receive(self, message: Message[bytes]) -> None:
        waiter = self._waiting.pop(_request_id(message), None)
        if waiter is None or waiter.done():
            self.counters.unmatched += 1
        else:
            waiter.set_result(message)

    async def _end(self) -> None:
        for waiter in self._waiting.values():
            if not waiter.done():
                waiter.set_exception(ClosedError("the connection was closed before the reply arrived"))
        if self._opening is not None:
            await asyncio.wait({self._opening})
        # Do not wait for a connection: RabbitMQ removes the queue by itself after ten minutes.
        if self._queue is not None and self._runtime.transport.state.phase is Phase.CONNECTED:
            with suppress(AcemqError):
                await self._runtime.transport.delete(self._queue.name)


async def _close_after(consumer: Consumer, waiters: Sequence[asyncio.Future[Message[bytes]]]) -> None:
    """Close the consumer of a former reply queue once no request waits for it. Its node may be back in time."""
    if waiters:
        await asyncio.wait(waiters)
    await consumer.close()


def reply_queue(name: str) -> Queue:
    """Return a durable reply queue. Replies wait in it while the connection is down."""
    return Queue(
        name, type="classic", native={"rabbitmq": {"x-expires": REPLY_QUEUE_EXPIRY // timedelta(milliseconds=1)}}
    )


def _request_id(answer: Message[bytes]) -> str:
    """Return the id of the request. Clients without acemq may send it only as an AMQP property."""
    amqp = answer.delivery.amqp
    if h.CORRELATION not in answer.wire_headers and amqp is not None and amqp.correlation_id:
        return amqp.correlation_id
    return answer.correlation_id


def _has_reply(waiter: asyncio.Future[Message[bytes]]) -> bool:
    return waiter.done() and not waiter.cancelled() and waiter.exception() is None


async def _read[R](answer: Message[bytes], reader: Reader[R]) -> R:
    failure = answer.headers.get(h.REPLY_ERROR)
    if failure is not None:
        raise ResponderError(h.text(failure) or "no reason given", is_in_doubt=h.REPLY_IN_DOUBT in answer.headers)
    return await reader.read_async(answer.body, answer.content_type, answer.type)
