"""The right to be the only consumer of a queue: how it is renewed, and what an outage leaves of it."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import AsyncExitStack
from datetime import timedelta
from typing import Any

import pytest

import acemq
from acemq import AceMQ, Message, Topology
from acemq.connection import runtime_of
from acemq.transport import Claims, Settled, Settlement
from acemq.transports.sql import exclusive, port, subscription
from tests.sql.conftest import Proxied
from tests.sql.engines import engine_for
from tests.sql.test_living import operations_of
from tests.waiting import QUICK, until, until_async


async def is_claimed(mq: AceMQ, queue: str) -> bool:
    assert isinstance(runtime_of(mq).transport, Claims)
    return await runtime_of(mq).transport.is_claimed(queue)


async def renewed_twice(url: str) -> None:
    ends: set[int] = set()
    engine = engine_for(url)

    async def is_renewed_twice() -> bool:
        async with engine.connect() as connection:
            found = await connection.exec_driver_sql("SELECT until_at FROM acemq_exclusive WHERE queue_id <> 0")
            ends.update(row[0] for row in found)
        return len(ends) >= 3

    await until_async(is_renewed_twice, within=20)
    await engine.dispose()


async def test_an_idle_exclusive_consumer_renews_its_right_between_two_looks_for_messages(
    mq: AceMQ, url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exclusive, "EXCLUSIVE_RENEW_SECONDS", 0.2)
    monkeypatch.setattr(subscription, "EXCLUSIVE_RENEW_SECONDS", 0.2)

    async def take(message: Message[int]) -> None: ...

    patient = f"{url}{'&' if '?' in url else '?'}poll=60"
    async with acemq.connect(patient) as one, one.consume("q", int, take, exclusive=True):
        await renewed_twice(url)


async def test_a_consumer_that_is_cancelled_while_it_starts_leaves_its_exclusive_queue_to_others(
    mq: AceMQ, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    await mq.declare(Topology().queue(name))
    acquire = exclusive.acquire_lease

    def acquire_for_cancelled(*given: Any) -> int | None:
        fence = acquire(*given)
        opening.cancel()  # before the answer is there
        return fence

    async def open_consumer() -> None:
        await mq.consume(name, int, print, exclusive=True)

    monkeypatch.setattr(exclusive, "acquire_lease", acquire_for_cancelled)
    opening = asyncio.create_task(open_consumer())
    await asyncio.wait({opening})
    assert opening.cancelled()

    async def is_free() -> bool:
        return not await is_claimed(mq, name)

    await until_async(is_free, within=exclusive.EXCLUSIVE_LEASE_SECONDS / 3)


async def test_what_was_fetched_behind_a_message_waits_for_it_after_a_fault_while_it_is_settled(
    mq: AceMQ, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    transport, handled = runtime_of(mq).transport, list[int]()
    settle = transport.settle

    async def fail_once(batch: Sequence[Settlement]) -> Sequence[Settled]:
        monkeypatch.setattr(transport, "settle", settle)
        raise RuntimeError("a mistake of a driver")

    ordered = await mq.ordered(name, int).partitions(1).keyed_by(lambda payload: "all").declare()
    await ordered.send_many(range(5))
    monkeypatch.setattr(transport, "settle", fail_once)
    async with ordered.consume(lambda message: handled.append(message.payload), prefetch=3):
        await until(lambda: len(handled) == 6)
    assert handled == [0, 0, 1, 2, 3, 4]


async def test_what_was_fetched_behind_a_message_waits_for_the_answer_to_its_acknowledgement(
    mq: AceMQ, url: str, name: str, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(port, "ANSWER_TIMEOUT_SECONDS", 0.2)
    engine, handled = engine_for(url), list[int]()
    async with AsyncExitStack() as closing:
        closing.push_async_callback(engine.dispose)
        other = await closing.enter_async_context(engine.connect())

        async def handle(message: Message[int]) -> None:
            if message.payload == 0:
                # Another program keeps its row, or the file, from being changed. A fetch would skip other locked rows.
                first = (await other.exec_driver_sql("SELECT min(seq) FROM acemq_message")).scalar_one()
                await other.exec_driver_sql(f"UPDATE acemq_message SET queue_id = queue_id WHERE seq = {first}")
            handled.append(message.payload)

        ordered = await mq.ordered(name, int).partitions(1).keyed_by(lambda payload: "all").declare()
        await ordered.send_many(range(5))
        async with ordered.consume(handle, prefetch=3):
            await until(lambda: caplog.text.count("settlements had no answer") == 2)
            assert handled == [0]
            await other.rollback()
            await until(lambda: len(handled) == 5)
        assert handled == [0, 1, 2, 3, 4]
    assert "too late" not in caplog.text


async def test_after_an_outage_longer_than_its_right_an_exclusive_consumer_keeps_its_message(
    proxied: Proxied, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exclusive, "EXCLUSIVE_LEASE_SECONDS", 0.3)
    proxy = proxied.proxy
    begun: list[int] = []
    ended: list[int] = []
    may_end = asyncio.Event()

    async def handle(message: Message[int]) -> None:
        begun.append(message.payload)
        await may_end.wait()
        ended.append(message.payload)

    async with (
        acemq.connect(proxied.direct) as beside,
        acemq.connect(proxied.url, reconnect=QUICK) as mq,
    ):
        await mq.declare(Topology().queue("q"))
        async with mq.consume("q", int, handle, exclusive=True):
            await mq.send("q", 1)
            await until(lambda: begun == [1])
            proxy.refuse()
            proxy.cut()

            async def is_over() -> bool:
                return not await is_claimed(beside, "q")

            await until_async(is_over)
            monkeypatch.setattr(exclusive, "EXCLUSIVE_LEASE_SECONDS", 15.0)
            proxy.refuse(False)
            await until_async(lambda: is_claimed(beside, "q"))
            may_end.set()
            await until(lambda: ended == [1])
            await mq.send("q", 2)
            await until(lambda: ended == [1, 2])
            assert begun == [1, 2]


async def test_who_has_lost_its_queue_in_an_outage_stops_its_handlers_at_once(
    proxied: Proxied, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exclusive, "EXCLUSIVE_LEASE_SECONDS", 1.0)
    monkeypatch.setattr(exclusive, "EXCLUSIVE_RENEW_SECONDS", 0.3)
    monkeypatch.setattr(subscription, "EXCLUSIVE_RENEW_SECONDS", 0.3)
    proxy = proxied.proxy
    begun: list[int] = []
    cancelled: list[int] = []
    taken_over: list[int] = []

    async def hold(message: Message[int]) -> None:
        begun.append(message.payload)
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            cancelled.append(message.payload)
            raise

    async def take_over(message: Message[int]) -> None:
        taken_over.append(message.payload)

    async with (
        acemq.connect(proxied.direct) as beside,
        acemq.connect(f"{proxied.url}&lease=600", reconnect=QUICK) as mq,
    ):
        await mq.declare(Topology().queue("q"))
        await mq.send("q", 1)
        async with mq.consume("q", int, hold, exclusive=True):
            await until(lambda: begun == [1])
            async with beside.consume("q", int, take_over, exclusive=True):
                proxy.refuse()
                proxy.cut()
                await until(lambda: taken_over == [1])
                assert cancelled == []
                proxy.refuse(False)
                await until(lambda: cancelled == [1])


async def test_an_exclusive_consumer_that_stops_renews_its_lease_until_its_handler_has_ended(mq, url, monkeypatch):
    monkeypatch.setattr(exclusive, "EXCLUSIVE_RENEW_SECONDS", 0.05)
    monkeypatch.setattr(subscription, "EXCLUSIVE_RENEW_SECONDS", 0.05)
    may_end = asyncio.Event()

    async def handle(message):
        await may_end.wait()

    await mq.send("q", 1)
    consumer = await mq.consume("q", int, handle, exclusive=True)
    await until(lambda: consumer.in_flight == 1)
    stop = asyncio.create_task(consumer.drain(timedelta(hours=1)))
    try:
        await renewed_twice(url)
    finally:
        may_end.set()
    assert (await stop).handled == 1
    assert not await is_claimed(mq, "q")


async def test_a_renewal_that_meets_the_close_of_its_consumer_does_not_keep_the_queue(mq, monkeypatch):
    monkeypatch.setattr(exclusive, "EXCLUSIVE_RENEW_SECONDS", 0.05)
    monkeypatch.setattr(subscription, "EXCLUSIVE_RENEW_SECONDS", 0.05)
    consumer = await mq.consume("q", int, print, exclusive=True)
    database, steps = operations_of(mq).database, []
    run = database.run

    async def renew_slowly(work, **how):
        if steps or how["read_only"] or how["autocommit"]:
            return await run(work, **how)
        steps.append("began")
        await asyncio.sleep(0.2)  # the way to the server
        fence = await run(work, **how)
        steps.append("ended")
        return fence

    monkeypatch.setattr(database, "run", renew_slowly)
    await until(lambda: "began" in steps)
    await consumer.close()
    await until(lambda: "ended" in steps)
    assert not await is_claimed(mq, "q")


async def test_a_consumer_that_gets_its_queue_back_drops_what_another_has_handled_meanwhile(proxied, monkeypatch):
    monkeypatch.setattr(exclusive, "EXCLUSIVE_LEASE_SECONDS", 0.3)
    begun = []

    async def hold(message):
        begun.append(message.payload)
        if message.payload == 1:
            await asyncio.Event().wait()

    async with (
        acemq.connect(proxied.direct) as beside,
        acemq.connect(f"{proxied.url}&lease=600", reconnect=QUICK) as mq,
    ):
        await mq.declare(Topology().queue("q"))
        await mq.send_many("q", [1, 2])
        await mq.consume("q", int, hold, exclusive=True, concurrency=1)
        await until(lambda: begun == [1])
        proxied.proxy.refuse()
        proxied.proxy.cut()
        async with beside.consume("q", int, lambda message: None, exclusive=True) as other:
            await until(lambda: other.settled == 2)
        await beside.send("q", 3)
        proxied.proxy.refuse(False)
        await until(lambda: len(begun) > 1)
        assert begun == [1, 3]


async def test_what_was_fetched_behind_a_message_waits_for_it_after_its_lease_alone_has_ended(mq, name):
    begun = []

    async def handle(message):
        begun.append(message.payload)
        if begun == [0]:
            # As in an outage: the answer to a renewal is lost, and later messages have more of their lease left.
            handle = message.delivery.receipt
            handle.holder.extend(handle, until=0)
            await asyncio.Event().wait()

    ordered = await mq.ordered(name, int).partitions(1).keyed_by(lambda payload: "all").declare()
    await ordered.send_many(range(3))
    async with ordered.consume(handle, prefetch=3):
        await until(lambda: len(begun) == 4)
    assert begun == [0, 0, 1, 2]
