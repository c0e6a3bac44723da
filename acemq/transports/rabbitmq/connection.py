"""One established connection to a broker. aiormq makes the calls that have an answer; `AmqpProtocol` does the rest.

Only public names of aiormq are used. tests/transports/rabbitmq/unit/test_aiormq.py checks the behaviour that is needed.
"""

import asyncio
import logging
import re
import socket
import ssl
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager, suppress
from contextvars import ContextVar
from functools import partial
from typing import Any, cast
from urllib.parse import quote

import aiormq

from acemq._util.aio import mark_as_read, run_in_own_thread
from acemq.core.message import CURRENT
from acemq.core.reasons import failure_text, no_answer
from acemq.core.security import Credentials, redact_user, refused_certificate
from acemq.core.transport import AccessDenied, LostBy, NotConnected, TransportError
from acemq.errors import SecurityError

from . import frames
from .address import Authenticator, BrokerAddress, Host
from .broker_errors import channel_error
from .protocol import CLOSED_LOCALLY, AmqpProtocol, ChannelHandler, CloseReason

CONNECT_TIMEOUT_SECONDS = 10.0
"""Time limit of one attempt, from the first packet to the opened virtual host."""
ANSWER_TIMEOUT_SECONDS = 10.0
"""Time limit of one call to the broker."""
_DEFAULT_FRAME_BYTES = 128 * 1024
"""Used when the broker sets no limit."""
MAX_IDLE_CHANNELS = 8


class _AiormqConnection(aiormq.Connection):
    """aiormq's connection. Its text shows no user."""

    FRAME_BUFFER_SIZE = 0
    """No limit. With a full queue of outgoing frames, aiormq drops its answer to the broker's close of a channel.

    The queue stays short, because publishes bypass it, and a channel has one call under way at a time.
    """

    endpoint = ""
    protocol: AmqpProtocol

    def __str__(self) -> str:
        return self.endpoint

    def set_close_reason(self, *reason: Any, **more: Any) -> None:
        """Called by aiormq when its reader has failed, which includes the end of the socket."""
        super().set_close_reason(*reason, **more)
        self.protocol.abort("the broker sent a frame that aiormq cannot read")


class _ExistingTransport(aiormq.TransportFactory):
    """Gives aiormq the socket that is connected already."""

    def __init__(self, protocol: AmqpProtocol) -> None:
        self._protocol = protocol

    async def create(self, url: object, **_: object) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        return self._protocol.streams()


class AmqpConnection:
    """An established connection, until its socket is closed."""

    compares_topology = True
    """Whether objects that exist may be declared again, to compare them. AMQP has no other way."""

    def __init__(self, driver: aiormq.Connection, protocol: AmqpProtocol, endpoint: str, heartbeat: int) -> None:
        self.protocol = protocol
        self.endpoint = endpoint
        self.connected_at = asyncio.get_running_loop().time()
        self.blocked: str | None = None
        """The broker's reason while it accepts no publishes on this connection."""
        self._driver = driver
        self._heartbeat = heartbeat
        self._last_channel_number = 0
        self._idle_channels: list[aiormq.Channel] = []
        self._loop_delay = 0.0
        self._heartbeat_timer = self._schedule_heartbeat_check()
        protocol.max_frame_bytes = driver.connection_tune.frame_max or frames.MAX_RECEIVED_BODY_BYTES

    @property
    def is_alive(self) -> bool:
        return self.protocol.close_reason is None

    @property
    def loss_reason(self) -> str:
        """Why the connection was lost. A blocked event loop sends and receives no heartbeats, so that is named
        first."""
        late = max(self._loop_delay, self._current_loop_delay())
        if late < self._heartbeat / 2:
            return str(self.protocol.close_reason)
        return (
            f"this program's event loop stood still for {late:.0f} s or longer ({self.protocol.close_reason}); "
            "unless the process was suspended, make calls that block in a plain `def` handler, or by asyncio.to_thread"
        )

    async def wait_closed(self) -> None:
        """Return when nothing more can be sent or received. The socket may still be open."""
        await self.protocol.closed.wait()

    @property
    def version(self) -> tuple[int, ...]:
        """Version of RabbitMQ, such as `(3, 10, 8)`. Empty for other servers and where it is not reported."""
        server = cast("dict[str, object]", self._driver.server_properties)
        if server.get("product") != "RabbitMQ":
            return ()
        return tuple(map(int, re.findall(r"\d+", str(server.get("version")))[:3]))

    @property
    def frame_max(self) -> int:
        return self._driver.connection_tune.frame_max or _DEFAULT_FRAME_BYTES

    async def open_channel(self, handler: ChannelHandler | None = None, *, confirms: bool = False) -> aiormq.Channel:
        """Open a channel whose frames go to `handler`. A cancelled call leaves no channel behind."""
        number = self._free_channel_number()
        opening = self._driver.channel(channel_number=number, publisher_confirms=confirms)
        # The channel's task outlasts a handler that opens it, so a stop must not take it for one of that handler.
        token = CURRENT.set(None)
        try:
            channel = cast("aiormq.Channel", await self.call(opening))
        finally:
            CURRENT.reset(token)
        if handler is not None:
            self.protocol.attach(channel.number, handler)
        return channel

    async def call[T](self, answer: Awaitable[T]) -> T:
        """Await an answer of aiormq. `NotConnected` says why the connection was closed."""
        try:
            return await call_aiormq(answer)
        except NotConnected:
            if (reason := self.protocol.close_reason) is None:
                raise
            raise NotConnected(
                f"the connection was lost before the broker answered: {reason}", code=reason.code
            ) from None

    def _free_channel_number(self) -> int:
        """The next free number.

        aiormq would take the one above the highest in use. Used again at once, that may come before the answer to the
        broker's close of it. With channels that overlap, it climbs above the agreed limit.
        """
        highest = self._driver.connection_tune.channel_max or 65535
        for _ in range(highest):
            self._last_channel_number = self._last_channel_number % highest + 1
            if self._last_channel_number not in self._driver.channels:
                return self._last_channel_number
        raise TransportError(f"all {highest} channels of {self.endpoint} are in use")

    @asynccontextmanager
    async def temporary_channel(self) -> AsyncGenerator[aiormq.Channel]:
        """A channel for a few calls. An error closes this channel and nothing else."""
        channel = await self.open_channel()
        try:
            yield channel
        finally:
            await close_channel(channel)

    async def reuse_channel(self) -> aiormq.Channel:
        """Return a channel that `hand_on` has kept, or a new one."""
        while self._idle_channels:
            channel = self._idle_channels.pop()
            if not channel.is_closed:
                return channel
        return await self.open_channel()

    async def hand_on(self, channel: aiormq.Channel) -> None:
        """Keep a channel whose calls were all answered, so that a check that repeats opens no new one."""
        if len(self._idle_channels) < MAX_IDLE_CHANNELS:
            self._idle_channels.append(channel)
        else:
            await close_channel(channel)

    async def close(self, within: float) -> None:
        """Close the connection properly within that many seconds; after that, close the socket."""
        goodbye = asyncio.ensure_future(call_aiormq(self._driver.close()))
        try:
            await asyncio.wait({goodbye}, timeout=within)
        finally:
            self._heartbeat_timer.cancel()
            await self.protocol.abort_and_wait("closed by us")
            await asyncio.wait({goodbye}, timeout=0.2)
            if not goodbye.done():
                goodbye.cancel()
            with suppress(asyncio.CancelledError, Exception):
                await goodbye

    def _schedule_heartbeat_check(self) -> asyncio.TimerHandle:
        return asyncio.get_running_loop().call_later(self._heartbeat / 2, self._check_heartbeat)

    def _current_loop_delay(self) -> float:
        """Seconds by which the event loop is late."""
        return asyncio.get_running_loop().time() - self._heartbeat_timer.when()

    def _check_heartbeat(self) -> None:
        self._loop_delay = self._current_loop_delay()
        silent = asyncio.get_running_loop().time() - self.protocol.last_received_at
        if silent >= 2 * self._heartbeat:
            self.protocol.reset(f"no byte from the broker for {silent:.0f} s, which is two heartbeats")
        elif self.is_alive:
            self._heartbeat_timer = self._schedule_heartbeat_check()


async def connect(
    address: BrokerAddress,
    host: Host,
    name: str,
    authenticator: Authenticator,
    on_blocked: Callable[[AmqpConnection], None],
    within: float = CONNECT_TIMEOUT_SECONDS,
) -> AmqpConnection:
    """Connect to one host.

    Raises `AccessDenied`, `SecurityError`, or `NotConnected`, whose `retryable` says whether waiting helps. Nothing
    stays open after an error.
    """
    connection: AmqpConnection | None = None

    def control(method: int, arguments: bytes) -> None:
        if method == frames.CONNECTION_CLOSE:
            code, text = frames.read_close(arguments)
            protocol.mark_closed(CloseReason(LostBy.CONNECTION, text, code))
        elif connection is not None and method in (frames.CONNECTION_BLOCKED, frames.CONNECTION_UNBLOCKED):
            connection.blocked = frames.read_short_string(arguments, 0) if method == frames.CONNECTION_BLOCKED else None
            on_blocked(connection)
            protocol.writable.notify_all()

    protocol = AmqpProtocol(address.heartbeat, control)
    endpoint = address.endpoint(host)
    subject = f"{endpoint}: the function given as credentials="
    limit = asyncio.timeout(within)
    try:
        async with limit:
            credentials = await authenticator.credentials(name)
            context = await authenticator.tls_context()
            subject = endpoint
            transport, _ = await asyncio.get_running_loop().create_connection(
                lambda: protocol,
                sock=await _open_socket(host),
                ssl=context,
                server_hostname=authenticator.server_name(host),
            )
            authenticator.check_certificate(transport, endpoint)
            driver = _aiormq_connection(address, host, credentials, protocol)
            await _handshake(driver, protocol, name)
            _check_confirms(driver)
    except BaseException as error:
        reason = protocol.close_reason
        await protocol.abort_and_wait("the attempt to connect failed")
        if isinstance(error, TimeoutError) and limit.expired() and (reason is None or reason.code is None):
            raise NotConnected(f"{subject}: {no_answer(within)}") from None
        if isinstance(error, Exception):
            raise _connect_error(endpoint, reason, error, is_plain=not address.tls) from None
        raise
    connection = AmqpConnection(driver, protocol, endpoint, address.heartbeat)
    return connection


async def _open_socket(host: Host) -> socket.socket:
    """Connect a socket to the first address of the host that accepts."""
    loop = asyncio.get_running_loop()
    look_up = partial(socket.getaddrinfo, host.name, host.port, type=socket.SOCK_STREAM)
    refusal: OSError | None = None
    for family, kind, protocol, _, address in await asyncio.wrap_future(run_in_own_thread(look_up, "acemq looks up")):
        try:
            sock = socket.socket(family, kind, protocol)
            try:
                sock.setblocking(False)
                await loop.sock_connect(sock, address)
            except BaseException:
                sock.close()
                raise
            return sock
        except OSError as error:
            refusal = error
    assert refusal is not None
    raise refusal


async def _handshake(driver: _AiormqConnection, protocol: AmqpProtocol, name: str) -> None:
    connect = cast("Any", driver).connect  # its type is unknown
    connecting = asyncio.ensure_future(call_aiormq(connect({"connection_name": name, "product": "acemq"})))
    connecting.add_done_callback(mark_as_read)
    try:
        await asyncio.wait({connecting})
        connecting.result()
    except BaseException as error:
        # Close the socket before aiormq learns of the error: it would wait for the end of a TLS connection, 30 s with a
        # dead peer.
        await protocol.abort_and_wait(failure_text(error))
        connecting.cancel()
        with suppress(asyncio.CancelledError, Exception):
            await connecting
        raise


def _check_confirms(driver: _AiormqConnection) -> None:
    offered = cast("dict[str, Any]", driver.server_properties).get("capabilities")
    if not isinstance(offered, dict) or not cast("dict[str, Any]", offered).get("publisher_confirms"):
        refusal = NotConnected("the server offers no publisher confirms, so a publish could be lost without an error")
        refusal.retryable = False
        raise refusal


def _aiormq_connection(
    address: BrokerAddress, host: Host, credentials: Credentials, protocol: AmqpProtocol
) -> _AiormqConnection:
    _silence_aiormq()
    who = f"{quote(credentials.user, safe='')}:{quote(credentials.password, safe='')}"
    driver = _AiormqConnection(
        f"amqp://{who}@{host}/?heartbeat={address.heartbeat}",
        transport_factory=_ExistingTransport(protocol),
    )
    # The virtual host is not in the URL, because aiormq would unescape it differently.
    driver.vhost = address.vhost
    driver.endpoint = address.endpoint(host)
    driver.protocol = protocol
    return driver


def _connect_error(
    endpoint: str, reason: CloseReason | None, error: Exception, *, is_plain: bool
) -> TransportError | SecurityError:
    if isinstance(error, SecurityError):
        return error
    if isinstance(error, ssl.SSLCertVerificationError):
        return refused_certificate(endpoint, error)
    if reason is None or reason.text == CLOSED_LOCALLY:
        text = failure_text(error)
    else:
        text = reason.text
    if _CLIENT_CERTIFICATE_REFUSED.search(text):
        return SecurityError(
            f"{endpoint} does not accept the client certificate, cert_file: {text}", setting="cert_file"
        )
    if reason is not None and reason.code is not None:
        if reason.code == 403 or (
            reason.code == 530 and "refused for the user" in reason.text and "limit (" not in reason.text
        ):
            return AccessDenied(f"{endpoint}: {_with_hint(reason.text, _BROKER_HINTS)}", code=reason.code)
        refusal = NotConnected(f"{endpoint}: {_with_hint(reason.text, _BROKER_HINTS)}", code=reason.code)
        refusal.retryable = "not found" not in reason.text  # waiting creates no virtual host
        return refusal
    with_hint = _with_hint(text, _PROTOCOL_HINTS)
    # RabbitMQ resets plain text on its TLS port. A server that starts or stops may do the same.
    question = ""
    if is_plain and "reset by peer" in text:
        question = ". Is this a port for TLS? Then write amqps://"
    lost = NotConnected(f"{endpoint}: {with_hint}{question}")
    lost.retryable = with_hint == text and (not isinstance(error, TransportError) or error.retryable)
    return lost


_BROKER_HINTS = {
    "Login was refused": "Correct user and password; guest may log in from the broker's own machine only",
    "not found": "Make it with `rabbitmqctl add_vhost`, or name another at the end of the URL",
    "refused for the user": "Give the user rights there with `rabbitmqctl set_permissions`",
}
_PROTOCOL_HINTS = {
    "WRONG_VERSION_NUMBER": "This port speaks no TLS: write amqp://, or the port for TLS, which is mostly 5671",
    "ALERT_PROTOCOL_VERSION": "It offers no TLS version that is allowed here. Enable TLS 1.3 on it",
    r"began with b'\x15\x03": "This port wants TLS: write amqps://",
    "began with b'HTTP": "This is a web server: write the port for AMQP, which is mostly 5672",
}
"""Part of an error's text, and the next step."""


def _with_hint(text: str, hints: Mapping[str, str]) -> str:
    return next((f"{text.rstrip('.')}. {hint}" for part, hint in hints.items() if part in text), text)


_CLIENT_CERTIFICATE_REFUSED = re.compile(r"ALERT_(\w*CERTIFICATE\w*|UNKNOWN_CA)")
"""A server's answer to a client certificate, or to a missing one."""


# Calls through aiormq


_ERROR_CODES: dict[type[Exception], int] = {
    aiormq.ChannelAccessRefused: 403,
    aiormq.ChannelNotFoundEntity: 404,
    aiormq.ChannelLockedResource: 405,
    aiormq.ChannelPreconditionFailed: 406,
}


async def call_aiormq[T](answer: Awaitable[T]) -> T:
    """Await an answer of aiormq. Its errors become errors of the port with the broker's code, and its log lines are
    dropped."""
    token = _is_called_by_acemq.set(True)
    cancellations = _cancellations()
    try:
        try:
            return await answer
        except Exception as error:
            # If a channel fails while its caller is cancelled, aiormq raises that error instead of the cancellation.
            if _cancellations() > cancellations:
                raise asyncio.CancelledError from None
            # aiormq raises a bare `Exception` for calls that the orderly close of their connection ends.
            if type(error) is Exception:
                raise NotConnected("the connection was closed before the broker answered") from None
            raise
    except asyncio.CancelledError:
        if _cancellations():
            raise
        # aiormq also raises CancelledError for calls whose connection it closes.
        raise NotConnected("the connection was lost before the broker answered") from None
    except aiormq.AMQPChannelError as error:
        arguments = cast("tuple[object, ...]", error.args)
        code = _ERROR_CODES.get(
            type(error), arguments[0] if len(arguments) > 1 and isinstance(arguments[0], int) else None
        )
        raise channel_error(redact_user(str(arguments[-1] if arguments else error)), code) from None
    except (aiormq.AMQPConnectionError, aiormq.ChannelInvalidStateError, aiormq.AMQPError, RuntimeError) as error:
        raise NotConnected(f"the connection was lost before the broker answered: {failure_text(error)}") from None
    finally:
        _is_called_by_acemq.reset(token)


def _cancellations() -> int:
    task = asyncio.current_task()
    return 0 if task is None else task.cancelling()


async def close_channel(channel: aiormq.Channel, within: float = 2.0) -> None:
    """Close a channel that is still open. Errors are left to the connection, which will show them."""
    if not channel.is_closed:
        # The close is never cancelled: aiormq would send a second one, for which the broker closes the connection.
        closing = asyncio.ensure_future(call_aiormq(_close_without_limit(channel)))
        closing.add_done_callback(mark_as_read)
        await asyncio.wait({closing}, timeout=within)


async def _close_without_limit(channel: aiormq.Channel) -> None:
    """aiormq's own close times out after one heartbeat, and then also sends a second one."""
    try:
        if channel.connection.is_opened:
            await channel.rpc(aiormq.spec.Channel.Close(reply_code=200, class_id=0, method_id=0))
    finally:
        await channel.close()


# Log of aiormq


_is_called_by_acemq: ContextVar[bool] = ContextVar("acemq_rabbitmq_ours", default=False)
"""True in every task that aiormq starts for acemq, because tasks inherit it."""


class _AiormqLogFilter(logging.Filter):
    """Drops aiormq's warnings about connections of acemq, which logs them itself. Other users of aiormq keep theirs."""

    def filter(self, record: logging.LogRecord) -> bool:
        return record.levelno < logging.WARNING or not _is_called_by_acemq.get()


_filter = _AiormqLogFilter()


def _silence_aiormq() -> None:
    for name in ("aiormq.connection", "aiormq.channel"):
        logging.getLogger(name).addFilter(_filter)  # adding it twice has no effect
