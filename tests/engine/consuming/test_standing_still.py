"""A consumer that stands still says why: in the log, to `on_diagnostic` and in its health."""

import asyncio
import threading
import time
from collections.abc import Callable
from datetime import timedelta
from typing import Any

import pytest

import acemq
from acemq import (
    AceMQ,
    ClaimCheckCodec,
    ConsumeInterceptor,
    Consumer,
    Diagnostic,
    JsonCodec,
    MemoryPayloadStore,
    Message,
    Opening,
    PayloadStore,
    Topology,
)
from acemq.engine.connection import blocked_loop, runtime_of
from acemq.transports.memory import MemoryBroker
from acemq.transports.memory.faults import delay
from tests.support.tiers import full_after
from tests.support.waiting import until

pytestmark = pytest.mark.real_time  # a thread makes the checks, by the real clock

HOUR, SOON = timedelta(hours=1), timedelta(seconds=0.5)


@pytest.fixture(autouse=True)
def looks_often(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(blocked_loop, "CHECK_SECONDS", 0.02)


@pytest.fixture
def overlooks_blocks(monkeypatch: pytest.MonkeyPatch) -> None:
    """With such frequent checks, a tenth of a second without a processor would count as a blocked loop."""
    monkeypatch.setattr(blocked_loop, "CHECKS_UNTIL_BLOCKED", 1_000)


@pytest.fixture
def said(caplog: pytest.LogCaptureFixture) -> Callable[[str], list[str]]:
    """Lines of the log about a diagnostic."""
    return lambda name: [line for line in caplog.messages if line.startswith(name)]


async def test_a_handler_that_blocks_the_event_loop_is_named_while_it_does(
    mq: AceMQ, queue: str, diagnostics: list[Diagnostic], said: Callable[[str], list[str]]
) -> None:
    async def ship(message: Message[int]) -> None:
        while not said("acemq.loop.blocked"):
            time.sleep(0.01)  # noqa: ASYNC251

    async with mq.consume(queue, int, ship):
        await mq.send(queue, 1)
        await until(lambda: bool(diagnostics))
        health = await mq.health()
    (line,) = said("acemq.loop.blocked")
    assert "ship" in line
    assert __file__ in line
    assert [each.name for each in diagnostics] == ["acemq.loop.blocked"]
    assert health.status == "degraded"
    assert "ship" in health.parts[0].detail


def in_store(store: PayloadStore) -> ClaimCheckCodec:
    return ClaimCheckCodec(JsonCodec(), store, threshold=0)


type Consume = Callable[[AceMQ, str], Opening[Consumer]]


def for_a_thread(mq: AceMQ, queue: str) -> Opening[Consumer]:
    return mq.consume(queue, int, lambda message: None)


def for_a_confirm(mq: AceMQ, queue: str) -> Opening[Consumer]:
    async def handler(message: Message[int]) -> None:
        await mq.send("stuck", 1)

    return mq.consume(queue, int, handler)


def for_a_batch(mq: AceMQ, queue: str) -> Opening[Consumer]:
    async def handler(message: Message[int]) -> None:
        await mq.publish_batch([acemq.Draft("", "stuck", 1)])

    return mq.consume(queue, int, handler)


def for_an_acknowledgement(mq: AceMQ, queue: str) -> Opening[Consumer]:
    async def handler(message: Message[int]) -> None:
        transport = runtime_of(mq).transport

        async def hang_once(settlements):
            del transport.settle
            await asyncio.Future()

        transport.settle = hang_once

    return mq.consume(queue, int, handler)


def for_an_interceptor(mq: AceMQ, queue: str) -> Opening[Consumer]:
    class Hangs(ConsumeInterceptor):
        async def before_handle(self, message: Message[Any]) -> None:
            await asyncio.Event().wait()

    return mq.consume(queue, int, lambda message: None, interceptors=[Hangs()])


def for_a_payload(mq: AceMQ, queue: str) -> Opening[Consumer]:
    class Hangs(MemoryPayloadStore):
        async def get(self, key: str) -> bytes:
            return await asyncio.Future()

    return mq.consume(queue, int, lambda message: None, codec=in_store(Hangs()))


@pytest.mark.full
@pytest.mark.parametrize(
    ("consume", "reason"),
    [
        (for_a_thread, "a free thread"),
        (for_a_confirm, "a confirm from 'stuck'"),
        (for_a_batch, "a confirm from 'stuck'"),
        (for_an_acknowledgement, "the broker to take their acknowledgement"),
        (for_an_interceptor, "an interceptor"),
        (for_a_payload, "their payloads"),
    ],
)
@pytest.mark.usefixtures("overlooks_blocks")
async def test_a_consumer_that_stands_still_names_what_it_waits_for_and_no_other_is_named(
    name: str, diagnostics: list[Diagnostic], consume: Consume, reason: str
) -> None:
    def waits(message: Message[int]) -> None:
        goes_on.wait()

    goes_on = threading.Event()
    broker = MemoryBroker.named(name)
    broker.faults.next("publish", delay(HOUR), match=lambda message: message.routing_key == "stuck")
    async with acemq.connect(f"memory://{name}", on_diagnostic=diagnostics.append, threads=1, close_timeout=SOON) as mq:
        await mq.declare(Topology().queue("orders").queue("slow").queue("paused").queue("stuck"))
        async with (
            mq.consume("slow", int, waits),
            mq.consume("paused", int, waits) as paused,
            consume(mq, "orders") as stalled,
        ):
            paused.pause()
            await mq.send("paused", 1)
            await mq.send("slow", 1)
            codec = in_store(MemoryPayloadStore()) if consume is for_a_payload else JsonCodec()
            await mq.send("orders", 1, codec=codec)
            await until(lambda: bool(diagnostics))
            health = await mq.health()
            goes_on.set()
    (told,) = diagnostics
    assert (told.name, told.queue) == ("acemq.consumer.stalled", "orders")
    assert reason in told.message
    assert [(part.name, part.status) for part in health.parts if part.status != "up"] == [
        (f"consumer {stalled.name}", "degraded")
    ]


@pytest.mark.full
async def test_a_link_lost_by_a_blocked_event_loop_is_not_blamed_on_the_broker(
    rabbit_url: str, said: Callable[[str], list[str]]
) -> None:
    async with acemq.connect(f"{rabbit_url}?heartbeat=2") as mq:
        time.sleep(7)  # noqa: ASYNC251  # the broker hears no heartbeat, and hangs up
        await until(lambda: bool(said("acemq.connection.lost")))
        assert "this program's event loop stood still" in said("acemq.connection.lost")[0]
        await until(lambda: mq.state.phase == "connected")


@pytest.mark.parametrize(
    ("cause", "reason"),
    full_after(
        1,
        [
            ("claim", "another consumer has its idempotency claim"),
            ("failure", "tried again in its place: no such account"),
        ],
    ),
)
@pytest.mark.usefixtures("overlooks_blocks")
async def test_a_partition_that_waits_without_a_halt_names_its_message(name, said, cause, reason):
    store, handled = acemq.MemoryIdempotencyStore(), []
    claim = await store.claim("ledger:e-1" if cause == "claim" else "other", lease=HOUR)

    async def apply(message):
        if cause == "failure":
            raise LookupError("no such account")
        handled.append(message.payload)

    async with acemq.connect(f"memory://{name}") as mq:
        pause, retrying = timedelta(milliseconds=50), acemq.PartitionFailure.RETRY_IN_PLACE
        ledger = await mq.ordered("ledger", int).partitions(1).on_failure(retrying, delay=pause).declare()
        await ledger.send(1, key="a", message_id="e-1")
        async with ledger.consume(apply, idempotency=acemq.Idempotency(store=store, put_back_after=pause)):
            await until(lambda: said("acemq.consumer.stalled"))
            (part,) = (each for each in (await mq.health()).parts if each.status == "degraded")
            for text in (part.detail, *said("acemq.consumer.stalled")):
                assert "partition 0 of 'ledger' waits for message e-1" in text
                assert reason in text
            cause = None
            await store.release("ledger:e-1", claim.token)
            await until(lambda: ledger.counters.handled)
            assert (await mq.health()).status == "up"


@pytest.mark.full
async def test_connections_on_one_event_loop_log_each_block_once(said: Callable[[str], list[str]]) -> None:
    told: list[Diagnostic] = []
    async with (
        acemq.connect("memory://", on_diagnostic=told.append) as one,
        acemq.connect("memory://", on_diagnostic=told.append) as other,
    ):
        for mq in (one, other):
            await mq.declare(Topology().queue("idle"))
            await mq.consume("idle", int, lambda message: None)
        await until(lambda: [thread.name for thread in threading.enumerate()].count("acemq watch") == 1)
        for blocks in (1, 2):
            threading.Event().wait(0.6)
            await until(lambda: len(told) == 2 * blocks)  # noqa: B023
            assert len(said("acemq.loop.blocked")) == blocks
