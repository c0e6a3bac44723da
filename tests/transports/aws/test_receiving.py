"""Long polls, settlements, leases and message groups, against the stub."""

import asyncio
from datetime import timedelta

import pytest

import acemq
from acemq.core.clock import MovableClock
from acemq.core.transport import LostBy, SubscriptionPhase, Verb
from tests.support.waiting import until
from tests.transports.aws.client import SECOND, client_of, numbered
from tests.transports.aws.stub import fail_entries, lose_answer, refuse
from tests.transports.deliveries import bodies

RECEIVE, DELETE, CHANGE = "ReceiveMessage", "DeleteMessageBatch", "ChangeMessageVisibilityBatch"
HOUR = timedelta(hours=1)


@pytest.mark.full
async def test_a_backlog_of_1000_messages_costs_at_most_310_calls(stub, client):
    handled = []
    stub.sqs.longest_poll = 20

    async def handle(message):
        handled.append(message.payload)

    async with acemq.connect(f"{stub.url}&wait=20", close_timeout=SECOND / 2) as mq:
        await mq.declare(acemq.Topology().queue("q", dead_letter=True))
        stub.calls.clear()
        await mq.send_many("q", range(1_000))
        async with mq.consume("q", int, handle):
            await until(lambda: not stub.sqs.queues["q"].messages)
        stub.run(stub.sqs.DeleteQueue, "q")  # ends the open polls
    assert sorted(handled) == list(range(1_000))
    assert len(stub.calls) <= 310


async def test_a_busy_consumer_has_four_polls(stub, client):
    stub.sqs.longest_poll = 20
    await client.send(*numbered(50))
    await client.subscribe(prefetch=200)
    await until(lambda: stub.open_calls[RECEIVE] == 4 and len(stub.calls_of(RECEIVE)) >= 9)
    assert stub.most_open_calls[RECEIVE] == 4
    stub.run(stub.sqs.DeleteQueue, "q")  # ends the open polls


@pytest.mark.full
async def test_an_idle_consumer_has_one_long_poll_also_after_a_backlog(stub, client):
    await client.send(*numbered(40))
    sink, _ = await client.subscribe(prefetch=100)
    await until(lambda: len(sink.deliveries) == 40)
    await until(lambda: stub.open_calls[RECEIVE] <= 1 and len(stub.calls_of(RECEIVE)) >= 14)
    stub.calls.clear()
    stub.most_open_calls.clear()
    await until(lambda: len(stub.calls) >= 3)
    assert stub.most_open_calls[RECEIVE] == 1
    assert {(call.operation, call.parameters["WaitTimeSeconds"]) for call in stub.calls} == {(RECEIVE, 5)}


@pytest.mark.full
async def test_slow_handlers_do_not_keep_the_little_room_that_is_left_empty(client):
    await client.send(*numbered(11))
    sink, _ = await client.subscribe(prefetch=10)
    await until(lambda: len(sink.deliveries) == 10)
    await client.settle(sink.deliveries[:1])
    await until(lambda: len(sink.deliveries) == 11)


@pytest.mark.parametrize("how", ["pause", "stop_fetching"])
async def test_an_open_poll_requeues_what_it_gets_after_a_pause_or_stop(stub, client, how):
    stub.sqs.longest_poll = 20
    sink, subscription = await client.subscribe()
    await until(lambda: stub.open_calls[RECEIVE])
    getattr(subscription, how)()
    await client.send(b"x")
    await until(lambda: stub.calls_of(CHANGE))
    assert stub.calls_of(CHANGE)[0]["Entries"][0]["VisibilityTimeout"] == 0
    assert bodies(await client.take(1)) == [b"x"]
    assert sink.deliveries == []


async def test_closing_waits_for_an_open_poll_so_that_it_hides_no_message(stub, client):
    stub.sqs.longest_poll = 20
    async with client_of(f"{stub.url}&wait=20") as leaving:
        await leaving.subscribe(lease=HOUR)
        await until(lambda: stub.open_calls[RECEIVE])
        closing = asyncio.create_task(leaving.transport.close(30 * SECOND))
        await client.send(b"x")
        await closing
    assert bodies(await client.take(1)) == [b"x"]


async def test_a_pull_makes_long_polls_until_one_is_empty(stub, client):
    await client.send(*numbered(25))
    assert len(await client.transport.pull("q", most=100, wait=timedelta())) == 25
    assert [call["WaitTimeSeconds"] for call in stub.calls_of(RECEIVE)] == [1] * 4


async def test_a_delete_that_fails_is_tried_three_times_and_its_message_returns(stub, client):
    await client.send(b"good", b"bad")
    good, bad = await client.take(2)
    stub.always[DELETE] = fail_entries(lambda entry: entry["ReceiptHandle"] == bad.receipt.handle, "InternalError")
    assert await client.settle([good, bad]) == ["done", "failed"]
    assert [len(call["Entries"]) for call in stub.calls_of(DELETE)] == [2, 1, 1]
    stub.sqs.skipped_seconds += 31
    assert [(each.body, each.deliveries) for each in await client.take(1)] == [(b"bad", 2)]


async def test_a_delete_whose_answer_is_lost_is_repeated(stub, client):
    await client.send(b"x")
    stub.once(DELETE, lose_answer, refuse("RequestThrottled"))
    assert await client.settle(await client.take(1)) == ["done"]
    assert not stub.sqs.queues["q"].messages


async def test_a_delivery_past_its_lease_is_stale_without_a_call(stub, client):
    clock = MovableClock()
    async with client_of(stub.url, clock=clock) as late:
        await late.send(b"x")
        taken = await late.take(1)
        await clock.advance(30 * SECOND)
        assert await late.settle(taken) == ["stale"]
        assert [each.outcome for each in await late.transport.renew(taken, HOUR)] == ["lost"]
        assert not stub.calls_of(DELETE) + stub.calls_of(CHANGE)


async def test_an_aged_receipt_handle_loses_its_lease(stub, client):
    await client.send(b"x", b"y")
    first, second = await client.take(2)
    stub.sqs.skipped_seconds += 31
    await client.take(2)
    assert [each.outcome for each in await client.transport.renew([first], HOUR)] == ["lost"]
    assert await client.settle([second], Verb.REQUEUE) == ["stale"]


async def test_renewals_go_in_batches_and_one_that_fails_keeps_its_lease(stub, client):
    await client.send(*numbered(25))
    taken = await client.take(25)
    stub.always[CHANGE] = fail_entries(lambda entry: entry["ReceiptHandle"] == taken[3].receipt.handle, "InternalError")
    renewals = await client.transport.renew(taken, HOUR)
    assert [each.outcome for each in renewals] == ["renewed"] * 3 + ["failed"] + ["renewed"] * 21
    assert sorted(len(call["Entries"]) for call in stub.calls_of(CHANGE)) == [1, 1, 5, 10, 10]
    assert set(await client.settle(taken)) == {"done"}


async def test_no_renewal_or_requeue_reaches_beyond_twelve_hours_from_the_receive(stub, client):
    clock = MovableClock()
    async with client_of(stub.url, clock=clock) as slow:
        await slow.send(b"x", b"y")
        renewed, requeued = await slow.take(2, lease=10 * HOUR)
        await clock.advance(9 * HOUR)
        stub.sqs.skipped_seconds += 9 * 3_600 - 20  # the stub's clock also runs by itself
        (renewal,) = await slow.transport.renew([renewed], 10 * HOUR)
        assert 3 * 3_600 - 60 <= renewal.until - clock.monotonic() <= 3 * 3_600
        assert await slow.settle([requeued], Verb.REQUEUE, delay=12 * HOUR) == ["done"]


async def test_a_requeue_in_a_fifo_queue_takes_the_rest_of_its_group_with_it(stub, client):
    await client.queue("f", ordered=True)
    for group in "AB":
        await client.send(*(f"{group}{number}".encode() for number in range(1, 6)), to="f", ordering_key=group)
    sink, _ = await client.subscribe("f", prefetch=20)
    await until(lambda: len(sink.deliveries) == 10)
    a1, a2, a3, a4, a5, *of_b = sink.deliveries
    await client.settle([a1, a2])
    assert await client.settle([a3], Verb.REQUEUE, delay=20 * SECOND) == ["done"]
    assert sink.losses == [([a4, a5], LostBy.QUEUE)]
    assert await client.settle([a4, *of_b]) == ["stale", *["done"] * 5]
    await client.send(b"B6", to="f", ordering_key="B")
    await until(lambda: len(sink.deliveries) == 11)
    stub.sqs.skipped_seconds += 21
    await until(lambda: len(sink.deliveries) == 14)
    assert sink.bodies[10:] == [b"B6", b"A3", b"A4", b"A5"]


@pytest.mark.parametrize("how", ["ends", "is refused"])
async def test_a_lease_that_is_lost_in_a_fifo_queue_takes_the_rest_of_its_group_with_it(stub, client, how):
    clock = MovableClock()
    async with client_of(stub.url, clock=clock) as other:
        await other.queue("f", ordered=True)
        await other.send(b"1", b"2", to="f")
        sink, _ = await other.subscribe("f")
        await until(lambda: sink.deliveries)
        first, second = sink.deliveries
        await other.transport.renew([second], HOUR)
        if how == "ends":
            await clock.advance(30 * SECOND)
        else:
            stub.once(CHANGE, fail_entries(bool, "ReceiptHandleIsInvalid", sender_fault=True))
            await other.transport.renew([first], HOUR)
        assert sink.losses[0] == ([second], LostBy.QUEUE)
        stub.sqs.skipped_seconds += 31
        await until(lambda: sink.bodies[2:] == [b"1", b"2"])


@pytest.mark.parametrize(("code", "status"), [("OverLimit", 403), ("AccessDenied", 403), ("InternalError", 500)])
async def test_a_consumer_shows_why_it_cannot_receive_and_continues(stub, client, code, status):
    stub.always[RECEIVE] = refuse(code, status)
    sink, subscription = await client.subscribe()
    await until(lambda: subscription.state.error)
    assert code in subscription.state.error
    assert subscription.state.phase is SubscriptionPhase.RECOVERING
    del stub.always[RECEIVE]
    await client.send(b"x")
    await until(lambda: sink.deliveries)
    assert (subscription.state.phase, subscription.state.error) == (SubscriptionPhase.ACTIVE, None)
    assert client.transport.state.generation == 1


async def test_only_a_poll_of_a_fifo_queue_whose_answer_is_lost_is_repeated_with_its_id(stub, client):
    await client.queue("f", ordered=True)
    await client.send(b"x", to="f")
    stub.once(RECEIVE, lose_answer)
    await client.subscribe("f")
    await client.send(b"y", to="f", ordering_key="other")
    await until(lambda: len(stub.calls_of(RECEIVE)) >= 3)
    lost, repeated, later, *_ = (call["ReceiveRequestAttemptId"] for call in stub.calls_of(RECEIVE))
    assert lost == repeated != later
