"""Lost scripts, data, connections and replies, and other clients that touch the keys."""

import asyncio
import random
from collections import Counter

import pytest

from acemq import Topology
from acemq._drivers.redis import RedisClient, connection, parse
from acemq.core.transport import ROUTED, AccessDenied, ApplyMode, Phase, Published, Settled, SubscriptionPhase, Verb
from acemq.transports.redis import cleanup, fetch, transport
from tests.support.waiting import until
from tests.transports.deliveries import bodies
from tests.transports.redis.client import (
    LIMIT,
    SECOND,
    Client,
    assert_drained,
    calls,
    census,
    key,
    numbered,
    until_waiting,
)


async def reconnected(client, fault):
    generation = client.transport.state.generation
    fault()
    await until(lambda: client.transport.state.generation > generation)


async def lose_reply(proxy, has_run):
    proxy.swallow("to_client")
    await until(has_run)
    proxy.cut()
    proxy.release()


async def test_script_flush_is_not_noticed(client, redis_server):
    sink = await client.consume()
    for body in numbered(30):
        redis_server.execute("SCRIPT", "FLUSH")
        await client.send(body)
    assert await sink.wait_for(30) == numbered(30)
    await client.wait_for_settlements()
    assert sink.subscription.state.generation == 1
    assert_drained(redis_server)


@pytest.mark.full
async def test_script_flushes_and_a_restart_under_load(client, redis_server):
    sink, results = await client.consume(), {}

    async def publish(body, after):
        await asyncio.sleep(after)
        (results[body],) = await client.publish(body)

    async def load(seconds):
        batch = numbered(len(results), len(results) + 200 * seconds)
        await asyncio.gather(*(publish(body, index / 200) for index, body in enumerate(batch)))
        return {results[body].outcome for body in batch}

    async def load_and_flush(seconds):
        loading = asyncio.create_task(load(seconds))
        while not loading.done():
            await asyncio.to_thread(redis_server.execute, "SCRIPT", "FLUSH")
            await asyncio.sleep(0.1)
        return await loading

    assert await load_and_flush(5) == {Published.ROUTED}
    assert sink.subscription.state.generation == 1
    loading = asyncio.create_task(load(1))
    await sink.wait_for(1050)
    await asyncio.to_thread(redis_server.kill)
    await asyncio.to_thread(redis_server.start)
    assert await loading <= {Published.ROUTED, Published.FAILED}
    assert await load_and_flush(5) == {Published.ROUTED}
    await until(lambda: census(redis_server) == 0)
    handled = Counter(bodies(sink.deliveries))
    assert set(handled.values()) == {1}
    assert {body for body, result in results.items() if result is ROUTED} <= set(handled)


@pytest.mark.parametrize("callers", [1, 20])
async def test_script_is_loaded_once_for_each_flush(client, redis_server, callers):
    await client.census()
    before = calls(redis_server, "eval")
    for _ in range(5):
        redis_server.execute("SCRIPT", "FLUSH")
        for _ in range(2):
            await asyncio.gather(*(client.census() for _ in range(callers)))
    assert calls(redis_server, "eval") - before == 5


@pytest.mark.parametrize("loss", ["flushall", "restart", "keys of the queue"])
async def test_emptied_server_gets_the_topology_again(client, redis_server, loss):
    await client.fan_out("q")
    sink = await client.consume()
    await until_waiting(redis_server)
    if loss == "restart":
        await reconnected(client, redis_server.restart_empty)
    else:
        redis_server.execute(*(["FLUSHALL"] if loss == "flushall" else ["DEL", key("m")]))
    await client.send(*numbered(10), exchange="x")
    assert await sink.wait_for(10) == numbered(10)
    assert sink.subscription.state.gap or loss == "keys of the queue"


async def test_client_that_has_not_declared_the_lost_queue_says_what_to_do(client, open_client, redis_server):
    await client.transport.close()
    other = await open_client(redis_server.url)
    sink = await other.consume()
    await reconnected(other, redis_server.restart_empty)
    await until(lambda: "no queue 'q'; consuming continues" in (sink.subscription.state.error or ""))
    assert (await other.publish(b"x"))[0].outcome is Published.UNROUTABLE


async def test_lost_declarations_do_not_cost_the_messages(client, redis_server):
    await client.send(b"x")
    redis_server.execute("DEL", *redis_server.execute("KEYS", "acemq:t:*"))
    assert await client.transport.exists("q")
    assert await client.drain() == [b"x"]


async def test_lost_binding_waits_for_the_exchange_of_another_program(client, open_client, redis_server):
    other = await open_client(redis_server.url)
    await other.fan_out()
    await client.transport.apply(Topology().queue("q").bind("q", "x"), ApplyMode.CREATE)
    redis_server.execute("FLUSHALL")
    for each in (client, other, client):
        assert await each.transport.exists("q")
    await other.send(b"x", exchange="x")


async def test_client_kill_keeps_consumer_and_leases(client, redis_server):
    sink = await client.consume(accept=False)
    await client.send(b"before")
    await sink.wait_for(1)
    for _ in range(3):
        await reconnected(client, lambda: redis_server.execute("CLIENT", "KILL", "TYPE", "normal"))
    await client.send(b"after")
    assert await sink.wait_for(2) == [b"before", b"after"]
    assert await client.settle(sink.deliveries) == {Settled.DONE}


async def test_frozen_server_is_noticed_and_used_again(client, redis_server, monkeypatch):
    sink = await client.consume(lease=2 * SECOND)
    with redis_server.frozen(), monkeypatch.context() as patch:
        patch.setattr(connection, "REPLY_SECONDS", 0.5)
        (unknown,) = await client.publish(b"unknown")
        await until(lambda: client.transport.state.phase is Phase.RECONNECTING)
        assert "no answer within" in client.transport.state.last_error
        (refused,) = await client.publish(b"refused", within=SECOND / 10)
    assert (unknown.outcome, refused.outcome) == (Published.FAILED, Published.REFUSED)
    await client.send(b"after")
    await until(lambda: b"after" in bodies(sink.deliveries))
    assert b"refused" not in bodies(sink.deliveries)


async def test_primary_that_becomes_a_replica_is_named_and_used_again(client, redis_server, start_redis):
    redis_server.execute("REPLICAOF", "127.0.0.1", start_redis().port)
    sending = asyncio.create_task(client.send(b"x"))
    await until(lambda: "is a replica" in (client.transport.state.last_error or ""))
    redis_server.execute("REPLICAOF", "NO", "ONE")
    await sending
    assert await client.drain() == [b"x"]


async def test_consumer_polls_while_the_server_allows_no_more_connections(client, remote, proxy, caplog):
    proxy.refuse()
    sink = await remote.consume()
    await until(lambda: "polls until" in caplog.text)
    await client.send(b"x")
    assert await sink.wait_for(1) == [b"x"]


async def test_foreign_consumer_in_a_group_withholds_nothing(client, redis_server):
    await client.send(*numbered(20))
    redis_server.execute("XGROUP", "CREATE", key("s0"), "acemq", 0)
    assert redis_server.execute("XREADGROUP", "GROUP", "acemq", "operator", "COUNT", 10, "STREAMS", key("s0"), ">")
    assert await client.drain() == numbered(20)


async def test_trimmed_stream_is_reported_and_the_rest_flows(client, redis_server, caplog):
    await client.send(*numbered(100))
    held = await client.take(8)
    await client.settle(held[5:], Verb.REQUEUE)
    redis_server.execute("XTRIM", key("s0"), "MAXLEN", 50)
    assert await client.settle(held[:5]) == {Settled.DONE}
    assert await client.drain() == numbered(50, 100)
    assert "deleted 5 unacknowledged" in caplog.text
    assert "deleted 3 unacknowledged" in caplog.text
    assert_drained(redis_server)


async def test_entries_that_are_deleted_and_trimmed_count_once(client, redis_server):
    await client.send(*numbered(100))
    held = await client.take(5)
    ids = [entry[0] for entry in redis_server.execute("XRANGE", key("s0"), "-", "+")]
    redis_server.execute("XGROUP", "CREATE", key("s0"), "acemq", ids[59])
    assert redis_server.execute("XREADGROUP", "GROUP", "acemq", "operator", "COUNT", 10, "STREAMS", key("s0"), ">")
    redis_server.execute("XDEL", key("s0"), *ids[:5], *ids[80:85])
    redis_server.execute("XTRIM", key("s0"), "MAXLEN", 50)
    assert await client.settle(held) == {Settled.DONE}
    assert await client.drain() == numbered(45, 80) + numbered(85, 100)
    assert client.transport.state.lost == {"q": 5}
    assert_drained(redis_server)


async def test_publish_without_a_reply_is_not_repeated(remote, proxy, redis_server):
    publishing = asyncio.create_task(remote.publish(b"x"))
    await lose_reply(proxy, lambda: redis_server.execute("XLEN", key("s0")))
    assert (await publishing)[0].outcome is Published.FAILED
    assert await remote.drain() == [b"x"]


@pytest.mark.full
async def test_every_twentieth_of_2000_replies_is_lost(remote, proxy, redis_server):
    outcomes = []
    for count, body in enumerate(numbered(2000), 1):
        publishing = asyncio.create_task(remote.publish(body))
        if count % 20 == 0:
            await lose_reply(proxy, lambda count=count: redis_server.execute("XLEN", key("s0")) >= count)
        outcomes.append((await publishing)[0].outcome)
    assert outcomes == ([Published.ROUTED] * 19 + [Published.FAILED]) * 100
    assert await remote.drain() == numbered(2000)


async def test_fetch_without_a_reply_costs_no_lease_order_or_delivery(client, remote, proxy, redis_server):
    sink = await remote.consume(prefetch=15, lease=3600 * SECOND)
    await until_waiting(redis_server)
    sending = asyncio.create_task(client.send(*numbered(30)))
    await lose_reply(proxy, lambda: redis_server.execute("ZCARD", key("h")))
    await sending
    assert await sink.wait_for(30) == numbered(30)
    assert {each.deliveries for each in sink.deliveries} == {1}


@pytest.mark.parametrize(("verb", "left"), [(Verb.ACCEPT, 0), (Verb.REQUEUE, 1)])
async def test_settlement_without_a_reply_is_done_once(remote, proxy, redis_server, verb, left):
    await remote.send(b"x")
    settling = asyncio.create_task(remote.settle(await remote.take(1), verb))
    await lose_reply(proxy, lambda: not redis_server.execute("ZCARD", key("h")))
    assert await settling == {Settled.DONE}
    assert await remote.census() == left


async def test_cancelled_calls_leave_no_reply_to_others(remote, proxy):
    queues = [f"q{number}" for number in range(1, 6)]
    for count, queue in enumerate(queues, 1):
        await remote.declare(queue)
        await remote.send(*numbered(count), to=queue)
    proxy.delay(0.02)
    kept = []
    for queue in queues * 20:
        kept.append(asyncio.create_task(remote.census(queue)))
        cancelled = asyncio.create_task(remote.publish(b"x", to=random.choice(["q", "missing"])))
        await asyncio.sleep(random.random() / 500)
        cancelled.cancel()
    assert await asyncio.gather(*kept) == [1, 2, 3, 4, 5] * 20


async def test_reply_that_comes_after_its_lease_is_not_delivered(client, remote, proxy, redis_server):
    sink = await remote.consume(lease=SECOND)
    await until_waiting(redis_server)
    proxy.swallow("to_client")
    await client.send(b"late")
    await until(lambda: redis_server.execute("ZCARD", key("h")))
    assert await client.drain() == [b"late"]
    proxy.release()
    await client.send(b"next")
    assert (await sink.wait_for(1))[0] == b"next"


@pytest.mark.parametrize("has_standby", [True, False])
async def test_silent_active_consumer_loses_its_queue_only_to_a_standby(
    client, remote, proxy, monkeypatch, has_standby
):
    monkeypatch.setattr(fetch, "EXCLUSIVE_LEASE_SECONDS", 0.3)
    await client.send(*numbered(30))
    first = await remote.consume(exclusive=True, accept=False, prefetch=12)
    await first.wait_for(12)
    proxy.refuse()
    proxy.cut()
    await until(lambda: first.subscription.state.phase is SubscriptionPhase.RECOVERING)
    monkeypatch.undo()
    while await client.transport.is_claimed("q"):
        await asyncio.sleep(0.05)
    if has_standby:
        second = await client.consume(exclusive=True)
        assert await second.wait_for(30) == numbered(30)
    proxy.refuse(False)
    await until(lambda: first.subscription.state.phase == ("waiting" if has_standby else "active"))
    assert len(first.losses) == (12 if has_standby else 0)
    assert await remote.settle(first.deliveries[:12]) == {Settled.STALE if has_standby else Settled.DONE}


async def test_private_queue_goes_with_its_owner_and_returns_with_it(
    remote, proxy, open_client, redis_server, monkeypatch
):
    monkeypatch.setattr(cleanup, "CLEANUP_SECONDS", 0.05)
    monkeypatch.setattr(cleanup, "OWNER_LEASE_SECONDS", 0)
    await remote.declare("mine", exclusive=True)
    sink = await remote.consume("mine")
    other = await open_client(redis_server.url)
    with pytest.raises(AccessDenied):
        await other.consume("mine")
    proxy.refuse()
    proxy.cut()
    renewals = "acemq:t:{topology}:renewals"
    for owner in redis_server.execute("ZRANGE", renewals, 0, -1):  # as if it had not been renewed for an hour
        redis_server.execute("ZINCRBY", renewals, -3_600_000, owner)
    while await other.transport.exists("mine"):
        await asyncio.sleep(0.02)
    await reconnected(remote, lambda: proxy.refuse(False))
    assert await other.publish(b"x", to="mine") == [ROUTED]
    assert await sink.wait_for(1) == [b"x"]
    await remote.transport.close()
    assert not await other.transport.exists("mine")


async def test_former_owner_does_not_delete_a_durable_queue_of_the_same_name(client, remote):
    await remote.declare("mine", auto_delete=True)
    await client.transport.delete("mine")
    await client.declare("mine")
    await client.send(b"x", to="mine")
    assert await remote.transport.exists("mine")
    await remote.transport.close()
    assert await client.drain("mine") == [b"x"]


async def test_reply_that_arrives_slowly_is_not_taken_for_a_frozen_server(redis_server, monkeypatch):
    client = RedisClient(parse(redis_server.url)[0])
    try:
        await client.call("SET", "large", payload := b"x" * 16_000_000)
        shared = await client.connection_for("large")
        stream = shared._stream.get_protocol()
        receive = stream.buffer_updated

        def receive_and_let_time_pass(size):
            receive(size)
            shared._timer.cancel()
            shared._check_progress()

        monkeypatch.setattr(stream, "buffer_updated", receive_and_let_time_pass)
        assert len(await client.call("GET", "large")) == len(payload)
    finally:
        await client.close()


@pytest.mark.full
async def test_exclusive_consumer_pauses_while_the_server_refuses_its_lapsed_messages(client, redis_server, caplog):
    await client.send(b"x")
    sink = await client.consume(exclusive=True, accept=False, prefetch=1, lease=SECOND)
    await sink.wait_for(1)
    redis_server.execute("CONFIG", "SET", "min-replicas-to-write", 1)
    await until(lambda: caplog.text.count("settlements were refused") >= 3)
    first, _, third, *_ = (each.created for each in caplog.records if "settlements were refused" in each.message)
    assert third - first >= fetch.RETRY_SECONDS
    redis_server.execute("CONFIG", "SET", "min-replicas-to-write", 0)
    assert (await sink.wait_for(2))[1] == b"x"


async def test_large_message_does_not_slow_down_its_queue_for_ever(client, redis_server):
    await client.send(b"x" * 9_000_000)
    await client.drain()
    await client.send(*numbered(100))
    before = calls(redis_server, "xrange")
    await client.take(100)
    assert calls(redis_server, "xrange") - before == 1


@pytest.mark.parametrize("exclusive", [False, True])
async def test_closing_at_the_end_of_the_event_loop_returns_deliveries(client, redis_server, exclusive):
    async def serve(has_messages):
        other = Client(transport(redis_server.url))
        await other.transport.open(within=LIMIT)
        try:
            await (await other.consume(accept=False, exclusive=exclusive)).wait_for(5)
            has_messages.set_result(None)
            await asyncio.Event().wait()
        finally:
            await other.transport.close(LIMIT)

    async def leave_it_running():
        has_messages = asyncio.get_running_loop().create_future()
        service = asyncio.create_task(serve(has_messages))
        await asyncio.wait([service, has_messages], return_when="FIRST_COMPLETED")
        assert not service.done()
        return service

    await client.send(*numbered(5))
    await asyncio.to_thread(asyncio.run, leave_it_running())
    assert (await client.transport.depth("q")).ready == 5
    assert not await client.transport.is_claimed("q")


async def test_connection_that_opens_as_the_event_loop_ends_is_closed(redis_server):
    (node,) = parse(redis_server.url)[0].nodes
    opened = await connection.RedisConnection.open(node, database=0, credentials=None, context=None)
    opened.reader.cancel()
    await asyncio.wait([opened.reader])
    assert opened.lost == "it was closed"
    assert not opened._driver.is_connected
