"""The conformance suite on one node of Kafka."""

from datetime import timedelta
from typing import ClassVar

import pytest
from msgspec.structs import replace

import acemq
from acemq.testing.conformance import TcpFaults, Timing, TransportConformance
from acemq.testing.conformance.hooks import Impossible
from acemq.transports.kafka import transport
from tests.services.kafka import ADMIN
from tests.transports.kafka.client import advertised

BROKEN = b"what was meant to be there"
WRONG_PASSWORD = "not-the-password"


def scenarios(*numbers):
    return frozenset(f"C-{number:03}" for number in numbers)


EXCLUSIVE = scenarios(65, 66)
"""Only a queue with one partition can have an exclusive consumer."""


class KafkaFaults(TcpFaults):
    async def wipe(self):
        raise Impossible("a cluster is not emptied by accident, so the transport declares nothing again")

    async def block(self, on):
        raise Impossible("Kafka slows a publisher down, and blocks none")


@pytest.mark.full
class TestKafka(TransportConformance):
    version = acemq.__version__
    timing = Timing(step=0.05, late=3, settle=10, recovery=15)
    slow = scenarios(10, 40, 47, 66, 76, 78, 99, 101, 102, 103, 104, 107, 111, 134, 136, 137)
    documented: ClassVar = {
        "messages of one publisher stay in order": "per key",
        "lost queues are declared again": "no",
        "consuming while publishing is blocked": "never blocked",
    }

    @pytest.fixture(autouse=True)
    def between(self, kafka, other, request, monkeypatch):
        def readdress(piece, port):
            return piece.replace(advertised(kafka.ports["PLAIN"]), advertised(port))

        self.kafka, self.other = kafka, other
        self.queues = {"partitions": 1} if request.function.scenario.id in EXCLUSIVE else {}
        if request.function.scenario.id == "C-111":  # Each of its 250 readers joins a group, which takes minutes.
            monkeypatch.setenv("ACEMQ_TIME_FACTOR", "20")
            # It counts objects after three steps, and the reader of its last pull lingers for a second.
            self.timing = replace(self.timing, step=timedelta(seconds=1))
        with KafkaFaults(kafka.url, restart=kafka.restart, readdress=readdress) as self.tcp:
            yield

    def make(self, **options):
        query = f"prefix={self.other.prefix}&partitions=2&session_timeout=4"
        return self.tcp.behind(lambda url: transport(f"{url}?{query}", **options))

    def server(self):
        return f"Kafka {self.kafka.version}"

    def faults(self):
        return self.tcp

    def no_access(self):
        return transport(self.kafka.url_of(ADMIN, WRONG_PASSWORD)), WRONG_PASSWORD

    def unverified(self):
        return transport(f"kafkas://127.0.0.1:{self.kafka.ports['TLS']}?tls_verify=false")

    async def put_raw(self, queue, body):
        self.other.write(queue, body)

    async def put_malformed(self, queue):
        self.other.write(queue, BROKEN, headers={"x-acemq-json": "no list"})
        return BROKEN
