"""Mistakes are errors at the call, and their texts say what to do."""

import asyncio
import ssl
import subprocess
import sys
from datetime import timedelta

import pytest
import trustme

import acemq
from acemq import Topology
from acemq.core.transport import Phase
from tests.support.tiers import full_after
from tests.support.waiting import until
from tests.transports.aws.client import QUICK, SECOND
from tests.transports.aws.stub import REGION


@pytest.fixture
async def mq(stub):
    async with acemq.connect(stub.url, reconnect=QUICK) as opened:
        await opened.declare(Topology().queue("q"))
        yield opened


@pytest.mark.parametrize(
    ("url", "words"),
    [
        ("sqs://", "names no region; write for example sqs://eu-west-1"),
        ("sqs://?wait=5", "names no region"),
        ("sqs://localhost:4566", "the address of a server is endpoint="),
        ("sqs://sqs.eu-west-1.amazonaws.com/123456789012/orders", "such as eu-west-1"),
        ("https://sqs.eu-west-1.amazonaws.com/123456789012/orders", "URL of one queue. Write sqs://region"),
        ("aws://eu-west-1", "Did you mean sqs://"),
        ("sqs://key:hush/hush@", "takes no credentials"),
        ("sqs://eu-west-1?endpoint=localhost:4566", "such as http://localhost:4566"),
        ("sqs://eu-west-1?endpoint=http://localhost:port", "endpoint= must be a URL"),
        *((f"sqs://eu-west-1?wait={wait}", "wait") for wait in ("0", "0.5", "21", "nan", "long")),
        ("sqs://eu-west-1?prefix=a.b", "letters, digits"),
        ("sqs://eu-west-1?account=12", "12 digits"),
        ("sqs://eu-west-1?fair_header=", "name of a header"),
        ("sqs://eu-west-1?region=x", "known are endpoint, prefix"),
    ],
)
def test_a_wrong_url_is_refused_before_any_call(url, words):
    with pytest.raises(acemq.ConfigurationError, match=words) as refusal:
        acemq.AceMQ(url)
    assert "hush" not in str(refusal.value)


@pytest.mark.full
def test_a_missing_extra_is_named():
    program = "import sys, acemq; sys.modules['aiobotocore'] = None; acemq.AceMQ('sqs://eu-west-1')"
    ended = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=100, check=False)
    assert ended.stderr.rstrip().endswith('pip install "acemq[aws]"')


@pytest.mark.parametrize("profile", [None, "mistyped"])
async def test_no_credentials(stub, monkeypatch, profile):
    monkeypatch.delenv("AWS_ACCESS_KEY_ID")
    monkeypatch.delenv("AWS_SECRET_ACCESS_KEY")
    if profile:
        monkeypatch.setenv("AWS_PROFILE", profile)
    with pytest.raises(acemq.SecurityError, match=f"no credentials for AWS: .*{profile or ''}.*Set AWS_ACCESS_KEY_ID"):
        await acemq.connect(stub.url)
    assert not stub.calls


async def test_expired_credentials_fail_at_once_and_their_token_is_not_shown(stub, monkeypatch):
    monkeypatch.setenv("AWS_SESSION_TOKEN", "hush")
    stub.keys["testing"] = "ExpiredToken"
    with pytest.raises(acemq.AuthenticationError, match=r"ExpiredToken.*Renew them") as refusal:
        await acemq.connect(stub.url)
    assert "hush" not in str(refusal.value)


async def test_credentials_whose_known_end_has_passed_fail_at_once(stub, monkeypatch):
    """`aws configure export-credentials` sets this variable. botocore then makes no call."""
    monkeypatch.setenv("AWS_CREDENTIAL_EXPIRATION", "2020-01-01T00:00:00Z")
    with pytest.raises(acemq.AuthenticationError, match=r"have expired.*Renew them"):
        await acemq.connect(stub.url)
    assert not stub.calls


@pytest.mark.full
async def test_credentials_that_expire_later_refuse_publishes_until_they_are_renewed(stub, mq, monkeypatch):
    monkeypatch.setattr("acemq.transports.base.reconnecting.PERMANENT_FAILURE_PAUSE_SECONDS", (0.1, 0.1))
    stub.keys |= {"testing": "ExpiredToken", "renewed": None}
    waiting = asyncio.ensure_future(mq.send("q", 1))
    await until(lambda: mq.state.terminal)
    with pytest.raises(acemq.PublishRefusedError, match="Renew them"):
        await mq.send("q", 2, timeout=SECOND / 5)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "renewed")
    await waiting
    assert (stub.sqs.queues["q"].bodies, mq.state.phase) == (["1"], Phase.CONNECTED)


async def test_a_server_that_is_not_there_is_named(closed_endpoint):
    with pytest.raises(acemq.ConnectionFailedError, match=closed_endpoint.removeprefix("http://")):
        await acemq.connect(f"sqs://{REGION}?endpoint={closed_endpoint}", connect_timeout=SECOND / 2)


async def test_a_certificate_that_is_not_trusted_fails_at_once():
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    trustme.CA().issue_cert("127.0.0.1").configure_cert(context)
    async with await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", 0, ssl=context) as server:
        with pytest.raises(acemq.SecurityError, match=r"not trusted.*AWS_CA_BUNDLE"):
            await acemq.connect(f"sqs://{REGION}?endpoint=https://127.0.0.1:{server.sockets[0].getsockname()[1]}")


@pytest.mark.full
async def test_a_queue_that_was_just_deleted(stub, mq):
    stub.run(stub.sqs.DeleteQueue, "q")
    with pytest.raises(acemq.UnroutableError, match="declare it first"):
        await mq.send("q", 1)
    with pytest.raises(acemq.TopologyError, match=r"'q' cannot be created.* for 60 s\. Wait"):
        await mq.declare(Topology().queue("q"))


@pytest.mark.parametrize(
    "given", full_after(1, ["q.fifo", "http://127.0.0.1/123456789012/q", "arn:aws:sqs:eu-west-1:123456789012:q"])
)
async def test_a_queue_that_is_named_as_for_boto3(mq, given):
    with pytest.raises(acemq.TopologyError, match="write 'q': acemq takes names without"):
        await mq.pull(given, int)
    with pytest.raises(acemq.UnroutableError, match="write 'q': acemq takes names without"):
        await mq.send(given, 1)


async def test_a_queue_that_terraform_must_add_has_its_name_at_aws(mq):
    with pytest.raises(acemq.TopologyError, match=r"'orders.dlq' is missing \(at AWS: orders-dlq-6e6ac9b1\)"):
        await mq.declare(Topology().queue("orders", dead_letter=True), mode=acemq.ApplyMode.VERIFY)


async def test_a_second_purge(stub, mq):
    await mq.send("q", 1)
    assert await mq.purge("q") is None
    assert not stub.sqs.queues["q"].messages
    with pytest.raises(acemq.AcemqError, match="only once in 60 s"):
        await mq.purge("q")


async def test_an_attribute_that_sqs_does_not_know(mq):
    with pytest.raises(acemq.TopologyError, match=r"'new' cannot be created.*Colour"):
        await mq.declare(Topology().queue("new", native={"aws": {"Colour": "red"}}))


async def test_characters_that_sqs_refuses_are_encoded_in_a_body_and_refused_in_a_routing_key(mq):
    await mq.declare(Topology().queue("q").exchange("x", "fanout").bind("q", "x"))
    with pytest.raises(acemq.PublishRefusedError, match=r"refuses the character '\\x07'.*leave it out"):
        await mq.publish("x", "bell\a", b"x")
    await mq.publish("x", "bell", b"\a\0", headers={"h": "\a\uffff"})
    pulled = await mq.pull("q", bytes, wait=30 * SECOND)
    assert (pulled.payload, pulled.headers["h"]) == (b"\a\0", "\a\uffff")


async def test_a_body_beyond_the_limit(stub, mq):
    with pytest.raises(acemq.MessageTooLargeError, match=r"1,040,384 are allowed.*claim check"):
        await mq.send("q", b"x" * 2**20)
    assert not stub.calls_of("SendMessageBatch")


@pytest.mark.parametrize(("queue", "days"), [("q", 8), ("of-terraform", 3)])
async def test_a_delay_that_would_outlast_the_retention(stub, mq, queue, days):
    stub.run(stub.sqs.CreateQueue, "of-terraform")
    with pytest.raises(acemq.AcemqError, match=r"retention.*job"):
        await mq.send(queue, 1, delay=timedelta(days=days))
    await mq.send(queue, 1, delay=timedelta(days=1))
