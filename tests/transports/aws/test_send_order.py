"""A FIFO queue or topic stores the messages of a key in their order, whichever entry fails or answer is lost."""

import asyncio
from collections import Counter

import pytest

import acemq
from acemq import Draft, MemoryOutboxStore, PublishFailedError, PublishRefusedError, Receipt, Topology
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT, until
from tests.transports.aws.client import QUICK, numbered
from tests.transports.aws.stub import fail_entries, lose_answer
from tests.transports.aws.stub.faults import AnswerLost

SEND = "SendMessageBatch"


@pytest.fixture
async def mq(stub):
    async with acemq.connect(stub.url, reconnect=QUICK) as mq:
        await mq.declare(Topology().queue("f", ordered=True).exchange("x", "fanout", ordered=True).bind("f", "x"))
        yield mq


def stored(stub):
    return [int(body) for body in stub.sqs.queues["f.fifo"].bodies]


def call_sizes(stub):
    return [len(call["Entries"]) for call in stub.calls_of(SEND)]


def fail(number, code="InternalError", **options):
    return fail_entries(lambda entry: int(entry.get("Message") or entry["MessageBody"]) == number, code, **options)


def fail_unseen(number):
    async def fault(parameters, carry_out):
        await fail(number)(parameters, carry_out)
        raise AnswerLost

    return fault


def hold_until(is_free):
    async def fault(parameters, carry_out):
        await until(is_free)
        return await carry_out(parameters)

    return fault


@pytest.mark.parametrize("fault", full_after(1, [fail, fail_unseen]))
@pytest.mark.parametrize(
    ("exchange", "operation"), full_after(1, [("", SEND), ("x", "PublishBatch")]), ids=["queue", "topic"]
)
async def test_a_failed_entry_is_repeated_before_the_next_one_of_its_key(stub, mq, exchange, operation, fault):
    stub.once(operation, fault(1))
    await mq.publish_many(exchange, "f", [1, 2, 3], ordering_key="k")
    assert stored(stub) == [1, 2, 3]


async def test_the_messages_behind_one_in_doubt_are_refused_and_other_keys_go_on(stub, mq):
    stub.once(SEND, lose_answer, fail(1, "KmsAccessDenied", sender_fault=True))
    with pytest.raises(acemq.BatchPublishError) as raised:
        await mq.publish_batch(Draft("", "f", number, ordering_key=str(number % 2)) for number in (1, 2, 3, 4))
    assert list(map(type, raised.value.results)) == [PublishFailedError, Receipt, PublishRefusedError, Receipt]
    assert stored(stub) == [1, 2, 4]


async def test_a_message_that_is_too_large_fails_alone(stub, mq):
    with pytest.raises(acemq.BatchPublishError, match="1 of 3"):
        await mq.publish_many("x", "f", [1, "x" * 300_000, 3])
    assert stored(stub) == [1, 3]


async def test_a_message_that_aws_refuses_fails_alone(stub, mq):
    stub.always[SEND] = fail(2, "InvalidMessageContents", sender_fault=True)
    with pytest.raises(acemq.BatchPublishError, match="1 of 3"):
        await mq.send_many("f", [1, 2, 3])
    assert stored(stub) == [1, 3]


async def test_each_message_of_a_batch_to_a_deleted_queue_is_unroutable(stub, mq):
    stub.run(stub.sqs.DeleteQueue, "f.fifo")
    with pytest.raises(acemq.BatchPublishError) as raised:
        await mq.send_many("f", [1, 2])
    assert list(map(type, raised.value.results)) == [acemq.UnroutableError] * 2


@pytest.mark.full
async def test_each_message_of_a_key_has_the_whole_time_limit(stub, mq, monkeypatch):
    loop = asyncio.get_running_loop()
    real_time = loop.time
    monkeypatch.setattr(loop, "time", lambda: real_time() + len(stored(stub)))  # Each message takes a second.
    await mq.send_many("f", range(40), timeout=LIMIT)
    assert stored(stub) == list(range(40))


async def test_different_keys_share_calls(stub, mq):
    await mq.publish_batch(Draft("", "f", number, ordering_key=key) for key in "abcdefghij" for number in range(3))
    assert call_sizes(stub) == [10] * 3


async def test_ten_concurrent_batches_share_calls(stub, mq):
    await asyncio.gather(*(mq.send_many("f", range(3)) for _ in range(10)))
    async with acemq.connect(stub.url) as new:
        await asyncio.gather(*(new.send_many("f", range(3), ordering_key=key) for key in "abcdefghij"))
    assert call_sizes(stub) == [10] * 6


@pytest.mark.parametrize(
    "send",
    [
        lambda mq: mq.send_many("f", range(500)),
        lambda mq: mq.publish_batch(Draft("", "f", number) for number in range(500)),
    ],
    ids=["send_many", "publish_batch"],
)
async def test_two_long_batches_leave_room_for_another_sender(stub, mq, send):
    async with acemq.connect(stub.url) as new, asyncio.TaskGroup() as tasks:
        batches = [tasks.create_task(send(new)) for _ in range(2)]
        await until(lambda: stored(stub))
        await new.send("f", -1)
        for batch in batches:
            batch.cancel()
    assert stored(stub).index(-1) < 500


async def test_a_long_batch_to_several_queues_fills_its_calls(stub, mq):
    await mq.declare(Topology().queue("a").queue("b").queue("c"))
    await mq.publish_batch(Draft("", queue, number) for number in range(40) for queue in "abc")
    assert call_sizes(stub) == [10] * 12


@pytest.mark.parametrize(("queue", "second_part"), [("f", 100), ("standard", 150)])
async def test_only_a_fifo_queue_keeps_the_small_parts_of_a_batch(stub, mq, queue, second_part):
    calls_before = Counter()

    def drafts():
        for number in range(250):
            calls_before[len(stub.calls_of(SEND))] += 1
            yield Draft("", queue, number, ordering_key=str(number) if queue == "f" else None)

    await mq.declare(Topology().queue("standard"))
    await mq.publish_batch(drafts())
    assert (calls_before[0], calls_before[10]) == (100, second_part)


async def test_concurrent_sends_of_one_key_share_a_call(stub, mq):
    await asyncio.gather(*(mq.send("f", number, ordering_key="k") for number in range(10)))
    assert call_sizes(stub) == [10]


async def test_the_keys_of_one_partition_share_a_call(stub, mq):
    ledger = await mq.ordered("ledger", int).partitions(1).keyed_by(str).declare()
    await ledger.send_many(range(10))
    assert call_sizes(stub) == [10]


@pytest.mark.filterwarnings("ignore:MemoryOutboxStore is no outbox")
async def test_a_relay_keeps_the_order_of_each_key_in_shared_calls(stub, mq):
    outbox = mq.outbox(MemoryOutboxStore())
    for number in (1, 2, 3, 4):
        await outbox.bind(None).send("f", number, key=str(number % 2))
    stub.once(SEND, fail_unseen(1))
    await outbox.sweep()
    assert [[each for each in stored(stub) if each % 2 == key] for key in (1, 0)] == [[1, 3], [2, 4]]
    assert call_sizes(stub) == [2, 2, 2]


async def test_a_cancelled_batch_ends_with_the_message_that_is_under_way(stub, mq):
    batch = asyncio.create_task(mq.send_many("f", [1, 2, 3]))
    stub.once(SEND, hold_until(batch.done))
    await until(lambda: stub.calls_of(SEND))
    batch.cancel()
    await mq.send("f", 4)
    assert stored(stub) == [1, 4]


async def test_a_cancelled_send_is_not_stored_behind_the_next_one(stub, mq):
    free = []
    stub.once(SEND, hold_until(lambda: free), fail_unseen(2))
    first = asyncio.create_task(mq.send("f", 1))
    await until(lambda: stub.calls_of(SEND))
    second = asyncio.create_task(mq.send("f", 2))
    await until(lambda: mq.state.outstanding == 2)
    second.cancel()
    third = asyncio.create_task(mq.send("f", 3))
    await until(lambda: mq.state.outstanding == 3)
    free.append(True)
    await asyncio.gather(first, third)
    assert stored(stub) == [1, 3]


async def test_closing_waits_for_the_rest_of_a_batch(stub, client):
    await client.queue("f", ordered=True)
    batch = asyncio.create_task(client.send(*numbered(5), to="f"))
    stub.once(SEND, hold_until(lambda: client.transport.state.phase != "connected"))
    await until(lambda: stub.calls_of(SEND))
    await client.transport.close(LIMIT)
    await batch
    assert stored(stub) == list(range(5))
