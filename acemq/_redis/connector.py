"""Opens connections with credentials and TLS, and owns them."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable
from functools import partial

from acemq._aio import in_own_thread, own_lookups
from acemq._credentials import Source
from acemq.errors import SecurityError
from acemq.security import Credentials, CredentialsSource, Tls, check_credentials, check_tls
from acemq.security.handshake import make_tls_context
from acemq.transport import AccessDenied, NotConnected

from .address import RedisAddress, RedisNode
from .connection import RedisConnection

PING_SECONDS = 10.0
"""Pause between two checks of a connection that only listens."""


class RedisConnector:
    def __init__(
        self,
        address: RedisAddress,
        *,
        name: str,
        tls: Tls | None,
        credentials: CredentialsSource | None,
        sentinel_credentials: CredentialsSource | None,
    ) -> None:
        if tls is not None:
            check_tls(tls)
            if not address.is_encrypted:
                raise SecurityError("tls= needs a URL that begins with rediss, not redis", setting="tls")
        if sentinel_credentials is not None and address.mode != "sentinel":
            raise SecurityError("sentinel_credentials= needs redis+sentinel://", setting="credentials")
        self._database = address.database
        self._name = re.sub(r"[^!-~]", "_", name)  # CLIENT SETNAME refuses other characters
        self._tls = (tls or Tls()) if address.is_encrypted else None
        self._login = _source(credentials) or address.credentials
        self._sentinel_login = _source(sentinel_credentials)
        self._connections: set[RedisConnection] = set()
        self._closings = 0

    async def connect(self, node: RedisNode) -> RedisConnection:
        return await self._open(node, self._database, self._login)

    async def connect_sentinel(self, node: RedisNode) -> RedisConnection:
        """Connect to a sentinel. If it asks for credentials and has none of its own, it gets those of the primary."""
        connection = await self._open(node, 0, self._sentinel_login)
        try:
            await connection.call("PING")
        except BaseException as error:
            connection.abort()
            if isinstance(error, AccessDenied) and self._sentinel_login is None:
                return await self._open(node, 0, self._login)
            raise
        return connection

    def abort(self, node: RedisNode, reason: str) -> None:
        """End all connections to a node."""
        for connection in self._connections:
            if connection.node == node:
                connection.abort(reason)

    async def close(self) -> None:
        self._closings += 1
        for connection in self._connections:
            connection.abort()
        if self._connections:
            await asyncio.wait([connection.reader for connection in self._connections])

    async def _open(self, node: RedisNode, database: int, login: Source | Credentials | None) -> RedisConnection:
        closings = self._closings
        credentials = await login.ask() if isinstance(login, Source) else login
        tls = self._tls
        context = await in_own_thread(partial(make_tls_context, tls, str(node)), "acemq TLS") if tls else None
        with own_lookups():
            connection = await RedisConnection.open(node, database=database, credentials=credentials, context=context)
        self._connections.add(connection)
        connection.reader.add_done_callback(lambda _: self._connections.discard(connection))
        if closings != self._closings:
            connection.abort()
            raise NotConnected(f"the client of Redis at {node} was closed")
        connection.set_name(self._name)
        return connection


def _source(given: CredentialsSource | None) -> Source | Credentials | None:
    if given is None or isinstance(given, Credentials):
        return given
    check_credentials(given)
    return Source(given)


async def listen_on(
    connection: RedisConnection, channel: str, on_message: Callable[[bytes], None], on_ready: Callable[[], None]
) -> None:
    """Pass on the messages of a channel until the connection is lost, which raises. Ends the connection."""
    connection.on_message = on_message
    try:
        await connection.call("SUBSCRIBE", channel)
        on_ready()
        while True:
            await asyncio.wait([connection.reader], timeout=PING_SECONDS)
            await connection.call("PING")
    finally:
        connection.abort()
