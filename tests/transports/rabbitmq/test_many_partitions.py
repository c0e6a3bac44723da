"""What many partitions and their standby consumers cost the broker."""

import asyncio
from collections import Counter
from contextlib import AsyncExitStack

import pytest

import acemq
from acemq.core.topology import Topology
from acemq.core.transport import AccessDenied, ApplyMode, StreamLock, SubscriptionPhase, TimedOut
from acemq.transports.rabbitmq import exclusive, methods, subscription
from acemq.transports.rabbitmq.connection import AmqpConnection
from tests.support.waiting import until, until_async
from tests.transports.rabbitmq.helpers import Recorder, fill


@pytest.fixture
def quick_turns(monkeypatch):
    monkeypatch.setattr(subscription, "ACQUIRE_RETRY_SECONDS", (0.01, 0.02))
    monkeypatch.setattr(exclusive, "MARK_AFTER_SECONDS", (0, 0.1))


@pytest.fixture
def calls(quick_turns, monkeypatch):
    """Counts new channels, and declarations by the queue's name. Each error in the broker's log costs a channel."""
    counts = Counter()

    def count(owner, function, key_of):
        real = getattr(owner, function)

        def counted(*given, **more):
            counts[key_of(*given, **more)] += 1
            return real(*given, **more)

        monkeypatch.setattr(owner, function, counted)

    count(AmqpConnection, "open_channel", lambda *_, **__: "channels")
    count(methods, "count", lambda _, queue: queue)
    count(methods, "declare", lambda _, declared: declared.name)
    return counts


async def until_marked(transport, lock):
    async def has_consumer():
        return await transport.exists(marker) and (await transport.depth(marker)).consumers

    marker = f"acemq.owner.{lock}:node"
    await until_async(has_consumer)
    return marker


async def expect_only_looks_at(marker, calls):
    calls.clear()
    await until(lambda: calls[marker] >= 2)
    calls.clear()
    await until(lambda: calls[marker] >= 10)
    assert set(calls) == {marker}


@pytest.mark.parametrize("is_paused", [False, True])
async def test_a_standby_causes_no_error_and_opens_no_channel(open_transport, declare, calls, is_paused):
    queue, first, second, sink = await declare(), await open_transport(), await open_transport(), Recorder()
    active = await first.subscribe(queue, Recorder(), prefetch=1, exclusive=True)
    marker = await until_marked(first, queue)
    if is_paused:
        active.pause()
    await second.subscribe(queue, sink, prefetch=1, exclusive=True)
    await expect_only_looks_at(marker, calls)
    await active.close()
    await fill(second, queue, 1)
    await sink.has(1)


async def test_a_standby_reader_of_a_stream_causes_no_error(open_transport, name, calls):
    async def keep_position():
        return None

    first, second = await open_transport(), await open_transport()
    await first.apply(Topology().stream(name), ApplyMode.CREATE)
    options = {"offset": "first", "lock": StreamLock("audit", keep_position)}
    active = await first.subscribe(name, Recorder(), prefetch=1, options=options)
    marker = await until_marked(first, f"{name}.reader.audit")
    standby = await second.subscribe(name, Recorder(), prefetch=1, options=options)
    await expect_only_looks_at(marker, calls)
    await active.close()
    await until(lambda: standby.state.phase is SubscriptionPhase.ACTIVE)
    await standby.close()
    await first.delete(name)


@pytest.mark.parametrize("is_paused", [False, True])
async def test_a_repeated_check_of_a_partition_is_one_call(open_transport, declare, calls, is_paused):
    queue, first, second = await declare(), await open_transport(), await open_transport()
    active = await first.subscribe(queue, Recorder(), prefetch=1, exclusive=True)
    marker = await until_marked(first, queue)
    if is_paused:
        active.pause()
    for _ in range(2):
        assert await second.is_claimed(queue)
    calls.clear()
    for _ in range(10):
        assert await second.is_claimed(queue)
    assert calls == {marker: 10}
    await active.close()
    assert not await second.is_claimed(queue)


async def test_a_standby_seldom_looks_for_a_marker_that_is_missing(open_transport, declare, calls, monkeypatch):
    declare_on_broker = methods.declare

    async def refuse_markers(channel, declared):
        if declared.name.endswith(":node"):
            refused.set()
            raise AccessDenied("ACCESS_REFUSED", code=403)
        return await declare_on_broker(channel, declared)

    monkeypatch.setattr(methods, "declare", refuse_markers)
    monkeypatch.setattr(exclusive, "MISSING_MARKER_SECONDS", (3_600, 3_600))
    queue, first, second, refused = await declare(), await open_transport(), await open_transport(), asyncio.Event()
    active = await first.subscribe(queue, Recorder(), prefetch=1, exclusive=True)
    await until(refused.is_set)
    calls.clear()
    standby = await second.subscribe(queue, Recorder(), prefetch=1, exclusive=True)
    await until(lambda: calls[f"acemq.owner.{queue}"] >= 10)
    assert calls[f"acemq.owner.{queue}:node"] == 1
    await active.close()
    await until(lambda: standby.state.phase is SubscriptionPhase.ACTIVE)


async def test_a_marker_that_could_not_be_deleted_does_not_hold_up_the_standby(
    open_transport, declare, calls, monkeypatch
):
    delete = methods.delete

    async def silent_about_markers(channel, kind, name, **options):
        if name.endswith(":node"):
            raise TimedOut("no answer")
        return await delete(channel, kind, name, **options)

    queue, first, second = await declare(), await open_transport(), await open_transport()
    active = await first.subscribe(queue, Recorder(), prefetch=1, exclusive=True)
    marker = await until_marked(first, queue)
    standby = await second.subscribe(queue, Recorder(), prefetch=1, exclusive=True)
    await expect_only_looks_at(marker, calls)
    monkeypatch.setattr(methods, "delete", silent_about_markers)
    await active.close()
    await until(lambda: standby.state.phase is SubscriptionPhase.ACTIVE)


async def test_a_standby_takes_over_from_a_connection_that_is_cut(open_transport, declare, calls, proxy, proxied):
    queue, first, second, sink = await declare(), await open_transport(proxied), await open_transport(), Recorder()
    await first.subscribe(queue, Recorder(), prefetch=1, exclusive=True)
    await fill(second, queue, 3)
    marker = await until_marked(second, queue)
    await second.subscribe(queue, sink, prefetch=3, exclusive=True)
    await expect_only_looks_at(marker, calls)
    assert not sink.got
    proxy.refuse()
    proxy.cut()
    await sink.has(3)
    assert sink.bodies() == [b"0", b"1", b"2"]


@pytest.mark.full
@pytest.mark.timeout(300)
@pytest.mark.parametrize(("channel_max", "partitions"), [(128, 16), (2_047, 64)])
async def test_two_processes_with_many_partitions_keep_their_connections(
    start_rabbitmq, diagnostics, channel_max, partitions
):
    async def has_no_half_closed_channel():
        query = "[catch rabbit_channel:info(Channel, [state]) || Channel <- rabbit_channel:list_local()]."
        return "closing" not in await asyncio.to_thread(server.ctl, "eval", query)

    server, handled = await asyncio.to_thread(start_rabbitmq, channel_max=channel_max), set()
    async with AsyncExitStack() as stack:
        for _ in range(2):
            mq = await stack.enter_async_context(acemq.connect(server.url, on_diagnostic=diagnostics.append))
            ledger = await mq.ordered("ledger", int).partitions(partitions).keyed_by(str).declare()
            await stack.enter_async_context(ledger.consume(lambda message: handled.add(message.payload)))
        await ledger.send_many(range(200))
        await until(lambda: len(handled) == 200)
        await until_async(has_no_half_closed_channel)
    assert "acemq.connection.lost" not in [each.name for each in diagnostics]
