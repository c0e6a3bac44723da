"""asyncio protocol of a connection: sends the frequent frames past aiormq.

aiormq reads and writes frames one at a time, with a task, a lock and three turns of the event loop for each. So a
`ChannelHandler` gets deliveries, returns and confirms straight from the received bytes. Publishes and acknowledgements
go straight to the socket, gathered once a turn.

All other frames go to aiormq unchanged, and aiormq writes to the same socket. Both only ever write whole frames, so
nothing gets mixed up.
"""

import asyncio
import logging
from asyncio import BufferedProtocol, StreamReader, StreamReaderProtocol, StreamWriter, Transport
from collections.abc import Callable
from struct import error as StructError
from typing import Protocol, cast

import msgspec

from acemq._drivers.sockets import discard_unsent
from acemq.core.reasons import failure_text
from acemq.core.transport import LostBy
from acemq.transports.base.events import Condition

from . import frames
from .frames import BODY, FRAME_END_BYTE, HEADER, HEARTBEAT, HEARTBEAT_FRAME, METHOD, MalformedFrameError

log = logging.getLogger("acemq.rabbitmq")

_FLUSH_BYTES = 16 * 1024
"""Write without waiting for the end of the turn once this much is gathered.

So the broker works on the first of many publishes while the rest is encoded: with 256 outstanding that is a fifth more
a second than with 256 KiB. Below 8 KiB the system calls cost more than that gives.
"""
_RECEIVE_BUFFER_BYTES = 64 * 1024
_PAUSE_WRITING_BYTES = 1024 * 1024
"""Publishers pause when the socket's buffer reaches this size."""
_RESUME_WRITING_BYTES = 256 * 1024
CLOSED_LOCALLY = "the connection was closed on our side"
_MIN_FRAME_BYTES = 8
_MIN_PAYLOAD_BYTES = {METHOD: 4, HEADER: 12, BODY: 0, HEARTBEAT: 0}
"""Smallest payload of each frame type."""
_MAX_FRAME_BYTES_BEFORE_TUNE = 128 * 1024
"""Largest frame until the server and the client have agreed on a limit."""
_MAX_HEADER_FRAME_BYTES = 16 * 1024 * 1024
"""Largest frame with properties. RabbitMQ adds headers at a redelivery and then ignores the agreed limit."""


class CloseReason(msgspec.Struct, frozen=True):
    """Why a channel or a connection was closed."""

    by: LostBy
    text: str
    code: int | None = None

    def __str__(self) -> str:
        return self.text if self.code is None else f"{self.code} {self.text}"


class ChannelHandler(Protocol):
    """Receives the frames of one channel. Called from the event loop, frame by frame, in order."""

    def on_method(self, method: int, arguments: bytes) -> bool:
        """Handle a method. True if handled: `on_content` gets the content that follows. Otherwise aiormq gets both.

        `IndexError` and `struct.error`, raised here or in `on_content`, mean a malformed frame and end the connection.
        """
        ...

    def on_content(self, properties: bytes, body: bytes) -> None:
        """Handle the content of the last method: properties from the flags on, and the body."""
        ...

    def on_closed(self, reason: CloseReason) -> None:
        """The channel or its connection is closed. This is the last call."""
        ...


class _Assembler:
    """Assembles the contents of one channel from its frames."""

    __slots__ = ("body", "body_left", "channel", "expected_type", "handler", "is_handled", "properties")

    def __init__(self, channel: int, handler: ChannelHandler) -> None:
        self.channel = channel
        self.handler = handler
        self.is_handled = False
        self.expected_type = METHOD
        """The only type of frame that may come next."""
        self.body_left = 0
        self.properties = b""
        self.body = bytearray()


class AmqpProtocol(StreamReaderProtocol, BufferedProtocol):
    """The protocol of one socket. Once `close_reason` is set, writes are dropped."""

    def __init__(self, heartbeat: int, on_control: Callable[[int, bytes], None]) -> None:
        """`on_control` also gets the methods of channel 0, which aiormq handles."""
        loop = asyncio.get_running_loop()
        self.reader = StreamReader(limit=1024 * 1024, loop=loop)
        super().__init__(self.reader, loop=loop)
        self.close_reason: CloseReason | None = None
        self.closed = asyncio.Event()
        self.socket_closed: asyncio.Future[None] = loop.create_future()
        self.last_received_at = loop.time()
        """When bytes last arrived, by the event loop's clock."""
        self._loop = loop
        self._transport: Transport | None = None
        self._on_control = on_control
        self._assemblers: dict[int, _Assembler] = {}
        self._after_parsing: list[Callable[[], None]] = []
        self.max_frame_bytes = _MAX_FRAME_BYTES_BEFORE_TUNE
        """A frame that announces more bytes ends the connection."""
        self._speaks_amqp = False
        self._is_broken = False
        self._receive_buffer = memoryview(bytearray(_RECEIVE_BUFFER_BYTES))
        self._incomplete_frame = bytearray()
        """The beginning of a frame that has not arrived whole."""
        self._missing_bytes = 0
        """Bytes that must arrive before the next frame can be complete."""
        self._heartbeat_aiormq_after = heartbeat / 2
        self._aiormq_fed_at = self.last_received_at
        self._write_buffer: list[bytes] = []
        self._buffered_bytes = 0
        self._before_flush: list[Callable[[], None]] = []
        self._is_flush_due = False
        self._is_paused = False
        self.writable = Condition()
        """Notified when there is room again, when the connection is closed, and when the broker blocks or unblocks
        it."""

    def streams(self) -> tuple[StreamReader, StreamWriter]:
        """The streams that aiormq reads and writes."""
        assert self._transport is not None
        return self.reader, StreamWriter(self._transport, self, self.reader, self._loop)

    # Channels

    def attach(self, channel: int, handler: ChannelHandler) -> None:
        """Give the frames of a channel to `handler`, until the channel is closed by either side."""
        if self.close_reason is not None:
            handler.on_closed(self.close_reason)
        else:
            self._assemblers[channel] = _Assembler(channel, handler)

    def call_after_parsing(self, call: Callable[[], None]) -> None:
        """Call once, when all frames that were received together are parsed."""
        self._after_parsing.append(call)

    # Reading

    # A buffer of our own: asyncio would allocate 256 KiB each time, which takes longer than all that follows.

    def get_buffer(self, sizehint: int) -> memoryview:
        return self._receive_buffer

    def buffer_updated(self, nbytes: int) -> None:
        self.data_received(self._receive_buffer[:nbytes].tobytes())

    def data_received(self, data: bytes) -> None:
        self.last_received_at = now = self._loop.time()
        if self._is_broken:
            return
        self._missing_bytes -= len(data)
        if self._missing_bytes > 0:
            self._incomplete_frame += data
        else:
            if self._incomplete_frame:
                data = b"".join((self._incomplete_frame, data))
                self._incomplete_frame.clear()
            try:
                self._split_frames(data, now)
            except (MalformedFrameError, IndexError, StructError) as error:
                self._is_broken = True
                self.abort(
                    str(error)
                    if isinstance(error, MalformedFrameError)
                    else "the broker sent a frame that ends too soon"
                )
        if now - self._aiormq_fed_at > self._heartbeat_aiormq_after and not self._is_broken:
            # aiormq expects frames as a sign of life. Under load the broker sends only frames that bypass it.
            super().data_received(HEARTBEAT_FRAME)
            self._aiormq_fed_at = now
        while self._after_parsing:
            self._after_parsing.pop()()

    def _split_frames(self, data: bytes, now: float) -> None:
        """Split received bytes into frames and dispatch them. The beginning of an incomplete frame is kept."""
        length = len(data)
        at = passed = 0  # everything before `passed` was handled here or given to aiormq
        wanted = _MIN_FRAME_BYTES
        while length - at >= _MIN_FRAME_BYTES:
            kind, channel, size = frames.head_at(data, at)
            wanted = _MIN_FRAME_BYTES + size
            least = _MIN_PAYLOAD_BYTES.get(kind)
            if (
                least is None
                or size < least
                or (wanted > self.max_frame_bytes and wanted > self._max_frame_bytes_of(kind))
            ):
                raise self._invalid_frame(data[at : at + 8], kind, size)
            end = at + wanted
            if end > length:
                break
            if data[end - 1] != FRAME_END_BYTE:
                raise MalformedFrameError("the broker sent a frame without its end")
            self._speaks_amqp = True
            assembler = self._assemblers.get(channel)
            if assembler is not None and self._dispatch(assembler, kind, data, at + 7, end - 1):
                if passed < at:
                    super().data_received(data[passed:at])
                    self._aiormq_fed_at = now
                if assembler.expected_type == HEADER:
                    end = self._dispatch_whole_content(assembler, data, end)
                passed = end
            elif channel == 0 and kind == METHOD:
                self._on_control(frames.u32_at(data, at + 7)[0], data[at + 11 : end - 1])
            at = end
            wanted = _MIN_FRAME_BYTES
        if passed < at:
            super().data_received(data[passed:at])
            self._aiormq_fed_at = now
        if at < length:
            self._incomplete_frame += data[at:]
        self._missing_bytes = at + wanted - length

    def _max_frame_bytes_of(self, kind: int) -> int:
        if kind == HEADER:
            return max(self.max_frame_bytes, _MAX_HEADER_FRAME_BYTES)
        return self.max_frame_bytes

    def _invalid_frame(self, head: bytes, kind: int, size: int) -> MalformedFrameError:
        if not self._speaks_amqp:
            return MalformedFrameError(_not_amqp(head))
        # Once the server has spoken AMQP, errors never quote bytes: they may belong to a message.
        if kind not in _MIN_PAYLOAD_BYTES:
            return MalformedFrameError(f"the broker sent a frame of the unknown type {kind}")
        most = self._max_frame_bytes_of(kind) - _MIN_FRAME_BYTES
        return MalformedFrameError(
            f"the broker sent {size} bytes in a frame of type {kind}, which has {_MIN_PAYLOAD_BYTES[kind]} to {most}"
        )

    def _dispatch(self, assembler: _Assembler, kind: int, data: bytes, at: int, end: int) -> bool:
        if kind != assembler.expected_type:
            raise MalformedFrameError(
                f"the broker sent a frame of type {kind} where one of type {assembler.expected_type} is due"
            )
        if kind == METHOD:
            method = frames.u32_at(data, at)[0]
            arguments = data[at + 4 : end]
            assembler.is_handled = assembler.handler.on_method(method, arguments)
            if method in frames.METHODS_WITH_CONTENT:
                assembler.expected_type = HEADER
            elif method == frames.CHANNEL_CLOSE:
                code, text = frames.read_close(arguments)
                self._close_channel(assembler, CloseReason(LostBy.CHANNEL, text, code))
            elif method == frames.CHANNEL_CLOSE_OK:
                self._close_channel(assembler, CloseReason(LostBy.CHANNEL, "closed by acemq"))
            return assembler.is_handled
        if kind == HEADER:
            assembler.properties = data[at + 12 : end]
            assembler.body_left = frames.u64_at(data, at + 4)[0]
            if assembler.body_left > frames.MAX_RECEIVED_BODY_BYTES:
                raise MalformedFrameError(
                    f"the broker announced a body of {assembler.body_left} bytes; "
                    f"RabbitMQ carries {frames.MAX_RECEIVED_BODY_BYTES}"
                )
            assembler.expected_type = BODY if assembler.body_left else METHOD
            if not assembler.body_left and assembler.is_handled:
                assembler.handler.on_content(assembler.properties, b"")
            return assembler.is_handled
        assembler.body_left -= end - at
        if assembler.body_left < 0:
            raise MalformedFrameError("the broker sent more of a body than it had announced")
        if not assembler.body_left:
            assembler.expected_type = METHOD
        if assembler.is_handled:
            self._dispatch_body(assembler, data[at:end])
        return assembler.is_handled

    def _dispatch_whole_content(self, assembler: _Assembler, data: bytes, at: int) -> int:
        """Dispatch a content header and its only body frame in one step, and return the position after them.

        Most messages arrive like this. For anything else it returns `at`, and the frames are read one by one.
        """
        channel = assembler.channel
        try:
            kind, header_channel, size, body_size = frames.content_head_at(data, at)
            header_end = at + 7 + size
            body_end = header_end + 8 + body_size
            if (
                kind != HEADER
                or header_channel != channel
                or size < 12
                or not body_size
                or body_end - at > self.max_frame_bytes
                or frames.end_and_head_at(data, header_end) != (FRAME_END_BYTE, BODY, channel, body_size)
                or data[body_end] != FRAME_END_BYTE
            ):
                return at
        except IndexError, StructError:  # the rest has not arrived
            return at
        assembler.expected_type = METHOD
        assembler.handler.on_content(data[at + 19 : header_end], data[header_end + 8 : body_end])
        return body_end + 1

    def _dispatch_body(self, assembler: _Assembler, part: bytes) -> None:
        if assembler.body_left:
            assembler.body += part
        elif assembler.body:
            assembler.body += part
            body = bytes(assembler.body)
            assembler.body.clear()
            assembler.handler.on_content(assembler.properties, body)
        else:
            assembler.handler.on_content(assembler.properties, part)

    def _close_channel(self, assembler: _Assembler, reason: CloseReason) -> None:
        # The flush must precede aiormq's answer. Until then, the broker discards what comes on this channel.
        # Afterwards, it closes the whole connection for it.
        self.flush()
        self._assemblers.pop(assembler.channel, None)
        assembler.handler.on_closed(reason)

    # Writing

    def write(self, frame: bytes) -> None:
        """Write a whole frame at the end of this turn of the event loop, in order, together with all others of the
        turn."""
        self._write_buffer.append(frame)
        self.buffered(len(frame))

    @property
    def write_buffer(self) -> list[bytes]:
        """Append whole frames here, then call `buffered` at once."""
        return self._write_buffer

    def buffered(self, size: int, *, flush_now: bool = False) -> None:
        """Count bytes that were appended. `flush_now`: no other caller is expected to write in this turn, so do not
        wait."""
        self._buffered_bytes += size
        if flush_now or self._buffered_bytes > _FLUSH_BYTES:
            self.flush()
        else:
            self._schedule_flush()

    def call_before_flush(self, call: Callable[[], None]) -> None:
        """Call once at the end of this turn, to add frames that were put together during it."""
        self._schedule_flush()
        self._before_flush.append(call)

    def _schedule_flush(self) -> None:
        if not self._is_flush_due:
            self._is_flush_due = True
            self._loop.call_soon(self._flush_turn)

    def _flush_turn(self) -> None:
        self.flush()
        self._is_flush_due = False

    def flush(self) -> None:
        while self._before_flush:
            self._before_flush.pop()()
        # A failed socket reports that in the next turn. Until then asyncio would log each write.
        if (
            self._write_buffer
            and self.close_reason is None
            and self._transport is not None
            and not self._transport.is_closing()
        ):
            self._transport.write(b"".join(self._write_buffer))
        self._write_buffer.clear()
        self._buffered_bytes = 0

    @property
    def is_congested(self) -> bool:
        """The socket cannot keep up: write no messages before `writable` is notified."""
        return self._is_paused

    def pause_writing(self) -> None:
        super().pause_writing()
        self._is_paused = True

    def resume_writing(self) -> None:
        super().resume_writing()
        self._is_paused = False
        self.writable.notify_all()

    # Beginning and end

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self._transport = cast("Transport", transport)
        self._transport.set_write_buffer_limits(_PAUSE_WRITING_BYTES, _RESUME_WRITING_BYTES)

    def eof_received(self) -> bool:
        super().eof_received()
        head = bytes(self._incomplete_frame)
        text = "the server closed the connection"
        if not self._speaks_amqp and head and head[0] not in _MIN_PAYLOAD_BYTES:
            text = _not_amqp(head)  # a TLS alert is shorter than any frame
        self.mark_closed(CloseReason(LostBy.CONNECTION, text))
        return False

    def connection_lost(self, exc: Exception | None) -> None:
        self.mark_closed(CloseReason(LostBy.CONNECTION, failure_text(exc) if exc else CLOSED_LOCALLY))
        super().connection_lost(exc)
        if not self.socket_closed.done():
            self.socket_closed.set_result(None)

    def mark_closed(self, reason: CloseReason) -> None:
        """Drop later writes and notify every handler. The socket may stay open while aiormq closes the connection."""
        if self.close_reason is not None:
            return
        self.close_reason = reason
        self._write_buffer.clear()
        self._before_flush.clear()
        assemblers, self._assemblers = self._assemblers, {}
        for assembler in assemblers.values():
            try:
                assembler.handler.on_closed(reason)
            except Exception:
                log.exception("a channel handler failed when its connection was closed")
        self.closed.set()
        self.writable.notify_all()

    def abort(self, why: str) -> None:
        """Close the socket at once; what was not sent is lost."""
        self.mark_closed(CloseReason(LostBy.CONNECTION, why))
        if self._transport is not None:
            self._transport.abort()

    def reset(self, why: str) -> None:
        """Abort a silent connection, and drop the bytes that the kernel still tries to send."""
        if self._transport is not None:
            discard_unsent(self._transport)
        self.abort(why)

    async def abort_and_wait(self, why: str) -> None:
        """Abort, and wait until the socket is closed, for 1 s at most."""
        self.abort(why)
        if self._transport is not None:
            await asyncio.wait({self.socket_closed}, timeout=1)


def _not_amqp(head: bytes) -> str:
    return f"the server does not speak AMQP 0-9-1: it began with {head!r}"
