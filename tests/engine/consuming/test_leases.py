"""What a connection holds it keeps: leases are renewed while work goes on, and a lost one ends the work."""

import asyncio
from datetime import timedelta

import pytest

from acemq import AceMQ, Idempotency, MemoryIdempotencyStore, Message, MovableClock, ReplayError, RetryPolicy
from acemq.core.transport import LostBy
from acemq.engine.consuming.any_consumer import subscriber_of
from acemq.ops.messages import dead_letters
from acemq.transports.memory import MemoryBroker
from tests.engine.leased import LEASE
from tests.engine.leased import broker as broker
from tests.engine.leased import mq as mq
from tests.support.leases import expire_leases
from tests.support.waiting import until


async def test_a_handler_longer_than_its_lease_is_started_once(mq: AceMQ, clock: MovableClock) -> None:
    started, gate = list[int](), asyncio.Event()

    async def long(message: Message[int]) -> None:
        started.append(message.payload)
        await gate.wait()

    async with mq.consume("q", int, long, concurrency=1, prefetch=3) as consumer:
        for number in range(3):  # the other two wait, fetched and not started, and are kept as well
            await mq.send("q", number)
        await until(lambda: started == [0])
        await clock.advance(10 * LEASE)
        assert started == [0]
        gate.set()
        await until(lambda: consumer.counters.acked == 3)
        assert started == [0, 1, 2]
        assert consumer.counters.stale == 0


async def test_a_lost_lease_cancels_its_handler_and_settles_nothing(
    mq: AceMQ, broker: MemoryBroker, clock: MovableClock
) -> None:
    cancelled, done, gate = list[int](), list[tuple[int, int]](), asyncio.Event()

    async def slow(message: Message[int]) -> None:
        try:
            if not cancelled:
                await gate.wait()
        except asyncio.CancelledError:
            cancelled.append(message.payload)
            raise
        done.append((message.payload, message.attempt))

    async with mq.consume("q", int, slow, concurrency=1, prefetch=1) as consumer:
        await mq.send("q", 7)
        await until(lambda: consumer.in_flight == 1)
        expire_leases(broker, "q")
        await until(lambda: done == [(7, 1)])
        assert cancelled == [7]
        await mq.send("q", 8)  # the worker that was cut off goes on
        await until(lambda: consumer.counters.acked == 2)


async def test_a_lease_that_is_lost_by_two_accounts_leaves_its_worker_whole(mq: AceMQ) -> None:
    done = list[int]()

    async def handle(message: Message[int]) -> None:
        if message.payload == 1 and not done:
            done.append(1)
            for _ in range(2):  # by the connection, which could not renew it, and by the transport, as its time is up
                subscriber_of(consumer).lost([message.delivery], LostBy.LEASE)
            await asyncio.Event().wait()
        elif message.payload == 2:
            raise asyncio.CancelledError  # of something that it had waited for, and not its own
        done.append(message.payload)

    async with mq.consume("q", int, handle, concurrency=1, retry=RetryPolicy.none()) as consumer:
        for payload in (1, 2, 3):
            await mq.send("q", payload)
        await until(lambda: done == [1, 3])


async def test_a_lease_that_is_lost_as_its_handler_ends_brings_no_second_run(
    mq: AceMQ, broker: MemoryBroker, clock: MovableClock
) -> None:
    runs, done = list[Message[int]](), asyncio.Event()

    async def handle(message: Message[int]) -> None:
        runs.append(message)
        done.set()

    once = Idempotency(store=MemoryIdempotencyStore(clock=clock), put_back_after=timedelta())
    async with mq.consume("q", int, handle, idempotency=once) as consumer:
        await mq.send("q", 7)
        await done.wait()
        subscriber_of(consumer).lost([runs[0].delivery], LostBy.LEASE)  # before its worker has heard of the end
        expire_leases(broker, "q")
        await until(lambda: consumer.counters.duplicates == 1)
    assert len(runs) == 1


async def test_what_was_pulled_is_kept_until_it_is_settled(mq: AceMQ, clock: MovableClock) -> None:
    await mq.send("q", 1)
    pulled = await mq.pull("q", int)
    assert pulled is not None
    await clock.advance(5 * LEASE)
    assert await mq.pull("q", int) is None
    assert await pulled.accept()
    await clock.advance(5 * LEASE)
    assert await mq.pull("q", int) is None


# Replays, and looking at dead letters


async def test_a_replay_that_outlasts_a_lease_keeps_its_skipped_messages(mq, clock, caplog):
    await mq.send_many("q.dlq", range(20))
    run = asyncio.ensure_future(mq.replay("q.dlq").where(lambda message: int(message.body) % 2).at_rate(0.1).run())
    await clock.advance(10 * LEASE)
    result = await run
    assert (result.replayed, result.put_back, result.stopped) == (10, 10, "drained")
    assert "lease" not in caplog.text


async def test_a_replay_that_loses_a_lease_fails_and_reads_no_message_twice(mq, broker, clock):
    await mq.send_many("q.dlq", range(20))
    run = asyncio.ensure_future(mq.replay("q.dlq").where(lambda message: message.body != b"0").at_rate(0.05).run())
    await clock.rest()
    expire_leases(broker, "q.dlq")
    await clock.advance(LEASE)
    assert run.done()
    with pytest.raises(ReplayError, match="a lease could not be renewed") as failed:
        await run
    assert (failed.value.result.replayed, failed.value.result.put_back) == (1, 1)


async def test_dead_letters_that_were_only_looked_at_leave_no_lease_to_renew(mq, clock, caplog):
    await mq.send("q.dlq", 1)
    assert len(await dead_letters.peek(mq, "q.dlq", limit=1)) == 1
    await clock.advance(2 * LEASE)
    assert "lease" not in caplog.text
