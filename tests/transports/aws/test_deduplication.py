"""A FIFO queue stores a repeated publish once, and every message that uses an id again on purpose."""

import pytest

import acemq
from acemq import MemoryOutboxStore, PublishInterceptor, RoutingSlip, Topology
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT, until


@pytest.fixture(params=full_after(1, ["plain", "intercepted"]))
async def mq(request, stub):
    async with acemq.connect(stub.url) as mq:
        if request.param == "intercepted":
            mq.intercept(PublishInterceptor())
        await mq.declare(Topology().queue("f", ordered=True, dead_letter=True))
        yield mq


def bodies(stub):
    return stub.sqs.queues["f.fifo"].bodies


async def test_a_message_that_is_sent_again_with_its_id_is_stored_once(stub, mq):
    first = await mq.send("f", 1)
    await mq.send("f", 1, message_id=first.message_id)
    for name in ("one process", "another"):
        async with acemq.connect(stub.url, name=name) as other:
            await other.send("f", 2, message_id="m", ordering_key="k", headers={"tenant": "acme"})
    assert bodies(stub) == ["1", "2"]


async def test_messages_that_share_only_their_id_are_all_stored(stub, mq):
    variants = [{}, {"ordering_key": "k"}, {"headers": {"a": 1}}, {"type": "other"}, *[{"reply_to": "r"}] * 2]
    for options in variants:
        await mq.send("f", 1, message_id="m", **options)
    await mq.send("f", 2, message_id="m")
    assert bodies(stub) == ["1"] * len(variants) + ["2"]
    ids = [entry["MessageDeduplicationId"] for call in stub.calls_of("SendMessageBatch") for entry in call["Entries"]]
    assert len(set(ids)) == len(ids)  # other queues compare them across groups


@pytest.mark.parametrize("way", full_after(1, ["envelope", "message_id"]))
async def test_a_handler_can_send_its_message_again_and_again(stub, mq, way):
    handled = []

    async def handle(message):
        handled.append(message.id)
        if len(handled) < 4:
            await mq.send("f", 1, **{way: message.envelope if way == "envelope" else message.id})

    await mq.send("f", 1, message_id="m")
    async with mq.consume("f", int, handle):
        await until(lambda: not bodies(stub))
    assert handled == ["m"] * 4


async def test_a_message_is_replayed_again_and_again(stub, mq):
    await mq.send("f", 1, message_id="m")
    for _ in range(2):
        await (await mq.pull("f", int, wait=LIMIT)).reject("no")
        await mq.replay("f.dlq").run()
        assert bodies(stub) == ["1"]


@pytest.mark.parametrize("way", full_after(1, ["pull", "iterator"]))
async def test_a_message_that_is_sent_back_before_it_is_acknowledged_is_not_lost(stub, mq, way):
    async def send_back(message):
        await mq.send("f", message.payload, message_id=message.id)
        assert bodies(stub) == ["1", "1"]
        await message.accept()

    await mq.send("f", 1, message_id="m")
    if way == "pull":
        await send_back(await mq.pull("f", int, wait=LIMIT))
    else:
        async with mq.receive("f", int) as messages:
            await send_back(await anext(messages))


async def test_a_pulled_message_is_retried_again_and_again(stub, mq):
    await mq.send("f", 1, message_id="m")
    for attempt in (1, 2, 3):
        message = await mq.pull("f", int, wait=LIMIT)
        assert message.attempt == attempt
        await message.retry(delay=0)


async def test_one_id_reaches_a_queue_by_each_way(stub, mq):
    topology = Topology().queue("f", ordered=True, dead_letter=True).queue("g", ordered=True)
    for exchange in "xy":
        topology = topology.exchange(exchange, "fanout", ordered=True).bind("f", exchange).bind("g", exchange)
    await mq.declare(topology)
    for exchange, key in [("", "f"), ("", "g"), ("x", "a"), ("x", "b"), ("y", "a")] * 2:
        await mq.publish(exchange, key, 1, message_id="m")
    assert bodies(stub) == stub.sqs.queues["g.fifo"].bodies == ["1"] * 4


async def test_a_routing_slip_visits_a_queue_again_and_again(stub, mq):
    async def handle(message):
        visits.append(message.id)
        if not (slip := RoutingSlip.of(message).advance()).is_finished:
            await mq.forward(slip, 1, message.envelope)

    visits = []
    await mq.send_along(RoutingSlip.start_of("f", "f", "f"), 1)
    async with mq.consume("f", int, handle):
        await until(lambda: not bodies(stub))
    assert len(visits) == 3


@pytest.mark.filterwarnings("ignore:MemoryOutboxStore is no outbox")
async def test_a_record_of_an_outbox_is_never_taken_for_a_repetition(stub, mq):
    await mq.send("f", 1, message_id="m")
    outbox = mq.outbox(MemoryOutboxStore())
    await outbox.bind(None).send("f", 1, message_id="m")
    await outbox.sweep()
    assert bodies(stub) == ["1", "1"]
