"""One connection that many tasks use at once. No other module uses a private name of redis-py."""

import asyncio
import ssl
from collections import deque
from collections.abc import Callable, Sequence
from contextvars import Context
from importlib import import_module
from typing import Any, NoReturn

import redis
from redis import exceptions
from redis.asyncio import Connection
from redis.asyncio.connection import DefaultParser
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from acemq._drivers.reads import reuse_read_buffer
from acemq._drivers.sockets import KEEPALIVE, discard_unsent
from acemq.core.reasons import no_answer
from acemq.core.security import Credentials
from acemq.core.security.tls import handshake_error
from acemq.core.transport import NotConnected
from acemq.errors import ConfigurationError

from .address import RedisNode
from .errors import ReplyLost, ends_connection, translate
from .scripts import LuaScript

type Argument = bytes | str | int | float

CONNECT_SECONDS = 5.0
REPLY_SECONDS = 10.0
"""A connection on which a reply is due counts as lost after this time without progress."""
_CHECK_SECONDS = 0.5
_INCOMPLETE = sentinel("_INCOMPLETE")


def _unsent_bytes(stream: asyncio.WriteTransport) -> int:
    # With TLS most bytes wait in the transport below, to which asyncio has no public way, and uvloop has none at all.
    below: asyncio.WriteTransport | None = getattr(getattr(stream, "_ssl_protocol", None), "_transport", None)
    return stream.get_write_buffer_size() + (0 if below is None else below.get_write_buffer_size())


class RedisConnection:
    """Sends commands without waiting for earlier replies. It never reconnects, and never repeats a command.

    Replies are read as they arrive, so a cancelled caller cannot leave its reply to the next caller.
    """

    def __init__(self, node: RedisNode, driver: RedisPyConnection) -> None:
        self.node = node
        self.scripts: set[bytes] = set()
        """Digests of the scripts whose source was sent on this connection."""
        self.on_message: Callable[[bytes], None] | None = None
        """Receives the messages of subscribed channels."""
        self.lost: str | None = None
        """Why the connection has ended. `None` while it is open."""
        self._driver = driver
        hiredis = import_module("hiredis")
        self._parser = hiredis.Reader(
            protocolError=exceptions.InvalidResponse,
            replyError=DefaultParser.parse_error,  # pyright: ignore[reportUnknownMemberType]
            notEnoughData=_INCOMPLETE,
        )
        # redis-py calls the same function, after looking at each argument three times.
        self._pack: Callable[[tuple[Argument, ...]], bytes] = hiredis.pack_command
        self._stream = driver.stream
        self._loop = asyncio.get_running_loop()
        self._replies: deque[asyncio.Future[Any]] = deque()
        self._waited = 0.0
        self._unsent = 0
        self._naming = b""
        self._timer: asyncio.TimerHandle | None = None
        driver.redirect_data(self._read_replies)
        self.reader = self._loop.create_task(self._wait_for_end(), name=f"acemq redis {node}", context=Context())
        """Ends when the connection has ended."""
        # An event loop that ends can cancel the task before its first line, so a `finally` in it would not run.
        self.reader.add_done_callback(lambda _: self.abort())

    @classmethod
    async def open(
        cls, node: RedisNode, *, database: int, credentials: Credentials | None, context: ssl.SSLContext | None
    ) -> RedisConnection:
        driver = RedisPyConnection(node, context)
        try:
            async with asyncio.timeout(CONNECT_SECONDS):
                await driver.log_in(credentials, database)
        except TimeoutError:
            text = f"{no_answer(CONNECT_SECONDS)}{'. Does it have TLS on this port?' if context else ''}"
            raise translate(exceptions.TimeoutError(text), str(node)) from None
        except exceptions.RedisError as error:
            raise handshake_error(str(node), error) or translate(error, str(node)) from None
        return cls(node, driver)

    def set_name(self, name: str) -> None:
        """Name the connection for operators, together with its first command. A refusal is ignored.

        After a server has turned a client away, a second write would fail before the reason is read.
        """
        self._naming = self._pack(("CLIENT", "SETNAME", name))
        self._replies.append(self._loop.create_future())

    def send(self, *command: Argument, blocks: float = 0.0) -> asyncio.Future[Any]:
        """Send a command now. The result is the reply, or an exception as a value: `fail` raises it.

        `blocks`: seconds for which the server may keep the reply back.
        """
        reply = self._loop.create_future()
        # The reader may not have noticed yet, and a repeated call must connect again.
        if self._stream.is_closing():
            self.abort("it was reset")
        elif self._driver.is_at_end:
            self.abort("the server has closed it")
        if self.lost is not None:
            text = f"the connection to Redis at {self.node} has ended: {self.lost}"
            reply.set_result(NotConnected(text, last=self.lost))
            return reply
        self._stream.write(self._naming + self._pack(command))
        self._naming = b""
        if not self._replies:
            self._waited = -blocks
        self._replies.append(reply)
        if self._timer is None:
            self._timer = self._loop.call_later(_CHECK_SECONDS, self._check_progress)
        return reply

    def send_script(self, script: LuaScript, words: Sequence[Argument]) -> asyncio.Future[Any]:
        """Send a script as `send` does. `words`: the number of keys, the keys, and the arguments."""
        if script.digest in self.scripts:
            return self.send(b"EVALSHA", script.digest, *words)
        self.scripts.add(script.digest)
        return self.send(b"EVAL", script.source, *words)

    async def call(self, *command: Argument, blocks: float = 0.0) -> Any:
        """Return the reply to a command, or raise its error."""
        reply = await self.send(*command, blocks=blocks)
        if isinstance(reply, Exception):
            self.fail(reply)
        return reply

    def fail(self, reply: Exception) -> NoReturn:
        """Raise the error for a reply that is an exception."""
        raise translate(reply, str(self.node)) if isinstance(reply, exceptions.RedisError) else reply

    def abort(self, reason: str = "it was closed") -> None:
        """End the connection now. Commands without a reply get `ReplyLost`."""
        if self.lost is not None:
            return
        self.lost = reason
        if self._replies:
            discard_unsent(self._stream)
        self._stream.abort()
        self._driver.forget_stream()
        if self._timer is not None:
            self._timer.cancel()
        while self._replies:
            self._resolve(ReplyLost(f"the connection to Redis at {self.node} ended before the reply: {reason}"))

    async def _wait_for_end(self) -> None:
        """The driver still sees the end of the stream, and what a server has sent at once to turn a client away."""
        driver: Any = self._driver
        try:
            await driver.read_response(disconnect_on_error=False)
        except exceptions.RedisError as error:
            self.abort(str(error))

    def _read_replies(self, data: bytes) -> None:
        self._waited = 0.0
        self._parser.feed(data)
        try:
            while self.lost is None and (reply := self._parser.gets()) is not _INCOMPLETE:
                if isinstance(reply, exceptions.RedisError) and ends_connection(reply):
                    self.abort(str(reply))
                elif self.on_message is not None and isinstance(reply, list) and reply[0] == b"message":
                    self.on_message(reply[2])  # pyright: ignore[reportUnknownArgumentType]
                elif self._replies:
                    self._resolve(reply)
        except (exceptions.InvalidResponse, TypeError) as error:  # the second for a map whose key is a list
            self.abort(str(error))

    def _resolve(self, reply: Any) -> None:
        waiter = self._replies.popleft()
        if not waiter.done():
            waiter.set_result(reply)

    def _check_progress(self) -> None:
        # Checks are counted, not time: a blocked event loop must not look like a frozen server.
        unsent = _unsent_bytes(self._stream)
        self._timer = None
        self._waited = 0.0 if unsent < self._unsent else self._waited + _CHECK_SECONDS
        self._unsent = unsent
        if self._replies and self._waited > REPLY_SECONDS:
            self.abort(no_answer(REPLY_SECONDS))
        elif self._replies:
            self._timer = self._loop.call_later(_CHECK_SECONDS, self._check_progress)


# The connection of redis-py


def check_private_names() -> None:
    """Refuse a redis-py that lacks a private name that `RedisPyConnection` needs. Does no I/O."""
    plain = Connection()
    for name in ("_connection_arguments", "_reader", "_writer"):
        if not hasattr(plain, name):
            raise _unsupported(f"has no Connection.{name}")


def _unsupported(reason: str) -> ConfigurationError:
    return ConfigurationError(
        f"redis-py {redis.__version__} {reason}, so acemq cannot use it. Upgrade acemq, or install an earlier redis-py"
    )


class RedisPyConnection(Connection):
    """The connection of redis-py, with a given TLS context and access to its stream."""

    def __init__(self, node: RedisNode, context: ssl.SSLContext | None) -> None:
        super().__init__(  # pyright: ignore[reportUnknownMemberType]
            host=node.host,
            port=node.port,
            protocol=2,
            retry=Retry(NoBackoff(), 0),
            socket_timeout=None,
            socket_connect_timeout=None,
            socket_keepalive=True,
            socket_keepalive_options=KEEPALIVE,
            driver_info=None,  # no CLIENT SETINFO
        )
        self._context = context

    async def log_in(self, credentials: Credentials | None, database: int) -> None:
        """Connect, log in and select the database. After an error the connection is closed.

        redis-py is not given the password, so it cannot send it before the connection is known to have TLS.
        """
        driver: Any = self
        try:
            await driver.connect()
            reuse_read_buffer(self.stream)
            if self._context is not None and self.stream.get_extra_info("ssl_object") is None:
                raise _unsupported("ignores the TLS context")
            if credentials is not None and (credentials.user or credentials.password):
                user = [credentials.user] if credentials.user else []
                await driver.send_command("AUTH", *user, credentials.password)
                await driver.read_response()
            if database:
                await driver.send_command("SELECT", database)
                await driver.read_response()
        except BaseException:
            await driver.disconnect(nowait=True)
            raise

    def _connection_arguments(self) -> dict[str, Any]:
        return {"host": self.host, "port": self.port, "ssl": self._context}

    @property
    def stream(self) -> asyncio.WriteTransport:
        assert self._writer is not None
        return self._writer.transport

    @property
    def is_at_end(self) -> bool:
        return self._reader is None or self._reader.at_eof()

    def forget_stream(self) -> None:
        """Call this after closing the stream. `disconnect` would need a task, which an ending event loop cancels."""
        self._writer = None

    def redirect_data(self, on_data: Callable[[bytes], None]) -> None:
        """Pass all further bytes to `on_data`. The driver would need a turn of the event loop to return a reply."""
        reader: Any = self._reader
        reader.feed_data = on_data
