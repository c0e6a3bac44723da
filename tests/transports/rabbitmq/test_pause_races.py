"""A pause, a resume or a `give_back` while a subscription is changing its channel or its lock."""

import asyncio

import pytest

from acemq.core.transport import SubscriptionPhase
from acemq.transports.rabbitmq import methods
from acemq.transports.rabbitmq.delivery_channel import ConsumerChannel
from acemq.transports.rabbitmq.exclusive import CONSUMER_CHECK_SECONDS
from tests.transports.rabbitmq.helpers import Recorder, fill, settle, until, until_depth

ACTIVE, WAITING = SubscriptionPhase.ACTIVE, SubscriptionPhase.WAITING


async def lose_channel(subscription):
    """The connection stays, as after a consumer timeout."""
    await subscription._channel.channel.close()


async def test_the_last_report_is_the_true_phase_after_a_resume_in_the_turn_of_a_registration(
    open_transport, declare, monkeypatch
):
    broker, queue, sink = await open_transport(), await declare(), Recorder()
    subscription = await broker.subscribe(queue, sink, prefetch=1)
    consume = methods.consume

    async def resumed_as_the_answer_comes(*given):
        subscription.pause()
        answer = await consume(*given)
        subscription.resume()  # like a task that runs earlier in this turn
        return answer

    monkeypatch.setattr(methods, "consume", resumed_as_the_answer_comes)
    await lose_channel(subscription)
    await until(lambda: subscription.state.generation == 2, "it is subscribed again")
    await asyncio.sleep(0)
    assert sink.phases[-1] is ACTIVE, sink.phases


async def test_a_standby_is_still_a_standby_after_a_resume(open_transport, declare):
    """The engine pauses an exclusive subscription only on standby, so a second pause must find it there."""
    broker, other, queue = await open_transport(), await open_transport(), await declare()
    await other.subscribe(queue, Recorder(), prefetch=1, exclusive=True)
    standby = await broker.subscribe(queue, Recorder(), prefetch=1, exclusive=True)
    standby.pause()
    standby.resume()
    assert standby.state.phase is WAITING


@pytest.mark.full
async def test_a_standby_that_is_paused_while_it_waits_for_other_consumers_leaves_the_queue_to_others(
    open_transport, declare
):
    old, paused, third = [await open_transport() for _ in range(3)]
    queue, sink = await declare(), Recorder()
    plain = await old.subscribe(queue, Recorder(), prefetch=1)
    standby = await paused.subscribe(queue, Recorder(), prefetch=1, exclusive=True)
    assert standby.state.phase is WAITING
    standby.pause()
    await third.subscribe(queue, sink, prefetch=1, exclusive=True)
    await asyncio.sleep(3 * CONSUMER_CHECK_SECONDS)  # a check that was under way has ended
    await plain.close()
    await fill(old, queue, 1)
    await sink.has(1)


async def test_a_pause_just_before_a_new_channel_is_adopted_hoards_nothing(open_transport, declare, monkeypatch):
    broker, queue, sink = await open_transport(), await declare(), Recorder()
    await fill(broker, queue, 5)
    subscription = await broker.subscribe(queue, sink, prefetch=5)
    await sink.has(5)
    register = ConsumerChannel.register

    async def paused_after_arrivals(channel):
        await register(channel)
        await until(lambda: channel._buffered, "deliveries came with the answer")
        subscription.pause()

    monkeypatch.setattr(ConsumerChannel, "register", paused_after_arrivals)
    await lose_channel(subscription)
    await until(lambda: subscription.state.generation == 2, "it is subscribed again")
    await until_depth(broker, queue, 5)


@pytest.mark.parametrize("kind", ["classic", "quorum"])
async def test_a_give_back_while_it_subscribes_again_leaves_no_channel_with_deliveries(
    open_transport, declare, monkeypatch, kind
):
    broker, queue, sink = await open_transport(), await declare(type=kind), Recorder()
    await fill(broker, queue, 4)
    subscription = await broker.subscribe(queue, sink, prefetch=2, exclusive=True)
    await sink.has(2)
    register, giving_back = ConsumerChannel.register, []

    async def given_back_meanwhile(channel):
        await register(channel)
        if not giving_back:
            await until(lambda: len(channel._buffered) == 2, "deliveries came with the answer")
            giving_back.append(asyncio.create_task(subscription.give_back()))
            while subscription._reopening is None and not giving_back[0].done():
                await asyncio.sleep(0)
            await asyncio.sleep(0)  # `_reopen` has begun to open its channel

    monkeypatch.setattr(ConsumerChannel, "register", given_back_meanwhile)
    await lose_channel(subscription)
    await until(lambda: giving_back, "it subscribes again")
    await giving_back[0]
    subscription.resume()
    await sink.has(4)
    assert sink.bodies()[2:4] == [b"0", b"1"]
    await settle(broker, sink.got[2:4])
    await sink.has(6)


async def test_an_owner_keeps_its_lock_through_a_slow_give_back(open_transport, declare, monkeypatch):
    broker, queue = await open_transport(), await declare()
    owner = await broker.subscribe(queue, Recorder(), prefetch=1, exclusive=True)
    await owner.give_back()
    await broker.subscribe(queue, Recorder(), prefetch=1)  # so that the owner waits after its resume
    count_consumers, close, giving_back = owner._lock.count_consumers, owner._close, []

    async def given_back_meanwhile(connection):
        if not giving_back:
            giving_back.append(asyncio.create_task(owner.give_back()))
        return await count_consumers(connection)

    async def close_slowly(channel):
        await until(lambda: owner.state.phase is WAITING, "it has found the other consumer")
        await asyncio.sleep(3 * CONSUMER_CHECK_SECONDS)
        await close(channel)

    with monkeypatch.context() as patch:
        patch.setattr(owner._lock, "count_consumers", given_back_meanwhile)
        patch.setattr(owner, "_close", close_slowly)
        owner.resume()
        await until(lambda: giving_back, "it counts the consumers")
        await giving_back[0]
    assert owner._lock.is_held
