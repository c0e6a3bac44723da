"""`explain` follows an order through the outbox, the broker and the jobs."""

import asyncio

import pytest
from msgspec.structs import replace

import acemq
from acemq import Envelope, FatalError, MemoryJobStore, MemoryOutboxStore, OutboxRecord, Topology
from acemq.jobs import Jobs
from acemq.ops.base.sources import Sources
from acemq.ops.explain import explain
from acemq.ops.messages import looks
from tests.support.waiting import until, until_async

pytestmark = [pytest.mark.virtual_time, pytest.mark.filterwarnings("ignore:.*MemoryOutboxStore")]


@pytest.fixture
async def sources():
    """Order 0 is handled, 1 and 2 are dead letters, and the job of order 3 is dead."""
    topology, outbox, jobs = Topology().queue("orders", dead_letter=True), MemoryOutboxStore(), Jobs(MemoryJobStore())

    @jobs.task("invoice")
    async def invoice() -> None:
        raise FatalError("no tax number")

    async def ship(message):
        if message.payload in (1, 2):
            raise FatalError("no such street")
        if message.payload == 3:
            await invoice.enqueue()

    async def broker():
        return mq

    async with jobs, acemq.connect("memory://", control="all") as mq:
        await mq.declare(topology)
        for number in range(4):
            envelope = Envelope.of("order", id=f"m-{number}", correlation_id=f"order-{number}")
            await outbox.add(OutboxRecord.of("", "orders", number, envelope=envelope, key=f"account-{number}"))
        await mq.outbox(outbox).sweep()
        async with mq.consume("orders", int, ship, concurrency=1) as consumer:
            await until(lambda: consumer.counters.acked == consumer.counters.dead_lettered == 2)
            await jobs.run("default", until_idle=True)
            yield Sources(broker=broker, topology=topology, outbox=outbox, jobs=jobs)


@pytest.mark.parametrize("prefix", ["m", "order", "account"])
async def test_id_correlation_id_and_key_lead_to_the_latest_state(sources, prefix):
    assert [(await explain(sources, f"{prefix}-{number}")).heading.text for number in (0, 2, 3, 4)] == [
        f"Published from outbox {sources.outbox.name}" + ("" if prefix == "m" else ", but parts may be missing"),
        "Dead-lettered in orders.dlq",
        "Job invoice is dead: fatal",
        "No record of this id",
    ]


async def test_the_heading_says_that_a_part_was_not_searched(sources, monkeypatch):
    monkeypatch.setattr(looks, "MAX_SEARCHED_MESSAGES", 1)
    for id in ("m-2", "m-4"):
        found = await explain(sources, id)
        assert found.heading.text.endswith("but a part was not searched")
        assert found.unsearched == ("Only 1 of the 2 messages of orders.dlq were searched.",)


async def test_the_time_for_connecting_is_not_taken_from_the_search(sources, monkeypatch):
    mq = await sources.broker()
    connecting, exists = asyncio.ensure_future(asyncio.sleep(2.5, mq)), type(mq).exists

    async def slowly(*arguments):
        await asyncio.sleep(1)
        return await exists(*arguments)

    monkeypatch.setattr(type(mq), "exists", slowly)
    found = await explain(replace(sources, broker=lambda: connecting), "m-2", within=3)
    assert (found.heading.text, found.unsearched) == ("Dead-lettered in orders.dlq", ())


async def test_the_start_of_a_run_is_not_placed_in_the_step_that_failed(sources):
    async def check(number: int) -> int:
        return number

    async def charge(number: int) -> None:
        raise FatalError("declined")

    mq = await sources.broker()
    async with mq.pipeline("pay", int).step("check", check).step("charge", charge).start() as pay:
        await pay.send(1, correlation_id="run-1")
        await until_async(mq.replay("pay.charge.dlq").pending)
        places = {each.kind: each.where for each in (await explain(sources, "run-1")).events}
    assert places == {"first seen": "its first step", "failed": "pay.charge", "now": "pay.charge.dlq"}


async def test_a_key_from_the_payload_finds_the_dead_letter_of_an_ordered_queue(sources):
    async def refuse(_):
        return acemq.Ack.reject("closed")

    mq = await sources.broker()
    ledger = await mq.ordered("ledger", str).keyed_by(str).partitions(1).declare()
    await ledger.send("amy")
    async with ledger.consume(refuse):
        await until_async(mq.replay("ledger.dlq").pending)
        assert [(await explain(sources, key)).heading.level for key in ("amy", "ben")] == ["stopped", "unknown"]


async def test_a_published_key_shows_the_halt_of_its_partition_by_another_key():
    async def book(message):
        raise KeyError("bogus")

    async def broker():
        return mq

    async with acemq.connect("memory://", control="all") as mq:
        ledger = await mq.ordered("ledger", str).partitions(2).keyed_by(str).declare()
        halting, behind, *_ = (key for key in "abcdefgh" if ledger.partition_of(key) == 0)
        elsewhere = next(key for key in "abcdefgh" if ledger.partition_of(key) == 1)
        outbox = mq.outbox(MemoryOutboxStore())
        async with ledger.consume(book):
            await ledger.send(halting)
            await asyncio.sleep(60)
            for key in (behind, elsewhere):
                await outbox.bind(None).send(ledger, key)
            await outbox.sweep()
            sources = Sources(broker=broker, outbox=outbox.store)
            assert "partition 0" not in str(await explain(sources, elsewhere))
            found = await explain(sources, behind)
    assert found.heading.text == (
        "Published, but may wait behind the halt in ledger, partition 0, and a part was not searched"
    )
    assert any(each.detail.endswith(": KeyError: 'bogus'") for each in found.events)
