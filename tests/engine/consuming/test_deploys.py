"""Orderly stops and long pauses are not taken for crashes, however many follow each other."""

import asyncio
from datetime import timedelta

import pytest

import acemq
from acemq import PartitionFailure, Topology
from acemq.core.transport import Settlement, Verb
from acemq.engine.connection import runtime_of
from acemq.patterns.ordered.head_queue import PartitionSubscription
from acemq.transports.memory import MemoryBroker, Profile
from tests.engine.consuming.crashing import crash
from tests.support.waiting import until

AT_ONCE = 4
ON_SERVERS = [pytest.param(each, marks=pytest.mark.full) for each in ("rabbit", "redis", "postgres", "sqlite")]


@pytest.fixture
def url(request, name, tmp_path):
    if isinstance(profile := getattr(Profile, request.param, None), Profile):
        broker = MemoryBroker.named(name, profile=profile)  # it lasts only while something refers to it
        yield f"memory://{broker.name}"
    elif request.param == "sqlite":
        yield f"sqlite:///{tmp_path}/mq.db"
    else:
        address = request.getfixturevalue(f"{request.param}_url")
        yield f"{address}?create_schema=true" if request.param == "postgres" else address


async def stop_with_backlog(mq, queue, prefetch=100, **options):
    """Start a consumer, and stop it while it handles one message and has fetched more."""

    async def handle(message):
        await until(lambda: opened and opened[0].state == "draining")

    opened = []
    async with mq.consume(queue, int, handle, concurrency=1, prefetch=prefetch, **options) as consumer:
        opened.append(consumer)
        await until(lambda: consumer.in_flight and consumer.waiting >= AT_ONCE)


async def first_messages(mq, queue, **options):
    """Return the first messages of a new consumer. None of them ends before all of them run."""
    running = []

    async def handle(message):
        running.append(message.payload)
        await until(lambda: len(running) >= AT_ONCE)

    async with mq.consume(queue, int, handle, concurrency=AT_ONCE, **options) as consumer:
        await until(lambda: len(running) >= AT_ONCE)
    assert not consumer.counters.dead_lettered
    return running[:AT_ONCE]


@pytest.mark.parametrize("stops", [2, 5, 20])
@pytest.mark.parametrize("url", ["FULL", "RABBITMQ", "RABBITMQ_4", "AWS", *ON_SERVERS], indirect=True)
async def test_after_stops_with_a_backlog_the_successor_uses_all_its_handlers(mq, name, stops, caplog):
    await mq.declare(Topology().queue(name))
    await mq.send_many(name, range(30))
    for _ in range(stops):
        await stop_with_backlog(mq, name)
    assert len(set(await first_messages(mq, name))) == AT_ONCE
    assert "one at a time" not in caplog.text


@pytest.mark.parametrize("url", ["RABBITMQ_4"], indirect=True)
async def test_deliveries_that_a_stopping_consumer_never_sees_make_no_suspects(mq, name):
    await mq.declare(Topology().queue(name))
    await mq.send_many(name, range(30))
    transport = runtime_of(mq).transport
    for _ in range(3):
        await stop_with_backlog(mq, name)
        for _ in range(2):  # as RabbitMQ counts those on their way to a cancelled consumer
            unseen = await transport.pull(name, most=30, wait=timedelta())
            await transport.settle([Settlement(each, Verb.REQUEUE) for each in unseen])
    assert len(set(await first_messages(mq, name))) == AT_ONCE


@pytest.mark.parametrize("url", ["FULL", "RABBITMQ_4", "AWS", *ON_SERVERS], indirect=True)
async def test_stops_that_cancel_handlers_make_no_suspects(mq, name):
    await mq.declare(Topology().queue(name))
    await mq.send_many(name, range(AT_ONCE))

    async def outlast(message):
        await asyncio.Event().wait()

    for _ in range(5):
        consumer = await mq.consume(name, int, outlast)
        await until(lambda: consumer.in_flight == AT_ONCE)  # noqa: B023
        assert (await consumer.close(0)).abandoned == AT_ONCE
    assert sorted(await first_messages(mq, name)) == list(range(AT_ONCE))


@pytest.mark.parametrize("url", ["FULL", "RABBITMQ_4", "AWS", *ON_SERVERS], indirect=True)
async def test_stops_make_no_suspects_in_a_pipeline(mq, name, caplog):
    running = []

    async def outlast(number: int) -> None:
        running.append(number)
        await asyncio.Event().wait()

    pipeline = mq.pipeline(name, int).step("wait", outlast, concurrency=AT_ONCE)
    for stops in range(5):
        running.clear()
        started = await pipeline.start()
        for number in range(0 if stops else 3 * AT_ONCE):
            await started.send(number)
        await until(lambda: len(running) == AT_ONCE)
        await started.close(0)
    assert "one at a time" not in caplog.text


@pytest.mark.parametrize("url", ["FULL", "RABBITMQ_4", *ON_SERVERS], indirect=True)
async def test_after_stops_an_exclusive_consumer_uses_all_its_handlers_and_keeps_the_order(mq, name):
    await mq.declare(Topology().queue(name))
    await mq.send_many(name, range(30))
    for _ in range(8):
        await stop_with_backlog(mq, name, exclusive=True)
    assert await first_messages(mq, name, exclusive=True) == [8, 9, 10, 11]


@pytest.mark.parametrize("url", ["AWS"], indirect=True)
async def test_stops_keep_the_order_of_a_group(mq, name):
    await mq.declare(Topology().queue(name, ordered=True))
    for number in range(30):
        await mq.send(name, number, ordering_key="a")
    for _ in range(5):
        await stop_with_backlog(mq, name, prefetch=8)
    left = []
    while pulled := await mq.pull(name, int):
        left.append(pulled.payload)
        await pulled.accept()
    assert left == list(range(5, 30))


@pytest.mark.parametrize("url", ["FULL", "RABBITMQ_4"], indirect=True)
async def test_long_pauses_make_no_suspects(mq, name):
    await mq.declare(Topology().queue(name))
    await mq.send_many(name, range(1 + AT_ONCE))
    gate = asyncio.Event()

    async def handle(message):
        await gate.wait()

    async with mq.consume(name, int, handle, concurrency=1) as consumer:
        for _ in range(2):
            consumer.resume()
            await until(lambda: consumer.waiting == AT_ONCE)
            consumer.pause()
            await asyncio.sleep(61)
        assert sorted(await first_messages(mq, name)) == [1, 2, 3, 4]
        gate.set()


# Partitions


async def fail(message):
    raise ConnectionError("try again")


async def ledger_of(mq, name, payload, failure=PartitionFailure.STOP, **retries):
    return await mq.ordered(name, payload).partitions(1).on_failure(failure, **retries).declare()


@pytest.mark.parametrize("prefetch", [1, 3])
@pytest.mark.parametrize("url", ["FULL", "RABBITMQ_4", *ON_SERVERS], indirect=True)
async def test_a_build_that_decodes_the_halted_message_continues_after_many_restarts(mq, name, prefetch):
    old, new, handled = await ledger_of(mq, name, int), await ledger_of(mq, name, float), []

    async def apply(message):
        handled.append(message.payload)

    for number in (0.5, 1.5, 2.5, 3.5):
        await new.send(number, key="a")
    for _ in range(30):
        async with old.consume(apply, prefetch=prefetch):
            await until(lambda: old.halted_partitions)
            assert "could not be decoded" in old.halted_partitions[0].error
    async with new.consume(apply, prefetch=prefetch):
        await until(lambda: len(handled) == 4)
    assert (handled, await new.depths()) == ([0.5, 1.5, 2.5, 3.5], {0: 0})


@pytest.mark.parametrize("url", ["RABBITMQ_4"], indirect=True)
async def test_a_halted_message_that_was_returned_after_its_hold_is_still_tried_after_many_restarts(mq, name):
    ledger = await ledger_of(mq, name, int, attempts=1)
    await ledger.send(7, key="a")
    for _ in range(20):
        async with ledger.consume(fail, hold=timedelta(seconds=1)):
            await asyncio.sleep(2)
            assert ledger.halted_partitions[0].attempts == 1


@pytest.mark.parametrize("end", ["crash while held", "crash while returned", "recovery"])
@pytest.mark.parametrize("url", ["RABBITMQ_4", ON_SERVERS[0]], indirect=True)
async def test_the_returns_during_a_long_halt_do_not_count_as_crashes(url, mq, name, end, monkeypatch):
    async def apply(message):
        deliveries.add(message.delivery)
        if is_away:
            raise OSError("away")
        handled.append(message.payload)

    async def give_back(subscription, give_back=PartitionSubscription.give_back):
        await give_back(subscription)
        is_returned.set()

    monkeypatch.setattr("acemq.patterns.ordered.failures.HALT_PAUSE_SECONDS", (0.6, 0.6))
    monkeypatch.setattr(PartitionSubscription, "give_back", give_back)
    is_away, deliveries, handled, is_returned = True, set(), [], asyncio.Event()
    async with acemq.connect(url) as first:
        old, new = [await each.ordered(name, int).partitions(1).keyed_by(str).declare() for each in (first, mq)]
        await old.send_many([1, 2])
        consumer = await old.consume(apply, hold=0.4)
        await until(lambda: len(deliveries) > 16)
        if end == "crash while returned":
            is_returned.clear()
            await is_returned.wait()
        is_away = False
        if end != "recovery":
            await crash(first)
            consumer = await new.consume(apply)
        await until(lambda: len(handled) == 2 or new.halted_partitions)
        await consumer.close()
    assert (handled, await new.depths()) == ([1, 2], {0: 0})


@pytest.mark.parametrize("url", ON_SERVERS[1:], indirect=True)
async def test_a_long_halt_costs_no_delivery_where_a_lease_can_be_renewed(mq, name, monkeypatch):
    async def apply(message):
        deliveries.append(message.deliveries)
        raise OSError("away")

    monkeypatch.setattr("acemq.patterns.ordered.failures.HALT_PAUSE_SECONDS", (0.05, 0.05))
    ledger, deliveries = await mq.ordered(name, int).partitions(1).keyed_by(str).declare(), []
    await ledger.send(1)
    async with ledger.consume(apply, hold=0.01, retry=acemq.RetryPolicy.none()):
        await until(lambda: len(deliveries) > 16)
    assert set(deliveries) == {1}


@pytest.mark.parametrize("url", ["FULL", "RABBITMQ_4", *ON_SERVERS], indirect=True)
async def test_restarts_between_two_tries_skip_no_message(mq, name):
    ledger, tried = await ledger_of(mq, name, int, PartitionFailure.SKIP, attempts=2, delay=timedelta(minutes=5)), []
    for number in range(3):
        await ledger.send(number, key="a")

    async def note_and_fail(message):
        tried.append(message.payload)
        await fail(message)

    for restarts in range(25):
        async with ledger.consume(note_and_fail, prefetch=3):
            await until(lambda: len(tried) > restarts)  # noqa: B023
    assert tried == [0] * 25


@pytest.mark.parametrize("url", ["FULL", "RABBITMQ_4"], indirect=True)
async def test_a_stop_excuses_no_later_crashes(mq, url, name):
    ledger, runs = await ledger_of(mq, name, int, attempts=1), []
    await ledger.send(7, key="a")
    for _ in range(20):
        async with ledger.consume(fail):
            await until(lambda: ledger.halted_partitions)

    async def never_end(message):
        runs.append(message.id)
        await asyncio.Event().wait()

    for crashes in range(16):
        process = await acemq.connect(url)
        doomed = await ledger_of(process, name, int, attempts=1)
        await doomed.consume(never_end)
        await until(lambda: len(runs) > crashes or doomed.halted_partitions)  # noqa: B023
        halts = doomed.halted_partitions
        await crash(process)
    assert runs
    assert "15 deliveries without an outcome" in halts[0].error
