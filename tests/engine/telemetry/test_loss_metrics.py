"""Counters of what a broker has lost."""

import asyncio
import sqlite3
from contextlib import closing

import acemq
from acemq import Topology
from acemq.transports.memory import MemoryBroker
from tests.engine.telemetry.recorded import points, reader
from tests.support.waiting import until
from tests.transports.redis.client import key
from tests.transports.sql.wiping import WIPE

__all__ = ["reader"]

RESTORED, LOST = "acemq.topology.restored.total", "acemq.messages.lost.total"


async def test_wiped_memory_broker_counts_as_one_restore(reader, name):
    broker = MemoryBroker.named(name)
    async with acemq.connect(f"memory://{name}") as mq, acemq.connect(f"memory://{name}"):
        await mq.declare(Topology().queue("q"))
        broker.wipe()
        await until(lambda: "q" in broker.queues)
    assert points(reader)[RESTORED] == [({"transport": "memory"}, 1)]


async def test_a_vanished_dead_letter_queue_counts_as_one_restore(reader, name):
    async with acemq.connect(f"memory://{name}") as mq, acemq.connect(f"memory://{name}") as other:
        await mq.declare(Topology().queue("q"))
        async with mq.consume("q", int, lambda number: acemq.Ack.reject("bad")) as consumer:
            await other.delete("q.dlq")
            await mq.send_many("q", range(5))
            await until(lambda: consumer.counters.rejected == 5)
    assert points(reader)[RESTORED] == [({"transport": "memory"}, 1)]


async def test_emptied_database_counts_as_one_restore(reader, tmp_path):
    async with acemq.connect(f"sqlite:///{tmp_path}/mq.db") as mq:
        await mq.declare(Topology().queue("q"))
        with closing(sqlite3.connect(tmp_path / "mq.db", check_same_thread=False)) as database:
            await asyncio.to_thread(database.executescript, WIPE)
        assert (await mq.depth("q")).ready == 0
    assert points(reader)[RESTORED] == [({"transport": mq.capabilities.transport}, 1)]


async def test_each_emptying_of_redis_counts_as_one_restore(reader, redis_server):
    handled = []
    async with acemq.connect(redis_server.url) as mq:
        await mq.declare(Topology().queue("q"))
        async with mq.consume("q", int, handled.append) as consumer:
            redis_server.execute("DEL", key("m"))
            await mq.send("q", 0)
            await until(lambda: consumer.counters.acked == 1)
            assert RESTORED not in points(reader)
            for times in (1, 2):
                redis_server.execute("FLUSHALL")
                await mq.send_many("q", range(10))
                assert points(reader)[RESTORED] == [({"transport": "redis"}, times)]


async def test_deleted_unacknowledged_messages_are_counted_once(reader, redis_server):
    async with acemq.connect(redis_server.url) as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send_many("q", range(1_010))
        released, *held = await mq.pull_many("q", int, most=5)
        await released.release()
        redis_server.execute("XTRIM", key("s0"), "MAXLEN", 1_000)
        for message in held:
            await message.accept()
        assert [each.payload for each in await mq.pull_many("q", int, most=1_000)] == list(range(10, 1_010))
    assert points(reader)[LOST] == [({"queue": "q", "reason": "deleted", "transport": "redis"}, 5)]
