"""Queues, topics, subscriptions and policies, against the stub."""

import asyncio
import json
import time
from datetime import timedelta

import pytest

from acemq import CapabilityError, DriftError, Topology, TopologyError
from acemq.core.optional_parts import Unbinding
from acemq.core.topology import Binding
from acemq.core.transport import ApplyMode
from acemq.testing.conformance.workbench import outgoing
from acemq.transports.aws import routes
from tests.support.waiting import until
from tests.transports.aws.client import SECOND, client_of
from tests.transports.aws.stub import ACCOUNT, REGION, after, refuse
from tests.transports.aws.stub.sns import Topic

TOPIC = f"arn:aws:sns:{REGION}:{ACCOUNT}:"
QUEUE = f"arn:aws:sqs:{REGION}:{ACCOUNT}:"
FOREIGN = [
    {"Sid": "audit", "Effect": "Allow", "Principal": {"AWS": "111122223333"}, "Action": "sqs:*", "Resource": "*"},
    {"Effect": "Deny", "Principal": "*", "Action": "sqs:*", "Condition": {"Bool": {"aws:SecureTransport": "false"}}},
]


def bound(*keys, queue="q", exchange="x", kind="topic"):
    topology = Topology().exchange(exchange, kind)
    for key in keys:
        topology = topology.bind(queue, exchange, key)
    return topology


def event(key, exchange="x", **fields):
    return outgoing(key, key.encode() or b"empty", exchange=exchange, **fields)


def policy(stub, queue="q"):
    return json.loads(stub.sqs.queues[queue].attributes["Policy"])["Statement"]


def changes(stub):
    return [call.operation for call in stub.calls if not call.operation.startswith(("Get", "List"))]


async def test_an_ordered_queue_is_a_fifo_queue_with_standard_queues_for_its_dead_letters(stub, client):
    findings = await client.declare(Topology().queue("f", ordered=True, dead_letter=True, lease=SECOND * 1.5))
    assert stub.sqs.queues["f.fifo"].attributes == {
        **{"FifoQueue": "true", "DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId"},
        **{"MessageRetentionPeriod": "1209600", "VisibilityTimeout": "2", "MaximumMessageSize": "1048576"},
    }
    assert [name for name, queue in stub.sqs.queues.items() if queue.is_fifo] == ["f.fifo"]
    assert {each.note.removeprefix("at AWS: ") for each in findings} == set(stub.sqs.queues) - {"q"}


async def test_only_the_named_attributes_of_a_queue_of_another_tool_are_compared(stub, client):
    redrive = {"deadLetterTargetArn": f"{QUEUE}dead", "maxReceiveCount": 5}
    stub.run(stub.sqs.CreateQueue, "theirs", {"VisibilityTimeout": "90", "RedrivePolicy": json.dumps(redrive)})
    same = {"RedrivePolicy": {**redrive, "maxReceiveCount": "5"}}
    for options in ({}, {"lease": 90 * SECOND}, {"native": {"aws": same}}):
        await client.declare(Topology().queue("theirs", **options), ApplyMode.VERIFY)
    for options in ({"lease": SECOND}, {"ordered": True}, {"native": {"aws": {"DelaySeconds": 5}}}):
        with pytest.raises(DriftError, match="theirs"):
            await client.queue("theirs", **options)
    can = client.transport.capabilities_of("queue", "theirs")
    assert (can.delivery_limit, can.retention, can.lease.default) == (5, timedelta(days=4), 90 * SECOND)
    assert not changes(stub)


async def test_a_queue_that_another_program_creates_meanwhile_is_compared(stub, client):
    async def second(parameters, carry_out):
        stub.sqs.CreateQueue("raced", {"VisibilityTimeout": "90"})
        return await carry_out(parameters)

    stub.once("CreateQueue", second)
    with pytest.raises(DriftError, match="VisibilityTimeout"):
        await client.queue("raced", lease=SECOND)


@pytest.mark.parametrize(
    ("topology", "words"),
    [
        (Topology().queue("new", ttl=SECOND), "ttl"),
        (Topology().queue("new", auto_delete=True), "exclusive=True"),
        (Topology().queue("new", ordered=True) | bound("a", queue="new"), "Declare the exchange with ordered=True"),
        *((bound("fine", key), "between two wildcards") for key in ("*.b.*", "a.*.c.*", "#.b.#")),
        *((bound("fine", key), "quotes, backslashes") for key in ('a."b"', "a\\b", "a\x01")),
    ],
)
async def test_what_aws_cannot_do_is_refused_before_any_change(stub, client, topology, words):
    with pytest.raises(CapabilityError, match=words):
        await client.declare(topology)
    assert not changes(stub)


async def test_an_ordered_exchange_keeps_the_groups(stub, client):
    topology = Topology().exchange("x", "topic", ordered=True).queue("f", ordered=True)
    await client.declare(topology.bind("f", "x", "#").bind("q", "x", "#"))
    assert await client.outcomes(*(event(key, ordering_key="k") for key in "abc")) == ["routed"] * 3
    assert stub.sqs.queues["f.fifo"].bodies == stub.sqs.queues["q"].bodies == ["a", "b", "c"]


async def test_a_new_binding_extends_the_filter_of_the_one_subscription(stub, client):
    await client.declare(bound("a.*"))
    _, finding = await client.declare(bound("#.z"))
    assert (finding.verdict, "15 minutes" in finding.note) == ("created", True)
    assert await client.outcomes(*map(event, ("a.b", "y.z", "b"))) == ["routed", "routed", "unroutable"]
    assert stub.sqs.queues["q"].bodies == ["a.b", "y.z"]
    assert len(stub.sns.topics[f"{TOPIC}x"].subscriptions) == 1


async def test_a_filter_that_sns_refuses_names_its_bindings(client):
    with pytest.raises(TopologyError, match=r"'q' to 'x' on 'k0', .*too complex"):
        await client.declare(bound(*(f"k{number}" for number in range(151))))


async def test_a_policy_that_is_too_large_says_so(stub, client):
    stub.sqs.queues["q"].attributes["Policy"] = json.dumps({"Statement": [{**FOREIGN[0], "Sid": "s" * 8_000}]})
    with pytest.raises(TopologyError, match="too large"):
        await client.declare(bound("#"))


@pytest.mark.full
async def test_five_programs_bind_one_queue_at_once_and_other_statements_stay(stub, client, monkeypatch):
    async def slowly(parameters, carry_out):
        nonlocal writers
        writers += 1
        await until(lambda: writers >= 5)  # all have read the old policy
        return await carry_out(parameters)

    writers = 0
    stub.always["SetQueueAttributes"] = slowly
    monkeypatch.setattr("acemq.transports.aws.bindings.READ_BACK_SECONDS", 1.0)
    stub.sqs.queues["q"].attributes["Policy"] = json.dumps({"Version": "2012-10-17", "Statement": FOREIGN})
    await asyncio.gather(*(client.declare(bound("#", exchange=name)) for name in "abcde"))
    *others, own = policy(stub)
    assert others == FOREIGN
    assert own["Condition"] == {"ArnEquals": {"aws:SourceArn": [TOPIC + name for name in "abcde"]}}
    await client.publish(*(event(name, name) for name in "abcde"))
    assert sorted(stub.sqs.queues["q"].bodies) == list("abcde")


async def test_a_writer_that_wins_between_write_and_read_is_survived(stub, client):
    def overwrite_filter():
        (subscription,) = stub.sns.topics[f"{TOPIC}x"].subscriptions.values()
        subscription["FilterPolicy"] = json.dumps({"acemq.key": ["theirs"]})

    def overwrite_policy():
        stub.sqs.queues["q"].attributes["Policy"] = json.dumps({"Statement": FOREIGN})

    stub.once("SetQueueAttributes", after(overwrite_policy))
    stub.once("Subscribe", after(overwrite_filter))
    await client.declare(bound("mine"))
    await client.publish(event("mine"), event("theirs"))
    assert stub.sqs.queues["q"].bodies == ["mine", "theirs"]
    assert policy(stub)[:2] == FOREIGN


async def test_a_subscription_and_a_policy_of_another_tool_are_a_binding(stub, client):
    statement = {
        **{"Effect": "Allow", "Principal": {"Service": "sns.amazonaws.com"}, "Action": ["SQS:SendMessage"]},
        **{"Resource": f"{QUEUE}q", "Condition": {"ArnLike": {"aws:SourceArn": f"{TOPIC}*"}}},
    }
    stub.run(stub.sns.CreateTopic, "x")
    stub.run(stub.sns.Subscribe, f"{TOPIC}x", "sqs", f"{QUEUE}q")
    with pytest.raises(TopologyError, match="missing"):  # SNS could not deliver
        await client.declare(bound("#"), ApplyMode.VERIFY)
    stub.sqs.queues["q"].attributes["Policy"] = json.dumps({"Statement": statement})
    await client.declare(bound("#"), ApplyMode.VERIFY)


async def test_a_filter_of_another_program_sees_the_headers_and_is_never_changed(stub, client):
    stub.run(stub.sns.CreateTopic, "x")
    theirs = {"RawMessageDelivery": "true", "FilterPolicy": '{"colour": ["red"]}'}
    stub.run(stub.sns.Subscribe, f"{TOPIC}x", "sqs", f"{QUEUE}q", theirs)
    with pytest.raises(DriftError, match="cannot extend"):
        await client.declare(bound("a"))
    (result,) = await client.publish(event("any"))
    assert (result.outcome, "their filters look at 'colour'" in str(result.error)) == ("unroutable", True)


async def test_the_headers_that_a_filter_needs_are_among_the_ten_attributes(stub, client):
    await client.declare(bound("#"))
    (subscription,) = stub.sns.topics[f"{TOPIC}x"].subscriptions.values()
    subscription["FilterPolicy"] = '{"colour": ["red"]}'
    many = {f"h{number}": "v" for number in range(12)}
    sent = [event(colour, headers={**many, "colour": colour}) for colour in ("red", "blue")]
    assert await client.outcomes(*sent) == ["routed", "unroutable"]
    assert stub.sqs.queues["q"].bodies == ["red"]


async def test_a_filter_on_the_body_counts_as_a_match(stub, client):
    stub.run(stub.sns.CreateTopic, "x")
    theirs = {"RawMessageDelivery": "true", "FilterPolicy": '{"a": ["b"]}', "FilterPolicyScope": "MessageBody"}
    stub.run(stub.sns.Subscribe, f"{TOPIC}x", "sqs", f"{QUEUE}q", theirs)
    assert await client.outcomes(event("any")) == ["routed"]


@pytest.mark.parametrize(("account", "verdict"), [(ACCOUNT, "present"), ("111122223333", "missing")])
async def test_a_policy_may_admit_the_topics_of_an_account(stub, client, account, verdict):
    await client.declare(bound("#"))
    (statement,) = policy(stub)
    statement |= {"Sid": "theirs", "Condition": {"StringEquals": {"aws:SourceAccount": account}}}
    stub.sqs.queues["q"].attributes["Policy"] = json.dumps({"Statement": statement})
    assert (await client.declare(bound("#"), ApplyMode.REPORT))[-1].verdict == verdict


async def test_a_queue_to_which_sns_cannot_deliver_is_not_bound(stub, client):
    closed = Topology().queue("secret", native={"aws": {"KmsMasterKeyId": "alias/aws/sqs"}})
    with pytest.raises(DriftError, match="SNS cannot deliver"):
        await client.declare(closed | bound("#", queue="secret"))
    assert not changes(stub)
    await client.declare(closed)
    with pytest.raises(DriftError, match="SNS cannot deliver"):
        await client.declare(bound("#", queue="secret"))


async def test_failed_messages_stay_encrypted_with_the_key_of_their_queue(stub, client):
    stub.run(stub.sqs.CreateQueue, "theirs", {"KmsMasterKeyId": "alias/a"})
    await client.declare(Topology().queue("theirs.dlq").queue("theirs.parked").queue("theirs.other").queue("q.dlq"))
    await client.queue("ours", dead_letter=True, native={"aws": {"KmsMasterKeyId": "alias/b"}})
    keys = {name.rsplit("-", 1)[0]: each.attributes.get("KmsMasterKeyId") for name, each in stub.sqs.queues.items()}
    assert keys == {
        **dict.fromkeys(("theirs", "theirs-dlq", "theirs-parked"), "alias/a"),
        **dict.fromkeys(("ours", "ours-dlq", "ours-parked"), "alias/b"),
        **dict.fromkeys(("q", "q-dlq", "theirs-other")),
    }


async def test_only_what_sqs_cannot_change_is_to_be_deleted(client):
    with pytest.raises(DriftError, match=r"VisibilityTimeout='30'.*set-queue-attributes`, which keeps the messages"):
        await client.queue(lease=SECOND)
    with pytest.raises(DriftError, match="delete it"):
        await client.queue(ordered=True)


async def test_a_topic_of_another_account_is_named_by_its_arn(stub, client):
    arn = f"arn:aws:sns:{REGION}:111122223333:theirs"
    with pytest.raises(TopologyError, match="creates none by its ARN"):
        await client.declare(bound("#", exchange=arn))
    stub.sns.topics[arn] = Topic({}, [])
    await client.declare(bound("a.#", exchange=arn))
    assert await client.outcomes(event("a.b", arn), event("c", arn)) == ["routed", "unroutable"]
    assert stub.sqs.queues["q"].bodies == ["a.b"]


@pytest.mark.full
async def test_subscriptions_are_listed_seldom_and_a_new_one_is_noticed(stub, client, monkeypatch):
    monkeypatch.setattr(routes, "MAX_AGE_FOR_REFUSAL_SECONDS", 60)
    await client.declare(bound("known"))
    for number in range(29):
        stub.run(stub.sns.Subscribe, f"{TOPIC}x", "sqs", f"{QUEUE}n{number}", subscription_for(f"k{number}"))
    stub.calls.clear()
    results = await asyncio.gather(*(client.outcomes(event(key)) for key in ("k28", "new") * 20))
    assert results == [["routed"], ["unroutable"]] * 20
    stub.run(stub.sns.Subscribe, f"{TOPIC}x", "sqs", f"{QUEUE}late", subscription_for("new"))
    assert await client.outcomes(event("new")) == ["unroutable"]
    assert len(stub.calls_of("ListSubscriptionsByTopic")) == 2  # two pages
    monkeypatch.setattr(routes, "MAX_AGE_FOR_REFUSAL_SECONDS", 0)
    assert await client.outcomes(event("new")) == await client.outcomes(event("known")) == ["routed"]
    assert len(stub.calls_of("ListSubscriptionsByTopic")) == 4


async def test_a_new_filter_is_noticed_sooner_if_not_all_headers_fit(stub, client, monkeypatch):
    monkeypatch.setattr(routes, "MAX_AGE_FOR_CHOICE_SECONDS", 0)
    await client.declare(bound("#"))
    assert await client.outcomes(event("a")) == ["routed"]
    filtering = {"RawMessageDelivery": "true", "FilterPolicy": '{"h7": ["v"]}'}
    stub.run(stub.sns.Subscribe, f"{TOPIC}x", "sqs", f"{QUEUE}late", filtering)
    stub.calls.clear()
    await client.publish(event("a", headers={"h7": "v"}))
    assert not stub.calls_of("ListSubscriptionsByTopic")
    await client.publish(event("a", headers={f"h{number}": "v" for number in range(8)}))
    (entry,) = stub.calls_of("PublishBatch")[-1]["PublishBatchRequestEntries"]
    assert "h7" in entry["MessageAttributes"]


def subscription_for(key):
    return {"RawMessageDelivery": "true", "FilterPolicy": json.dumps({"acemq.key": [key]})}


async def test_without_the_right_to_list_a_mandatory_publish_names_the_right(stub, client):
    await client.declare(bound("#"))
    stub.always["ListSubscriptionsByTopic"] = refuse("AuthorizationError", 403)
    mandatory, other = await client.publish(event("a"), event("b", mandatory=False))
    assert (mandatory.outcome, other.outcome) == ("refused", "routed")
    assert "sns:ListSubscriptionsByTopic" in str(mandatory.error)
    assert client.transport.capabilities_of("exchange", "x").unroutable == "unknown"


async def test_deleting_a_queue_ends_its_subscriptions(stub, client):
    await client.declare(bound("#"))
    assert await client.outcomes(event("a")) == ["routed"]
    assert await client.transport.delete("q")
    assert await client.outcomes(event("a")) == ["unroutable"]


async def test_exclusive_queues_are_deleted_at_the_end_and_abandoned_ones_a_day_later(stub, client):
    def leave(name, owner, hours_ago):
        tags = {"acemq:owner": owner, "acemq:until": str(int(time.time() - hours_ago * 3_600))}
        stub.run(stub.sqs.CreateQueue, name, tags=tags)

    leave("replies-old", "shop", 25)
    leave("replies-recent", "shop", 23)
    leave("replies-other", "billing", 25)
    stub.run(stub.sqs.CreateQueue, "replies-untagged")
    async with client_of(stub.url, name="shop@host") as shop:
        await shop.declare(Topology().queue("replies.1", exclusive=True) | bound("#", queue="replies.1"))
        await until(lambda: "replies-old" not in stub.sqs.queues and len(stub.calls_of("ListQueueTags")) == 4)
        assert len(stub.sqs.queues) == 5
        await shop.transport.close(30 * SECOND)
    assert set(stub.sqs.queues) == {"q", "replies-recent", "replies-other", "replies-untagged"}
    assert not stub.sns.topics[f"{TOPIC}x"].subscriptions


async def test_the_account_is_asked_for_only_if_nothing_tells_it(stub, client):
    await client.declare(bound("#"))
    for query, asked in ((f"&account={ACCOUNT}", 0), ("", 1)):
        async with client_of(stub.url + query) as other:
            assert await other.outcomes(event("a")) == ["routed"]
        assert len(stub.calls_of("GetCallerIdentity")) == asked


async def test_a_queue_with_lanes_is_created_when_its_lanes_exist(stub, client):
    found = []

    async def slowly(parameters, carry_out):
        await asyncio.sleep(0.3)
        found.append({parameters["QueueName"], *stub.sqs.queues})
        return await carry_out(parameters)

    stub.once("CreateQueue", slowly)
    await client.declare(Topology().queue("parcels", priorities="lanes").in_lanes())
    assert ["parcels" in each for each in found] == [False]
    assert "parcels" in stub.sqs.queues


async def test_the_first_partition_is_created_when_the_others_exist(stub, client):
    await client.declare(Topology().queue("ledger.0").queue("ledger.1").queue("ledger.2"))
    created = [call["QueueName"].rpartition("-")[0] for call in stub.calls_of("CreateQueue")]  # without the hash
    assert (sorted(created[:2]), created[2:]) == (["ledger-1", "ledger-2"], ["ledger-0"])


KEYS = ("order", "order.placed", "order.paid", "bill.paid", "end")


def unbinding(key, *kept, force=False):
    return Unbinding(binding=Binding("x", "q", key), kept=[Binding("x", "q", each) for each in kept], force=force)


@pytest.mark.parametrize(
    ("keys", "request_", "arriving"),
    [
        (["order.placed", "order.paid"], unbinding("order.placed"), ["order.paid"]),
        (["order.*", "*.paid"], unbinding("order.*"), ["order.paid", "bill.paid"]),
        (["order.#", "order"], unbinding("order"), ["order", "order.placed", "order.paid"]),
        (["order.#", "order"], unbinding("order.#"), ["order"]),
        (["order.#", "order.paid"], unbinding("order.#", "order.paid", "end"), ["order.paid"]),
        (["#", "order.paid"], unbinding("#", "order.paid", "end"), ["order.paid"]),
    ],
)
async def test_a_removed_binding_leaves_the_filter_of_the_others(client, keys, request_, arriving):
    await client.declare(bound(*keys, "end"))
    assert await client.transport.unbind(request_) is True
    for key in KEYS:
        await client.publish(event(key))
    assert sorted(each.routing_key for each in await client.take(len(arriving) + 1)) == sorted([*arriving, "end"])
    assert (await client.transport.depth("q")).ready == 0


async def test_a_filter_for_everything_is_removed_only_by_force_if_no_other_binding_is_known(stub, client):
    await client.declare(bound("#", "order.paid"))
    stub.calls.clear()
    with pytest.raises(TopologyError, match="does not know its other bindings"):
        await client.transport.unbind(unbinding("#"))
    assert not changes(stub)
    assert await client.transport.unbind(unbinding("#", force=True)) is True
    assert changes(stub) == ["Unsubscribe"]
    assert await client.transport.unbind(unbinding("#")) is False
