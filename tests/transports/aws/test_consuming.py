"""Consumers on the stub: message groups, delivery counts, and the longest time for which SQS hides a message."""

import asyncio
from datetime import timedelta

import pytest

import acemq
from acemq import Ack, CapabilityError, Topology
from acemq.core.clock import MovableClock
from tests.support.waiting import until

RECEIVE, CHANGE = "ReceiveMessage", "ChangeMessageVisibilityBatch"
HOUR = timedelta(hours=1)


async def test_a_group_stays_in_order_when_a_handler_releases_one_of_its_messages(stub):
    handled, attempts = {"A": [], "B": []}, set()

    async def handle(message):
        group, number = message.payload
        handled[group].append(number)
        attempts.add(message.attempt)
        return Ack.release() if (group, handled[group]) == ("A", [1, 2, 3]) else None

    async with acemq.connect(stub.url) as mq:
        await mq.declare(Topology().queue("q", ordered=True))
        for group in handled:
            await mq.send_many("q", [(group, number) for number in range(1, 9)], ordering_key=group)
        async with mq.consume("q", tuple[str, int], handle, concurrency=1):
            await until(lambda: not stub.sqs.queues["q.fifo"].messages)
    assert handled == {"A": [1, 2, 3, *range(3, 9)], "B": [*range(1, 9)]}
    assert attempts == {1}


async def test_the_open_polls_of_a_stopped_consumer_do_not_count_a_delivery_for_what_it_returns(stub):
    stub.sqs.longest_poll = 20

    async def handle(message):
        await asyncio.Event().wait()

    async with acemq.connect(f"{stub.url}&wait=20") as mq:
        await mq.declare(Topology().queue("q", lease=HOUR))
        await mq.send_many("q", range(10))
        messages = list(stub.sqs.queues["q"].messages.values())
        consumer = await mq.consume("q", int, handle, concurrency=1, prefetch=30)
        await until(lambda: len(stub.calls_of(RECEIVE)) == 3)
        await consumer.close(timedelta())
        await until(lambda: all(each.visible_at <= stub.sqs.now() + 21 for each in messages))
        stub.run(stub.sqs.DeleteQueue, "q")  # ends the open polls
    assert [each.receives for each in messages] == [1] * 10
    assert all(entry["VisibilityTimeout"] for call in stub.calls_of(CHANGE) for entry in call["Entries"])


async def test_only_one_of_the_messages_that_crashed_together_gets_the_last_delivery(stub):
    """They return in any order, so after a further crash nothing would tell which has caused it."""
    started = []

    async def handle(message):
        started.append(message.id)
        await asyncio.Event().wait()

    async with acemq.connect(stub.url) as mq:
        await mq.declare(Topology().queue("q", dead_letter=True, lease=HOUR))
        await mq.send_many("q", range(5))
        stored = stub.sqs.queues["q"].messages
        for each in stored.values():
            each.receives = 2
        consumer = await mq.consume("q", int, handle, max_deliveries=3)
        await until(lambda: started)
        await until(lambda: sum(each.receives == 3 for each in list(stored.values())) == 1)
        await consumer.close(timedelta())


@pytest.mark.full
async def test_leases_are_renewed_for_twelve_hours_and_then_the_handler_is_cancelled(stub, caplog):
    clock, running, cancelled, quick_may_end = MovableClock(), {}, [], asyncio.Event()

    async def handle(message):
        running[message.payload] = message.delivery.receipt
        try:
            await (quick_may_end if message.payload else asyncio.Event()).wait()
        except asyncio.CancelledError:
            cancelled.append((message.payload, clock.monotonic()))
            raise
        finally:
            del running[message.payload]

    async def an_hour_passes():
        stub.sqs.skipped_seconds = clock.monotonic() + 3_600 - (stub.sqs.now() - stub.sqs.skipped_seconds - began)
        await clock.advance(HOUR)

    async with acemq.connect(stub.url, clock=clock) as mq:
        await mq.declare(Topology().queue("q", lease=2 * HOUR))
        with pytest.raises(CapabilityError, match="handler_timeout=11:00:00"):
            await mq.consume("q", int, handle, handler_timeout=11 * HOUR)
        await mq.send_many("q", range(26))
        stored = stub.sqs.queues["q"].messages
        messages, began = list(stored.values()), stub.sqs.now()
        consumer = await mq.consume("q", int, handle, concurrency=26)
        await until(lambda: len(running) == 26)
        await an_hour_passes()
        await until(lambda: all(lease.until == 3 * 3_600 for lease in running.values()))
        assert sorted(len(call["Entries"]) for call in stub.calls_of(CHANGE)) == [6, 10, 10]
        quick_may_end.set()
        await until(lambda: len(stored) == 1)
        for _ in range(10):
            before = len(stub.calls_of(CHANGE))
            await an_hour_passes()
            await until(lambda: len(stub.calls_of(CHANGE)) > before)  # noqa: B023
            await until(lambda: running[0].until > clock.monotonic() + 3_600 or clock.monotonic() > 10 * 3_600)
        assert (cancelled, {each.receives for each in messages}) == ([], {1})
        await clock.advance(HOUR)
        await until(lambda: cancelled)
        ((payload, at),) = cancelled
        assert payload == 0
        assert 12 * 3_600 - 60 <= at <= 12 * 3_600
        assert "the broker no longer holds this delivery" in caplog.text
        await consumer.close(timedelta())
