"""What this transport relies on of the installed aiormq: public names, and how they behave. A new version must pass.

So must tests/transports/rabbitmq: a virtual host is named, a paused consumer registered again, and a frame sent that
aiormq cannot read.
"""

import ast
import asyncio
import inspect
from contextlib import suppress
from pathlib import Path
from typing import Any

import aiormq
import aiormq.abc
import pamqp.frame
import pytest
from pamqp import commands
from pamqp.heartbeat import Heartbeat

import acemq.transports.rabbitmq
from acemq.core.topology import Declaration
from acemq.core.transport import NotConnected, TransportError
from acemq.transports.rabbitmq import methods
from acemq.transports.rabbitmq.connection import call_aiormq
from tests.support.waiting import LIMIT, until
from tests.transports.rabbitmq.fake_broker import FakeBroker

FOLDER = Path(inspect.getfile(acemq.transports.rabbitmq)).parent


def parameters(function: Any) -> set[str]:
    return set(inspect.signature(function).parameters)


def test_a_connection_takes_a_transport_factory_and_client_properties() -> None:
    assert {"url", "transport_factory"} <= parameters(aiormq.Connection.__init__)
    assert list(inspect.signature(aiormq.Connection.connect).parameters) == ["self", "client_properties"]
    assert parameters(aiormq.TransportFactory.create) >= {"url"}


def test_the_calls_that_are_made_take_what_they_are_given() -> None:
    wanted: dict[Any, set[str]] = {
        aiormq.Connection.channel: {"channel_number", "publisher_confirms"},
        aiormq.Channel.basic_qos: {"prefetch_count"},
        aiormq.Channel.rpc: {"frame"},
        commands.Basic.Consume.__init__: {"queue", "consumer_tag", "arguments"},
        commands.Exchange.Declare.__init__: {
            "exchange",
            "exchange_type",
            "passive",
            "durable",
            "auto_delete",
            "arguments",
        },
        commands.Queue.Declare.__init__: {"queue", "passive", "durable", "exclusive", "auto_delete", "arguments"},
        commands.Queue.Bind.__init__: {"queue", "exchange", "routing_key"},
        commands.Queue.Delete.__init__: {"queue", "if_empty"},
        commands.Exchange.Delete.__init__: {"exchange"},
        commands.Queue.Purge.__init__: {"queue"},
    }
    for function, names in wanted.items():
        assert names <= parameters(function), function


@pytest.mark.parametrize("name", ["приказы", "a*b", "50% off", "<>"])
def test_a_question_about_any_name_can_be_written(name: str) -> None:
    class Channel:
        async def rpc(self, frame: Any) -> bytes:
            written: bytes = frame.marshal()
            return written

    channel: Any = Channel()
    queue = Declaration("queue", name, type="classic")
    for asked in (
        methods.check(channel, "queue", name),
        methods.check(channel, "exchange", name),
        methods.declare(channel, queue),
        methods.declare(channel, Declaration("exchange", name, type="topic")),
        methods.declare(channel, Declaration("binding", name, exchange=name, routing_key="#")),
        methods.delete(channel, "queue", name),
        methods.delete(channel, "exchange", name),
        methods.purge(channel, name),
        methods.consume(channel, name, "tag", {}),
    ):
        assert name.encode() in asyncio.run(asked)


@pytest.mark.parametrize("number", [-129, -128, -1, 0, 127])
def test_any_small_number_can_be_an_argument(number: int) -> None:
    class Channel:
        async def rpc(self, frame: Any) -> object:
            return pamqp.frame.unmarshal(pamqp.frame.marshal(frame, 1))[2].arguments

    channel: Any = Channel()
    arguments = {"x-number": number}
    for asked in (
        methods.declare(channel, Declaration("queue", "q", arguments=arguments)),
        methods.declare(channel, Declaration("exchange", "x", type="topic", arguments=arguments)),
        methods.consume(channel, "q", "tag", arguments),
    ):
        assert asyncio.run(asked) == arguments


def test_errors_have_the_classes_that_codes_are_read_from() -> None:
    from aiormq.channel import EXCEPTION_MAPPING

    assert dict(EXCEPTION_MAPPING) == {
        403: aiormq.ChannelAccessRefused,
        404: aiormq.ChannelNotFoundEntity,
        405: aiormq.ChannelLockedResource,
        406: aiormq.ChannelPreconditionFailed,
    }


@pytest.mark.parametrize(
    ("error", "code", "text"),
    [
        (aiormq.ChannelNotFoundEntity("NOT_FOUND - no queue"), 404, "NOT_FOUND - no queue"),
        (aiormq.ChannelClosed(541, "INTERNAL_ERROR"), 541, "INTERNAL_ERROR"),
    ],
)
async def test_a_refusal_keeps_the_brokers_code_and_words(error: Exception, code: int, text: str) -> None:
    async def fail() -> None:
        raise error

    with pytest.raises(TransportError) as refused:
        await call_aiormq(fail())
    assert (refused.value.code, str(refused.value)) == (code, text)


async def test_a_cancelled_error_that_is_not_ours_is_a_lost_link() -> None:
    async def fail() -> None:
        raise asyncio.CancelledError

    with pytest.raises(NotConnected):
        await call_aiormq(fail())


async def test_a_call_that_the_orderly_close_of_its_connection_ends_is_a_lost_link() -> None:
    calls = aiormq.base.FutureStore(asyncio.get_running_loop())
    call = calls.create_future()
    await calls.reject_all(None)  # as when its reader ends with the broker's answer to a close
    with pytest.raises(NotConnected):
        await call_aiormq(call)


async def test_our_own_cancellation_goes_through() -> None:
    task = asyncio.create_task(call_aiormq(asyncio.sleep(60)))
    await asyncio.sleep(0)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task


async def test_a_time_limit_holds_although_the_channel_fails_at_that_moment() -> None:
    call = aiormq.abc.TaskWrapper(asyncio.create_task(asyncio.sleep(60)))
    asyncio.get_running_loop().call_soon(call.throw, aiormq.ChannelNotFoundEntity("no queue"))
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(0):
            await call_aiormq(call)


@pytest.mark.virtual_time
async def test_a_task_that_was_cancelled_earlier_gets_the_error_of_a_call_in_its_cleanup() -> None:
    async def fail() -> None:
        raise aiormq.ChannelNotFoundEntity("no queue")

    async with asyncio.timeout(0):
        with suppress(asyncio.CancelledError):
            await asyncio.sleep(60)
        with pytest.raises(TransportError, match="no queue"):
            await call_aiormq(fail())


async def test_each_channel_that_the_broker_closes_gets_its_answer() -> None:
    """Otherwise the broker keeps the channel, and closes the connection when its number is used again."""
    async with FakeBroker() as broker:
        transport = acemq.transports.rabbitmq.transport(broker.url)
        await transport.open(within=LIMIT)
        assert not any(await asyncio.gather(*(transport.exists(f"missing-{number}") for number in range(64))))
        await until(lambda: broker.asked["Channel.CloseOk"] == 64)
        await transport.close()


def test_the_heartbeat_that_it_is_fed_is_one_to_its_parser() -> None:
    from acemq.transports.rabbitmq.frames import HEARTBEAT_FRAME

    size, channel, frame = pamqp.frame.unmarshal(HEARTBEAT_FRAME)
    assert (size, channel, type(frame)) == (8, 0, Heartbeat)


def test_there_is_no_second_way_to_publish() -> None:
    for file in FOLDER.parents[1].rglob("*.py"):
        text = file.read_text()
        assert "basic_publish" not in text, file
        assert "Basic.Publish" not in text, file
        assert ("append_to(" in text) == (file in (FOLDER / "frames.py", FOLDER / "publisher.py")), file


def test_no_private_name_of_aiormq_or_pamqp_is_used() -> None:
    ours = {"_Consumer", "_Running"}
    for file in FOLDER.glob("*.py"):
        tree = ast.parse(file.read_text())
        for node in ast.walk(tree):
            if isinstance(node, ast.ImportFrom) and (node.module or "").split(".")[0] in ("aiormq", "pamqp"):
                assert not any(alias.name.startswith("_") for alias in node.names), file
            if isinstance(node, ast.Attribute) and node.attr.startswith("_") and not node.attr.startswith("__"):
                root = node.value
                assert (isinstance(root, ast.Name) and root.id == "self") or node.attr in ours, (
                    f"{file}: {ast.unparse(node)}"
                )
