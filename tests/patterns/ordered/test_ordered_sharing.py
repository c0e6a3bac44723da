"""Processes count each other, leave their partitions without a database, and never use two numbers of partitions."""

import asyncio
import itertools
from contextlib import AsyncExitStack, asynccontextmanager
from datetime import UTC, datetime, timedelta

import pytest

import acemq
from acemq import BatchPublishError, MemoryIdempotencyStore, PartitionCountError, Topology
from acemq.core.headers import ID, TARGET
from acemq.core.transport import AccessDenied
from acemq.engine.connection import runtime_of
from acemq.engine.telemetry import KEY_MISPLACED, OWNER_CHANGED
from acemq.patterns.base.partition_keys import fnv1a
from acemq.patterns.base.targets import RelayTargets, ordered_target
from acemq.patterns.ordered.sharing import EXCHANGE, Member, Members, shares_of
from acemq.stores import OutboxRecord
from acemq.testing import MessageHarness
from acemq.transports.memory import MemoryBroker
from acemq.transports.memory.faults import delay
from tests.support.handlers import ignore
from tests.support.waiting import until


@pytest.fixture
async def connect(name, diagnostics):
    async with AsyncExitStack() as stack:
        url = f"memory://{name}"
        yield lambda **given: stack.enter_async_context(acemq.connect(url, on_diagnostic=diagnostics.append, **given))


def described(mq, count=4):
    return mq.ordered("ledger", str).partitions(count).keyed_by(str)


async def sharing(mq, handler=ignore, **options):
    ledger = await described(mq).sharing().declare()
    return ledger, await ledger.consume(handler, **options)


def shares(*processes):
    return [len(ledger.owned_partitions) for ledger, _ in processes]


# Sharing


def test_the_remainder_stays_with_the_process_that_has_it():
    served = {"a": 1, "b": 2, "c": 1}
    assert shares_of([Member(name, count, is_available=True) for name, count in served.items()], 4) == served


async def test_no_partition_moves_while_nothing_changes(connect, diagnostics):
    processes = [await sharing(await connect()) for _ in range(5)]
    await until(lambda: sorted(shares(*processes)) == [0, 1, 1, 1, 1])
    diagnostics.clear()
    await asyncio.sleep(70)
    assert OWNER_CHANGED not in [each.name for each in diagnostics]


async def test_the_share_of_a_process_that_ends_without_notice_is_divided(connect, monkeypatch):
    first, second, third = [await sharing(await connect()) for _ in range(3)]
    await until(lambda: sorted(shares(first, second, third)) == [1, 1, 2])
    monkeypatch.setattr(Members, "_sign_off", ignore)
    await first[1].close()
    await asyncio.sleep(5)
    assert sum(shares(second, third)) == 4
    await until(lambda: shares(second, third) == [2, 2])


async def test_a_paused_process_keeps_its_partitions_and_the_others_divide_the_rest(connect):
    first, second = [await sharing(await connect()) for _ in range(2)]
    await until(lambda: shares(first, second) == [2, 2])
    first[1].pause()
    others = [second, *[await sharing(await connect()) for _ in range(2)]]
    await asyncio.sleep(10)
    assert (shares(first), sorted(shares(*others))) == ([2], [0, 1, 1])


@pytest.mark.parametrize("options", [{}, {"concurrency": 8}], ids=str)
@pytest.mark.parametrize(("error", "expected"), [(ConnectionError, [2, 2]), (acemq.FatalError, [4, 0])])
async def test_a_halted_partition_moves_unless_it_waits_for_an_operator(connect, options, error, expected):
    async def handle(message):
        if is_away:
            raise error("the gateway is away")
        handled[message.payload[0]] += message.payload[1]

    is_away, handled = True, dict.fromkeys("abcdefgh", "")
    ledger, _ = first = await sharing(await connect(), handle, **options)
    for number, key in itertools.product("123", handled):
        await ledger.send(key + number, key=key)
    await until(lambda: len(ledger.halted_partitions) == 4)
    second = await sharing(await connect(), handle, **options)
    await asyncio.sleep(10)
    assert shares(first, second) == expected
    is_away = False
    ledger.resume()
    await until(lambda: set(handled.values()) == {"123"})


@pytest.mark.parametrize(("at_most", "expected"), [(None, 16), (5, 5)])
async def test_a_start_takes_its_share_side_by_side(connect, monkeypatch, at_most, expected):
    async def subscribe_together(queue, *arguments, **options):
        if queue in ledger.queues:
            await all_have_begun.wait()
        return await subscribe(queue, *arguments, **options)

    ledger = await described(mq := await connect(), 16).sharing(at_most).declare()
    subscribe, all_have_begun = runtime_of(mq).transport.subscribe, asyncio.Barrier(expected)
    monkeypatch.setattr(runtime_of(mq).transport, "subscribe", subscribe_together)
    async with asyncio.timeout(60):
        await ledger.consume(ignore)
    assert len(ledger.owned_partitions) == expected


async def test_the_partitions_of_a_process_that_stops_are_taken_side_by_side(connect, monkeypatch):
    async def subscribe_slowly(*arguments, **options):
        await asyncio.sleep(3)
        return await subscribe(*arguments, **options)

    first, second = await sharing(mq := await connect()), await sharing(await connect())
    await until(lambda: shares(first, second) == [2, 2])
    subscribe = runtime_of(mq).transport.subscribe
    monkeypatch.setattr(runtime_of(mq).transport, "subscribe", subscribe_slowly)
    await second[1].close()
    await asyncio.sleep(4)
    assert shares(first) == [4]


async def test_partitions_that_become_free_during_a_check_are_taken_side_by_side(connect, monkeypatch):
    async def subscribe_slowly(*arguments, **options):
        await asyncio.sleep(3)
        return await subscribe(*arguments, **options)

    async def stop_the_other(queue):
        await second[1].close()
        await asyncio.sleep(0.1)
        return await is_claimed(queue)

    async def start(mq):
        ledger = await described(mq, 8).sharing().declare()
        return ledger, await ledger.consume(ignore)

    first, second = await start(mq := await connect()), await start(await connect())
    await asyncio.sleep(30)
    transport = runtime_of(mq).transport
    subscribe, is_claimed = transport.subscribe, transport.is_claimed
    monkeypatch.setattr(transport, "subscribe", subscribe_slowly)
    monkeypatch.setattr(transport, "is_claimed", stop_the_other)
    await until(lambda: shares(second) == [0])
    await asyncio.sleep(7)
    assert shares(first) == [8]


def stand_by_after_reconnects(broker, monkeypatch):
    """As on RabbitMQ, an exclusive consumer leaves its queue to others for four seconds."""

    def recover_later(subscription):
        if not subscription.exclusive:
            return recover(subscription)
        subscription.memory_queue = broker.queue(subscription.queue)
        subscription.state_changed()
        return broker.clock.call_later(4, lambda: recover(subscription))

    recover = broker._recover
    monkeypatch.setattr(broker, "_recover", recover_later)


@asynccontextmanager
async def outage_of(broker, client=None):
    broker.refuse_dials()
    broker.disconnect("no heartbeat", client=client)
    await asyncio.sleep(30)
    yield
    broker.refuse_dials(False)


@pytest.fixture
async def pair(connect):
    processes = [await sharing(await connect(name=each, reconnect=acemq.Backoff(ceiling=0.5))) for each in "ab"]
    await until(lambda: shares(*processes) == [2, 2])
    return processes


def times_taken(diagnostics):
    return sum(each.name == OWNER_CHANGED and "is consumed here" in each.message for each in diagnostics)


async def test_each_process_gets_its_own_partitions_back_after_an_outage(pair, name, diagnostics, monkeypatch):
    before = [ledger.owned_partitions for ledger, _ in pair]
    stand_by_after_reconnects(broker := MemoryBroker.named(name), monkeypatch)
    async with outage_of(broker):
        diagnostics.clear()
    await asyncio.sleep(5)
    assert [ledger.owned_partitions for ledger, _ in pair] == before
    await asyncio.sleep(20)
    assert times_taken(diagnostics) == 4


async def test_the_partitions_of_a_process_that_ends_during_an_outage_are_taken(pair, name, monkeypatch):
    stand_by_after_reconnects(broker := MemoryBroker.named(name), monkeypatch)
    async with outage_of(broker):
        await pair[1][1].close()
    await asyncio.sleep(7)
    assert shares(*pair) == [4, 0]


async def test_a_process_that_was_cut_off_alone_is_offered_nothing_before_it_takes_it(pair, name, diagnostics):
    async with outage_of(MemoryBroker.named(name), "a"):
        assert shares(*pair) == [0, 4]
        diagnostics.clear()
    await asyncio.sleep(15)
    assert (shares(*pair), times_taken(diagnostics)) == ([2, 2], 2)


async def test_a_process_with_at_most_keeps_its_share_beside_one_that_counts(connect):
    fixed = await described(await connect()).sharing(at_most=1).declare()
    processes = (fixed, await fixed.consume(ignore)), await sharing(await connect())
    await asyncio.sleep(30)
    assert shares(*processes) == [1, 3]


async def test_foreign_messages_among_the_heartbeats_are_dropped(connect):
    first = await sharing(mq := await connect())
    for body in (b"\xff", b"[]", b'{"id": "x", "serves": -1, "is_available": true}'):
        await mq.publish(EXCHANGE, "ledger", body)
    second = await sharing(await connect())
    await until(lambda: shares(first, second) == [2, 2])


async def test_missing_rights_for_the_heartbeats_are_an_error_at_the_start(connect, monkeypatch):
    async def refuse(*_):
        raise AccessDenied("access refused")

    ledger = await described(mq := await connect()).sharing().declare()
    monkeypatch.setattr(runtime_of(mq).transport, "apply", refuse)
    with pytest.raises(acemq.AuthenticationError, match=r"Allow the names that begin with acemq\.sharing"):
        await ledger.consume(ignore)


async def test_a_single_process_serves_all_at_once_and_sets_no_timer_in_a_harness():
    async with MessageHarness() as h:
        assert shares(await sharing(h.mq)) == [4]
        await h.advance(timedelta(minutes=1))
        assert h.clock.next() is None


# Without a database


class Link:
    """The way of one process to a store."""

    def __init__(self, store):
        self._store, self.is_cut = store, False

    def __getattr__(self, name):
        if self.is_cut and name in ("claim", "renew", "release"):
            return self._fail_while_cut(getattr(self._store, name))
        return getattr(self._store, name)

    def _fail_while_cut(self, method):
        async def call(*arguments, **options):
            if self.is_cut:
                raise ConnectionError("no route")
            return await method(*arguments, **options)

        return call


async def test_a_store_that_is_down_for_all_costs_each_process_one_delivery_and_the_first_one_back_serves(connect):
    async def handle(message):
        handled.append((message.payload, message.attempt, message.delivery.deliveries))

    store, handled = MemoryIdempotencyStore(), []
    links = {await connect(): Link(store) for _ in range(2)}
    for mq, link in links.items():
        ledger = await described(mq, 1).declare()
        await ledger.consume(handle, idempotency=link)
        link.is_cut = True
    await ledger.send("a")
    await asyncio.sleep(120)
    for mq in links:
        health = await mq.health()
        assert health.status == "degraded"
        assert "the idempotency store fails, so this process leaves 'ledger' to the others" in str(health)
    link.is_cut = False
    await until(lambda: handled)
    assert handled == [("a", 1, 3)]
    assert (await mq.health()).status == "up"


async def test_a_process_that_loses_its_store_lets_a_running_handler_finish(connect):
    async def handle(message):
        link.is_cut = True
        await ledger.send("b")
        await asyncio.sleep(25)
        handled.append((message.payload, ledger.partition_of("b") in ledger.owned_partitions))

    link, handled = Link(MemoryIdempotencyStore()), []
    ledger, _ = await sharing(await connect(), handle, idempotency=link)
    await ledger.send("a")
    await until(lambda: handled)
    assert handled == [("a", False)]


# The number of partitions


@pytest.mark.parametrize("deleted", [None, 0, 2])
async def test_more_partitions_are_refused_while_an_empty_queue_is_consumed(connect, deleted):
    await sharing(await connect())
    new = await connect()
    if deleted is not None:
        await new.delete(f"ledger.{deleted}")
    with pytest.raises(PartitionCountError, match="has 4 of 8 partitions, and a process consumes"):
        await described(new, 8).declare()
    assert not await new.exists("ledger.7")
    await described(new).declare()


async def test_more_partitions_are_refused_if_a_sender_goes_on(connect):
    old = await described(await connect()).declare()
    growing = asyncio.ensure_future(described(await connect(), 8).declare())
    await asyncio.sleep(2)
    await old.send("a")
    with pytest.raises(PartitionCountError, match="1 messages wait"):
        await growing


async def test_a_sender_that_was_idle_during_the_change_sends_nothing(connect):
    old = await described(await connect()).declare()
    async with old.consume(ignore):
        await old.send("a")
        await until(lambda: old.counters.handled)
    new = await described(await connect(), 8).declare()
    with pytest.raises(PartitionCountError, match="now has 8 partitions, but this sender has 4"):
        await old.send("a")
    with pytest.raises(BatchPublishError, match="now has 8 partitions"):
        await old.send_many(["a", "b"])
    assert not any((await new.depths()).values())


async def test_a_sender_whose_sends_failed_during_the_change_sends_nothing(connect, name):
    old = await described(mq := await connect()).declare()
    await mq.purge((await old.send("a")).routing_key)
    MemoryBroker.named(name).block("low on disk")
    growing = asyncio.ensure_future(described(await connect(), 8).declare())
    while not growing.done():
        with pytest.raises(acemq.BlockedError):
            await old.send("a")
        await asyncio.sleep(0.7)
    MemoryBroker.named(name).unblock()
    await asyncio.sleep(0.1)
    with pytest.raises(PartitionCountError):
        await old.send("a")


@pytest.mark.parametrize("method", ["send", "send_many"])
async def test_a_send_that_was_under_way_during_the_change_is_reported(connect, name, diagnostics, method):
    old, new = await described(await connect(name="old")).declare(), await connect()
    broker = MemoryBroker.named(name)
    broker.faults.next("publish", delay(10))
    sending = asyncio.ensure_future(getattr(old, method)("a" if method == "send" else ["a"], timeout=60))
    await described(new, 8).declare()
    await sending
    await until(lambda: KEY_MISPLACED in [each.name for each in diagnostics])
    broker.disconnect("no route", client="old")
    with pytest.raises(PartitionCountError):
        await old.send("a")


@pytest.mark.parametrize("method", ["send", "send_many"])
@pytest.mark.parametrize("outage", ["disconnected", "blocked"])
async def test_a_send_that_waited_for_the_broker_during_the_change_is_refused(connect, name, outage, method):
    old = await described(await connect(name="old", when_blocked=acemq.WhenBlocked.WAIT)).declare()
    new, broker = await connect(), MemoryBroker.named(name)
    await new.purge((await old.send("a")).routing_key)
    if outage == "blocked":
        broker.block("low on disk")
    else:
        broker.refuse_dials()
        broker.disconnect("no route", client="old")
    await asyncio.sleep(0.1)
    sending = asyncio.ensure_future(getattr(old, method)("a" if method == "send" else ["a"], timeout=60))
    grown = await described(new, 8).declare()
    broker.refuse_dials(False)
    broker.unblock()
    with pytest.raises(PartitionCountError if method == "send" else BatchPublishError, match="now has 8 partitions"):
        await sending
    assert not any((await grown.depths()).values())


@pytest.mark.virtual_time
async def test_sends_that_wait_for_a_connection_keep_their_order_time_limit_and_expiry(connect, name):
    ledger, handled = await described(await connect(), 1).declare(), []
    broker, now = MemoryBroker.named(name), asyncio.get_running_loop().time
    broker.refuse_dials()
    broker.disconnect("no route")
    await asyncio.sleep(0.1)
    expiring = ledger.send("expired", timeout=60, expires_in=2)
    sending = asyncio.gather(expiring, *(ledger.send(each, timeout=60) for each in "abcdefgh"))
    began = now()
    with pytest.raises(acemq.PublishRefusedError):
        await ledger.send("late", timeout=5)
    assert now() - began == pytest.approx(5, abs=0.1)
    broker.refuse_dials(False)
    await sending

    async def note(payload: str):
        handled.append(payload)

    await ledger.consume(note)
    await until(lambda: len(handled) >= 8)
    assert handled == list("abcdefgh")


async def test_a_count_that_has_failed_is_not_taken_for_an_answer(connect, name):
    old = await described(await connect()).declare()
    await described(await connect(), 8).declare()
    MemoryBroker.named(name).faults.next("exists", "fail")
    await old.send("a")
    with pytest.raises(PartitionCountError):
        await old.send("a")


async def test_a_busy_sender_counts_once(connect, name):
    ledger, asked = await described(await connect()).declare(), []
    MemoryBroker.named(name).faults.next("exists", "fail", match=asked.append)
    for _ in range(20):
        await ledger.send("a")
        await asyncio.sleep(1)
    assert asked == ["ledger.4", "ledger.3"]


async def test_two_passes_of_a_relay_share_one_count(connect, name):
    ledger, asked = await described(mq := await connect()).declare(), []
    headers = {ID: "m-1", TARGET: ordered_target(len(ledger.queues), fnv1a("a"))}
    record = OutboxRecord.written(
        "", "ledger.0", b"", content_type=None, headers=headers, key="a", now=datetime.now(UTC)
    )
    targets = RelayTargets(runtime_of(mq))
    await targets.check([record], 10)
    MemoryBroker.named(name).faults.next("exists", "fail", match=asked.append)
    await asyncio.gather(*(targets.check([record] * 10, 10) for _ in range(2)))
    assert asked == ["ledger.4", "ledger.3"]


async def test_a_relay_without_a_connection_does_not_trust_its_last_count(connect, name):
    old = await described(mq := await connect(name="old")).declare()
    headers = {ID: "m-1", TARGET: ordered_target(len(old.queues), fnv1a("a"))}
    record = OutboxRecord.written(
        "", "ledger.0", b"", content_type=None, headers=headers, key="a", now=datetime.now(UTC)
    )
    targets = RelayTargets(runtime_of(mq))
    assert await targets.check([record], 10) == ([record], [])
    await described(await connect(), 8).declare()
    MemoryBroker.named(name).disconnect("no route", client="old")
    ready, _ = await targets.check([record], 10)
    assert ready == []


@pytest.mark.parametrize("count", [3, 5])
async def test_a_busy_sender_notices_queues_that_an_operator_has_changed(connect, count):
    async def keep_sending():
        for _ in range(31):
            await asyncio.sleep(1)
            await ledger.send("a")

    ledger = await described(mq := await connect()).declare()
    await ledger.send("a")
    await (mq.delete("ledger.3") if count == 3 else mq.declare(Topology().queue("ledger.4")))
    with pytest.raises(PartitionCountError, match=f"now has {count} partitions"):
        await keep_sending()


async def test_a_slow_count_does_not_hold_up_a_send_and_stops_the_next_one(connect, monkeypatch):
    async def exists_slowly(*arguments):
        await asyncio.sleep(1)
        return await exists(*arguments)

    ledger = await described(mq := await connect()).declare()
    await mq.declare(Topology().queue("ledger.4"))
    exists = runtime_of(mq).transport.exists
    monkeypatch.setattr(runtime_of(mq).transport, "exists", exists_slowly)
    await ledger.send("a", timeout=0.1)
    await asyncio.sleep(2)
    with pytest.raises(PartitionCountError):
        await ledger.send("a", timeout=0.1)


@pytest.mark.parametrize(("answer_seconds", "gap_seconds"), [(0, 0), (1.5, 0.3)])
async def test_no_send_passes_one_that_waits_for_the_count(connect, monkeypatch, answer_seconds, gap_seconds):
    async def exists_slowly(*arguments):
        await asyncio.sleep(answer_seconds)
        return await exists(*arguments)

    ledger = await described(mq := await connect(), 1).declare()
    exists = runtime_of(mq).transport.exists
    monkeypatch.setattr(runtime_of(mq).transport, "exists", exists_slowly)
    async with asyncio.TaskGroup() as sends:
        for digit in "0123456789":
            sends.create_task(ledger.send(digit, key="a"))
            await asyncio.sleep(gap_seconds)
    assert "".join(each.payload for each in await mq.pull_many("ledger.0", str, most=10)) == "0123456789"


async def test_processes_of_a_new_build_start_together_after_the_old_ones_have_stopped(connect):
    async def start(delay):
        await asyncio.sleep(delay)
        await (await described(await connect(), 8).declare()).consume(ignore)

    await described(await connect()).declare()
    await asyncio.gather(start(0), start(1))


@pytest.mark.parametrize(("sender", "status"), [("current", "degraded"), ("released", "up")])
async def test_a_consumer_reports_messages_that_were_sent_for_another_number(connect, diagnostics, sender, status):
    ledger = await described(mq := await connect(), 8).declare()
    await ledger.consume(ignore)
    await ledger.send_many(list("abcdefgh"))
    unchecked = await described(await connect(), 4).repartitioning().declare()
    for _ in range(2):
        await (unchecked.send("a") if sender == "current" else mq.send("ledger.0", "a"))
    await until(lambda: ledger.counters.handled == 10)
    (said,) = [each.message for each in diagnostics if each.name == KEY_MISPLACED]
    assert said.startswith("key 'a' belongs to partition 4 of 8")
    assert (await mq.health()).status == status
