"""Tells whether the cluster can be reached, and why not. The clients reconnect by themselves."""

import asyncio
import re
import socket
import time
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import partial
from typing import NamedTuple

from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import AdminClient

from acemq._drivers.credentials import Source, as_source
from acemq._util.aio import in_own_thread, mark_as_read, run_in_own_thread
from acemq.core.clock import SYSTEM
from acemq.core.reasons import no_answer
from acemq.core.security.tls import AUTHORITY_ADVICE
from acemq.core.transport import AccessDenied, NotConnected, Phase, TransportError
from acemq.errors import ClosedError, SecurityError
from acemq.transports.base.events import TimedEvent
from acemq.transports.base.reconnecting import BaseReconnector, FailureLog

from .clients import CREDENTIALS_SECONDS, POLL_SECONDS, Clients, ClientThread, log
from .entries import TOPOLOGY_TOPIC
from .options import node_name

PROBE_EVERY_SECONDS = 5.0
PROBE_SECONDS = 3.0
"""Time limit of one question to the cluster."""
_LAST_ANSWERS_SECONDS = 20.0
"""Time for which a client that was replaced still answers its open calls."""
_RENEW_IN_OUTAGE_SECONDS = 10.0
_ADVERTISED_NODE = re.compile(r"(?:\w+://)?\[?([^\s\]]+)\]?:(\d+)/\d+: ")
"""The beginning of an error about a node, such as `kafka1:9092/1: `. A host of the URL has `/bootstrap` instead."""

type Nodes = Collection[tuple[str, int]]


class _Answer(NamedTuple):
    cluster_id: str
    nodes: Nodes


class _WrongAddress(NotConnected):
    retryable = False


class _AdminThread(ClientThread[AdminClient]):
    def __init__(
        self, clients: Clients, on_error: Callable[[KafkaError], None], replace: Callable[[_AdminThread], None]
    ) -> None:
        self.made_at = time.monotonic()
        self._report = on_error
        self._replace = replace
        super().__init__(clients, AdminClient, "watches Kafka", {})

    def _step(self) -> None:
        self.client.poll(0)
        self._wait_for_work(POLL_SECONDS)

    def _recover_from_outage(self) -> None:
        """`Cluster` replaces this client during the outage."""

    def _start_anew(self) -> None:
        self._post(self._replace, self)  # This client must still answer its open calls.

    def _close(self) -> None:
        """This client closes when its last reference is gone."""

    def _on_error(self, error: KafkaError) -> None:
        self._post(self._report, error)


class Cluster(BaseReconnector):
    """The state of the connection. It counts as connected while any node answers."""

    silent_round_seconds = 0.9 * PROBE_SECONDS  # A round is one question, which the client times by its own clock.

    def __init__(self, clients: Clients, on_change: Callable[[], None]) -> None:
        options = clients.options
        super().__init__(
            str(clients.address),
            clock=options.clock,
            pause_clock=SYSTEM,
            backoff=options.reconnect,
            on_change=on_change,
            failures=FailureLog(log),
        )
        self.id = ""
        """The id that the cluster has last given. A mirror has another one."""
        self.last_contact = options.clock.monotonic()
        self.reported: str | None = None
        """The client's latest error since the cluster has last answered."""
        self._clients = clients
        self._thread: _AdminThread | None = None
        self._refusal: AccessDenied | SecurityError | None = None
        self._has_news = TimedEvent()
        self._seems_down = TimedEvent()
        self._credentials_at = 0.0
        self._failed_nodes: set[tuple[str, int]] = set()
        """Advertised addresses that have failed before the first connection."""

    @property
    def admin(self) -> AdminClient:
        if self._thread is None or self._thread.is_stopping:
            raise ClosedError("the transport is closed")
        return self._thread.client

    def renew_admin(self) -> None:
        """Replace the client, unless it is new. It remembers nodes and coordinators, and has no call to forget."""
        old = self._thread
        least_age = PROBE_SECONDS if self.is_connected else _RENEW_IN_OUTAGE_SECONDS
        if old is not None and time.monotonic() - old.made_at > least_age:
            self._replace_admin(old)

    def _replace_admin(self, old: _AdminThread) -> None:
        if old is self._thread and not old.is_stopping:
            self._thread = _AdminThread(self._clients, self._note_error, self._replace_admin)
            self._loop.call_later(_LAST_ANSWERS_SECONDS, old.stop)

    async def close(self) -> None:
        self._enter_phase(Phase.CLOSING)
        await self._stop_reconnecting()

    async def _try_connect(self, deadline: float | None) -> bool:
        self.attempts += 1
        try:
            await self._read_credentials()
            if self._thread is None:
                if (tls := self._clients.options.tls) is not None:
                    await in_own_thread(tls.context, "acemq reads certificates")  # Its errors name the setting.
                self._thread = _AdminThread(self._clients, self._note_error, self._replace_admin)
            self.renew_admin()
            await self._reach_nodes()
        except (TransportError, SecurityError) as error:
            self._attempt_failed(error, deadline)
            return False
        self._clients.generation += 1
        return True

    async def _reach_nodes(self) -> None:
        try:
            nodes = await self._probe()
        except NotConnected:
            # The client may have left the hosts of the URL before it was asked. Only its errors then name the nodes.
            if self._failed_nodes and not self.generation:
                await self._check_advertised(sorted(self._failed_nodes))
            raise
        await self._check_advertised(nodes)

    async def _wait_for_loss(self) -> None:
        has_failed = False
        while self.is_connected:
            # A single probe may have gone to the one node that is silent.
            is_suspected = has_failed or await self._seems_down.wait(PROBE_EVERY_SECONDS)
            self._seems_down.clear()
            await self._renew_credentials()
            try:
                await self._probe()
                has_failed = False
            except (TransportError, SecurityError) as error:
                has_failed = True
                if is_suspected:
                    self._connection_lost(str(error))

    async def _read_credentials(self) -> None:
        source = as_source(self._clients.options.credentials)
        self._credentials_at = time.monotonic()
        self._clients.credentials = await source() if isinstance(source, Source) else source

    async def _renew_credentials(self) -> None:
        if time.monotonic() - self._credentials_at >= CREDENTIALS_SECONDS:
            try:
                await self._read_credentials()
            except (TransportError, SecurityError) as error:
                log.warning("new connections to %s use the earlier credentials: %s", self.name, error)

    async def _probe(self) -> Nodes:
        """Return the advertised addresses. A refused login ends the wait at once."""
        topic = self._clients.options.prefix + TOPOLOGY_TOPIC
        asking = asyncio.wrap_future(run_in_own_thread(partial(_ask_nodes, self.admin, topic), "acemq asks Kafka"))
        has_news = self._has_news = TimedEvent()
        asking.add_done_callback(mark_as_read)
        asking.add_done_callback(lambda _: has_news.set())
        try:
            await has_news.wait()
            answer = asking.result() if asking.done() else None
        finally:
            asking.cancel()
        if not answer or not answer.nodes:
            reason = self.reported or no_answer(PROBE_SECONDS)
            raise self._refusal or NotConnected(f"{self.name}: {reason}", hosts=(self.name,), last=reason)
        self._refusal = self.reported = None
        self.last_contact = self._clock.monotonic()
        self.id = answer.cluster_id
        return answer.nodes

    async def _check_advertised(self, nodes: Nodes) -> None:
        """Clients ask the hosts of the URL only once, and then go to the addresses that the nodes advertise."""
        if any(node in self._clients.address.nodes for node in nodes):
            return
        if not await in_own_thread(partial(_accepts_any, nodes), "acemq tries Kafka's nodes"):
            names = [node_name(*node) for node in nodes]
            raise _WrongAddress(
                f"{self.name} answers, but sends its clients to {', '.join(names)}, which cannot be reached from "
                "here. Correct advertised.listeners on the brokers, or use the port of another listener",
                hosts=names,
            )

    def _note_error(self, error: KafkaError) -> None:
        if error.name() == "_ALL_BROKERS_DOWN":
            self._seems_down.set()
            return
        self.reported = text = error.str()
        if not self.generation and (node := _ADVERTISED_NODE.match(text)):
            self._failed_nodes.add((node[1], int(node[2])))
        if error.name() == "_AUTHENTICATION" and "Local: " not in text:  # A lost connection is reported so, too.
            self._refusal = AccessDenied(self._why_no_login(text))
            self._has_news.set()
        elif "certificate verify failed" in text:
            reason = f"the certificate of {self.name} is refused, for its authority, its name or its age"
            self._refusal = SecurityError(f"{reason}. {AUTHORITY_ADVICE}", setting="ca_file")
            self._has_news.set()
        elif re.search(r"alert (\w+ )?certificate|alert unknown ca", text):
            reason = f"{self.name} demands a client certificate that it trusts; check tls_cert_file. It says: {text}"
            self._refusal = SecurityError(reason, setting="cert_file")
            self._has_news.set()

    def _why_no_login(self, said: str) -> str:
        if not self._clients.address.uses_oidc:
            advice = f"Check the user, the password and sasl={self._clients.options.sasl}"
            return f"{self.name} refuses the login. {advice}. It says: {said}"
        return (
            f"there is no token that {self.name} accepts. Check that the identity provider at "
            f"sasl.oauthbearer.token.endpoint.url answers, and the client's id and secret. The client says: {said}"
        )


def _ask_nodes(admin: AdminClient, topic: str) -> _Answer | None:
    """The question names a topic, which need not exist. Without one, the answer would list all topics."""
    try:
        found = admin.list_topics(topic, timeout=PROBE_SECONDS)
    except KafkaException:
        return None
    return _Answer(found.cluster_id or "", [(str(broker.host), broker.port) for broker in found.brokers.values()])


def _accepts_any(nodes: Nodes) -> bool:
    for node in nodes:
        with suppress(OSError), socket.create_connection(node, PROBE_SECONDS):
            return True
    return False
