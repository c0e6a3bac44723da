"""A quorum queue puts returned messages behind those returned earlier. So only a consumer's prefetch may be out."""

import asyncio
from datetime import timedelta

import pytest

from acemq.core.transport import Settlement, Verb
from acemq.transports.rabbitmq import quorum
from tests.support.tiers import full_after
from tests.transports.rabbitmq.helpers import Recorder, fill, settle, suspend_leader, until

BEYOND_THE_BROKERS_LIMIT = 100


async def fetch_and_leave(transport, queue, prefetch):
    sink = Recorder()
    subscription = await transport.subscribe(queue, sink, prefetch=prefetch, exclusive=True, options={})
    await sink.has(prefetch)
    await subscription.close()
    return [int(body) for body in sink.bodies()]


async def accept_some(transport, queue, prefetch):
    """Return a subscription that has accepted its first messages, each in a frame of its own."""
    sink = Recorder()
    subscription = await transport.subscribe(queue, sink, prefetch=prefetch, exclusive=True, options={})
    for number in range(BEYOND_THE_BROKERS_LIMIT):
        if len(sink.got) <= number:
            await sink.has(number + 1)
        await transport.settle([Settlement(sink.got[number], Verb.ACCEPT)])
    return subscription


@pytest.mark.parametrize("prefetch", full_after(1, [1, 10, 120]))
async def test_an_exclusive_subscription_closes_without_changing_the_order(open_transport, declare, prefetch):
    transport, queue = await open_transport(), await declare(type="quorum")
    await fill(transport, queue, 300)
    await (await accept_some(transport, queue, prefetch)).close()
    rest = list(range(BEYOND_THE_BROKERS_LIMIT, BEYOND_THE_BROKERS_LIMIT + prefetch))
    assert [await fetch_and_leave(transport, queue, prefetch) for _ in range(2)] == [rest, rest]


@pytest.mark.full
async def test_waiting_for_a_silent_leader_does_not_change_the_order(rabbitmq, open_transport, declare):
    transport, queue = await open_transport(), await declare(type="quorum")
    await fill(transport, queue, 20)
    await fetch_and_leave(transport, queue, 12)
    await suspend_leader(rabbitmq, queue)
    assert [await fetch_and_leave(transport, queue, 12) for _ in range(2)] == [list(range(12))] * 2


@pytest.mark.full
@pytest.mark.parametrize("is_paused", [False, True])
async def test_a_close_loses_no_settlement_while_the_leader_is_silent(rabbitmq, open_transport, declare, is_paused):
    transport, queue, sink = await open_transport(), await declare(type="quorum"), Recorder()
    await fill(transport, queue, 300)
    subscription = await transport.subscribe(queue, sink, prefetch=120, exclusive=True, options={})
    await sink.has(120)
    if is_paused:
        subscription.pause()
    await suspend_leader(rabbitmq, queue)
    for delivery in sink.got[:100]:
        await settle(transport, [delivery])
        await asyncio.sleep(0.005)  # so that each has a frame of its own
    await subscription.close()
    assert [await fetch_and_leave(transport, queue, 120) for _ in range(2)] == [list(range(100, 220))] * 2


@pytest.mark.full
async def test_a_close_ends_although_its_caller_stops_waiting(open_transport, declare, monkeypatch):
    transport, queue = await open_transport(), await declare(type="quorum")
    await fill(transport, queue, BEYOND_THE_BROKERS_LIMIT)
    subscription, wait = await accept_some(transport, queue, 120), quorum._wait_until_written

    def cancel_and_wait(channel):
        closing.cancel()
        return wait(channel)

    monkeypatch.setattr(quorum, "_wait_until_written", cancel_and_wait)
    closing = asyncio.create_task(subscription.close())
    await until(closing.done, "the caller has stopped waiting")
    assert closing.cancelled()
    await fill(transport, queue, 1)
    assert len(await fetch_and_leave(await open_transport(), queue, 1)) == 1


async def test_a_close_that_is_cancelled_at_once_gives_up_the_queue(open_transport, declare):
    transport, queue, sink = await open_transport(), await declare(type="quorum"), Recorder()
    await fill(transport, queue, 2)
    subscription = await transport.subscribe(queue, sink, prefetch=1, exclusive=True, options={})
    await sink.has(1)
    closing = asyncio.create_task(subscription.close())
    await asyncio.sleep(0)
    closing.cancel()
    assert await fetch_and_leave(await open_transport(), queue, 1) == [0]


@pytest.mark.full
@pytest.mark.parametrize("call", ["close", "give_back"])
async def test_the_transport_waits_for_a_channel_that_is_being_closed(rabbitmq, open_transport, declare, call):
    transport, queue, sink = await open_transport(), await declare(type="quorum"), Recorder()
    await fill(transport, queue, 400)
    subscription = await transport.subscribe(queue, sink, prefetch=120, exclusive=True, options={})
    await sink.has(120)
    await suspend_leader(rabbitmq, queue)
    for delivery in sink.got[:100]:
        await settle(transport, [delivery])
        await asyncio.sleep(0.005)
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(getattr(subscription, call)(), 0.1)
    await transport.close(timedelta(seconds=20))
    assert await fetch_and_leave(await open_transport(), queue, 120) == list(range(100, 220))
