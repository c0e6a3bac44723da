"""The connection of redis-py. No other module uses a private name of redis-py."""

import asyncio
import ssl
from collections.abc import Callable
from typing import Any

import redis
from redis.asyncio import Connection
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from acemq._drivers.reads import reuse_read_buffer
from acemq._drivers.sockets import KEEPALIVE
from acemq.core.security import Credentials
from acemq.errors import ConfigurationError

from .address import RedisNode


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
