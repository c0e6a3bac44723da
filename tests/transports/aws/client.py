"""A transport on the stub, with short methods for the steps of a test."""

from contextlib import asynccontextmanager
from datetime import timedelta

from acemq import Topology
from acemq.core.retry import Backoff
from acemq.core.transport import ApplyMode, Settlement, Verb
from acemq.testing.conformance.timing import Waiter
from acemq.testing.conformance.workbench import RecordingSink, outgoing
from acemq.transports.aws import transport
from tests.support.waiting import LIMIT

SECOND = timedelta(seconds=1)
QUICK = Backoff(first=SECOND / 20, ceiling=SECOND / 20)


class Client:
    def __init__(self, opened):
        self.transport = opened

    async def declare(self, topology, mode=ApplyMode.CREATE):
        return await self.transport.apply(topology, mode)

    async def queue(self, name="q", **options):
        await self.declare(Topology().queue(name, **options))

    async def publish(self, *messages, within=LIMIT):
        return await self.transport.publish(messages, within=within)

    async def outcomes(self, *messages, within=LIMIT):
        return [result.outcome for result in await self.publish(*messages, within=within)]

    async def send(self, *bodies, to="q", **fields):
        assert await self.outcomes(*(outgoing(to, body, **fields) for body in bodies)) == ["routed"] * len(bodies)

    async def take(self, count, queue="q", **options):
        taken = []
        while len(taken) < count:
            some = await self.transport.pull(queue, most=count - len(taken), wait=LIMIT, **options)
            assert some
            taken += some
        return taken

    async def settle(self, deliveries, verb=Verb.ACCEPT, **options):
        return await self.transport.settle([Settlement(each, verb, **options) for each in deliveries])

    async def subscribe(self, queue="q", prefetch=10, **options):
        sink = RecordingSink(Waiter(None))
        return sink, await self.transport.subscribe(queue, sink, prefetch=prefetch, **options)


@asynccontextmanager
async def client_of(url, **options):
    opened = transport(url, **{"reconnect": QUICK} | options)
    await opened.open(within=LIMIT)
    try:
        yield Client(opened)
    finally:
        await opened.close(SECOND)


def numbered(count):
    return [b"%d" % number for number in range(count)]
