"""A consumer that stops gives back at once what it has not handled, and not when its last handler has ended."""

import asyncio
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path

import pytest

import acemq
from acemq import Message, RetryPolicy, Topology
from acemq.transports.memory import MemoryBroker, Profile
from tests.support.tiers import full_after
from tests.support.waiting import until


@pytest.fixture
def url(request: pytest.FixtureRequest, name: str, tmp_path: Path) -> Iterator[str]:
    broker = MemoryBroker.named(name, profile=Profile.RABBITMQ)
    urls = {"memory": f"memory://{name}", "sqlite": f"sqlite:///{tmp_path}/mq.db"}
    yield urls.get(request.param) or request.getfixturevalue("rabbit_url")
    assert not broker.stalled


async def handled_by_another(url: str, queue: str, *, all_fail: bool) -> list[tuple[int, int]]:
    """Payload and attempt of what another consumer is given while the first handler of a stopping one still runs."""
    may_end, got = asyncio.Event(), list[tuple[int, int]]()

    async def slow(message: Message[int]) -> None:
        if message.payload:
            raise ConnectionError("try again")
        await may_end.wait()

    async def quick(message: Message[int]) -> None:
        got.append((message.payload, message.attempt))

    async with acemq.connect(url) as mq, acemq.connect(url) as other:
        await mq.declare(Topology().queue(queue))
        await mq.send_many(queue, range(10))
        retry = RetryPolicy.fixed(2, timedelta(seconds=29))
        stops = await mq.consume(queue, int, slow, concurrency=1 + all_fail, prefetch=10, retry=retry)
        await until(lambda: (stops.in_flight, stops.held, stops.waiting) == (1, 9, 0 if all_fail else 9))
        stopping = asyncio.create_task(stops.close(timedelta(hours=1)))
        async with other.consume(queue, int, quick):
            await until(lambda: len(got) >= 9)
            assert not stopping.done()
            may_end.set()
            drained = await stopping
        assert (drained.handled, drained.given_back) == (1, 9)
        await mq.delete(queue)
    return sorted(got)


@pytest.mark.parametrize("url", full_after(1, ["memory", "sqlite", "rabbitmq"]), indirect=True)
async def test_what_was_not_started_goes_to_others_while_a_handler_still_runs(url: str, name: str) -> None:
    assert await handled_by_another(url, name, all_fail=False) == [(number, 1) for number in range(1, 10)]


@pytest.mark.parametrize("url", full_after(1, ["memory", "rabbitmq"]), indirect=True)
async def test_what_waits_for_a_retry_goes_to_others_while_a_handler_still_runs(url: str, name: str) -> None:
    assert await handled_by_another(url, name, all_fail=True) == [(number, 1) for number in range(1, 10)]


@pytest.mark.ci
@pytest.mark.parametrize("url", ["memory", "rabbitmq"], indirect=True)
@pytest.mark.parametrize("exclusive", [False, True])
async def test_no_number_of_stops_makes_a_message_a_dead_letter(url: str, name: str, exclusive: bool) -> None:
    attempts: list[int] = []

    async def fail(message: Message[int]) -> None:
        if message.payload == 0:
            attempts.append(message.attempt)
            raise ConnectionError("try again")

    async with acemq.connect(url) as mq:
        await mq.declare(Topology().queue(name))
        await mq.send(name, 0)
        for stops in range(6):
            retry = RetryPolicy.fixed(2, timedelta(seconds=29))
            async with mq.consume(name, int, fail, max_deliveries=3, retry=retry, exclusive=exclusive) as consumer:
                await until(lambda: len(attempts) > stops and not consumer.in_flight)  # noqa: B023
        assert attempts == [1] * 6
        assert (await mq.depth(f"{name}.dlq")).ready == 0
        for queue in (name, f"{name}.dlq", f"{name}.parked"):
            await mq.delete(queue)


@pytest.mark.parametrize("url", ["memory"], indirect=True)
@pytest.mark.parametrize(("max_deliveries", "stops"), [(15, 11), (None, 17)])
async def test_an_exclusive_consumer_keeps_the_order_far_from_the_limit(url, name, max_deliveries, stops):
    async def fail(message):
        raise ConnectionError("try again")

    options = {"exclusive": True, "concurrency": 1, "prefetch": 1, "retry": RetryPolicy.fixed(2, timedelta(seconds=29))}
    async with acemq.connect(url) as mq:
        await mq.declare(Topology().queue(name))
        await mq.send_many(name, range(30))
        for _ in range(stops):
            async with mq.consume(name, int, fail, max_deliveries=max_deliveries, **options) as consumer:
                await until(lambda: consumer.held == 1 and not consumer.waiting)
        assert [each.payload for each in await mq.pull_many(name, int, most=30)] == list(range(30))
