"""What a fault inside the library or in a handler costs: never a worker in silence, never a prefetch slot."""

import asyncio
from datetime import timedelta
from typing import Any
from unittest.mock import AsyncMock

import pytest

import acemq
from acemq import (
    AceMQ,
    Ack,
    Batch,
    ClaimCheckCodec,
    ClosedError,
    Diagnostic,
    Idempotency,
    JsonCodec,
    LoopError,
    MemoryIdempotencyStore,
    MemoryPayloadStore,
    Message,
    RetryPolicy,
    Topology,
)
from acemq.core import transport as port
from acemq.engine.connection import runtime_of
from acemq.patterns.ordered import sharing
from acemq.transports.memory import MemoryBroker, Profile, raises
from tests.support.tiers import full_after
from tests.support.waiting import until


async def nothing_held(consumer: acemq.Consumer) -> None:
    def is_free() -> bool:
        subscription = consumer.subscription
        return subscription is not None and subscription.held == consumer.held == consumer.in_flight == 0

    await until(is_free)


@pytest.fixture
def broker(name: str) -> MemoryBroker:
    return MemoryBroker.named(name, profile=Profile.RABBITMQ)


@pytest.fixture(
    params=[RuntimeError("a mistake of ours"), asyncio.CancelledError("a mistake of ours")], ids=["error", "cancelled"]
)
def mistake(request: pytest.FixtureRequest) -> BaseException:
    """What a library ends a call with: also a cancellation, when a task that it shares with others was cancelled."""
    mistake: BaseException = request.param
    return mistake


@pytest.mark.full
@pytest.mark.parametrize("batches", [False, True])
async def test_a_fault_while_settling_gives_the_delivery_back(
    broker: MemoryBroker, name: str, mistake: BaseException, batches: bool
) -> None:
    handled: list[int] = []

    async def handle(message: Message[int]) -> None:
        handled.append(message.payload)

    async def handle_all(batch: Batch[int]) -> None:
        handled.extend(message.payload for message in batch)

    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("q"))
        broker.faults.next("settle", raises(mistake))
        opening = (
            mq.consume_batches("q", int, handle_all, most=1, prefetch=1)
            if batches
            else mq.consume("q", int, handle, concurrency=1, prefetch=1)
        )
        async with opening as consumer:
            await mq.send("q", 1)
            await mq.send("q", 2)
            await until(lambda: sorted(handled) == [1, 1, 2])
            await nothing_held(consumer)


@pytest.mark.full
async def test_a_fault_while_moving_gives_the_delivery_back(
    broker: MemoryBroker, name: str, mistake: BaseException
) -> None:
    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("q"))
        broker.faults.next("publish", raises(mistake), match=lambda outgoing: outgoing.routing_key == "q.dlq")
        async with mq.consume("q", int, lambda message: Ack.reject("bad"), concurrency=1, prefetch=1) as consumer:
            await mq.send("q", 1)
            await until(lambda: consumer.counters.rejected == 1)
            await nothing_held(consumer)
        letter = await mq.pull("q.dlq", int)
        assert letter is not None
        assert (letter.payload, letter.attempt) == (1, 1)


class FirstCallIsCancelled:
    """A store whose first call of one kind awaits a task that it shares with others, and that one was cancelled."""

    def __init__(self, store: object, verb: str) -> None:
        self._store, self._verb = store, verb

    def __getattr__(self, name: str) -> Any:
        call = getattr(self._store, name)
        if name != self._verb:
            return call

        async def ended_by_cancellation(*_: object, **__: object) -> None:
            self._verb = ""
            shared = asyncio.create_task(asyncio.sleep(60))
            shared.cancel()
            await shared

        return ended_by_cancellation


@pytest.mark.parametrize("verb", full_after(1, ["claim", "confirm", "get"]))
async def test_a_store_whose_call_was_cancelled_by_others_leaves_no_worker_and_no_message_behind(verb: str) -> None:
    handled: list[int] = []
    codec = ClaimCheckCodec(JsonCodec(), FirstCallIsCancelled(MemoryPayloadStore(), verb), threshold=0)
    claims = Idempotency(store=FirstCallIsCancelled(MemoryIdempotencyStore(), verb), put_back_after=timedelta())
    async with acemq.connect("memory://", codec=codec) as mq:
        await mq.declare(Topology().queue("q"))
        async with mq.consume(
            "q",
            int,
            lambda message: handled.append(message.payload),
            concurrency=1,
            idempotency=claims,
            retry=RetryPolicy.fixed(5, timedelta()),
        ) as consumer:
            await mq.send_many("q", range(2))
            await until(lambda: sorted(handled) == [0, 1])
            await nothing_held(consumer)
            assert consumer.workers_ended == 0


async def test_a_stop_does_not_wait_for_what_is_given_back_after_a_fault(
    broker: MemoryBroker, name: str, mistake: BaseException
) -> None:
    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("q"))
        broker.faults.next("settle", raises(mistake))
        consumer = await mq.consume("q", int, lambda message: None)
        await mq.send("q", 1)
        await until(lambda: consumer.held == 1)
        drained = await consumer.close()
        assert (drained.finished, drained.given_back) == (True, 1)
        assert (await mq.depth("q")).ready == 1


@pytest.mark.full
async def test_a_fault_in_a_partition_that_is_paused_gives_back_and_goes_on_when_it_is_resumed(
    name: str, mistake: BaseException
) -> None:
    broker, handled, gate = MemoryBroker.named(name), list[int](), asyncio.Event()

    async def handle(message: Message[int]) -> None:
        await gate.wait()
        handled.append(message.payload)

    async with acemq.connect(f"memory://{name}") as mq:
        described = mq.ordered("o", int).partitions(1).keyed_by(str)
        async with described.declare() as ordered, ordered.consume(handle) as consuming:
            partition = consuming.partitions[0]
            await ordered.send(1)
            await ordered.send(2)
            await until(lambda: partition.in_flight == 1)
            partition.pause()
            broker.faults.next("settle", raises(mistake))
            gate.set()
            await until(lambda: partition.waiting == 1)  # delivered again
            assert handled == [1]
            partition.resume()
            await until(lambda: handled == [1, 1, 2])


@pytest.mark.full
async def test_a_fault_while_partitions_are_shared_does_not_end_the_sharing(
    name: str, mistake: BaseException, monkeypatch: pytest.MonkeyPatch, diagnostics: list[Diagnostic]
) -> None:
    monkeypatch.setattr(sharing, "CHECK_SECONDS", (0.01, 0.02))
    async with acemq.connect(f"memory://{name}", on_diagnostic=diagnostics.append) as mq:
        described = mq.ordered("o", int).partitions(2).keyed_by(str)
        ordered = await described.sharing(at_most=1, take_over_after=timedelta(milliseconds=100)).declare()
        async with ordered.consume(print):
            with monkeypatch.context() as failing:
                failing.setattr(runtime_of(mq).transport, "is_claimed", AsyncMock(side_effect=mistake))
                await until(lambda: any("a mistake of ours" in told.message for told in diagnostics))
            await until(lambda: len(ordered.owned_partitions) == 2)


@pytest.mark.parametrize("batches", [False, True])
def test_a_keyboard_interrupt_in_a_handler_ends_the_program_and_where_the_loop_goes_on_its_consumer_is_down(
    name: str, batches: bool, diagnostics: list[Diagnostic]
) -> None:
    loop = asyncio.new_event_loop()

    async def leave(given: object) -> None:
        raise KeyboardInterrupt

    async def start() -> AceMQ:
        mq = await acemq.connect(f"memory://{name}", on_diagnostic=diagnostics.append)
        await mq.declare(Topology().queue("q"))
        await (mq.consume_batches if batches else mq.consume)("q", int, leave, concurrency=2)
        await mq.send("q", 1)
        return mq

    try:
        mq = loop.run_until_complete(start())
        with pytest.raises(KeyboardInterrupt):
            loop.run_until_complete(asyncio.sleep(10))
        health = loop.run_until_complete(mq.health())
        (down,) = [part for part in health.parts if part.status != "up"]
        assert (down.status, "1 of 2 workers have ended" in down.detail) == ("down", True)
        assert [(told.name, told.level, told.queue) for told in diagnostics] == [("acemq.worker.ended", "error", "q")]
        assert loop.run_until_complete(mq.close()).finished
    finally:
        loop.run_until_complete(asyncio.sleep(0))
        loop.close()


@pytest.mark.parametrize("verb", ["pull", "subscribe"])
async def test_no_error_is_its_own_cause(broker: MemoryBroker, name: str, verb: str) -> None:
    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("q"))
        broker.faults.next("pull" if verb == "pull" else "subscribe", raises(ClosedError("closed")))
        with pytest.raises(ClosedError) as raised:
            await (mq.pull("q", int) if verb == "pull" else mq.consume("q", int, lambda message: None))
        assert raised.value.__cause__ is None


async def test_a_pulled_message_settled_from_another_loop_is_a_loop_error(mq: AceMQ, queue: str) -> None:
    await mq.send(queue, 1)
    pulled = await mq.pull(queue, int)
    assert pulled is not None
    with pytest.raises(LoopError) as raised:
        await asyncio.to_thread(asyncio.run, pulled.accept())
    assert isinstance(raised.value.__cause__, port.WrongLoop)
    assert await pulled.accept()
