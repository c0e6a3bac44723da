"""What is stored at AWS: names, filter policies and envelopes. Other processes and versions must read the same."""

import json
from itertools import product

import pytest

from acemq import CapabilityError
from acemq.core.topology import Binding, matches
from acemq.testing.conformance.workbench import outgoing
from acemq.transports.aws.directory import name_at_aws
from acemq.transports.aws.envelope import read_message, write_message
from acemq.transports.aws.filters import filter_for, from_policy, to_policy
from acemq.transports.aws.routes import may_match
from acemq.transports.base.subscription import DeliveryLease
from tests.transports.aws.stub import sns

NAMES = {
    "a.b": "eu-a-b-2e7336dc",
    "a-b": "eu-a-b",
    "a_b": "eu-a_b",
    "A.B": "eu-A-B-4b861d8b",
    "a b": "eu-a-b-c8687a08",
    "ä.b": "eu---b-b491b81d",
    "n" * 255: f"eu-{'n' * 68}-3bb555e4",
}


def test_names_never_change():
    assert name_at_aws("queue", "orders.validate") == "orders-validate-44a76dbb"
    assert {name: name_at_aws("queue", name, prefix="eu-") for name in NAMES} == NAMES


@pytest.mark.parametrize(("kind", "longest"), [("queue", 80), ("exchange", 256)])
def test_names_that_look_alike_stay_different_and_fit(kind, longest):
    names = [*NAMES, *("n" * length for length in range(70, 256))]
    found = {name_at_aws(kind, name, prefix="eu-", is_fifo=is_fifo) for name in names for is_fifo in (False, True)}
    assert len(found) == 2 * len(set(names))
    assert max(map(len, found)) == longest


def filter_of(*patterns, kind="topic"):
    return frozenset().union(*(filter_for(Binding("x", "q", pattern), kind) for pattern in patterns))


@pytest.mark.parametrize(
    ("patterns", "policy"),
    [
        (["#", "a"], {}),
        ([""], {"acemq.words": [{"numeric": ["=", 0]}]}),
        (["a.b.#", "c"], {"acemq.key": ["a.b", "c", {"prefix": "a.b."}]}),
        (["*.z"], {"acemq.key": [{"suffix": ".z"}], "acemq.words": [{"numeric": ["=", 2]}]}),
        (
            ["a.#.z", "b"],
            {
                "$or": [
                    {"acemq.key": ["b"]},
                    {
                        "acemq.key": [{"prefix": "a."}],
                        "acemq.tail": [{"suffix": ".z"}],
                        "acemq.words": [{"numeric": [">=", 2]}],
                    },
                ]
            },
        ),
    ],
)
def test_the_policy_of_patterns(patterns, policy):
    assert json.loads(to_policy(filter_of(*patterns))) == policy


def joined(words, most):
    return sorted({".".join(each) for count in range(most + 1) for each in product(words, repeat=count)})


@pytest.mark.full
def test_each_filter_matches_exactly_the_keys_of_its_pattern():
    keys = {key: write_message(outgoing(key, exchange="x"))[1] for key in joined(("a", "ab", ""), 4)}
    for pattern in joined(("a", "", "*", "#"), 4):
        try:
            clauses = filter_of(pattern)
        except CapabilityError:
            shape = "".join("w" if word in ("*", "#") else "l" for word in pattern.split("."))
            assert "l" in shape.strip("l"), pattern
            continue
        text = to_policy(clauses)
        assert from_policy(text) == clauses
        policy, expected = json.loads(text), [key for key in keys if matches(pattern, key)]
        assert [key for key in keys if sns.matches(policy, keys[key])] == expected, pattern
        assert [key for key in keys if may_match(policy, keys[key])] == expected, pattern


def test_a_direct_exchange_has_no_wildcards():
    assert json.loads(to_policy(filter_of("a.*", kind="direct"))) == {"acemq.key": ["a.*"]}


@pytest.mark.parametrize(
    ("policy", "expected"),
    [
        ({"event": ["placed", "paid"]}, True),
        ({"event": ["paid"]}, False),
        ({"event": ["placed"], "tenant": ["acme"]}, False),
        ({"$or": [{"tenant": ["acme"]}, {"total": [{"numeric": [">", 5]}]}]}, True),
        ({"total": [{"numeric": ["<", 5]}]}, False),
        ({"tenant": [{"exists": False}]}, True),
        ({"event": [{"exists": False}]}, False),
        ({"tenant": [{"anything-but": "acme"}]}, False),
        ({"event": [{"anything-but": "paid"}]}, True),
        ({"event": [{"anything-but": ["paid", "placed"]}]}, False),
        ({"event": [{"equals-ignore-case": "PLACED"}]}, True),
        ({"event": [{"equals-ignore-case": "PAID"}]}, False),
        ({"event": [{"of the future": 1}]}, True),
    ],
)
def test_a_policy_of_another_program_is_evaluated(policy, expected):
    _, attributes, _ = write_message(outgoing("k", exchange="x", headers={"event": "placed", "total": 7}))
    assert may_match(policy, attributes) is expected


def test_simple_headers_are_attributes_too_and_are_read_from_the_envelope():
    simple = {"text": "ä b", "n": 7, "f": 0.5, "large": 10**10, "yes": True, "tags": ["a", "b"]}
    others = {
        "empty": "",
        "emoji": "😀",
        "line": "a\nb",
        "raw": b"1",
        "none": None,
        "table": {"a": 1},
        "mixed": [1, "a"],
    }
    names = dict.fromkeys(("a b", "AWS.x", "a..b", "ä", "x-acemq-id", "acemq.key", "acemq-reply-to"), "v")
    headers = {**others, **names, **simple}
    body, attributes, _ = write_message(outgoing("q", headers=headers))
    assert {name: tuple(each.values()) for name, each in attributes.items() if name != "acemq.envelope"} == {
        **{"text": ("String", "ä b"), "n": ("Number", "7"), "f": ("Number", "0.5")},
        **{"large": ("String", "10000000000"), "yes": ("String", "true"), "tags": ("String.Array", '["a", "b"]')},
    }
    assert received(body, attributes).headers == headers


def test_a_header_that_has_no_room_as_an_attribute_is_left_out_unless_a_filter_needs_it():
    sent = outgoing("q", headers={"tenant": "acme"})
    limit = write_message(sent)[2] - 1
    assert "tenant" not in write_message(sent, limit)[1]
    assert write_message(sent, limit, {"tenant"})[2] > limit


@pytest.mark.parametrize("text", ['{"colour": ["red"]}', '{"acemq.key": [{"anything-but": "a"}]}', "[]", '{"$or": 1}'])
def test_a_policy_of_another_form_is_not_read(text):
    assert from_policy(text) is None


def received(body, attributes=None):
    message = {"MessageId": "of-sqs", "Body": body, "MessageAttributes": attributes or {}}
    return read_message(message, "q", DeliveryLease(holder=None, until=0), None)


@pytest.mark.parametrize(
    ("body", "text", "encoding"), [("ä".encode(), "ä", "t"), (b"\0", "AA==", "b"), (b"", "-", "z")]
)
def test_the_envelope_never_changes(body, text, encoding):
    sent = outgoing("q", body, message_id="m", content_type="a/b", reply_to="r", ordering_key="ö", headers={"n": b"1"})
    envelope = (
        f'{{"v":1,"headers":{{"n":{{"$b":"MQ=="}}}},"body":"{encoding}","id":"m","type":"a/b","reply_to":"r",'
        '"key":"q","ordering_key":"\\u00f6"}'
    )
    attributes = {"acemq.envelope": {"DataType": "String", "StringValue": envelope}}
    assert write_message(sent)[:2] == (text, attributes)
    got = received(text, attributes)
    assert (got.body, got.headers, got.message_id, got.ordering_key) == (body, {"n": b"1"}, "m", "ö")


@pytest.mark.parametrize(
    "envelope",
    ["{", '{"v":2,"headers":{},"body":"t"}', '{"v":1,"headers":[],"body":"t"}', '{"v":1,"headers":{},"body":"b"}'],
)
def test_a_broken_envelope_is_a_fault_and_keeps_the_body(envelope):
    got = received("no base64", {"acemq.envelope": {"DataType": "String", "StringValue": envelope}})
    assert (got.body, got.message_id, "acemq.envelope" in got.fault) == (b"no base64", "of-sqs", True)
    assert got.headers == {"acemq.envelope": envelope}


def test_numbers_of_other_senders_lose_no_digits():
    numbers = {"7": 7, "0.5": 0.5, "9" * 38: "9" * 38, "0.10000000000000000001": "0.10000000000000000001"}
    assert received("x", {text: {"DataType": "Number", "StringValue": text} for text in numbers}).headers == numbers


NOTIFICATION = {"Type": "Notification", "TopicArn": "arn", "Message": "inner", "MessageId": "of-sns"}


def test_only_a_whole_notification_of_another_sender_is_unwrapped():
    text = json.dumps(NOTIFICATION)
    assert (received(text).body, received(text).message_id) == (b"inner", "of-sns")
    assert received(*write_message(outgoing("q", text.encode()))[:2]).body == text.encode()
    for other in (json.dumps({**NOTIFICATION, "Type": "Order"}), json.dumps([NOTIFICATION]), text[:-1]):
        assert received(other).body == other.encode()
