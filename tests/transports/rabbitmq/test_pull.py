"""Pulling on a real broker."""

import asyncio
import random
import time
from collections.abc import Sequence

import pytest

from acemq.core.topology import Topology
from acemq.core.transport import ApplyMode, Delivery, NotConnected, Phase, QueueMissing, Settled, Verb
from acemq.transports.rabbitmq import pull
from tests.services import RabbitMQ
from tests.support.proxy import Proxy
from tests.support.waiting import LIMIT, LIMIT_SECONDS, NEVER, seconds
from tests.transports.rabbitmq.conftest import Declare, OpenTransport
from tests.transports.rabbitmq.helpers import drain, fill, outgoing, send, settle, until, until_depth


async def test_nothing_is_an_empty_list_after_the_wait_and_at_once_without_one(
    open_transport: OpenTransport, declare: Declare, monkeypatch: pytest.MonkeyPatch
) -> None:
    broker, queue = await open_transport(), await declare()
    began = time.monotonic()
    assert await broker.pull(queue, most=5, wait=seconds(0.3)) == []
    assert 0.3 <= time.monotonic() - began < LIMIT_SECONDS
    monkeypatch.setattr(pull, "_MIN_POLL_SECONDS", NEVER.total_seconds())
    assert await asyncio.wait_for(broker.pull(queue, most=5, wait=seconds(0)), LIMIT_SECONDS) == []


async def test_never_more_than_asked_for_and_in_order(open_transport: OpenTransport, declare: Declare) -> None:
    broker, queue = await open_transport(), await declare()
    await fill(broker, queue, 700)
    found = [await broker.pull(queue, most=most, wait=seconds(0)) for most in (3, 1, 250, 1000)]
    assert [len(batch) for batch in found] == [3, 1, 250, 446]
    assert [int(one.body) for batch in found for one in batch] == list(range(700))
    for batch in found:
        assert set(await settle(broker, batch)) == {Settled.DONE}
    await until_depth(broker, queue, 0)


async def test_a_waiting_pull_returns_soon_after_a_message_came(
    open_transport: OpenTransport, declare: Declare
) -> None:
    broker, queue = await open_transport(), await declare()
    waiting = asyncio.create_task(broker.pull(queue, most=5, wait=NEVER))
    await fill(broker, queue, 1)
    (found,) = await asyncio.wait_for(waiting, LIMIT_SECONDS)
    assert pull._MAX_POLL_SECONDS < 1
    assert found.body == b"0"


async def test_a_missing_queue_is_told_each_time_and_not_made(open_transport: OpenTransport, name: str) -> None:
    broker = await open_transport()
    for _ in range(2):
        with pytest.raises(QueueMissing, match=name):
            await broker.pull(name, most=1, wait=seconds(5))
    assert not await broker.exists(name)
    await broker.apply(Topology().queue(name, type="classic"), ApplyMode.CREATE)
    assert await broker.pull(name, most=1, wait=seconds(0)) == []
    await broker.delete(name)


async def test_what_cancelled_pulls_were_handed_is_given_back(open_transport: OpenTransport, declare: Declare) -> None:
    broker, queue = await open_transport(), await declare()
    await fill(broker, queue, 200)
    order, kept = random.Random(5), list[Delivery]()
    for _ in range(200):
        task = asyncio.create_task(broker.pull(queue, most=5, wait=seconds(0)))
        await asyncio.sleep(order.random() * 0.002)
        task.cancel()
        try:
            kept += await task
        except asyncio.CancelledError:
            continue
    assert set(await settle(broker, kept, Verb.ACCEPT)) <= {Settled.DONE}
    await until_depth(broker, queue, 200 - len(kept))
    rest = await drain(broker, queue)
    assert sorted(int(found.body) for found in [*kept, *rest]) == list(range(200))


async def test_two_pulls_of_one_queue_at_once_share_its_messages(
    open_transport: OpenTransport, declare: Declare
) -> None:
    broker, queue = await open_transport(), await declare()
    await fill(broker, queue, 60)
    batches = await asyncio.gather(*(broker.pull(queue, most=10, wait=seconds(1)) for _ in range(6)))
    assert sorted(int(found.body) for batch in batches for found in batch) == list(range(60))


async def test_pulled_and_unsettled_goes_back_when_the_transport_closes(
    open_transport: OpenTransport, declare: Declare
) -> None:
    broker, other, queue = await open_transport(), await open_transport(), await declare()
    await fill(broker, queue, 5)
    held = await broker.pull(queue, most=5, wait=seconds(1))
    await settle(broker, held[:1])
    await broker.close(seconds(1))
    assert await settle(broker, held[1:]) == [Settled.STALE] * 4
    assert [found.body for found in await other.pull(queue, most=10, wait=seconds(2))] == [b"1", b"2", b"3", b"4"]


@pytest.mark.full
async def test_thousands_that_are_given_back_can_be_pulled_again_at_once(
    open_transport: OpenTransport, declare: Declare
) -> None:
    broker, queue, many = await open_transport(), await declare(), 9_000
    await fill(broker, queue, many)
    for verb in (Verb.REQUEUE, Verb.ACCEPT):
        found = await broker.pull(queue, most=many, wait=seconds(5))
        assert [int(each.body) for each in found] == list(range(many))
        assert await settle(broker, found, verb) == [Settled.DONE] * many


async def test_an_outage_is_an_error_and_pulling_goes_on_after_it(
    open_transport: OpenTransport, declare: Declare, proxy: Proxy, proxied: str
) -> None:
    queue = await declare()
    broker = await open_transport(proxied)
    await fill(broker, queue, 2)
    (held, _) = await broker.pull(queue, most=2, wait=seconds(1))
    proxy.refuse()
    proxy.cut()
    began = time.monotonic()
    with pytest.raises(NotConnected):
        await broker.pull(queue, most=5, wait=seconds(0.3))
    assert 0.25 < time.monotonic() - began < LIMIT_SECONDS
    proxy.refuse(False)
    again = await broker.pull(queue, most=5, wait=LIMIT)
    assert [found.redelivered for found in again] == [True] * len(again)
    assert await settle(broker, [held]) == [Settled.STALE]


@pytest.mark.full
async def test_a_private_queue_is_made_again_for_a_pull_after_its_connection_was_lost(
    open_transport: OpenTransport, name: str, rabbitmq: RabbitMQ
) -> None:
    broker = await open_transport()
    await broker.apply(Topology().queue(name, exclusive=True), ApplyMode.CREATE)
    assert await broker.pull(name, most=1, wait=seconds(0)) == []
    await asyncio.to_thread(rabbitmq.close_all_connections)
    await until(lambda: broker.state.generation >= 2 and broker.state.phase is Phase.CONNECTED, "it is back")
    assert await broker.pull(name, most=1, wait=seconds(0)) == []
    await send(broker, outgoing(name))
    assert len(await broker.pull(name, most=1, wait=seconds(2))) == 1


@pytest.mark.full
async def test_many_pulled_queues_do_not_keep_a_channel_each_for_ever(
    open_transport: OpenTransport, name: str, rabbitmq: RabbitMQ
) -> None:
    broker = await open_transport()
    queues = [f"{name}-{number}" for number in range(80)]
    for queue in queues:
        await broker.apply(Topology().queue(queue, exclusive=True), ApplyMode.CREATE)

    def pull_all() -> list[asyncio.Task[Sequence[Delivery]]]:
        return [asyncio.create_task(broker.pull(queue, most=1, wait=seconds(0))) for queue in queues]

    cancelled = pull_all()
    await asyncio.sleep(0)
    for each in cancelled:
        each.cancel()
    for _ in range(3):
        assert await asyncio.gather(*pull_all()) == [[]] * len(queues)
    for queue in queues:
        await broker.pull(queue, most=1, wait=seconds(0))
    channels = await asyncio.to_thread(rabbitmq.ctl, "list_channels", "name")
    assert len(channels.splitlines()) < len(queues)
