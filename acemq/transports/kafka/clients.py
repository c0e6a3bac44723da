"""The clients of confluent-kafka: their settings, and the thread that owns each of them."""

import asyncio
import logging
import re
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient

from acemq._util.aio.forks import after_fork, never_finalize
from acemq.core.security import Credentials
from acemq.errors import ClosedError, ConfigurationError, SecurityError
from acemq.transports.base.events import TimedEvent

from .entries import TOPOLOGY_TOPIC
from .options import KafkaAddress, KafkaOptions

log = logging.getLogger("acemq.kafka")

POLL_SECONDS = 0.1
"""Longest time for which a thread waits in its client before it looks for other work."""
CREDENTIALS_SECONDS = 30.0
"""Time after which the function for credentials is called again. A client may open a connection at any moment."""
_RECONNECT_SECONDS = 5.0
"""Time for a client to reach a node by itself, once the cluster is known to be back."""
_CERTIFICATES_SECONDS = 1.0
"""Shortest time between two comparisons of the certificate files by one client."""
_CONNECTION_ERRORS = ("_TRANSPORT", "_SSL", "_AUTHENTICATION", "_ALL_BROKERS_DOWN")


class Clients:
    """The settings that all clients of a transport share, and the threads that still run."""

    def __init__(self, address: KafkaAddress, options: KafkaOptions) -> None:
        self.address = address
        self.options = options
        self.credentials: Credentials | None = None
        self.threads: set[ClientThread[Any]] = set()
        self.is_closed = False
        self.generation = 0
        """Grows whenever the cluster answers again after an outage."""

    def settings(self, defaults: Mapping[str, object]) -> dict[str, Any]:
        """Return the settings of a new client. Those of the URL replace the defaults."""
        protocol = "plaintext" if self.options.tls is None else "ssl"
        login = self._login_settings()
        return {
            "bootstrap.servers": str(self.address),
            "client.id": re.sub(r"[^A-Za-z0-9._-]", "-", self.options.name),
            "security.protocol": f"sasl_{protocol}" if login else protocol,
            "allow.auto.create.topics": False,
            "enable.metrics.push": False,
            "log_level": 0,  # Errors arrive by callbacks. The client would also print them.
            # With the default, each client of a cluster that is down connects twenty times a second.
            "metadata.recovery.strategy": "none",
            "reconnect.backoff.max.ms": 2_000,
            "socket.connection.setup.timeout.ms": 10_000,
            "socket.keepalive.enable": True,
            "socket.timeout.ms": 15_000,
            "topic.metadata.propagation.max.ms": 5_000,
            **self._tls_settings(),
            **login,
            **defaults,
            **self.address.settings,
        }

    async def stop(self, within: float) -> None:
        """Stop all threads. One whose client does not close in time ends later by itself."""
        self.is_closed = True
        deadline = time.monotonic() + within
        threads = list(self.threads)
        for thread in threads:
            thread.stop()
        for thread in threads:
            await thread.ended.wait(deadline - time.monotonic())

    def read_certificates(self) -> list[bytes] | None:
        """Return the contents of the files for TLS, whose times a mounted secret can keep. `None`: one is missing."""
        tls = self.options.tls
        names = () if tls is None else (tls.ca_file, tls.cert_file, tls.key_file)
        try:
            return [Path(name).read_bytes() for name in names if name is not None]
        except OSError:
            return None

    def can_load_certificates(self) -> bool:
        """False in the middle of a renewal, as when the key is not yet that of the certificate."""
        try:
            return self.options.tls is None or bool(self.options.tls.context())
        except SecurityError:
            return False

    def _tls_settings(self) -> dict[str, object]:
        tls = self.options.tls
        if tls is None:
            return {}
        files = {
            "ssl.ca.location": tls.ca_file,
            "ssl.certificate.location": tls.cert_file,
            "ssl.key.location": tls.key_file or tls.cert_file,
            "ssl.key.password": tls.key_password,
        }
        return {
            "enable.ssl.certificate.verification": tls.is_verified,
            "ssl.endpoint.identification.algorithm": "https" if tls.is_verified else "none",
            **{name: str(value) for name, value in files.items() if value is not None},
        }

    def _login_settings(self) -> dict[str, object]:
        if self.options.sasl == "oauthbearer" and self.address.uses_oidc:
            login: dict[str, object] = {"sasl.mechanism": "OAUTHBEARER"}
            if self.credentials is not None:
                login["sasl.oauthbearer.client.id"] = self.credentials.user
                login["sasl.oauthbearer.client.secret"] = self.credentials.password
            return login
        if self.credentials is None:
            return {}
        if self.options.sasl == "oauthbearer":
            return {"sasl.mechanism": "OAUTHBEARER", "oauth_cb": self._token}
        return {
            "sasl.mechanism": self.options.sasl.upper(),
            "sasl.username": self.credentials.user,
            "sasl.password": self.credentials.password,
        }

    def _token(self, _: object) -> tuple[str, float, str, dict[str, str]]:
        """Return the latest token, a time before which the client asks again, the principal and the extensions."""
        assert self.credentials is not None
        expiry = time.time() + 2 * CREDENTIALS_SECONDS
        return self.credentials.password, expiry, self.credentials.user, self.address.oauth_extensions()


class ClientThread[C: Consumer | Producer | AdminClient](ABC):
    """A client, and the thread that polls it and closes it. A blocked event loop does not hold the thread up."""

    def __init__(
        self,
        clients: Clients,
        kind: type[C],
        name: str,
        defaults: Mapping[str, object],
        fixed: Mapping[str, object] | None = None,
    ) -> None:
        """This starts the thread, so a subclass calls it last. The URL can change `defaults`, but not `fixed`."""
        if clients.is_closed:
            raise ClosedError("the transport is closed")
        self.ended = TimedEvent()
        self.is_stopping = False
        self._clients = clients
        self._credentials = clients.credentials
        self._loop = asyncio.get_running_loop()
        self._has_work = threading.Event()
        self._generation = clients.generation
        self._kind = kind
        self._defaults = defaults
        self._fixed = fixed or {}
        self._certificates = clients.read_certificates()
        self._has_connection_error = False
        self._compare_at = 0.0
        self.client: C = self._make_client()
        after_fork(self, never_finalize)
        clients.threads.add(self)
        threading.Thread(target=self._run, name=f"acemq {name}", daemon=True).start()

    def stop(self) -> None:
        self.is_stopping = True
        self._has_work.set()

    @abstractmethod
    def _step(self) -> None:
        """Do the waiting work, and poll the client once."""

    @abstractmethod
    def _close(self) -> None: ...

    def _make_client(self) -> C:
        settings: dict[str, Any] = {
            **self._clients.settings(self._defaults),
            **self._fixed,
            "error_cb": self._note_error,
        }
        try:
            return self._kind(settings)
        except KafkaException as error:
            raise ConfigurationError(f"Kafka's client refuses its settings: {error_in(error).str()}") from None

    def _start_anew(self) -> None:
        """Go on with a new client. A subclass first forgets what it has told the old one."""
        new = self._make_client()
        with suppress(KafkaException):
            self._close()
        self.client = new

    def _replace_client(self) -> None:
        certificates = self._clients.read_certificates()
        self._start_anew()
        self._certificates = certificates

    def _note_error(self, error: KafkaError) -> None:
        if error.name() in _CONNECTION_ERRORS:
            self._has_connection_error = True
        self._on_error(error)

    def _on_error(self, error: KafkaError) -> None:
        log.debug("Kafka's client reports: %s", error.str())

    def _post(self, call: Callable[..., object], *arguments: object) -> None:
        """Make a call on the event loop. If that is closed, nothing needs the client any more."""
        try:
            self._loop.call_soon_threadsafe(call, *arguments)
        except RuntimeError:
            self.stop()

    def _wait_for_work(self, seconds: float) -> None:
        if self._has_work.wait(seconds):
            self._has_work.clear()

    def _run(self) -> None:
        while not self.is_stopping:
            try:
                self._follow_credentials()
                self._follow_certificates()
                self._recover_from_outage()
                self._step()
            except Exception:
                log.exception("%s has failed, and goes on in a second", threading.current_thread().name)
                self._wait_for_work(1)
        with suppress(KafkaException):
            self._close()
        del self.client  # Its finalizer waits for the client's own threads, which must not block the event loop.
        self._post(self._end)

    def _follow_credentials(self) -> None:
        latest = self._clients.credentials
        if latest is not None and latest != self._credentials:
            self._credentials = latest
            self.client.set_sasl_credentials(latest.user, latest.password)

    def _follow_certificates(self) -> None:
        """Replace a client that has lost a connection, if its files were renewed. It reads them once (librdkafka 2868).

        The renewal alone is no reason: all processes would leave their groups at once, although their connections work.
        """
        if not self._has_connection_error or time.monotonic() < self._compare_at:
            return
        self._compare_at = time.monotonic() + _CERTIFICATES_SECONDS
        if not self._has_old_certificates():
            self._has_connection_error = False
        elif self._clients.can_load_certificates():
            log.info("%s with a new client, as its certificates were renewed", threading.current_thread().name)
            self._replace_client()

    def _has_old_certificates(self) -> bool:
        return self._clients.read_certificates() != self._certificates

    def _recover_from_outage(self) -> None:
        """Replace a client that reaches no node although the cluster is back.

        A client forgets the hosts of the URL, and each node that an answer leaves out. While a cluster shuts down, that
        can be all of them (librdkafka 5301). Only a new client finds the cluster again.
        """
        generation = self._clients.generation
        if generation == self._generation:
            return
        try:
            self.client.list_topics(self._clients.options.prefix + TOPOLOGY_TOPIC, timeout=_RECONNECT_SECONDS)
        except KafkaException as error:
            if error_in(error).name() == "_TRANSPORT" and not self.is_stopping:
                log.info("%s with a new client, as the old one reaches no node", threading.current_thread().name)
                self._replace_client()
        self._generation = generation

    def _end(self) -> None:
        self._clients.threads.discard(self)
        self.ended.set()


def error_in(raised: KafkaException) -> KafkaError:
    error: KafkaError = raised.args[0]
    return error


def is_denied(error: KafkaError) -> bool:
    return error.name().endswith("AUTHORIZATION_FAILED")
