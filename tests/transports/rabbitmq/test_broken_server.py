"""A server that says what is not AMQP: one clear error, at any moment, and no waiting for more."""

import asyncio
from collections.abc import AsyncIterator
from datetime import timedelta

import pamqp.frame
import pytest
from pamqp import commands

from acemq.core.retry import Backoff
from acemq.core.topology import Topology
from acemq.core.transport import ApplyMode, NotConnected, Phase, SubscriptionPhase, Transport
from acemq.errors import TopologyError
from acemq.transports.rabbitmq import publisher, transport
from tests.support.waiting import LIMIT, LIMIT_SECONDS, NEVER
from tests.transports.rabbitmq.fake_broker import FakeBroker
from tests.transports.rabbitmq.helpers import Recorder, until

QUICK = Backoff(first=timedelta(milliseconds=10), ceiling=timedelta(milliseconds=50))

HUGE = b"\x01\0\0\x7f\xff\xff\xff"
NOT_ENDED = b"\x01\0\0\0\0\0\x04\0\x0a\0\x0a!"
UNREADABLE = b"\x01\0\0\0\0\0\x04\0\x63\0\x63\xce"
"""A frame well cut, of a method that there is not."""
GARBAGE = {
    "another protocol": (b"HTTP/1.1 400 Bad Request\r\n\r\n", "type 72|began with b'HTTP/1.1'"),
    "a frame of 2 GiB": (HUGE + b"x", "2147483647 bytes in a frame|began with"),
    "a frame without its end": (NOT_ENDED, "without its end|began with"),
    "an unknown method": (UNREADABLE, "Unknown method"),
}


@pytest.fixture
async def fake_broker() -> AsyncIterator[FakeBroker]:
    async with FakeBroker() as fake_broker:
        yield fake_broker


@pytest.mark.full
@pytest.mark.parametrize("asked", ["the header", "Connection.StartOk", "Connection.Open"])
@pytest.mark.parametrize("what", GARBAGE)
async def test_opening_ends_in_clear_words(fake_broker: FakeBroker, asked: str, what: str) -> None:
    fake_broker.replies[asked], said = GARBAGE[what]
    one = transport(fake_broker.url, reconnect=QUICK)
    with pytest.raises(NotConnected, match=said) as refused:
        await asyncio.wait_for(one.open(within=timedelta(seconds=0.5)), LIMIT_SECONDS)
    is_other_protocol = "does not speak AMQP" in str(refused.value)
    assert is_other_protocol or fake_broker.accepted > 2, "none of the dials waited for more"


async def test_a_server_without_confirms_is_refused_at_once(fake_broker: FakeBroker) -> None:
    fake_broker.properties = {"product": "something else"}
    with pytest.raises(NotConnected, match="no publisher confirms"):
        await asyncio.wait_for(transport(fake_broker.url).open(within=NEVER), LIMIT_SECONDS)


async def opened(fake_broker: FakeBroker) -> Transport:
    one = transport(fake_broker.url, reconnect=QUICK)
    await one.open(within=LIMIT)
    return one


@pytest.mark.parametrize(
    ("said", "error"),
    [
        (b"HTTP/1.1 400 Bad Request\r\n\r\n", "the broker sent a frame of the unknown type 72"),
        (HUGE + b"x", "2147483647 bytes in a frame of type 1, which has 4 to 131064"),
        (NOT_ENDED, "without its end"),
        (UNREADABLE, "aiormq cannot read"),
    ],
)
async def test_a_live_link_is_given_up_in_clear_words_and_made_again(
    fake_broker: FakeBroker, said: bytes, error: str, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level("INFO", "acemq.rabbitmq")
    one, sink = await opened(fake_broker), Recorder()
    await one.subscribe("q", sink, prefetch=5)
    fake_broker.send(said)
    await until(lambda: one.state.last_error is not None, "it is noticed")
    assert error in (one.state.last_error or "")
    await until(lambda: one.state.phase is Phase.CONNECTED, "it is made again")
    await until(lambda: sink.phases[-1:] == [SubscriptionPhase.ACTIVE], "and subscribed again")
    assert len([record for record in caplog.records if error in record.getMessage()]) == 2, "once a link"
    await one.close(timedelta(seconds=1))


@pytest.mark.full
async def test_a_server_that_opens_no_channel_is_named_with_its_silence(
    fake_broker: FakeBroker, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(publisher, "ANSWER_TIMEOUT_SECONDS", 0.1)
    fake_broker.replies["Channel.Open"] = b""
    with pytest.raises(NotConnected, match="no channel to publish on: no answer"):
        await transport(fake_broker.url, reconnect=QUICK).open(within=timedelta(seconds=1))


async def test_the_agreed_size_of_a_frame_is_the_limit() -> None:
    async with FakeBroker(frame_max=8_192) as fake_broker:
        one = await opened(fake_broker)
        fake_broker.send(b"\x01\0\1" + (8_192 - 7).to_bytes(4, "big") + b"x")
        await until(lambda: one.state.last_error is not None, "it is noticed")
        assert "8185 bytes in a frame of type 1, which has 4 to 8184" in (one.state.last_error or "")
        await one.close(timedelta(seconds=1))


async def test_where_no_size_was_agreed_a_frame_may_be_as_large_as_a_body() -> None:
    async with FakeBroker(frame_max=0) as fake_broker:
        one = await opened(fake_broker)
        fake_broker.send(b"\x08\0\0" + (1 << 20).to_bytes(4, "big") + bytes(1 << 20) + b"\xce")
        fake_broker.send(HUGE + b"x")
        await until(lambda: "which has 4 to 536870904" in (one.state.last_error or ""), "it is noticed")
        await one.close(timedelta(seconds=1))


NO_TRANSIENT_QUEUES = pamqp.frame.marshal(
    commands.Connection.Close(541, "INTERNAL_ERROR - Feature `transient_nonexcl_queues` is deprecated.", 50, 10), 0
)
"""What RabbitMQ 4.3 answers to the declaration of such a queue."""


async def test_a_question_that_ends_the_connection_says_for_what(fake_broker: FakeBroker) -> None:
    one = await opened(fake_broker)
    fake_broker.replies["Queue.Declare"] = NO_TRANSIENT_QUEUES
    with pytest.raises(NotConnected, match="541 INTERNAL_ERROR") as ended:
        await one.apply(Topology().queue("q"), ApplyMode.CREATE)
    assert ended.value.code == 541
    await one.close(LIMIT)


async def test_a_transient_queue_that_the_broker_does_not_make_is_refused_with_what_to_declare_instead(
    fake_broker: FakeBroker,
) -> None:
    one = await opened(fake_broker)
    fake_broker.replies["Queue.Declare"] = NO_TRANSIENT_QUEUES
    with pytest.raises(TopologyError, match=r"(?s)transient_nonexcl_queues.*durable=True, or with exclusive=True"):
        await one.apply(Topology().queue("q", durable=False), ApplyMode.CREATE)
    await one.close(LIMIT)


@pytest.mark.full
async def test_a_transient_queue_is_not_made_again_where_that_would_end_every_connection(
    fake_broker: FakeBroker,
) -> None:
    """The broker was upgraded under a running program."""
    one, sink = await opened(fake_broker), Recorder()
    await one.apply(Topology().queue("q", durable=False), ApplyMode.CREATE)
    await one.subscribe("q", sink, prefetch=5)
    fake_broker.answers["Basic.Consume"] = fake_broker.answers["Queue.Declare, passive"]
    fake_broker.replies["Queue.Declare"] = NO_TRANSIENT_QUEUES
    fake_broker.send(UNREADABLE)
    await until(lambda: fake_broker.asked["Basic.Consume"] >= 4, "it looks for its queue again and again")
    assert fake_broker.asked["Queue.Declare"] == 2
    assert fake_broker.accepted == 5, "two connections, both cut, and one of them ended for the declaration"
    await one.close(LIMIT)
