"""An `AmqpProtocol` on a fake socket, channel handlers that record, and a sample of a broker's stream."""

import asyncio
import random
from typing import Any, NamedTuple

import pamqp.frame
from pamqp import commands
from pamqp.body import ContentBody
from pamqp.header import ContentHeader
from pamqp.heartbeat import Heartbeat

from acemq.transports.rabbitmq import frames
from acemq.transports.rabbitmq.protocol import AmqpProtocol, CloseReason

HANDLED, GETS, UNHANDLED = 1, 2, 3
"""Channels: one that is handled, one whose handler refuses `basic.get`, and one of aiormq."""


class FakeSocket(asyncio.Transport):
    def __init__(self, protocol: AmqpProtocol) -> None:
        super().__init__()
        self.written: list[bytes] = []
        self.is_aborted = False
        self._protocol = protocol
        protocol.connection_made(self)

    def write(self, data: bytes | bytearray | memoryview) -> None:
        self.written.append(bytes(data))

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None: ...

    def pause_reading(self) -> None: ...

    def is_closing(self) -> bool:
        return self.is_aborted

    def abort(self) -> None:
        self.is_aborted = True
        asyncio.get_running_loop().call_soon(self._protocol.connection_lost, None)

    def close(self) -> None:
        self.abort()


class Recorder:
    """Handles deliveries, returns and confirms, and records all calls."""

    def __init__(self) -> None:
        self.seen: list[Any] = []
        self.ends: list[CloseReason] = []

    def on_method(self, method: int, arguments: bytes) -> bool:
        self.seen.append((method, arguments))
        return method in (frames.BASIC_DELIVER, frames.BASIC_RETURN, frames.BASIC_ACK, frames.BASIC_NACK)

    def on_content(self, properties: bytes, body: bytes) -> None:
        self.seen.append((properties, body))

    def on_closed(self, end: CloseReason) -> None:
        self.ends.append(end)


class Rig:
    def __init__(self) -> None:
        self.control: list[tuple[int, bytes]] = []
        self.protocol = AmqpProtocol(15, lambda method, arguments: self.control.append((method, arguments)))
        self.socket = FakeSocket(self.protocol)
        self.ours, self.gets = Recorder(), Recorder()
        self.protocol.attach(HANDLED, self.ours)
        self.protocol.attach(GETS, self.gets)

    def passed_on(self) -> bytes:
        self.protocol.reader.feed_eof()
        return bytes(getattr(self.protocol.reader, "_buffer"))  # noqa: B009  # a test may look


def marshal(frame: Any, channel: int) -> bytes:
    return pamqp.frame.marshal(frame, channel)


def content(channel: int, method: Any, body: bytes, split: int = 50, headers: Any = None) -> list[bytes]:
    properties = commands.Basic.Properties(message_id="m", delivery_mode=2, headers=headers)
    header = ContentHeader(body_size=len(body), properties=properties)
    bodies = [marshal(ContentBody(body[at : at + split]), channel) for at in range(0, len(body), split)]
    return [marshal(method, channel), marshal(header, channel), *bodies]


def sample_stream() -> tuple[bytes, bytes]:
    """A stream as a broker may send it, with channels interleaved between frames. Also returns the part that aiormq
    gets."""
    deliver = commands.Basic.Deliver(consumer_tag="c", delivery_tag=1, redelivered=False, exchange="e", routing_key="k")
    got = commands.Basic.GetOk(delivery_tag=1, redelivered=True, exchange="e", routing_key="k", message_count=3)
    ours = [
        *content(HANDLED, deliver, b"first"),
        *content(HANDLED, deliver, b""),
        *content(HANDLED, commands.Basic.Return(312, "NO_ROUTE", "e", "k"), b"returned"),
        marshal(commands.Basic.Ack(7, True), HANDLED),
        marshal(commands.Basic.Nack(8, False), HANDLED),
        *content(HANDLED, deliver, bytes(range(256)) * 2),
    ]
    theirs = [
        *content(GETS, got, b"got " * 30),
        marshal(commands.Queue.DeclareOk("q", 1, 2), UNHANDLED),
        *content(UNHANDLED, deliver, b"a delivery of aiormq's own"),
        marshal(Heartbeat(), 0),
        marshal(commands.Connection.Unblocked(), 0),
    ]
    order = random.Random(1)
    # On one channel nothing ever comes between a method and its content, so this one stands in front.
    stream = passed = marshal(commands.Basic.ConsumeOk("c"), HANDLED)
    first, second = list(ours), list(theirs)
    while first or second:
        source = first if first and (not second or order.random() < 0.6) else second
        frame = source.pop(0)
        stream += frame
        if source is second:
            passed += frame
    return stream, passed


class Received(NamedTuple):
    ours: list[Any]
    gets: list[Any]
    passed: bytes
    control: list[Any]
    end: CloseReason | None


def receive_chunks(*chunks: bytes) -> Received:
    """Receive bytes in these pieces."""
    rig = Rig()
    for chunk in chunks:
        rig.protocol.data_received(chunk)
    return Received(rig.ours.seen, rig.gets.seen, rig.passed_on(), rig.control, rig.protocol.close_reason)
