"""RabbitMQ's delivery limit deletes no message of a program that returns messages and crashes at random."""

import asyncio
from collections import Counter
from datetime import timedelta

import pytest

import acemq
from acemq import Topology
from tests.crash.rabbit_nodes import cluster as cluster
from tests.crash.restless import Plan
from tests.services import RIPE
from tests.support.secret import PASSWORD
from tests.support.waiting import until, until_async

pytestmark = [pytest.mark.full, pytest.mark.timeout(1500)]

MESSAGES = 10_000
FATAL = [first + step for first in range(40, MESSAGES, 200) for step in range(2)]
ACTS = ("pause", "receive", "cancel", "release", "cut", "stop", "crash")
TIMES = 60
"""Of each act: three times the delivery limit."""


def limit_deliveries(node, queue):
    """Version 4 has this limit by default."""
    if node.ctl("version").startswith("3."):
        node.ctl("set_policy", "limit", f"^{queue}(\\.0)?$", '{"delivery-limit": 20}', "--apply-to", "queues")


class Restless:
    def __init__(self, workers, nodes, queue, **plan):
        url, ports = f"amqp://guest:{PASSWORD}@{{hosts}}", [node.port for node in nodes]
        self._recorder = workers.recorder
        self._worker = workers.run("tests.crash.restless", Plan(url, ports, queue, workers.record, **plan))

    def counts(self):
        return Counter(line.what for line in self._recorder.lines())

    async def until_each(self, acts, times):
        while min(self.counts()[act] for act in acts) < times:
            assert self._worker.is_running, self._worker.last_words()
            await asyncio.sleep(1)

    async def end(self):
        """Return the handled messages, in the order of their handling."""
        self._worker.ask_to_end()
        assert await self._worker.ended(within=90) == 0
        assert "inside the library" not in self._worker.last_words()
        print(dict(self.counts()))
        return [int(each) for each in self._recorder.ids("handled")]


async def take_all(mq, queue):
    found = []
    while pulled := await mq.pull_many(queue, int, most=500, wait=timedelta(seconds=3)):
        found += [each.payload for each in pulled]
        for each in pulled:
            await each.accept()
    return found


async def check_nothing_is_lost(workers, nodes, name, kill=None):
    await asyncio.to_thread(limit_deliveries, nodes[0], name)
    async with acemq.connect(nodes[0].url) as mq:
        await mq.declare(Topology().queue(name))
        await mq.send_many(name, range(MESSAGES))
    await asyncio.sleep(RIPE)
    async with acemq.connect(nodes[-1].url) as mq:
        await mq.declare(Topology().queue(f"{name}.dlq", type="classic").queue(f"{name}.parked", type="classic"))
    program = Restless(workers, nodes, name, fatal=FATAL)
    if kill is not None:
        await program.until_each(ACTS, TIMES // 2)
        await asyncio.to_thread(kill.kill)
    await program.until_each(ACTS, TIMES)
    handled = await program.end()
    async with acemq.connect(nodes[-1].url) as mq:
        waiting, dead = await take_all(mq, name), await take_all(mq, f"{name}.dlq")
    print(f"{len(set(handled))} handled, {len(set(waiting))} wait, {len(dead)} dead-lettered")
    assert {*handled, *waiting, *dead} == set(range(MESSAGES))
    assert set(dead) <= set(FATAL)


async def test_no_message_is_lost_by_pauses_streams_pulls_cuts_stops_and_crashes(start_rabbitmq, workers, name):
    await check_nothing_is_lost(workers, [await asyncio.to_thread(start_rabbitmq)], name)


async def test_nor_in_a_cluster_whose_leader_is_killed(cluster, workers, name):
    await check_nothing_is_lost(workers, cluster, name, kill=cluster[0])


@pytest.mark.parametrize("prefetch", [1, 4])
async def test_a_partition_keeps_its_messages_and_their_order(start_rabbitmq, workers, name, prefetch):
    node, handled = await asyncio.to_thread(start_rabbitmq), []
    await asyncio.to_thread(limit_deliveries, node, name)
    async with acemq.connect(node.url) as mq:
        ledger = await mq.ordered(name, int).partitions(1).declare()
        for number in range(100):
            await ledger.send(number, key="a")
        program = Restless(workers, [node], name, ordered=True, prefetch=prefetch)
        await program.until_each(("stop", "crash"), TIMES)
        handled += await program.end()
        await until_async(lambda: mq.exists(f"{name}.0.head"))
        async with ledger.consume(lambda message: handled.append(message.payload), prefetch=prefetch):
            await until(lambda: ledger.resume() or 99 in handled)
    assert list(dict.fromkeys(handled)) == list(range(100))
