"""SIGKILL of the server and of clients."""

import asyncio
import itertools
import subprocess
import sys
from collections import Counter
from pathlib import Path

import pytest

from acemq.core.transport import ROUTED, Published, Settled, Verb
from tests.support.waiting import until
from tests.transports.deliveries import bodies
from tests.transports.redis.client import SECOND, assert_drained, key, numbered


@pytest.mark.full
@pytest.mark.ci
async def test_client_killed_after_each_of_its_commands_loses_nothing(redis_url, open_client):
    command = [sys.executable, "-m", "tests.transports.redis.killed_client", redis_url]
    output = await asyncio.to_thread(subprocess.check_output, command, cwd=Path(__file__).parents[3], timeout=120)
    events = [line.split() for line in output.splitlines()]
    runs = int(events[-1][0])
    assert runs > 30
    for run in range(1, runs + 1):
        confirmed, handled = (
            {body for number, event, body in events if (int(number), event) == (run, wanted)}
            for wanted in (b"confirmed", b"handled")
        )
        client = await open_client(redis_url, prefix=str(run))
        await client.fan_out("q", "deleted", dead_letter=True)
        await client.send(b"after", exchange="x")
        sink = await client.consume()
        while await client.census():
            await asyncio.sleep(0.01)
        assert {*handled, *bodies(sink.deliveries), *await client.drain("q.dlq")} >= {*confirmed, b"after"}, run
        assert await client.census("deleted") > 0
        await client.transport.close()


async def test_server_killed_under_load_loses_no_confirmed_message(client, redis_server):
    sink, results, numbers, stop = await client.consume(), {}, itertools.count(), asyncio.Event()

    async def publish():
        while not stop.is_set():
            number = next(numbers)
            (results[b"%d" % number],) = await client.publish(b"%d" % number, delay=number % 2 * SECOND / 10)

    publishing = asyncio.gather(*(publish() for _ in range(8)))
    for _ in range(3):
        await sink.wait_for(len(sink.deliveries) + 300)
        await asyncio.to_thread(redis_server.kill)
        await asyncio.to_thread(redis_server.start)
    stop.set()
    await publishing
    await until(lambda: not redis_server.execute("ZCARD", key("d")) and not redis_server.execute("XLEN", key("s0")))
    handled = Counter(bodies(sink.deliveries))
    assert set(handled.values()) == {1}
    assert {body for body, result in results.items() if result is ROUTED} <= set(handled)
    assert {result.outcome for result in results.values()} <= {Published.ROUTED, Published.FAILED}
    assert_drained(redis_server)


async def test_stale_settlements_change_nothing_after_a_restart(client, redis_server):
    await client.send(*numbered(4))
    stale = await client.take(4, lease=SECOND)
    current = await client.take(4)
    redis_server.kill()
    redis_server.start()
    await client.census()
    before = [redis_server.execute("DUMP", key(name)) for name in ("s0", "h", "t", "r")]
    for delivery, verb in zip(stale[:3], Verb, strict=True):
        assert await client.settle([delivery], verb) == {Settled.STALE}
    assert (await client.transport.renew(stale[3:], SECOND))[0].outcome == "lost"
    assert [redis_server.execute("DUMP", key(name)) for name in ("s0", "h", "t", "r")] == before
    assert await client.settle(current) == {Settled.DONE}
