"""Order, delays, priorities, limits and routes."""

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest

import acemq
from acemq.core.clock import SYSTEM
from acemq.core.transport import ROUTED, ApplyMode, ExchangeMissing, Published, QueueFull, Verb
from acemq.transports.redis import cleanup, fetch, subscription
from tests.support.waiting import LIMIT_SECONDS, NEVER, until
from tests.transports.deliveries import bodies
from tests.transports.redis.client import SECOND, assert_drained, census, key, numbered, until_waiting


class WrongClock(type(SYSTEM)):
    def __init__(self, minutes):
        self._error = timedelta(minutes=minutes)

    def now(self):
        return SYSTEM.now() + self._error


async def test_retry_makes_no_copy(client, redis_server):
    seen, counts = [], set()

    async def handle(message):
        seen.append((message.attempt, message.id, redis_server.execute("XRANGE", key("s0"), "-", "+")))
        if message.attempt < 3:
            raise ValueError("not yet")

    async with acemq.connect(redis_server.url) as mq:
        await mq.send("q", b"x")
        async with mq.consume("q", bytes, handle, retry=acemq.RetryPolicy.exponential(3, first=0.3 * SECOND)):
            while len(seen) < 3:
                counts.add(census(redis_server))
                await asyncio.sleep(0.02)
    _, message_id, entries = seen[0]
    assert seen == [(attempt, message_id, entries[:1]) for attempt in (1, 2, 3)]
    assert counts == {1}
    assert_drained(redis_server)


@pytest.mark.full
async def test_delayed_publish_is_routed_when_it_is_accepted(client):
    await client.fan_out("a")
    await client.send(b"x", exchange="x", delay=3 * SECOND)
    await client.fan_out("b")
    assert (await client.transport.depth("a")).delayed == 1
    assert (await client.drain("a"), await client.drain("b")) == ([b"x"], [])


async def test_publish_follows_changes_by_another_client(client, remote):
    await client.fan_out("a")
    await remote.fan_out("b")
    await client.send(*numbered(1200), exchange="x")
    await remote.transport.delete("x", "exchange")
    assert isinstance((await client.publish(b"x", exchange="x"))[0].error, ExchangeMissing)
    assert await client.drain("a") == await client.drain("b") == numbered(1200)


async def test_fan_out_with_one_full_queue_fails_and_names_it(client):
    await client.fan_out("q")
    await client.transport.apply(acemq.Topology().queue("small", max_length=1).bind("small", "x"), ApplyMode.CREATE)
    first, second = await client.publish(b"1", b"2", exchange="x")
    assert (first, second.outcome) == (ROUTED, Published.FAILED)
    assert "not 'small'" in str(second.error)


@pytest.mark.parametrize("minutes", [-10, 10])
async def test_times_are_those_of_the_server(client, open_client, redis_server, minutes):
    wrong = await open_client(redis_server.url, clock=WrongClock(minutes))
    await wrong.send(b"later", delay=300 * SECOND)
    await wrong.send(b"soon", delay=SECOND / 20, expires_in=300 * SECOND)
    assert bodies(await wrong.take(1)) == [b"soon"]
    depth = await client.transport.depth("q")
    assert (depth.ready, depth.held, depth.delayed) == (0, 1, 1)


@pytest.mark.full
async def test_wrong_clocks_change_no_delay_lease_or_expiry(open_client, redis_server):
    async def check(publisher, consumer, queue):
        await publisher.declare(queue, dead_letter=True)
        sink = await consumer.consume(queue, accept=False, lease=3 * SECOND)
        sent_at = time.time()  # the server runs on this machine
        await publisher.send(b"x", to=queue, delay=2 * SECOND, expires_in=5 * SECOND)
        await sink.wait_for(1)
        ((entry_id, fields),) = redis_server.execute("XRANGE", key("s0", queue), "-", "+")
        fetched_at, expires_at = int(entry_id.split("-")[0]) / 1000, int(fields[1]) / 1000
        lease_end = float(redis_server.execute("ZSCORE", key("h", queue), f"0:{entry_id}")) / 1000
        for error in (fetched_at - sent_at - 2, lease_end - fetched_at - 3, expires_at - sent_at - 5):
            assert 0 <= error < LIMIT_SECONDS  # the clocks are wrong by ten minutes
        await until(lambda: sink.losses)
        assert 2.5 <= time.time() - fetched_at < LIMIT_SECONDS
        assert bodies(await publisher.take(1, f"{queue}.dlq")) == bodies(sink.deliveries) == [b"x"]

    ahead, behind = [await open_client(redis_server.url, clock=WrongClock(minutes)) for minutes in (10, -10)]
    await asyncio.gather(check(ahead, behind, "a"), check(behind, ahead, "b"))


async def test_longest_delay_and_lifetime(client):
    await client.send(b"never", delay=timedelta.max)
    await client.send(b"now", expires_in=timedelta.max)
    await client.settle(await client.take(1), Verb.REQUEUE, delay=timedelta.max)
    assert (await client.transport.depth("q")).delayed == 2


async def test_max_length_counts_ready_unacknowledged_and_delayed(client, open_client, redis_url):
    await client.declare("bounded", max_length=1000)
    await client.send(*numbered(100), to="bounded", delay=3600 * SECOND)
    await client.send(*numbered(50), to="bounded")
    await client.take(50, "bounded")
    senders = [await open_client(redis_url) for _ in range(8)]
    batches = await asyncio.gather(*(each.publish(*numbered(50), to="bounded") for each in senders * 10))
    errors = [type(result.error) for batch in batches for result in batch if result is not ROUTED]
    assert errors == [QueueFull] * 3150
    assert await client.census("bounded") == 1000


async def test_requeued_messages_keep_order_and_priority(client):
    await client.declare("p", type="classic", priorities=3)
    await client.send(*numbered(1200), to="p")
    await client.settle(reversed(await client.take(1100, "p")), Verb.REQUEUE)
    await client.send(b"high", to="p", priority=2)
    assert await client.drain("p") == [b"high", *numbered(1200)]


async def test_no_priority_level_starves(client):
    await client.declare("p", type="classic", priorities=10)
    for level in (0, 4, 9):
        await client.send(*[b"%d" % level] * 40, to="p", priority=level)
    taken = [(await client.take(1, "p"))[0].body for _ in range(40)]
    assert [taken.count(level) for level in (b"0", b"4", b"9")] == [2, 2, 36]


async def test_paused_consumer_takes_nothing(client, redis_server):
    sink = await client.consume()
    await until_waiting(redis_server)
    sink.subscription.pause()
    await client.send(b"x")
    assert (await client.take(1))[0].deliveries == 1
    assert sink.deliveries == []


@pytest.fixture
def only_wake_ups(monkeypatch):
    """An idle consumer does not fetch by itself."""
    for module in (fetch, subscription):
        monkeypatch.setattr(module, "MAX_WAIT_SECONDS", NEVER.total_seconds())


@pytest.mark.full
@pytest.mark.usefixtures("only_wake_ups")
async def test_pull_that_ends_before_a_delay_passes_the_wake_up_on(client, redis_server):
    pulling = asyncio.create_task(client.transport.pull("q", most=1, wait=SECOND))
    await until(lambda: pulling.done() or redis_server.info("clients")["blocked_clients"] == "1")
    sink = await client.consume()
    await until(lambda: pulling.done() or redis_server.info("clients")["blocked_clients"] == "2")
    await client.send(b"x", delay=1.5 * SECOND)
    await sink.wait_for(1)
    assert not await pulling
    await client.wait_for_settlements()
    await sink.subscription.close()


@pytest.mark.parametrize("has_stopped", [False, True])
@pytest.mark.usefixtures("only_wake_ups")
async def test_consumer_that_pauses_with_an_unread_reply_passes_the_wake_up_on(client, redis_server, has_stopped):
    async def send_from_another_program():
        async with acemq.connect(redis_server.url) as mq:
            await mq.send("q", b"x", delay=0.5 * SECOND)

    first = await client.consume()
    await until_waiting(redis_server)
    second = await client.consume()
    await until_waiting(redis_server, 2)
    with ThreadPoolExecutor() as pool:  # blocks the event loop
        pool.submit(asyncio.run, send_from_another_program()).result()
    first.subscription.pause()
    if has_stopped:
        await first.subscription.stop()
    await second.wait_for(1)
    await client.wait_for_settlements()
    await first.subscription.close()
    await second.subscription.close()


async def test_waiting_pull_follows_a_queue_that_is_declared_again(client, redis_server):
    pulling = asyncio.create_task(client.take(1))
    await until_waiting(redis_server)
    redis_server.execute("FLUSHALL")
    await client.send(b"x")
    assert bodies(await pulling) == [b"x"]


async def test_messages_expire_without_a_consumer(open_client, redis_url, monkeypatch):
    monkeypatch.setattr(cleanup, "CLEANUP_SECONDS", 0.05)
    client = await open_client(redis_url)
    await client.declare("q", dead_letter=True)
    await client.send(*numbered(1200), expires_in=SECOND / 100)
    await client.send(b"alive")
    assert bodies(await client.take(1200, "q.dlq")) == numbered(1200)
    assert [(each.body, each.deliveries) for each in await client.take(1)] == [(b"alive", 1)]


async def test_one_fetch_has_a_limited_size(client):
    await client.send(*[bytes(2**22)] * 6)
    assert len(await client.transport.pull("q", most=100, wait=SECOND)) == 4


async def test_all_keys_of_a_queue_are_in_one_slot(client, redis_server, start_redis):
    node = start_redis(cluster_enabled="yes")
    for queue in ("a", "{", "}", "{}", "}{", "a{b}c", "a:b"):
        known = set(redis_server.execute("KEYS", "acemq:q:*"))
        await client.declare(queue)
        await client.send(*numbered(3), to=queue)
        await client.send(b"x", to=queue, delay=3600 * SECOND)
        first, second, _ = await client.take(3, queue)
        await client.settle([first], Verb.REQUEUE)
        await client.settle([second], Verb.REQUEUE, headers={"attempt": 2}, delay=3600 * SECOND)
        keys = set(redis_server.execute("KEYS", "acemq:q:*")) - known
        assert len(keys) >= 10
        assert len({node.execute("CLUSTER", "KEYSLOT", each) for each in keys}) == 1, queue
