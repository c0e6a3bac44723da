"""RabbitMQ through a connection of aio-pika: channels of our own on a connection that the program keeps."""

import asyncio
from datetime import timedelta

import aio_pika
import aiormq
import pytest

from acemq.contrib.aio_pika import AioPikaOwner
from acemq.core.clock import SYSTEM, Clock
from acemq.core.transport import Transport
from acemq.testing.conformance import Impossible
from acemq.transports.rabbitmq.address import parse
from acemq.transports.rabbitmq.borrowed import BorrowedTransport
from tests.transports.rabbitmq.conformance import HEARTBEAT, OnRabbitMQ
from tests.transports.rabbitmq.conformance import node as node


@pytest.fixture
def nothing_left_behind():
    """Replaces the check of this folder: the connection is aio-pika's, which logs each loss."""


class Program:
    """Opens its connection when the transport is opened."""

    def __init__(self, url: str) -> None:
        self.url, self.address = url, parse(url)
        self._connecting: asyncio.Task[None] | None = None

    async def opened(self) -> aiormq.Connection:
        return await AioPikaOwner(self.connection).opened()

    def open(self) -> None:
        self.connection = aio_pika.RobustConnection(self.url, reconnect_interval=0.1, fail_fast=0)
        self._connecting = asyncio.create_task(self.connection.connect())

    async def close(self) -> None:
        if self._connecting is not None:
            self._connecting.cancel()
            await asyncio.wait((self._connecting,))
            await self.connection.close()


class Borrowing(BorrowedTransport):
    def __init__(self, url: str, *, name: str = "acemq", clock: Clock = SYSTEM, on_change=None, reconnect=None) -> None:
        self.program = Program(url)
        super().__init__(self.program, name=name, clock=clock, on_change=on_change)

    async def open(self, *, within: timedelta) -> None:
        self.program.open()
        try:
            await super().open(within=within)
        except BaseException:
            await self.program.close()
            raise

    async def open_at_once(self) -> None:
        self.program.open()
        await super().open_at_once()

    async def close(self, grace: timedelta = timedelta(seconds=20)) -> None:
        await super().close(grace)
        await self.program.close()


@pytest.mark.full
class TestAioPika(OnRabbitMQ):
    label = "aio-pika"
    length_slack = 1
    known_gaps = {  # noqa: RUF012 (nobody changes it)
        "C-039": "what exists is used as it is: the program may declare it with arguments of its own",
        "C-108": "from a blocked connection RabbitMQ reads nothing, and there is only one",
        "C-136": "the program connects, and sets the time limit of an attempt",
    }

    def make(self, **options: object) -> Transport:
        return self.tcp.behind(lambda url: Borrowing(f"{url}?heartbeat={HEARTBEAT}", **options))

    def unverified(self) -> Transport:
        raise Impossible("the program sets up TLS")

    @pytest.mark.skip(reason="this transport takes no reconnect=, and its default pauses make 25 cuts take minutes")
    def test_c132_lost_connections(self) -> None: ...
