"""Batches, their results, sizes and message groups, against the stub."""

import asyncio
import random
from datetime import timedelta

import pytest
from msgspec.structs import replace

import acemq
from acemq import CapabilityError, Topology
from acemq.core.transport import AccessDenied, Blocked, MessageTooLarge
from acemq.testing.conformance.workbench import outgoing
from tests.support.waiting import until
from tests.transports.aws.client import SECOND, client_of, numbered
from tests.transports.aws.stub import edit_answer, fail_entries, lose_answer, refuse, size_of
from tests.transports.aws.stub.faults import AnswerLost

SEND = "SendMessageBatch"


def messages(count, to="q", **fields):
    return [outgoing(to, body, **fields) for body in numbered(count)]


def stored(stub, queue="q"):
    return [body.encode() for body in stub.sqs.queues[queue].bodies]


async def test_concurrent_publishes_share_batches_and_a_lone_one_goes_alone(stub, client):
    stub.latency = 0.01
    await asyncio.gather(*(client.send(body) for body in numbered(100)))
    assert len(stub.calls_of(SEND)) == 10
    for body in numbered(3):
        await client.send(body)
    assert len(stub.calls_of(SEND)) == 13
    await client.send(*numbered(200))
    assert len(stub.calls) == 33
    assert stub.most_open_calls[SEND] <= 4


async def test_cancelled_callers_change_nothing_for_the_others_of_their_batch(stub, client):
    calls = [asyncio.create_task(client.send(body)) for body in numbered(100)]
    await asyncio.sleep(0)
    for call in calls[:90:3]:
        call.cancel()
    ended = await asyncio.gather(*calls, return_exceptions=True)
    assert ended.count(None) == 70
    await until(lambda: client.transport.state.outstanding == 0)
    assert sorted(stored(stub)) == sorted(numbered(100))


async def test_each_entry_gets_its_own_result_from_an_odd_answer(stub, client, caplog):
    def confuse(answer):
        _, doubled, refused, broken, fine = answer["Successful"]
        answer["Successful"] = [fine, doubled, doubled, {"Id": "stranger", "MessageId": "x"}]
        answer["Failed"] = [
            {"Id": refused["Id"], "Code": "InvalidParameterValue", "SenderFault": True},
            {"Id": broken["Id"], "Code": "InternalError", "SenderFault": False},
        ]

    stub.once(SEND, edit_answer(confuse))
    assert await client.outcomes(*messages(5)) == ["routed", "routed", "refused", "routed", "routed"]
    assert [entry["MessageBody"] for entry in stub.calls_of(SEND)[1]["Entries"]] == ["0", "1", "3"]
    assert caplog.text.count("were not sent") == 1


async def test_only_the_throttled_entries_are_sent_again(stub, client):
    one = fail_entries(lambda entry: entry["MessageBody"] == "1", "RequestThrottled", sender_fault=True)
    stub.once(SEND, refuse("RequestThrottled"), one, refuse("ThrottlingException", 503))
    await client.send(*numbered(3))
    assert stored(stub) == [b"0", b"2", b"1"]
    assert "Throttl" in client.transport.state.last_error


async def test_a_publish_that_is_throttled_to_its_limit_is_never_written_later(stub, client):
    stub.always[SEND] = refuse("RequestThrottled")
    results = await client.publish(*messages(50), within=SECOND / 2)
    del stub.always[SEND]
    await until(lambda: client.transport.state.outstanding == 0)
    refused = {body for body, result in zip(numbered(50), results, strict=True) if result.outcome == "refused"}
    assert "routed" not in {result.outcome for result in results}
    assert len(refused) >= 10  # the fifth batch never had a free call
    assert not refused & set(stored(stub))
    assert all(isinstance(each.error, Blocked) or "no answer" in str(each.error) for each in results)


@pytest.mark.parametrize("fault", [lose_answer, refuse("InternalError", 500)], ids=["cut", "500"])
async def test_a_send_whose_answer_is_lost_is_repeated(stub, client, fault):
    stub.once(SEND, fault)
    await client.send(*numbered(2))
    assert stored(stub) == numbered(2) * (2 if fault is lose_answer else 1)


async def test_a_publish_to_a_topic_is_repeated_until_its_time_limit_and_has_then_failed(stub, client):
    await client.declare(Topology().exchange("x", "fanout").bind("q", "x"))
    stub.once("PublishBatch", refuse("ServiceUnavailable", 503))
    await client.send(b"1", exchange="x")
    stub.always["PublishBatch"] = refuse("InternalError", 500)
    assert await client.outcomes(outgoing("q", exchange="x"), within=SECOND / 2) == ["failed"]
    assert stored(stub) == [b"1"]


async def test_a_send_to_a_fifo_queue_whose_answer_is_lost_is_stored_once(stub, client):
    await client.queue("f", ordered=True)
    stub.once(SEND, lose_answer)
    await client.send(*numbered(25), to="f")
    assert len(stub.calls_of(SEND)) == 26
    assert stored(stub, "f.fifo") == numbered(25)
    assert stub.most_open_calls[SEND] == 1


async def test_the_pause_of_a_failed_send_ends_with_its_time_limit(stub, client):
    await client.queue("f", ordered=True)
    async with client_of(stub.url, reconnect=acemq.Backoff(first=10**6, ceiling=10**6)) as patient:
        await patient.send(b"first", to="f")
        stub.always[SEND] = refuse("ServiceUnavailable", 503)
        await patient.publish(outgoing("f"), within=SECOND / 5)
        await until(lambda: patient.transport.state.outstanding == 0)


@pytest.mark.full
async def test_a_request_that_the_client_does_not_end_has_a_time_limit(stub, client, monkeypatch, caplog):
    async def hang(parameters, carry_out):
        await asyncio.sleep(2)

    stub.once(SEND, hang)
    monkeypatch.setattr("acemq.transports.aws.reconnector.REQUEST_SECONDS", 1)
    await client.send(b"x")
    assert "no answer within 1" in caplog.text


async def test_a_refusal_after_a_lost_answer_does_not_say_that_nothing_was_written(stub, client):
    await client.queue("f", ordered=True)
    stub.once(SEND, lose_answer, refuse("AccessDenied", 403))
    assert await client.outcomes(outgoing("f")) == ["failed"]


async def test_a_fifo_queue_keeps_a_message_that_is_passed_on_twice(stub, client):
    await client.queue("f", ordered=True)
    message = outgoing("f", ordering_key="k")
    await client.publish(message, message)
    await client.publish(message)
    assert len(stored(stub, "f.fifo")) == 3


async def test_any_ordering_key_is_a_group_and_arrives_unchanged(stub, client):
    await client.queue("f", ordered=True)
    keys = ["plain", "with blank", "ключ", "k" * 129, "", None]
    assert set(await client.outcomes(*(outgoing("f", ordering_key=key) for key in keys))) == {"routed"}
    assert len({entry["MessageGroupId"] for entry in stub.calls_of(SEND)[0]["Entries"]}) == len(keys)
    assert [each.ordering_key for each in await client.take(len(keys), "f")] == keys


async def test_a_standard_queue_takes_an_ordering_key_only_on_a_copy(client):
    first, copy = await client.publish(outgoing("q", ordering_key="k"), outgoing("q", ordering_key="k", is_copy=True))
    assert isinstance(first.error, CapabilityError)
    assert "ordered=True" in str(first.error)
    assert copy.outcome == "routed"
    assert [each.ordering_key for each in await client.take(1)] == ["k"]


async def test_the_fair_header_names_the_group(stub, client):
    async with client_of(f"{stub.url}&fair_header=tenant") as fair:
        await fair.publish(*(outgoing("q", headers=each) for each in ({"tenant": "acme"}, {"tenant": 7}, {})))
        assert [each.ordering_key for each in await fair.take(3)] == [None] * 3
    assert [entry.get("MessageGroupId") for entry in stub.calls_of(SEND)[0]["Entries"]] == ["acme", "7", None]


async def test_delays_are_rounded_up_and_refused_where_aws_has_none(stub, client):
    await client.declare(Topology().queue("f", ordered=True).exchange("x", "fanout").bind("q", "x"))
    delay = timedelta(milliseconds=1_001)
    results = await client.publish(*(outgoing(to, delay=delay) for to in "qf"), outgoing("", exchange="x", delay=delay))
    assert [type(result.error) for result in results] == [type(None), CapabilityError, CapabilityError]
    assert [entry["DelaySeconds"] for call in stub.calls_of(SEND) for entry in call["Entries"]] == [2]


BODIES = {
    "ascii": lambda size: b"a" * size,
    "four bytes": lambda size: "\N{CLINKING BEER MUGS}".encode() * (size // 4),
    "random": lambda size: random.Random(1).randbytes(size * 3 // 4),
}


@pytest.mark.full
@pytest.mark.parametrize(("body", "headers"), list(zip(BODIES, (0, 3, 15), strict=True)))
@pytest.mark.parametrize(("exchange", "limit"), [("", 1_048_576 - 8_192), ("x", 262_144)])
async def test_sizes_are_counted_as_aws_counts_them(stub, client, body, headers, exchange, limit):
    await client.declare(Topology().exchange("x", "fanout").bind("q", "x"))
    some = {f"h {number}": "ä" for number in range(headers)}
    large = outgoing("q", BODIES[body](limit - 1_000), exchange=exchange, headers=some)
    await client.publish(large)
    (first,) = stub.sqs.queues["q"].messages.values()
    room = limit - size_of(first.body, first.attributes)
    fits, over = (replace(large, message_id=large.message_id + "i" * extra) for extra in (room, room + 1))
    results = await client.publish(fits, over, large)  # together they are too large for one batch
    assert [result.outcome for result in results] == ["routed", "refused", "routed"]
    assert isinstance(error := results[1].error, MessageTooLarge)
    assert (error.size, error.limit) == (limit + 1, limit)
    copy = replace(fits, exchange="", is_copy=True, headers={**some, "x-acemq-error": "e" * 8_000})
    assert await client.outcomes(copy) == ["routed"]


async def test_the_size_limit_is_that_of_the_queue(client):
    await client.queue("small", native={"aws": {"MaximumMessageSize": 16_384}})
    (result,) = await client.publish(outgoing("small", b"x" * 9_000))
    assert result.error.limit == 8_192


async def test_a_missing_right_is_named(stub, client):
    stub.once(SEND, refuse("AccessDeniedException", 403))
    (result,) = await client.publish(outgoing("q"))
    assert (result.outcome, type(result.error)) == ("refused", AccessDenied)
    assert "Allow sqs:SendMessage in" in str(result.error)


async def test_a_queue_that_another_program_has_deleted_is_told(stub, client):
    stub.run(stub.sqs.DeleteQueue, "q")
    assert await client.outcomes(outgoing("q"), outgoing("q", mandatory=False)) == ["unroutable", "routed"]


async def test_a_name_is_looked_up_once_plain_and_then_as_a_fifo_queue(stub, client):
    stub.run(stub.sqs.CreateQueue, "theirs.fifo", {"FifoQueue": "true"})
    await asyncio.gather(*(client.send(body, to="theirs") for body in numbered(20)))
    assert [call["QueueName"] for call in stub.calls_of("GetQueueUrl")] == ["theirs", "theirs.fifo"]
    assert client.transport.capabilities_of("queue", "theirs").ordering == "fifo"


@pytest.mark.parametrize("payload", ["x" * 100_000, bytes(50_000)], ids=["text", "larger in base64"])
async def test_a_delayed_message_is_checked_against_its_destination(stub, payload):
    async with acemq.connect(stub.url) as mq:
        await mq.declare(Topology().queue("f", ordered=True, native={"aws": {"MaximumMessageSize": 65_536}}))
        with pytest.raises(acemq.MessageTooLargeError, match="57,344 are allowed"):
            await mq.send("f", payload, delay=60)
        await mq.send("f", "small", delay=60)
        await mq.publish("declared-later", "key", payload, delay=60)
    assert sum(len(queue.messages) for queue in stub.sqs.queues.values()) == 2


async def test_the_limit_of_a_topic_is_read_once_for_delayed_messages_and_needs_no_right(stub):
    async with acemq.connect(stub.url) as mq:
        await mq.declare(Topology().exchange("small", "fanout").exchange("closed", "fanout"))
    (topic,) = (each for arn, each in stub.sns.topics.items() if arn.endswith(":small"))
    topic.attributes["MaximumMessageSize"] = "2048"
    stub.calls.clear()
    async with acemq.connect(stub.url) as mq:
        for _ in range(2):
            with pytest.raises(acemq.MessageTooLargeError, match="2,048 are allowed"):
                await mq.publish("small", "key", "x" * 2_000, delay=60)
        assert len(stub.calls_of("GetTopicAttributes")) == 1
        stub.always["GetTopicAttributes"] = refuse("AuthorizationError", 403)
        await mq.publish("closed", "key", "x" * 2_000, delay=60)


async def test_the_limit_of_a_queue_is_read_again_after_a_refusal(stub, client):
    stub.sqs.queues["q"].attributes["MaximumMessageSize"] = "1024"
    errors = [(await client.publish(outgoing("q", b"x" * 2_000)))[0].error for _ in range(2)]
    assert [isinstance(error, MessageTooLarge) for error in errors] == [False, True]


async def test_a_due_message_that_is_refused_for_good_is_parked_and_can_be_replayed(stub):
    async with acemq.connect(stub.url) as mq:
        await mq.declare(Topology().queue("f", ordered=True))
        await mq.send("f", "x" * 2_000, delay=0.001)
        queue = stub.sqs.queues["f.fifo"]
        queue.attributes["MaximumMessageSize"] = "1024"
        stub.sqs.skipped_seconds += 1
        await mq.exists("f")
        async with mq.scheduler() as scheduler:
            await until(lambda: stub.calls_of("DeleteMessageBatch"))
            assert (scheduler.counters.kept, stored(stub, "f.fifo")) == (0, [])
            queue.attributes["MaximumMessageSize"] = "65536"
            await mq.exists("f")
            await mq.replay("acemq.schedule.due.parked").run()
            await until(lambda: queue.messages)
        assert (await mq.pull("f", str, wait=30)).payload == "x" * 2_000


@pytest.mark.full
async def test_errors_503_are_named_in_the_health_and_cause_no_long_pause(stub, monkeypatch):
    async def drop_connection(parameters, carry_out):
        raise AnswerLost

    monkeypatch.setattr("acemq.transports.aws.reconnector.MAX_FAILURE_PAUSE_SECONDS", 0.1)
    async with acemq.connect(stub.url, reconnect=acemq.Backoff(first=10**6, ceiling=10**6)) as mq:
        stub.always["GetQueueUrl"] = refuse("ServiceUnavailable", 503)
        (part,) = (await mq.health()).parts
        assert part.status == "down"
        assert "ServiceUnavailable" in part.detail
        stub.once("GetQueueUrl", drop_connection)
        await mq.health()
        await until(lambda: mq.state.dials >= 2)
        del stub.always["GetQueueUrl"]
        await until(lambda: mq.state.phase == "connected")
