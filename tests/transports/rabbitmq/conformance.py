"""What the conformance suite needs on RabbitMQ, with either client."""

import asyncio
from collections.abc import Iterator
from datetime import timedelta
from functools import cache

import pytest

import acemq
from acemq.core.transport import Transport
from acemq.testing.conformance import Impossible, TcpFaults, Timing, TransportConformance
from acemq.transports.rabbitmq import transport
from tests.foreign.client import Foreign
from tests.services import RabbitMQ
from tests.support.private_node import node as node
from tests.support.secret import PASSWORD

HEARTBEAT = 2
"""Seconds; a link is given up after two of them without a byte."""


class OnRabbitMQ(TransportConformance):
    version = acemq.__version__
    slow = frozenset({"C-101", "C-104", "C-105", "C-110", "C-111", "C-136", "C-137"})
    timing = Timing(
        step=timedelta(milliseconds=50), silence=timedelta(seconds=12), takeover=timedelta(seconds=3 * HEARTBEAT)
    )

    @pytest.fixture(autouse=True)
    def between(self, node: RabbitMQ) -> Iterator[None]:
        self.server_node = node
        with TcpFaults(node.url, restart=self._restart, wipe=self._wipe, block=self._block) as tcp:
            self.tcp = tcp
            yield

    def make(self, **options: object) -> Transport:
        return self.tcp.behind(lambda url: transport(f"{url}?heartbeat={HEARTBEAT}", **options))

    def server(self) -> str:
        return f"RabbitMQ {_version(self.server_node)}"

    def faults(self) -> TcpFaults:
        return self.tcp

    async def put_raw(self, queue: str, body: bytes) -> None:
        def put() -> None:
            with Foreign(self.server_node.url) as foreign:
                foreign.put(queue, body)

        await asyncio.to_thread(put)

    async def put_malformed(self, queue: str) -> bytes:
        raise Impossible("RabbitMQ takes every message apart itself, and closes the connection of a malformed one")

    def no_access(self) -> tuple[Transport, str]:
        secret = "not-the-password"
        return self.tcp.behind(lambda url: transport(url.replace(PASSWORD, secret))), secret

    def unverified(self) -> Transport:
        return transport(f"{self.tcp.url.replace('amqp', 'amqps', 1)}?tls_verify=false")

    def _block(self, on: bool) -> None:
        """The alarm goes off at the next look at the memory, not at once."""
        self.server_node.set_memory_alarm(on)
        while ("memory" in self.server_node.ctl("eval", "rabbit_alarm:get_alarms().")) is not on:
            pass

    def _restart(self) -> None:
        """In order: a quorum queue of RabbitMQ 3.10 that is only just made does not survive a kill (tests/crash)."""
        self.server_node.stop()
        self.server_node.start()

    def _wipe(self) -> None:
        """Everything in the virtual host goes, as when it was deleted and made again; links stay."""
        self.server_node.ctl("stop_app")
        self.server_node.ctl("reset")
        self.server_node.ctl("start_app")


@cache
def _version(node: RabbitMQ) -> str:
    return node.ctl("version").strip()
