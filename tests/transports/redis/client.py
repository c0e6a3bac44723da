"""Short calls on a transport, and looks into its server."""

import asyncio
import os
import time
from datetime import timedelta

from redis import Redis

from acemq import Topology
from acemq.core.transport import ROUTED, ApplyMode, Settlement, Verb
from acemq.testing.conformance.timing import time_factor
from acemq.testing.conformance.workbench import outgoing
from tests.support.waiting import LIMIT, until
from tests.transports.deliveries import bodies

SECOND = timedelta(seconds=1)
IS_FULL_SCALE = bool(os.environ.get("ACEMQ_FULL_SCALE"))


def numbered(*bounds):
    return [b"%d" % number for number in range(*bounds)]


def key(name, queue="q"):
    return f"acemq:q:{{{queue}}}:{name}"


def calls(server, *commands, field="calls"):
    stats = server.info("commandstats")
    rows = (dict(pair.split("=") for pair in stats[name].split(",")) for name in stats if name[8:] in commands)
    return sum(int(row[field]) for row in rows)


def scripts(server):
    return calls(server, "eval", "evalsha")


def read_atomically(server, *commands):
    with Redis.from_url(server.url, decode_responses=True, protocol=2) as redis, redis.pipeline() as transaction:
        for command in commands:
            transaction.execute_command(*command)
        return transaction.execute()


def census(server):
    """Count the ready, unacknowledged and delayed messages of "q", without the transport."""
    return sum(read_atomically(server, ("XLEN", key("s0")), ("ZCARD", key("d"))))


async def assert_within_limits(measure, limits):
    """Each time must be below its limit in one of three runs, because other programs can delay any single run."""
    runs = []
    while limits and len(runs) < 3:
        runs.append(await measure())
        limits = {name: limit for name, limit in limits.items() if runs[-1][name] >= limit * time_factor()}
    print("seconds:", runs)
    assert not limits, runs


async def until_waiting(server, consumers=1):
    await until(lambda: int(server.info("clients")["blocked_clients"]) == consumers)


def assert_drained(server):
    assert server.execute("XLEN", key("s0")) == 0
    assert set(server.execute("KEYS", key("?")) + server.execute("KEYS", key("dm"))) <= {key("m"), key("b")}


class Recorder:
    def __init__(self, on_deliver):
        self.deliveries, self.losses, self._on_deliver = [], [], on_deliver
        self.times = []

    def deliver(self, batch):
        self.deliveries += batch
        self.times += [time.time()] * len(batch)
        self._on_deliver(batch)

    def lost(self, batch, by):
        self.losses += batch

    def changed(self, state):
        pass

    async def wait_for(self, count):
        await until(lambda: len(self.deliveries) >= count)
        return bodies(self.deliveries)


class Client:
    def __init__(self, transport):
        self.transport = transport
        self._settlements = []

    async def declare(self, queue, **options):
        await self.transport.apply(Topology().queue(queue, **options), ApplyMode.CREATE)

    async def fan_out(self, *queues, **options):
        topology = Topology().exchange("x", "fanout")
        for queue in queues:
            topology = topology.queue(queue, **options).bind(queue, "x")
        await self.transport.apply(topology, ApplyMode.CREATE)

    async def publish(self, *bodies, to="q", within=LIMIT, **fields):
        return await self.transport.publish([outgoing(to, body, **fields) for body in bodies], within=within)

    async def send(self, *bodies, **fields):
        assert set(await self.publish(*bodies, **fields)) == {ROUTED}

    async def take(self, count, queue="q", **options):
        taken = []
        while len(taken) < count:
            some = await self.transport.pull(queue, most=count - len(taken), wait=LIMIT, **options)
            assert some, f"only {len(taken)} of {count} have come"
            taken += some
        return taken

    async def drain(self, queue="q"):
        """Acknowledge all messages, also those whose lease or delay has yet to end."""
        taken = await self.take(await self.census(queue), queue)
        await self.settle(taken)
        return bodies(taken)

    async def settle(self, deliveries, verb=Verb.ACCEPT, **fields):
        return set(await self.transport.settle([Settlement(each, verb, **fields) for each in deliveries]))

    async def census(self, queue="q"):
        depth = await self.transport.depth(queue)
        return depth.ready + depth.held + depth.delayed

    async def consume(self, queue="q", *, accept=True, prefetch=20, **options):
        sink = Recorder(lambda batch: accept and self._settlements.append(asyncio.create_task(self.settle(batch))))
        sink.subscription = await self.transport.subscribe(queue, sink, prefetch=prefetch, **options)
        return sink

    async def wait_for_settlements(self):
        await asyncio.gather(*self._settlements)
