"""Opens connections with credentials, TLS and a back-off for each node, and owns them."""

import asyncio
import logging
import re
from collections import defaultdict
from collections.abc import Awaitable, Callable
from functools import partial

from acemq._drivers.attempts import ConnectAttempts
from acemq._drivers.credentials import Source, as_source
from acemq._util.aio import in_own_thread, own_lookups
from acemq.core.security import Credentials, CredentialsSource, Tls
from acemq.core.security.exposure import warn_if_exposed
from acemq.core.security.tls import make_tls_context, tls_of_scheme
from acemq.core.transport import AccessDenied, NotConnected
from acemq.errors import SecurityError

from .address import RedisAddress, RedisNode
from .connection import RedisConnection
from .errors import ReplyLost, with_tls_advice

log = logging.getLogger("acemq.redis")

type ConnectionCheck = Callable[[RedisConnection], Awaitable[object]]

PING_SECONDS = 10.0
"""Pause between two checks of a connection that only listens."""


async def _ping(connection: RedisConnection) -> None:
    await connection.call("PING")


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
        self._tls = tls_of_scheme(address.tls, tls, is_encrypted=address.is_encrypted, scheme="rediss")
        self._login = as_source(credentials) or address.credentials
        self._sentinel_login = as_source(sentinel_credentials) or address.sentinel_credentials
        if self._sentinel_login is not None and address.mode != "sentinel":
            what = "sentinel_password in the URL" if sentinel_credentials is None else "sentinel_credentials="
            raise SecurityError(f"{what} needs redis+sentinel://", setting="credentials")
        self._address = address
        self._name = re.sub(r"[^!-~]", "_", name)  # CLIENT SETNAME refuses other characters
        # In a cluster, a call that waits for one node could hold up work for the others.
        self._attempts: defaultdict[RedisNode, ConnectAttempts] = defaultdict(
            partial(ConnectAttempts, _is_refusal, waits=address.mode != "cluster")
        )
        self._connections: set[RedisConnection] = set()
        self._closings = 0
        self._has_warned = False
        self._may_need_tls = not address.is_encrypted

    async def connect(self, node: RedisNode, check: ConnectionCheck = _ping) -> RedisConnection:
        """Return a connection that has passed `check`. Only a reply shows that the server has accepted a client."""
        return await self._attempts[node].run(partial(self._open, node, self._address.database, self._login, check))

    async def connect_sentinel(self, node: RedisNode) -> RedisConnection:
        """Connect to a sentinel. If it asks for credentials and has none of its own, it gets those of the primary."""

        async def log_in() -> RedisConnection:
            try:
                return await self._open(node, 0, self._sentinel_login, _ping)
            except AccessDenied:
                if self._sentinel_login is not None:
                    raise
            return await self._open(node, 0, self._login, _ping)

        return await self._attempts[node].run(log_in)

    def forget_failures(self) -> None:
        """Allow the next attempts at once, for a caller that makes pauses of its own."""
        self._attempts.clear()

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

    async def _open(
        self, node: RedisNode, database: int, login: Source | Credentials | None, check: ConnectionCheck
    ) -> RedisConnection:
        if not self._has_warned:
            self._has_warned = True
            warn_if_exposed(log, [each.host for each in self._address.nodes], self._tls, to_encrypt="rediss://")
        closings = self._closings
        credentials = await login() if isinstance(login, Source) else login
        tls = self._tls
        context = None
        if tls:
            context = await in_own_thread(partial(make_tls_context, tls, str(node)), "acemq TLS")
        try:
            with own_lookups():
                connection = await RedisConnection.open(
                    node, database=database, credentials=credentials, context=context
                )
        except NotConnected as error:
            text = with_tls_advice(error, may_need_tls=self._may_need_tls)
            raise NotConnected(text, hosts=error.hosts, last=error.last) from None
        self._connections.add(connection)
        connection.reader.add_done_callback(lambda _: self._connections.discard(connection))
        if closings != self._closings:
            connection.abort()
            raise NotConnected(f"the client of Redis at {node} was closed")
        connection.set_name(self._name)
        try:
            await check(connection)
        except BaseException as error:
            connection.abort()
            if isinstance(error, ReplyLost):  # the caller's command was not sent
                text = with_tls_advice(error, may_need_tls=self._may_need_tls)
                raise NotConnected(text, hosts=[str(node)], last=connection.lost) from None
            raise
        self._may_need_tls = False
        return connection


def _is_refusal(error: Exception) -> bool:
    return isinstance(error, AccessDenied | SecurityError)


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
