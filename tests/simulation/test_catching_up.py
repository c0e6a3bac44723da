"""How fast held keys catch up, and what they leave to the other keys."""

import asyncio
import time
from contextlib import asynccontextmanager

import pytest

from acemq import Ack, FatalError, RetryPolicy
from tests.simulation.catching_up import DrawnCatchUps, Provider, stage_with
from tests.simulation.held_keys import simulate
from tests.simulation.memory.connection import connect

CLOSED = Ack.retry(FatalError("closed")), 0
TIMEOUT = Ack.retry("no answer"), 30


@pytest.mark.full
@pytest.mark.parametrize("seed", range(5))
def test_held_keys_catch_up_at_the_full_rate_after_hours(seed):
    assert DrawnCatchUps().failure_of(seed) is None


@asynccontextmanager
async def restarted(world, backlog, answer_for, concurrency):
    """Yield a stage and a provider whose process has inherited this backlog of held keys."""
    provider = Provider()
    async with connect(world, "sender") as mq:
        stage = await stage_with(provider, world, mq, 1, concurrency=concurrency, retry=RetryPolicy.none())
        provider.answer_for = lambda _: CLOSED
        process = await stage.start(1)
        for key, count in backlog.items():
            for number in range(count):
                await stage.send((key, number))
        while len(world.database.held()) < sum(backlog.values()):
            await asyncio.sleep(1)
        await stage.stop(process)
        provider.answer_for = answer_for
        stage.process = await stage.start(1)
        yield stage, provider


async def booked_keys(stage):
    return "".join(sorted(key for key, *_ in await stage.bookings()))


@pytest.mark.parametrize(("concurrency", "at_once"), [(None, 1), (3, 3)])
def test_recovered_keys_take_as_many_handlers_as_the_service_has(concurrency, at_once):
    async def play(world):
        async with restarted(world, dict.fromkeys("abcd", 5), lambda _: (None, 10), concurrency) as (stage, provider):
            await asyncio.sleep(250)
            return [provider.most, len(await stage.bookings()), stage.process.ledger.held_keys]

    assert simulate(1, "memory", play) == [at_once, 20, []]


def test_keys_that_fail_slowly_take_one_handler_and_a_healthy_key_goes_on():
    async def play(world):
        def answer_for(entry):
            return (None, 0) if entry[0] == "z" else TIMEOUT

        async with restarted(world, dict.fromkeys("abcdefgh", 1), answer_for, 4) as (stage, provider):
            await asyncio.sleep(300)
            await stage.send(("z", 0))
            await asyncio.sleep(1)
            return [provider.most, await booked_keys(stage)]

    assert simulate(1, "memory", play) == [1, "z"]


@pytest.mark.parametrize("concurrency", [None, 1])
def test_a_recovered_key_gets_half_of_the_time_beside_keys_that_fail_slowly(concurrency, monkeypatch):
    monkeypatch.setattr("acemq.stores.sql.held.PAGE_MESSAGES", 2)

    async def play(world):
        def answer_for(entry):
            return (None, 5) if entry[0] == "a" else TIMEOUT

        async with restarted(world, {"a": 40, "b": 1, "c": 1, "d": 1}, answer_for, concurrency) as (stage, _):
            await asyncio.sleep(300)
            return [len(await stage.bookings())]

    (booked,) = simulate(1, "memory", play)
    assert 25 <= booked <= 35


def test_a_stop_waits_for_each_key_that_catches_up():
    async def play(world):
        async with restarted(world, dict.fromkeys("abc", 9), lambda _: (None, 5), 3) as (stage, provider):
            while len(provider.running) < 3:
                await asyncio.sleep(0.1)
            booked = await booked_keys(stage)
            await stage.stop(stage.process)
            return [provider.running, await booked_keys(stage) == booked]

    assert simulate(1, "memory", play) == [[], True]


def test_a_skip_waits_for_the_try_of_its_own_key_and_for_no_other():
    async def play(world):
        async def skip(key):
            began = time.time()
            return await stage.process.call(stage.process.ledger.skip(key=key)), round(time.time() - began, -1)

        async with restarted(world, {"a": 2, "b": 2}, lambda _: TIMEOUT, 3) as (stage, provider):
            while provider.running != [("b", 0)]:
                await asyncio.sleep(1)
            return [await skip("a"), await skip("b")]

    assert simulate(1, "memory", play) == [("a 0", 0), ("b 0", 30)]
