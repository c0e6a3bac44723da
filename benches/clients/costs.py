"""acemq with some guarantees off. Without envelope it uses only the transport, without confirms only the protocol."""

import asyncio
from collections.abc import Sequence
from datetime import timedelta

import msgspec

import acemq
from acemq import Message
from acemq.core.clock import SYSTEM
from acemq.core.envelope import new_id
from acemq.core.transport import Delivery, LostBy, Outgoing, Published, Settlement, SubscriptionState, Transport, Verb
from acemq.core.transport_registry import transport_for
from acemq.transports.rabbitmq.address import parse
from acemq.transports.rabbitmq.authentication import Authenticator
from acemq.transports.rabbitmq.connection import connect
from acemq.transports.rabbitmq.frames import PublishFrames
from acemq.transports.rabbitmq.protocol import CloseReason
from benches.clients.watching import watch
from benches.order import Order, new_order, orders
from benches.running import Figures, Meter, Task, pump, serve

CONFIRMS, MANDATORY, ENVELOPE = "confirms", "mandatory", "envelope"
WITHIN = timedelta(seconds=30)


async def publish(task: Task) -> Figures:
    if CONFIRMS not in task.promises:
        return await _unconfirmed(task)
    watch(task.promises)
    order, encoder = new_order(), msgspec.json.Encoder()
    if ENVELOPE in task.promises:
        async with acemq.connect(task.url) as mq:
            return await pump(lambda: mq.send(task.queue, order.stamped()), task)

    async def send() -> None:
        message = _outgoing(task, encoder.encode(order.stamped()))
        (result,) = await transport.publish((message,), within=WITHIN)
        assert result.outcome is Published.ROUTED, result.error

    transport = await _opened(task)
    try:
        return await pump(send, task)
    finally:
        await transport.close(grace=timedelta(seconds=1))


def _outgoing(task: Task, body: bytes) -> Outgoing:
    return Outgoing(
        exchange="",
        routing_key=task.queue,
        body=body,
        headers={},
        message_id=new_id(),
        content_type="application/json",
        mandatory=MANDATORY in task.promises,
    )


async def _unconfirmed(task: Task) -> Figures:
    """Publish on a channel without confirms. The clock stops when the broker has read the last message."""
    order, encoder, meter = new_order(), msgspec.json.Encoder(), Meter(task.count, task.limit)
    address = parse(task.url)
    authenticator = Authenticator(address, None, None, SYSTEM)
    connection = await connect(address, address.hosts[0], "bench", authenticator, lambda _: None)
    channel = await connection.open_channel(_IgnoringHandler())
    frames = PublishFrames(channel.number, connection.frame_max)
    meter.start()
    while meter.messages < task.count and not meter.late:
        for _ in range(task.window):
            connection.protocol.buffered(
                frames.append_to(connection.protocol.write_buffer, _outgoing(task, encoder.encode(order.stamped())))
            )
        meter.messages += task.window
        await asyncio.sleep(0)
        while connection.protocol.is_congested:
            await connection.protocol.writable.wait()
    connection.protocol.flush()
    await channel.queue_declare(task.queue, passive=True)
    meter.stop()
    await connection.close(1)
    authenticator.close()
    return meter.figures()


class _IgnoringHandler:
    """Handler of a channel that ignores whatever arrives."""

    def on_method(self, method: int, arguments: bytes) -> bool:
        return False

    def on_content(self, properties: bytes, body: bytes) -> None: ...

    def on_closed(self, end: CloseReason) -> None: ...


async def fill(task: Task) -> Figures:
    watch(task.promises)
    async with acemq.connect(task.url) as mq:
        receipts = await mq.send_many(task.queue, orders(task.count))
    return {"messages": len(receipts)}


async def consume(task: Task) -> Figures:
    meter = Meter(task.count, task.limit)
    if ENVELOPE not in task.promises:
        return await _deliveries(task, meter)
    watch(task.promises)

    async def handle(message: Message[Order]) -> None:
        assert message.id
        meter.hit(message.payload.t)

    async with acemq.connect(task.url) as mq:
        async with mq.consume(task.queue, Order, handle, prefetch=task.prefetch):
            await meter.over.wait()
    return meter.figures()


async def _deliveries(task: Task, meter: Meter) -> Figures:
    """Decode and acknowledge the deliveries of the transport."""
    transport = await _opened(task)
    sink = _Sink(transport, meter)
    subscription = await transport.subscribe(task.queue, sink, prefetch=task.prefetch)
    try:
        await sink.work()
    finally:
        await subscription.close()
        await transport.close(grace=timedelta(seconds=1))
    return meter.figures()


class _Sink:
    def __init__(self, transport: Transport, meter: Meter) -> None:
        self._transport, self._meter = transport, meter
        self._arrived: asyncio.Queue[Delivery] = asyncio.Queue()
        self._decoder = msgspec.json.Decoder(Order)

    def deliver(self, batch: Sequence[Delivery], /) -> None:
        for delivery in batch:
            self._arrived.put_nowait(delivery)

    async def work(self) -> None:
        while not self._meter.over.is_set():
            delivery = await self._arrived.get()
            self._meter.hit(self._decoder.decode(delivery.body).t)
            await self._transport.settle((Settlement(delivery, Verb.ACCEPT),))

    def lost(self, batch: Sequence[Delivery], by: LostBy, /) -> None: ...

    def changed(self, state: SubscriptionState, /) -> None: ...


async def _opened(task: Task) -> Transport:
    transport = transport_for(task.url)
    await transport.open(within=WITHIN)
    return transport


if __name__ == "__main__":
    serve({"publish": publish, "fill": fill, "consume": consume})
