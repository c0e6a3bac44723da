"""A handler that cannot be cancelled keeps its partition and its idempotency claim until it ends."""

import asyncio
import threading
from contextlib import suppress
from datetime import timedelta

import pytest

import acemq
from acemq import ConsumeInterceptor, MemoryIdempotencyStore, Topology
from acemq.core.clock import MovableClock
from acemq.engine.connection import runtime_of
from tests.engine.also_on_redis import url as url
from tests.support.waiting import until, until_async

AT_ONCE, HOUR = timedelta(), timedelta(hours=1)


class Slow:
    """Handlers that apply their message only when they may."""

    def __init__(self):
        self.has_begun, self.may_end, self.applied = threading.Event(), threading.Event(), []
        self.fails = False

    def in_thread(self, message):
        self.has_begun.set()
        self.may_end.wait()
        if self.fails:
            raise LookupError("no such account")
        self.applied.append(("old", message.payload))

    async def ignoring_cancellation(self, message):
        self.has_begun.set()
        while not self.may_end.is_set():
            with suppress(asyncio.CancelledError):
                await asyncio.sleep(0.005)
        self.applied.append(("old", message.payload))

    async def successor(self, message):
        self.applied.append(("new", message.payload))


@pytest.fixture
async def slow():
    slow = Slow()
    yield slow
    slow.may_end.set()


def described(mq, name):
    return mq.ordered(name, int).partitions(1).keyed_by(lambda number: "all")


@pytest.mark.ci
@pytest.mark.parametrize(
    ("handler", "has_claims", "again"),
    [("in_thread", False, [1]), ("in_thread", True, []), ("ignoring_cancellation", False, [1])],
)
async def test_a_stop_keeps_the_partition_until_the_handler_ends(mq, name, slow, handler, has_claims, again):
    ledger = await described(mq, name).declare()
    options = {"idempotency": MemoryIdempotencyStore()} if has_claims else {}
    await ledger.send_many([1, 2, 3])
    stopping = await ledger.consume(getattr(slow, handler), **options)
    await until(slow.has_begun.is_set)
    assert (await stopping.close(AT_ONCE)).abandoned == 1

    async def is_free():
        return not await runtime_of(mq).transport.is_claimed(ledger.queues[0])

    assert not await is_free()
    slow.may_end.set()
    await until_async(is_free)
    async with ledger.consume(slow.successor, **options):
        await until(lambda: ("new", 3) in slow.applied)
    assert slow.applied == [("old", 1), *(("new", number) for number in [*again, 2, 3])]


@pytest.mark.ci
async def test_a_connection_that_closes_gives_up_the_partition_and_keeps_the_claim(url, mq, name, slow):
    store, ledger = MemoryIdempotencyStore(), await described(mq, name).declare()
    claims = acemq.Idempotency(store=store, put_back_after=timedelta(milliseconds=10))
    await ledger.send_many([1, 2])
    old = await acemq.connect(url)
    await (await described(old, name).declare()).consume(slow.in_thread, idempotency=claims)
    await until(slow.has_begun.is_set)
    await old.close(AT_ONCE)
    async with ledger.consume(slow.successor, idempotency=claims) as consumer:
        await until(lambda: consumer.partitions[0].counters.in_progress)
        slow.may_end.set()
        await until(lambda: ("new", 2) in slow.applied)
    assert slow.applied == [("old", 1), ("new", 2)]


class Hook(ConsumeInterceptor):
    def after_handle(self, message, decision):
        pass


@pytest.mark.parametrize(
    ("case", "answer"),
    [
        ("success", "duplicate"),
        ("late", "duplicate"),
        ("failure", "claimed"),
        ("hook", "claimed"),
        ("reply", "claimed"),
    ],
)
async def test_the_claim_of_a_thread_is_renewed_after_a_stop_and_ends_with_it(name, slow, case, answer):
    clock = MovableClock()
    store, slow.fails = MemoryIdempotencyStore(clock=clock), case == "failure"
    options = {"late": {"handler_timeout": timedelta(seconds=1)}, "hook": {"interceptors": [Hook()]}}.get(case, {})

    async def ask():
        return (await store.claim("q:m-1", lease=HOUR)).answer

    async with acemq.connect(f"memory://{name}", clock=clock) as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send("q", 1, message_id="m-1")
        consume = mq.respond if case == "reply" else mq.consume
        consumer = await consume("q", int, slow.in_thread, idempotency=store, **options)
        await until(slow.has_begun.is_set)
        await clock.advance(timedelta(minutes=10))
        assert await ask() == "in_progress"
        await consumer.close(AT_ONCE)
        await clock.advance(timedelta(minutes=10))
        assert await ask() == "in_progress"
        slow.may_end.set()
        answers = []

        async def has_ended():
            answers.append(await ask())
            return answers[-1] != "in_progress"

        await until_async(has_ended)
    assert answers[-1] == answer
