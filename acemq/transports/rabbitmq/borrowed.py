"""The transport on a connection of aiormq that belongs to the program, which opens, reopens and closes it.

It has channels of its own there. aiormq reads and writes their frames: what a `ChannelHandler` handles is taken out of
the queue from which aiormq's channel reads, and what acemq writes goes through the queue from which aiormq writes.
"""

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from struct import Struct
from struct import error as StructError
from typing import Any, Protocol, cast

import aiormq
from aiormq.abc import ChannelFrame, FrameType
from pamqp.base import Frame
from pamqp.body import ContentBody
from pamqp.commands import Basic
from pamqp.header import ContentHeader

from acemq.core.clock import Clock
from acemq.core.retry import Backoff
from acemq.core.transport import BadHeader, LostBy, TransportState
from acemq.transports.base.reconnecting import FailureLog

from . import field_table
from .address import Authenticator, BrokerAddress
from .connection import AmqpConnection, close_channel
from .frames import BODY, HEADER, METHOD, MalformedFrameError
from .port import RabbitMQTransport
from .protocol import AmqpProtocol, ChannelHandler, CloseReason
from .reconnector import Reconnector

log = logging.getLogger("acemq.rabbitmq")

_PAUSE_WRITING_BYTES = 1024 * 1024
"""Publishers pause when this amount waits for the connection."""
_RESUME_WRITING_BYTES = 256 * 1024
_pack_header = Struct(">HHQ").pack
_pack_delivery = Struct(">QB").pack

_LOOK_SECONDS = 1.0
"""Pause between two checks whether the broker blocks the connection. aiormq does not report that."""


class Owner(Protocol):
    """The program's connection."""

    address: BrokerAddress

    async def opened(self) -> aiormq.Connection:
        """Return the connection of aiormq when it is open, however long that takes."""
        ...


class BorrowedTransport(RabbitMQTransport):
    """A `Transport` with channels of its own on the program's connection, which it never closes.

    It declares only what is missing. What exists is not declared again, so its arguments are not compared.
    """

    def __init__(
        self, owner: Owner, *, name: str, clock: Clock, on_change: Callable[[TransportState], None] | None
    ) -> None:
        super().__init__(
            owner.address,
            name=name,
            authenticator=Authenticator(owner.address, None, None, clock),
            clock=clock,
            reconnect=Backoff(),
            on_change=on_change,
            connections=1,
        )
        self._owner = owner

    def _make_reconnectors(self, changed: Callable[[], None]) -> Sequence[Reconnector]:
        return [_Follower(self._owner, self._name, self._authenticator, self._clock, changed)]

    def _warn_if_insecure(self) -> None:
        """Do nothing: the program has chosen how it connects."""


class _Follower(Reconnector):
    """Waits for the program's connection instead of opening one."""

    def __init__(
        self, owner: Owner, name: str, authenticator: Authenticator, clock: Clock, changed: Callable[[], None]
    ) -> None:
        super().__init__(name, owner.address, authenticator, clock, Backoff(), changed, FailureLog(log))
        self._owner = owner

    async def _try_hosts(self, deadline: float | None = None) -> AmqpConnection:
        self.attempts += 1
        if self.last_error is None:
            self._record_error(f"{self.endpoint}: the program's connection is not open")
            self._on_change()
        while True:
            driver = await self._owner.opened()
            connection = _BorrowedConnection(driver, self.address, self.endpoint, self._blocked_changed)
            if connection.is_alive:
                return connection
            await asyncio.sleep(0.1)  # aiormq has closed it, and its owner has not noticed yet


class _BorrowedConnection(AmqpConnection):
    """The channels of acemq on a connection of aiormq."""

    compares_topology = False
    protocol: _BorrowedProtocol

    def __init__(
        self,
        driver: aiormq.Connection,
        address: BrokerAddress,
        endpoint: str,
        on_blocked: Callable[[AmqpConnection], None],
    ) -> None:
        protocol = _BorrowedProtocol(address.heartbeat)
        self._writer = _Writer(driver, protocol)
        protocol.connection_made(self._writer)
        super().__init__(driver, protocol, endpoint, address.heartbeat)
        self._channels: list[aiormq.Channel] = []
        self._driver_closing = cast("asyncio.Future[Any]", cast("Any", driver).closing)
        self._driver_closing.add_done_callback(self._driver_closed)
        if driver.is_closed:
            self._driver_closed(self._driver_closing)
        self._on_blocked = on_blocked
        self._looking = asyncio.get_running_loop().call_later(_LOOK_SECONDS, self._look)

    async def open_channel(self, handler: ChannelHandler | None = None, *, confirms: bool = False) -> aiormq.Channel:
        channel = await super().open_channel(confirms=confirms)
        self._channels = [each for each in self._channels if not each.is_closed] + [channel]
        if handler is not None:
            self.protocol.attach(channel.number, handler)
            ours = cast("Any", channel)
            ours.write_queue = self._writer
            ours.frames = _Frames(channel.number, ours.frames, self.protocol)
        return channel

    async def close(self, within: float) -> None:
        """Close our channels, within that many seconds, and leave the connection open."""
        self._heartbeat_timer.cancel()
        self._looking.cancel()
        self._driver_closing.remove_done_callback(self._driver_closed)
        self.protocol.flush()
        self.protocol.mark_closed(CloseReason(LostBy.CONNECTION, "closed by us"))
        if not self._driver.is_closed:
            await asyncio.gather(*(close_channel(each, max(within, 0.5)) for each in self._channels))
        self._writer.stop()

    def _driver_closed(self, closing: asyncio.Future[Any]) -> None:
        error = None if closing.cancelled() else closing.exception()
        self.protocol.mark_closed(CloseReason(LostBy.CONNECTION, str(error or "the program has closed it")))

    def _look(self) -> None:
        if not self.is_alive:
            return
        self.protocol.last_received_at = asyncio.get_running_loop().time()  # aiormq closes a silent connection
        if _is_ready(self._driver):
            blocked = None
        else:
            blocked = "the broker does not accept publishes on this connection"
        if blocked != self.blocked:
            self.blocked = blocked
            self._on_blocked(self)
            self.protocol.writable.notify_all()
        self._looking = asyncio.get_running_loop().call_later(_LOOK_SECONDS, self._look)

    def _check_heartbeat(self) -> None:
        """aiormq looks after the broker's heartbeats. Here only a blocked event loop is noticed."""
        self._loop_delay = self._current_loop_delay()
        if self.is_alive:
            self._heartbeat_timer = self._schedule_heartbeat_check()


def _is_ready(driver: aiormq.Connection) -> bool:
    """Whether `driver.ready()` would return at once: it waits while the connection is blocked."""
    waiting = driver.ready()
    try:
        waiting.send(None)
    except StopIteration:
        return True
    waiting.close()
    return False


class _BorrowedProtocol(AmqpProtocol):
    """Gets frames from aiormq instead of a socket."""

    def __init__(self, heartbeat: int) -> None:
        super().__init__(heartbeat, lambda method, arguments: None)
        self._is_end_due = False

    def receive(self, channel: int, frame: FrameType) -> bool:
        """Whether the frame was handled here. Otherwise aiormq handles it."""
        assembler = self._assemblers.get(channel)
        if assembler is None:
            return False
        try:
            kind, data = _encoded(frame)
            is_handled = self._dispatch(assembler, kind, data, 0, len(data))
        except (MalformedFrameError, IndexError, StructError) as error:
            self.abort(str(error))
            return True
        if self._after_parsing and not self._is_end_due:
            self._is_end_due = True
            self._loop.call_soon(self._end_parsing)
        return is_handled

    def _end_parsing(self) -> None:
        self._is_end_due = False
        while self._after_parsing:
            self._after_parsing.pop()()


def _encoded(frame: FrameType) -> tuple[int, bytes]:
    """Type and payload of a frame that aiormq has decoded."""
    if isinstance(frame, ContentBody):
        return BODY, frame.value
    if isinstance(frame, ContentHeader):
        return HEADER, _pack_header(60, 0, frame.body_size or 0) + _encoded_properties(frame.properties)
    return METHOD, frame.index.to_bytes(4, "big") + _encoded_arguments(frame)


def _encoded_arguments(frame: Frame) -> bytes:
    """Encode the arguments of a method. pamqp itself refuses names of exchanges that RabbitMQ accepts."""
    match frame:
        case Basic.Deliver():
            head = _short(frame.consumer_tag) + _pack_delivery(frame.delivery_tag or 0, frame.redelivered)
            return head + _short(frame.exchange) + _short(frame.routing_key)
        case Basic.GetOk():
            head = _pack_delivery(frame.delivery_tag or 0, frame.redelivered)
            left = (frame.message_count or 0).to_bytes(4, "big")
            return head + _short(frame.exchange) + _short(frame.routing_key) + left
        case Basic.Return():
            head = (frame.reply_code or 0).to_bytes(2, "big") + _short(frame.reply_text)
            return head + _short(frame.exchange) + _short(frame.routing_key)
        case _:
            return frame.marshal()


def _short(text: str | None) -> bytes:
    raw = (text or "").encode(errors="replace")
    return bytes((len(raw),)) + raw


def _encoded_properties(properties: Basic.Properties) -> bytes:
    """Encode the flags and values of properties. pamqp itself would write floats with half of their digits."""
    flags = 0
    values = b""
    for name, value in cast("Iterable[tuple[str, Any]]", properties):
        if value is not None and value != "":
            flags |= properties.flags[name]
            try:
                values += (
                    field_table.encode(_with_bytes(value))
                    if name == "headers"
                    else properties.encode_property(name, value)
                )
            except BadHeader, ValueError, TypeError:
                return b""  # read as a fault of this message
    return flags.to_bytes(2, "big") + values


def _with_bytes(value: Any) -> Any:
    """Turn each `bytearray` into `bytes`. pamqp decodes bytes as a `bytearray`."""
    match value:
        case bytearray():
            return bytes(value)
        case dict():
            return {name: _with_bytes(each) for name, each in cast("dict[str, Any]", value).items()}
        case list():
            return [_with_bytes(each) for each in cast("Iterable[Any]", value)]
        case _:
            return value


class _Frames:
    """Stands for the queue from which a channel of aiormq reads. Frames that acemq handles do not reach it."""

    def __init__(self, channel: int, queue: asyncio.Queue[tuple[int, FrameType]], protocol: _BorrowedProtocol) -> None:
        self._channel = channel
        self._queue = queue
        self._protocol = protocol
        self.get = queue.get
        self.task_done = queue.task_done

    async def put(self, received: tuple[int, FrameType]) -> None:
        if not self._protocol.receive(self._channel, received[1]):
            await self._queue.put(received)


class _Writer(asyncio.Transport):
    """Stands for the socket of `AmqpProtocol`, and for the queue into which our channels of aiormq write.

    So both write in one order: the broker closes the whole connection for a frame on a channel that is closed.
    """

    def __init__(self, driver: aiormq.Connection, protocol: AmqpProtocol) -> None:
        super().__init__()
        self._driver = driver
        self._protocol = protocol
        self._queue = cast("asyncio.Queue[ChannelFrame]", cast("Any", driver).write_queue)
        self._waiting: deque[ChannelFrame] = deque()
        """Frames for which the queue of aiormq has no room."""
        self._waiting_bytes = 0
        self._is_paused = False
        self._sending: asyncio.Task[None] | None = None

    # As the socket

    def write(self, data: bytes | bytearray | memoryview) -> None:
        # With a future aiormq waits until the socket has room, and its queue fills up meanwhile.
        self.put_nowait(ChannelFrame(bytes(data), False, asyncio.get_running_loop().create_future()))

    def is_closing(self) -> bool:
        return self._driver.is_closed

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        """Do nothing: the limits that the program has set stay."""

    def abort(self) -> None:
        """Do nothing: the connection belongs to the program."""

    # As the queue

    async def put(self, frame: ChannelFrame) -> None:
        self._protocol.flush()
        self.put_nowait(frame)

    def put_nowait(self, frame: ChannelFrame) -> None:
        if not self._waiting and not self._queue.full():
            self._queue.put_nowait(frame)
            return
        self._waiting.append(frame)
        self._waiting_bytes += len(frame.payload)
        if self._waiting_bytes > _PAUSE_WRITING_BYTES and not self._is_paused:
            self._is_paused = True
            self._protocol.pause_writing()
        if self._sending is None:
            self._sending = asyncio.create_task(self._send(), name="acemq writes to the program's connection")

    async def _send(self) -> None:
        while self._waiting:
            await self._queue.put(self._waiting[0])
            self._waiting_bytes -= len(self._waiting.popleft().payload)
            if self._is_paused and self._waiting_bytes < _RESUME_WRITING_BYTES:
                self._is_paused = False
                self._protocol.resume_writing()
        self._sending = None

    def stop(self) -> None:
        if self._sending is not None:
            self._sending.cancel()
