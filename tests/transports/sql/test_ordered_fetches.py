"""A partition that handles one message at a time fetches many at once."""

import asyncio

import pytest
from sqlalchemy import Engine, event

import acemq
from acemq.transports.sql.subscription import Subscription
from tests.support.waiting import until

FETCH = "SELECT 1 FROM acemq_exclusive WHERE queue_id = 1 AND holder"
"""Each fetch first checks that the process still owns the partition."""


@pytest.fixture
def statements():
    """All statements on SQLite files that are opened during the test."""
    seen = []

    def trace(connection, _):
        connection.set_trace_callback(seen.append)

    event.listen(Engine, "connect", trace)
    yield seen
    event.remove(Engine, "connect", trace)


async def test_a_backlog_needs_one_writing_fetch_for_half_of_the_prefetch(tmp_path, statements):
    handled, fetches_before = [], {}

    async def handle(number: int) -> None:
        handled.append(number)
        fetches_before[number] = sum(FETCH in each for each in statements)

    async with acemq.connect(f"sqlite:///{tmp_path}/broker.db") as mq:
        ledger = await mq.ordered("ledger", int).partitions(1).keyed_by(str).declare()
        await ledger.send_many(range(96))
        async with ledger.consume(handle, prefetch=32):
            await until(lambda: len(handled) == 96)
    assert handled == list(range(96))
    # One fetch of 32, and then at least 16 each time. Once the queue is empty, the clock decides how often it is asked.
    assert 2 <= fetches_before[63] <= 4


async def test_with_concurrency_each_free_place_is_filled_at_once(tmp_path):
    may_end = asyncio.Event()
    handled = []

    async def handle(number: int) -> None:
        if number < 7:
            await may_end.wait()
        handled.append(number)

    async with acemq.connect(f"sqlite:///{tmp_path}/broker.db") as mq:
        ledger = await mq.ordered("ledger", int).partitions(1).keyed_by(str).declare()
        await ledger.send_many(range(12))
        async with ledger.consume(handle, concurrency=8, prefetch=8):
            await until(lambda: handled == [7, 8, 9, 10, 11])
            may_end.set()


async def test_a_busy_partition_lets_new_messages_gather_until_it_has_few_left(tmp_path, statements):
    may_end = asyncio.Event()
    handled = []

    async def handle(number: int) -> None:
        handled.append(number)
        await may_end.wait()

    async with acemq.connect(f"sqlite:///{tmp_path}/broker.db") as mq:
        ledger = await mq.ordered("ledger", int).partitions(1).keyed_by(str).declare()
        async with ledger.consume(handle):
            for number in range(12):
                await ledger.send(number)
                await until(lambda: handled)
                await asyncio.sleep(0.01)  # A fetch would have its turn now.
            may_end.set()
            await until(lambda: len(handled) == 12)
    assert handled == list(range(12))
    assert sum(FETCH in each for each in statements) <= 7


async def test_an_acknowledgement_that_leaves_too_little_room_does_not_wake_the_fetch_loop(tmp_path, monkeypatch):
    turns, turns_before = [], {}
    fetch_once = Subscription._fetch_once

    async def count_turn(subscription):
        turns.append(subscription)
        await fetch_once(subscription)

    async def handle(number: int) -> None:
        turns_before[number] = len(turns)

    monkeypatch.setattr(Subscription, "_fetch_once", count_turn)
    async with acemq.connect(f"sqlite:///{tmp_path}/broker.db") as mq:
        ledger = await mq.ordered("ledger", int).partitions(1).keyed_by(str).declare()
        await ledger.send_many(range(96))
        async with ledger.consume(handle, prefetch=32):
            await until(lambda: len(turns_before) == 96)
    # A fetch takes two turns: one that fetches, and one that finds no room. A timer or a poll can add a few.
    assert turns_before[63] - turns_before[0] < 32
