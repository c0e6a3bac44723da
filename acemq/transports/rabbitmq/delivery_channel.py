"""Channels on which deliveries arrive: for `basic.consume` and for `basic.get`."""

import asyncio
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime
from struct import error as StructError
from typing import Protocol

from aiormq.abc import DeliveredMessage

from acemq.core.headers import ACQUIRED_COUNT, DELIVERY_COUNT, STREAM_OFFSET, Headers, HeaderValue
from acemq.core.transport import Delivery

from . import frames, methods
from .connection import ANSWER_TIMEOUT_SECONDS, AmqpConnection, close_channel
from .frames import MalformedFrameError
from .protocol import CloseReason
from .unacked import DeliveryHandle, UnackedDeliveries

_MAX_SETTLEMENTS_IN_FLIGHT = 32
"""Settlements that RabbitMQ sends ahead from a channel to a quorum queue, `quorum_commands_soft_limit`."""


class DeliveryChannel(ABC):
    """Turns Basic.Deliver and Basic.GetOk of one queue into deliveries. A subclass handles them."""

    delays_acks = False
    """Whether acknowledgements may wait, as `UnackedDeliveries` describes."""

    def __init__(self, connection: AmqpConnection, queue: str, *, counts_deliveries: bool | None) -> None:
        """`counts_deliveries`: whether the queue does, or `None` if that is not known."""
        self.connection = connection
        self.queue = queue
        self.close_reason: CloseReason | None = None
        self._counts_deliveries = counts_deliveries
        self._tag = 0
        self._redelivered = False
        self._route = ("", "")
        self.is_open = False

    async def open(self) -> None:
        self.channel = await self.connection.open_channel(self)
        self.unacked = UnackedDeliveries(self.connection.protocol, self.channel.number, delays_acks=self.delays_acks)
        self.is_open = True

    def on_method(self, method: int, arguments: bytes) -> bool:
        if method == frames.BASIC_DELIVER:
            # The consumer tag is skipped, because a channel has one consumer only.
            at = 1 + arguments[0]
            self._route = frames.read_route(arguments[at + 9 :])
        elif method == frames.BASIC_GET_OK:
            at = 0
            self._route = frames.read_route(arguments[9:-4])  # the rest is the number of messages left
        else:
            return self.on_other_method(method)
        self._tag = frames.u64_at(arguments, at)[0]
        self._redelivered = arguments[at + 8] == 1
        return True

    def on_other_method(self, method: int) -> bool:
        """Handle a method that brings no delivery. False: aiormq gets it."""
        return False

    def on_content(self, properties: bytes, body: bytes) -> None:
        fault = None
        try:
            read = frames.read_properties(properties)
        except IndexError, StructError:
            read = frames.NO_PROPERTIES
            fault = "its properties cannot be read"
        exchange, routing_key = self._route
        delivery = Delivery(
            queue=self.queue,
            body=body,
            headers=read.headers,
            message_id=read.message_id,
            content_type=read.content_type,
            exchange=exchange,
            routing_key=routing_key,
            reply_to=read.reply_to,
            redelivered=self._redelivered,
            deliveries=self._deliveries(read.headers),
            priority=read.priority,
            expires_in=None if read.expiration is None else frames.parse_expiration(read.expiration),
            arrived_at=None if read.expiration is None else datetime.now(UTC),
            amqp=read.amqp,
            fault=fault,
            receipt=DeliveryHandle(self.unacked, self._tag),
        )
        self.unacked.add(self._tag, delivery)
        self.on_delivery(self._tag, delivery)

    @property
    def may_lose_settlements(self) -> bool:
        """Whether the broker may lose settlements if the channel is closed now."""
        return (
            self.is_open
            and self.close_reason is None
            and self._counts_deliveries is not False
            and self.unacked.settled_count > _MAX_SETTLEMENTS_IN_FLIGHT
        )

    @property
    def keeps_order(self) -> bool:
        """Whether no other channel may take a message while this one has some."""
        return False

    @property
    def has_full_prefetch(self) -> bool:
        """Whether the broker has sent a delivery in place of each settled one."""
        return False

    @abstractmethod
    def on_delivery(self, tag: int, delivery: Delivery) -> None: ...

    def on_closed(self, reason: CloseReason) -> None:
        self.close_reason = reason

    def _deliveries(self, headers: Headers) -> int | None:
        if self._counts_deliveries is False:
            return None
        if self._tag > 1 and not self._redelivered:  # only redeliveries have a count
            return 1 if self._counts_deliveries else None
        count = headers.get(ACQUIRED_COUNT, headers.get(DELIVERY_COUNT))
        # On a first delivery, any other count comes from another queue that the message was in.
        if isinstance(count, int) and (self._redelivered or count == 0):
            self._counts_deliveries = True
            return count + 1
        if self._counts_deliveries:
            return 1
        if self._tag == 1 and STREAM_OFFSET in headers:
            self._counts_deliveries = False  # the queue is a stream
        return None


class ChannelSubscription(Protocol):
    """A subscription, as its channel sees it."""

    queue: str
    name: str
    prefetch: int

    @property
    def is_exclusive(self) -> bool: ...
    @property
    def requeues_arrivals(self) -> bool: ...
    def consume_arguments(self) -> Mapping[str, HeaderValue]: ...
    def seek(self, offset: int, /) -> None: ...
    def free_prefetch(self, channel: ConsumerChannel, /) -> int: ...
    def deliver(self, batch: Sequence[Delivery], /) -> None: ...
    def return_unseen(self, delivery: Delivery, ended: Callable[[bool], None], /) -> None: ...
    def on_room(self) -> None: ...
    def on_requeue(self, channel: ConsumerChannel, /) -> None: ...
    def on_cancelled(self, channel: ConsumerChannel, /) -> None: ...
    def on_channel_closed(self, channel: ConsumerChannel, reason: CloseReason, /) -> None: ...


class ConsumerChannel(DeliveryChannel):
    """Channel of a subscription. It consumes from the queue."""

    def __init__(
        self, connection: AmqpConnection, subscription: ChannelSubscription, *, counts_deliveries: bool | None
    ) -> None:
        super().__init__(connection, subscription.queue, counts_deliveries=counts_deliveries)
        # Where the order matters, a crash must not bring back a message whose successor has started.
        self.delays_acks = not subscription.is_exclusive
        self.is_registered = False
        self.was_cancelled = False
        """The broker has cancelled the consumer, because the queue was deleted or its leader has moved."""
        self.prefetch = subscription.prefetch
        """The prefetch of the channel's last consumer, which `take_at_once` raises above that of the subscription."""
        self._subscription = subscription
        self._consumer_tag = subscription.name
        self._registrations = 0
        self._buffered: list[Delivery] = []
        """Deliveries that have arrived and that the engine has not got yet."""
        self._returning: list[Delivery] = []
        """Deliveries that the engine has not got, and that are being replaced by copies."""

    async def ensure_open(self) -> None:
        """Open the channel if it is not open."""
        if not self.is_open:
            async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS):
                await self.open()
                self.unacked.on_requeue = lambda: self._subscription.on_requeue(self)
                await self.connection.call(self.channel.basic_qos(prefetch_count=self.prefetch))

    async def register(self, *, at_once: int = 0) -> None:
        """Open the channel if it is not open, and begin to consume. `at_once`: replaces the prefetch this time."""
        wanted = self._subscription
        await self.ensure_open()
        self._registrations += 1
        if self._registrations > 1:
            # A quorum queue remembers a cancelled consumer by its tag until all that it had is settled. Under the same
            # tag, 3.10.8 fails at the next delivery, and closes the whole connection.
            self._consumer_tag = consumer_tag(f"{wanted.name}#{self._registrations}")
        async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS):
            if self.prefetch != (prefetch := at_once or wanted.prefetch):
                await self.connection.call(self.channel.basic_qos(prefetch_count=prefetch))
                self.prefetch = prefetch
            self.channel.consumers[self._consumer_tag] = _never_called
            arguments = wanted.consume_arguments()
            await self.connection.call(methods.consume(self.channel, self.queue, self._consumer_tag, arguments))
        self.is_registered = True

    @property
    def has_consumed(self) -> bool:
        return self._registrations > 0

    @property
    def took_at_once(self) -> bool:
        return self.prefetch > self._subscription.prefetch

    @property
    def is_usable(self) -> bool:
        return self.close_reason is None and not self.was_cancelled

    @property
    def may_lose_settlements(self) -> bool:
        # The queue delivers more only for settlements that it has got. Its answers can lag by another prefetch.
        is_below_limit = self.keeps_order and 2 * self.prefetch <= _MAX_SETTLEMENTS_IN_FLIGHT
        return not is_below_limit and super().may_lose_settlements

    @property
    def keeps_order(self) -> bool:
        return self._subscription.is_exclusive

    @property
    def has_full_prefetch(self) -> bool:
        return self._tag - self.unacked.settled_count >= self.prefetch

    @property
    def delivered_count(self) -> int:
        if self.is_open:
            return len(self.unacked.deliveries) - len(self._buffered) - len(self._returning)
        return 0

    @property
    def is_returning(self) -> bool:
        return bool(self._returning)

    @property
    def has_enough(self) -> bool:
        """Whether it must not consume again yet. The broker would send a whole prefetch more."""
        enough = 1 if self.took_at_once else self.prefetch
        return self.is_open and (bool(self._buffered) or len(self.unacked.deliveries) >= enough)

    def cancel(self) -> None:
        """Stop consuming, without waiting for an answer."""
        if self.is_registered and self.is_usable:
            self.connection.protocol.write(frames.cancel(self.channel.number, self._consumer_tag))
            self.channel.consumers.pop(self._consumer_tag, None)
        self.is_registered = False

    def requeue_buffered(self) -> None:
        """Requeue deliveries that the engine has not got, for other consumers."""
        waiting, self._buffered = self._buffered, []
        if self.is_usable:
            for delivery in waiting:
                self._give_back(delivery)

    def _give_back(self, delivery: Delivery) -> None:
        def ended(is_settled: bool) -> None:
            if delivery in self._returning:  # otherwise the channel is lost
                self._returning.remove(delivery)
                if not is_settled:
                    self._buffered.append(delivery)
                    self._schedule_delivery()

        self._returning.append(delivery)
        self._subscription.return_unseen(delivery, ended)

    def on_other_method(self, method: int) -> bool:
        if method == frames.BASIC_CANCEL:
            self.was_cancelled = True
            self._subscription.on_cancelled(self)
        return False

    def on_delivery(self, tag: int, delivery: Delivery) -> None:
        if self._subscription.requeues_arrivals:
            self._give_back(delivery)  # was on its way when the consumer was cancelled
            return
        if not self._buffered:
            self.connection.protocol.call_after_parsing(self.deliver_buffered)
        self._buffered.append(delivery)

    def deliver_buffered(self) -> None:
        """Deliver what has arrived, in one call. Deliveries wait while the subscription is not open, and above its
        prefetch.

        The broker keeps to the prefetch by itself, but after a pause it does not count what was delivered before.
        """
        room = self._subscription.free_prefetch(self)
        if room > 0 and self._buffered:
            batch = self._buffered[:room]
            self._buffered = self._buffered[room:]
            self._subscription.deliver(batch)
        waits_for_room = not self.is_registered and self.has_enough
        self.unacked.on_settled = self._schedule_delivery if self._buffered or waits_for_room else None
        if not self.is_registered and not waits_for_room:
            self._subscription.on_room()

    def _schedule_delivery(self) -> None:
        # This waits for the next turn of the event loop, because settlements may be written from within `deliver`.
        asyncio.get_running_loop().call_soon(self.deliver_buffered)

    def flush(self) -> None:
        """Send pending settlements now, if the channel is still open."""
        if self.is_open and self.close_reason is None:
            self.unacked.flush()

    def take_unsettled(self) -> Sequence[Delivery]:
        """Return what the engine has not settled. Settling it has no effect from now on."""
        unseen = {id(delivery) for delivery in (*self._buffered, *self._returning)}
        self._buffered = []
        self._returning = []
        if self.is_open:
            return [delivery for delivery in self.unacked.take_all() if id(delivery) not in unseen]
        return ()

    def on_closed(self, reason: CloseReason) -> None:
        super().on_closed(reason)
        self.is_registered = False
        self._subscription.on_channel_closed(self, reason)

    async def close(self) -> None:
        """Close the channel, after sending what was settled. The broker then requeues the rest in its place."""
        if self.is_open and self.close_reason is None:
            self.flush()
            # This comes before the close is sent: an ack after it would cost the whole connection.
            self.take_unsettled()
            await close_channel(self.channel)


def consumer_tag(name: str) -> str:
    """Shorten a name to the length of a consumer tag. Its end stays, because that distinguishes consumers."""
    return name.encode()[-frames.MAX_SHORT_STRING_BYTES :].decode(errors="ignore")


async def _never_called(message: DeliveredMessage) -> None:
    """aiormq needs a callback. No delivery reaches it, since the handler of the channel gets them all."""


class HoldingChannel(DeliveryChannel):
    """Takes the first messages of a queue. They return in their order when it is closed."""

    async def hold(self, count: int) -> None:
        await self.open()
        await self.connection.call(self.channel.basic_qos(prefetch_count=count))
        self.channel.consumers["holder"] = _never_called
        await self.connection.call(methods.consume(self.channel, self.queue, "holder", {}))

    def on_delivery(self, tag: int, delivery: Delivery) -> None:
        """The delivery stays unacknowledged."""

    async def close(self) -> None:
        if self.is_open and self.close_reason is None:
            await close_channel(self.channel)


class GetRequest:
    """Several `basic.get` calls. The broker answers them in order."""

    def __init__(self, count: int) -> None:
        self.unanswered = count
        self.got: list[Delivery] = []
        self.remaining = 0
        """Messages left in the queue after the last answer."""
        self.answered: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self.give_back: Callable[[Delivery], None] | None = None
        """Set when the caller has stopped waiting. It gets the deliveries from then on."""

    def abandon(self, give_back: Callable[[Delivery], None]) -> None:
        """Give back what this request got and will still get."""
        self.give_back = give_back
        for delivery in self.got:
            give_back(delivery)


class GetChannel(DeliveryChannel):
    def __init__(self, connection: AmqpConnection, queue: str, *, counts_deliveries: bool | None = None) -> None:
        super().__init__(connection, queue, counts_deliveries=counts_deliveries)
        self._requests: deque[GetRequest] = deque()
        self._left = 0

    @property
    def is_idle(self) -> bool:
        return self.close_reason is not None or not (self._requests or self.unacked.deliveries)

    def get(self, count: int) -> GetRequest:
        request = GetRequest(count)
        if self.close_reason is not None:
            request.answered.set_result(None)
            return request
        self._requests.append(request)
        frame = frames.get(self.channel.number, self.queue)
        # Earlier settlements leave first: a requeued message may be the one to get.
        self.connection.protocol.flush()
        for _ in range(count):
            self.connection.protocol.write(frame)
        return request

    async def wait_for_answers(self) -> None:
        """Return when the broker has answered all requests, also those that were abandoned."""
        while self._requests:
            await asyncio.wait({self._requests[-1].answered})

    def on_method(self, method: int, arguments: bytes) -> bool:
        if method == frames.BASIC_GET_EMPTY:
            self._answered()
            return True
        if method == frames.BASIC_GET_OK:
            (self._left,) = frames.u32_at(arguments, len(arguments) - 4)
        return super().on_method(method, arguments)

    def on_delivery(self, tag: int, delivery: Delivery) -> None:
        request = self._first_request
        if request.give_back is not None:
            request.give_back(delivery)
        else:
            request.got.append(delivery)
            request.remaining = self._left
        self._answered()

    @property
    def _first_request(self) -> GetRequest:
        if not self._requests:
            raise MalformedFrameError("the broker answered a basic.get that was not sent")
        return self._requests[0]

    def _answered(self) -> None:
        request = self._first_request
        request.unanswered -= 1
        if not request.unanswered:
            self._requests.popleft()
            if not request.answered.done():
                request.answered.set_result(None)

    async def close(self) -> None:
        """Close the channel. The broker then requeues in its place what is not settled."""
        if self.is_open and self.close_reason is None:
            self.unacked.flush()
            self.unacked.take_all()
            await close_channel(self.channel)

    def on_closed(self, reason: CloseReason) -> None:
        super().on_closed(reason)
        if self.is_open:
            self.unacked.take_all()
        for request in self._requests:
            request.got.clear()
            if not request.answered.done():
                request.answered.set_result(None)
        self._requests.clear()


class StreamChannel(ConsumerChannel):
    """Channel of a subscription to a stream. Its consumer ends only with the channel, and requeues nothing.

    RabbitMQ 3 closes the whole connection for a requeue on a stream. During a pause, the prefetch fills up instead.
    Section 15 of `fixtures/wire/CONTRACT.md` says where a subscription begins, and where it continues.
    """

    def __init__(self, connection: AmqpConnection, subscription: ChannelSubscription) -> None:
        super().__init__(connection, subscription, counts_deliveries=False)
        self._newest: Delivery | None = None
        self._has_ended = False

    async def open(self) -> None:
        await super().open()
        self.unacked.may_requeue = False

    def cancel(self) -> None: ...

    def requeue_buffered(self) -> None: ...

    def on_delivery(self, tag: int, delivery: Delivery) -> None:
        self._newest = delivery
        if not self._buffered:
            self.connection.protocol.call_after_parsing(self.deliver_buffered)
        self._buffered.append(delivery)

    def take_unsettled(self) -> Sequence[Delivery]:
        """Take the unsettled entries.

        The next channel begins at the oldest of them, or else behind the newest entry.
        """
        # Only the first call seeks: entries that arrive later lie behind those that it has taken.
        newest = None if self._has_ended else self._newest
        self._has_ended = True
        if newest is not None:
            oldest = next(iter(self.unacked.deliveries.values()), None)
            offset = (oldest or newest).headers.get(STREAM_OFFSET)
            if isinstance(offset, int):
                self._subscription.seek(offset + (oldest is None))
        return super().take_unsettled()

    async def close(self) -> None:
        """Cancel the consumer first. Otherwise RabbitMQ 3.10 goes on to list it."""
        if self.is_open:
            self.flush()
            super().cancel()
        await super().close()
