"""Credentials and TLS of each attempt to connect."""

import asyncio
import ssl

from acemq._drivers.credentials import Source
from acemq._util.aio import mark_as_read, run_in_own_thread, shielded
from acemq.core.clock import Clock
from acemq.core.security import Credentials, CredentialsSource, Tls, check_presented
from acemq.core.security.url_settings import tls_of_scheme

from .address import BrokerAddress, Host

_SHARED_ANSWER_SECONDS = 1.0
"""Both connections of a transport share one answer of the source for this long."""


class Authenticator:
    """Asks the source of credentials, and reads the TLS files, at every attempt to connect.

    Raises `SecurityError`, which names the setting, or `NotConnected` where the source itself has failed.
    """

    def __init__(self, address: BrokerAddress, source: CredentialsSource | None, tls: Tls | None, clock: Clock) -> None:
        self.tls = tls_of_scheme(address.tls_settings, tls, is_encrypted=address.tls, scheme="amqps")
        given = source if source is not None else Credentials(address.user, address.password)
        self._source = given if isinstance(given, Credentials) else Source(given)
        self._clock = clock
        self._latest: asyncio.Task[Credentials] | None = None
        self._answered_at = 0.0
        self._served_connections: set[str] = set()
        self._requests: set[asyncio.Task[Credentials]] = set()

    async def credentials(self, connection_name: str) -> Credentials:
        """Return the current credentials. A connection never gets the same answer twice."""
        if isinstance(self._source, Credentials):
            return self._source
        latest = self._latest
        is_old = (
            latest is not None
            and latest not in self._requests  # `done()` is true a turn before `_answered_at` is set
            and self._clock.monotonic() - self._answered_at > _SHARED_ANSWER_SECONDS
        )
        if latest is None or connection_name in self._served_connections or is_old:
            self._latest = latest = asyncio.create_task(self._source())
            self._requests.add(latest)
            latest.add_done_callback(self._finished)
            self._served_connections = set()
        try:
            # A connection that gives up its attempt must not take the answer from the other, nor from its own next
            # attempt.
            return await shielded(latest, expected=Exception)
        finally:
            if latest.done() and latest is self._latest:
                self._served_connections.add(connection_name)

    async def tls_context(self) -> ssl.SSLContext | None:
        if self.tls is None:
            return None
        return await asyncio.wrap_future(run_in_own_thread(self.tls.context, "acemq TLS"))

    def server_name(self, host: Host) -> str | None:
        """Name that the certificate must have."""
        return None if self.tls is None else self.tls.server_name or host.name

    def check_certificate(self, transport: asyncio.BaseTransport, endpoint: str) -> None:
        """Make the checks that OpenSSL does not make."""
        connection: ssl.SSLObject | None = transport.get_extra_info("ssl_object")
        if connection is not None:
            check_presented(connection, endpoint)

    def close(self) -> None:
        for asking in self._requests:
            asking.cancel()
        self._latest = None

    def _finished(self, task: asyncio.Task[Credentials]) -> None:
        self._requests.discard(task)
        self._answered_at = self._clock.monotonic()
        mark_as_read(task)
