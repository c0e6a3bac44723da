"""What distance costs, and what a caller is spared: counted in round trips and in bytes, not in seconds."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import timedelta

import pytest

import acemq
from acemq import AceMQ, CapabilityError, Message, Topology
from tests.support.proxy import Proxy
from tests.support.waiting import until, until_async


@pytest.fixture
async def mq(rabbit_url: str) -> AsyncIterator[AceMQ]:
    async with acemq.connect(rabbit_url) as mq:
        yield mq


@pytest.fixture
async def queue(mq: AceMQ, name: str) -> AsyncIterator[str]:
    await mq.declare(Topology().queue(name, type="classic"))
    yield name
    for each in (name, f"{name}.dlq", f"{name}.parked"):
        await mq.delete(each)


@pytest.mark.parametrize("call", ["send_many", "send"])
async def test_messages_go_out_without_waiting_for_earlier_confirms(
    mq: AceMQ, queue: str, proxy: Proxy, proxied: str, call: str
) -> None:
    async def a_hundred_have_arrived() -> bool:
        return (await mq.depth(queue)).ready > 100

    async with acemq.connect(proxied) as far:
        await far.send(queue, -1)
        proxy.swallow("to_client")
        calls = [far.send(queue, n) for n in range(1_000)] if call == "send" else [far.send_many(queue, range(1_000))]
        sending = asyncio.gather(*calls)
        await until_async(a_hundred_have_arrived)
        proxy.release()
        await sending


async def test_a_consumer_gets_its_whole_buffer_without_a_round_trip(
    mq: AceMQ, queue: str, proxy: Proxy, proxied: str
) -> None:
    handled: list[int] = []
    async with (
        acemq.connect(proxied) as far,
        far.consume(queue, int, lambda message: handled.append(message.payload), prefetch=100),
    ):
        proxy.swallow("to_server")
        await mq.send_many(queue, range(200))
        await until(lambda: len(handled) == 100)
        proxy.release()
        await until(lambda: len(handled) == 200)


@pytest.mark.full
async def test_acknowledgements_of_what_ends_in_order_go_by_the_handful(
    mq: AceMQ, queue: str, proxy: Proxy, proxied: str
) -> None:
    one_by_one = 21
    """Bytes of a frame that acknowledges one message."""
    count = 10_000

    async def handle(message: Message[int]) -> None: ...

    await mq.send_many(queue, range(count))
    async with acemq.connect(proxied) as far:
        async with far.consume(queue, int, handle, prefetch=200) as consumer:
            before = proxy.taken["to_server"]
            await until(lambda: consumer.counters.acked == count, within=40)
        assert (proxy.taken["to_server"] - before) / one_by_one < 0.4 * count
    assert (await mq.depth(queue)).ready == 0


type Ask = Callable[[AceMQ, str], Awaitable[object]]
LACKING: dict[str, tuple[str, Ask]] = {
    "a priority on a queue without levels": ("priority=5", lambda mq, queue: mq.send(queue, 1, priority=5)),
    "levels of a quorum queue": ("priorities=5", lambda mq, queue: mq.declare(Topology().queue("q", priorities=5))),
    "a lease": ("lease=", lambda mq, queue: mq.declare(Topology().queue("q", lease=timedelta(seconds=9)))),
    "a longer hold": (
        "handler_timeout=",
        lambda mq, queue: asyncio.sleep(0, mq.consume(queue, int, lambda m: None, handler_timeout=timedelta(hours=1))),
    ),
}


@pytest.mark.parametrize("lacking", LACKING)
async def test_what_rabbitmq_lacks_is_refused_by_name_before_the_first_byte(
    queue: str, proxy: Proxy, proxied: str, lacking: str
) -> None:
    option, ask = LACKING[lacking]
    async with acemq.connect(proxied) as far:
        await far.declare(Topology().queue(queue, type="classic"))
        before = dict(proxy.taken)
        with pytest.raises(CapabilityError, match=option) as refused:
            await ask(far, queue)
        assert refused.value.transport.endswith("rabbitmq")
        await asyncio.sleep(0.05)  # this is how long nothing happens
        assert proxy.taken == before
