"""A broker that deletes a message after 20 deliveries, as RabbitMQ 4 does, deletes none that acemq has fetched."""

import asyncio
import random
from datetime import timedelta

import pytest

import acemq
from acemq import Ack, Backoff, PartitionFailure, Topology, TopologyMode
from acemq.core.transport import Outgoing, Settlement, Verb
from acemq.engine.connection import runtime_of
from acemq.ops.messages.dead_letters import peek
from acemq.transports.memory import MemoryBroker, Profile
from acemq.transports.memory.faults import delay
from tests.engine.consuming.crashing import crash
from tests.support.leases import expire_leases
from tests.support.waiting import until, until_async

AT_ONCE = Backoff(first=timedelta(milliseconds=1), ceiling=timedelta(milliseconds=1))
ROUNDS = 45


@pytest.fixture
def broker(name):
    return MemoryBroker.named(name, profile=Profile.RABBITMQ_4)


@pytest.fixture
def url(broker):
    return f"memory://{broker.name}"


async def left_in(mq, queue):
    pulled = await mq.pull_many(queue, int, most=1000)
    for each in pulled:
        await each.accept()
    return [each.payload for each in pulled]


async def redeliver(mq, queue, times, most=1):
    """Count deliveries as another program or a crash would."""
    transport = runtime_of(mq).transport
    for _ in range(times):
        got = await transport.pull(queue, most=most, wait=timedelta())
        await transport.settle([Settlement(each, Verb.REQUEUE) for each in got])


@pytest.mark.parametrize(
    ("options", "kept", "dead"),
    [
        ({}, [], []),
        ({"dead_letter": True}, [], [7]),
        ({"type": "classic"}, [7], []),
        ({"native": {"rabbitmq": {"x-delivery-limit": -1}}}, [7], []),
    ],
)
async def test_the_profile_gives_a_message_up_when_its_21st_delivery_returns(mq, options, kept, dead):
    await mq.declare(Topology().queue("q", **options).queue("q.dlq", type="classic"))
    await mq.send("q", 7)
    await redeliver(mq, "q", 20)
    assert (await mq.depth("q")).ready == 1
    await redeliver(mq, "q", 1)
    assert (await left_in(mq, "q"), await left_in(mq, "q.dlq")) == (kept, dead)


@pytest.mark.parametrize("limit", [1, 5, 20])
async def test_a_released_message_stays_the_same_and_its_deliveries_are_still_counted(mq, limit):
    topology = Topology().queue("q", native={"rabbitmq": {"x-delivery-limit": limit}})
    await mq.declare(topology.exchange("events", "topic").bind("q", "events", "#"))
    await mq.publish("events", "order.placed", 7, headers={"tenant": "a"}, expires_in=timedelta(hours=1))
    seen = []
    for _ in range(ROUNDS):
        seen.append(await mq.pull("q", int))
        assert await seen[-1].release()
    assert [each.redelivered for each in seen] == [False] + [True] * (ROUNDS - 1)
    assert [each.deliveries for each in seen] == list(range(1, ROUNDS + 1))
    assert {(each.id, each.type, each.attempt, each.payload) for each in seen} == {(seen[0].id, "order.placed", 1, 7)}
    assert {(each.exchange, each.routing_key) for each in seen} == {("events", "order.placed")}
    assert seen[-1].headers == {"tenant": "a"}
    assert "x-acemq-expires-at" in seen[-1].wire_headers


async def test_looks_and_dry_replays_delete_nothing_and_see_everything(mq):
    await mq.declare(Topology().queue("q").queue("home"))
    await mq.send_many("q", range(10))
    for _ in range(ROUNDS):
        assert len(await peek(mq, "q")) == 10
        assert (await mq.replay("q").into("home").dry_run()).replayed == 10
    assert sorted(await left_in(mq, "q")) == list(range(10))


async def test_long_pauses_make_no_dead_letter(name):
    clock, handled = acemq.MovableClock(), []
    broker = MemoryBroker.named(name, clock=clock, profile=Profile.RABBITMQ_4)
    gate = asyncio.Event()

    async def handle(message):
        await gate.wait()
        handled.append(message.payload)

    async with acemq.connect(f"memory://{broker.name}", clock=clock) as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send_many("q", range(2))
        async with mq.consume("q", int, handle, concurrency=1) as consumer:
            for _ in range(25):
                await until(lambda: consumer.in_flight == consumer.waiting == 1)
                consumer.pause()
                await clock.advance(timedelta(seconds=61))
                consumer.resume()
            gate.set()
            await until(lambda: handled == [0, 1])


@pytest.mark.parametrize("concurrency", [1, 4])
async def test_failed_acknowledgements_make_no_dead_letter(name, concurrency):
    clock, handled, failed = acemq.MovableClock(), [], []
    broker = MemoryBroker.named(name, clock=clock, lease=timedelta(seconds=30))

    async def handle(message):
        handled.append(message.payload)

    async with acemq.connect(f"memory://{name}", clock=clock) as mq:
        await mq.declare(Topology().queue("q", dead_letter=True))
        await mq.send("q", 7)
        broker.faults.next("settle", "fail", times=20, match=lambda settlement: not failed.append(settlement))
        async with mq.consume("q", int, handle, concurrency=concurrency) as consumer:
            for count in range(1, 21):
                await until(lambda count=count: len(failed) == count)
                await asyncio.sleep(0.002)
                expire_leases(broker, "q")
            handled.clear()
            await until(lambda: handled or consumer.counters.dead_lettered)
        assert await left_in(mq, "q.dlq") == []


async def test_a_message_whose_move_keeps_failing_is_kept_and_not_handled_again(name):
    clock, runs = acemq.MovableClock(), []
    broker = MemoryBroker.named(name, clock=clock, profile=Profile.RABBITMQ_4)

    async def reject(message):
        runs.append(message.id)
        return Ack.reject("no such customer")

    async with acemq.connect(f"memory://{broker.name}", clock=clock) as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send("q", 7)
        async with mq.consume("q", int, reject, declare=False) as consumer:
            await clock.advance(timedelta(minutes=25))
            assert len(runs) == 5
            await clock.advance(timedelta(hours=15))  # the broker takes it back every 30 minutes
            await mq.declare(Topology().queue("q.dlq", type="classic"))
            await clock.advance(timedelta(minutes=1))
            assert consumer.held == 0
        assert await left_in(mq, "q.dlq") == [7]


async def test_a_full_queue_takes_no_copy_so_the_message_is_dead_lettered_instead_of_deleted(mq, diagnostics):
    await mq.declare(Topology().queue("q", max_length=1).queue("q.dlq", type="classic"))
    await mq.send("q", 1)
    first = await mq.pull("q", int)
    await mq.send("q", 2)
    await first.release()
    releases = 1
    while (pulled := await mq.pull("q", int)).payload == 1:
        releases += await pulled.release()
    assert releases == 19
    assert await left_in(mq, "q.dlq") == [1]
    assert "cannot be replaced by a copy in q" in diagnostics[0].message


@pytest.mark.full
@pytest.mark.parametrize(("limit", "max_deliveries"), [(20, 15), (20, 50), (5, 15)])
async def test_crashes_are_counted_up_to_max_deliveries_whatever_the_limit(url, mq, limit, max_deliveries):
    await mq.declare(Topology().queue("q", native={"rabbitmq": {"x-delivery-limit": limit}}))
    await mq.send_many("q", range(30))
    handled, crashes = await crash_until_done(url, 30, {0}, max_deliveries=max_deliveries)
    assert (crashes, handled, await left_in(mq, "q.dlq")) == (max_deliveries, set(range(1, 30)), [0])


@pytest.mark.parametrize("max_deliveries", [2, 3, 4, 5, 15])
async def test_slow_messages_before_it_do_not_add_crashes(url, mq, max_deliveries):
    await mq.declare(Topology().queue("q"))
    await mq.send_many("q", range(9))
    handled, runs = set(), []

    async def start(process, crash_now):
        async def handle(message):
            if message.payload == 4:
                runs.append(message.deliveries)
                await crash_now()
            await asyncio.sleep(0.05)
            handled.add(message.payload)

        await process.consume("q", int, handle, max_deliveries=max_deliveries)
        return lambda: len(handled) == 8 and count_in(url, "q.dlq")

    await crash_often(url, start)
    assert (runs, await left_in(mq, "q.dlq")) == (list(range(1, max_deliveries + 1)), [4])


@pytest.mark.full
@pytest.mark.parametrize("options", [{}, {"exclusive": True}, *({"max_deliveries": most} for most in (1, 2, 3, 4))])
@pytest.mark.parametrize("profile", [Profile.FULL, Profile.RABBITMQ, Profile.RABBITMQ_4], ids=lambda each: each.name)
async def test_many_messages_that_crash_take_no_other_with_them(name, profile, options):
    broker, fatal = MemoryBroker.named(name, profile=profile), {3, 4, 5, 6, 7, 8, 20, 39}
    async with acemq.connect(f"memory://{broker.name}") as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send_many("q", range(40))
        handled, _ = await crash_until_done(f"memory://{broker.name}", 40, fatal, **options)
        assert (handled, sorted(await left_in(mq, "q.dlq"))) == (set(range(40)) - fatal, sorted(fatal))


async def crash_until_done(url, count, fatal, **options):
    """Start consumers until each message is handled or dead-lettered. Return the handled ones, and the crashes."""
    handled, has_crashed = set(), asyncio.Event()

    async def handle(message):
        if message.payload in fatal or has_crashed.is_set():
            has_crashed.set()
            await asyncio.Event().wait()
        handled.add(message.payload)

    async def has_ended():
        return has_crashed.is_set() or len(handled) + (await mq.depth("q.dlq")).ready >= count

    for crashes in range(200):
        has_crashed.clear()
        mq = await acemq.connect(url)
        await mq.consume("q", int, handle, **options)
        await until_async(has_ended)
        if not has_crashed.is_set():
            await mq.close()
            return handled, crashes
        await crash(mq)
    raise AssertionError("the consumer still crashes")


async def test_messages_that_were_counted_together_are_not_given_up(name):
    broker, handled = MemoryBroker.named(name), []
    async with acemq.connect(f"memory://{broker.name}") as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send_many("q", range(5))
        await redeliver(mq, "q", 30, most=5)
        async with mq.consume("q", int, lambda message: handled.append(message.payload)):
            await until(lambda: len(handled) == 5)


async def test_an_exclusive_consumer_keeps_the_order_where_the_broker_has_no_limit(name):
    broker, handled = MemoryBroker.named(name), []
    async with acemq.connect(f"memory://{broker.name}") as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send_many("q", range(10))
        await redeliver(mq, "q", 12, most=5)
        async with mq.consume("q", int, lambda message: handled.append(message.payload), exclusive=True, concurrency=1):
            await until(lambda: len(handled) == 10)
    assert handled == list(range(10))


async def crash_often(url, start, times=40):
    """`start(mq, crash)` starts the consumers. Their process dies when a handler awaits `crash()`."""
    for _ in range(times):
        has_crashed, mq = asyncio.Event(), await acemq.connect(url)

        async def crash_now(has_crashed=has_crashed):
            has_crashed.set()
            await asyncio.Event().wait()

        has_ended = await start(mq, crash_now)
        await until(lambda: has_crashed.is_set() or has_ended())  # noqa: B023
        if not has_crashed.is_set():
            return await mq.close()
        await crash(mq)
    raise AssertionError("the consumer still crashes")


async def test_a_message_that_waits_for_its_retry_is_not_given_up_with_its_neighbour(url, mq):
    await mq.declare(Topology().queue("q"))
    await mq.send_many("q", range(2))
    retry, handled = acemq.RetryPolicy.fixed(2, timedelta(seconds=0.5)), []

    async def start(process, crash_now):
        async def handle(message):
            if message.payload == 1:
                await crash_now()
            if message.attempt == 1:
                raise ConnectionError("try again")
            handled.append(message.payload)

        consumer = await process.consume("q", int, handle, retry=retry)
        return lambda: handled and consumer.counters.dead_lettered

    await crash_often(url, start)
    assert (handled, await left_in(mq, "q.dlq")) == ([0], [1])


async def test_a_message_in_a_lower_lane_is_not_given_up_for_crashes_in_a_higher_one(url, mq):
    await mq.declare(Topology().queue("q", priorities="lanes"))
    await mq.send("q", 0, priority=0)
    await mq.send_many("q", [1, 2], priority=2)
    handled = []

    async def start(process, crash_now):
        async def handle(message):
            await (crash_now() if message.payload else asyncio.sleep(0.05))
            handled.append(message.payload)

        await process.consume("q", int, handle, concurrency=1)
        return lambda: handled and count_in(url, "q.high.dlq") == 2

    await crash_often(url, start)
    assert (handled, await left_in(mq, "q.low.dlq")) == ([0], [])


@pytest.mark.full
async def test_a_crash_in_one_consumer_takes_no_message_of_another(url, mq):
    await mq.declare(Topology().queue("fatal").queue("slow"))
    await mq.send_many("fatal", range(3))
    await mq.send_many("slow", range(5))
    handled = set()

    async def start(process, crash_now):
        async def slow(message):
            await asyncio.sleep(0.05)
            handled.add(message.payload)

        async def fatal(message):
            await asyncio.sleep(0.005)
            await crash_now()

        await asyncio.gather(process.consume("slow", int, slow), process.consume("fatal", int, fatal))
        return lambda: len(handled) == 5 and count_in(url, "fatal.dlq") == 3

    await crash_often(url, start, times=80)
    assert await left_in(mq, "slow.dlq") == []


@pytest.mark.parametrize("partition_first", [True, False])
async def test_a_crash_in_a_partition_takes_no_message_of_another_consumer(url, mq, partition_first):
    await mq.declare(Topology().queue("slow"))
    await (await ledger_of(mq)).send(0, key="k")
    await mq.send("slow", 1)
    crashes, handled = [], []

    async def start(process, crash_now):
        async def slow(message):
            await asyncio.sleep(0.05)
            handled.append(message.payload)

        async def fatal(message):
            crashes.append(message.payload)
            await asyncio.sleep(0.005)
            await crash_now()

        ledger = await ledger_of(process)
        openings = [ledger.consume(fatal), process.consume("slow", int, slow)]
        for opening in openings if partition_first else reversed(openings):
            await opening
        return lambda: ledger.halted_partitions and (handled or count_in(url, "slow.dlq"))

    await crash_often(url, start)
    assert (len(crashes), await left_in(mq, "slow.dlq")) == (15, [])


async def test_crashes_are_counted_although_the_message_waits_for_its_claim_after_each(url, mq):
    await mq.declare(Topology().queue("q"))
    await mq.send("q", 0)
    crashes = []

    async def start(process, crash_now):
        waits = [Ack.in_progress(timedelta())]

        async def handle(message):
            if waits:
                return waits.pop()
            crashes.append(message.payload)
            return await crash_now()

        await process.consume("q", int, handle)
        return lambda: count_in(url, "q.dlq")

    await crash_often(url, start)
    assert (len(crashes), await left_in(mq, "q.dlq")) == (15, [0])


async def test_duplicates_that_take_turns_at_a_claim_do_not_set_each_other_back(mq):
    await mq.declare(Topology().queue("q"))
    for _ in range(2):
        await mq.send("q", 0, message_id="same")
    await redeliver(mq, "q", 13, most=2)
    counts = []

    async def handle(message):
        counts.append((message.deliveries, "x-acemq-postponed" in message.wire_headers))

    async with mq.consume("q", int, handle):
        await until(lambda: len(counts) == 2)
    assert counts == [(14, False), (14, False)]


def count_in(url, queue):
    return sum(each.queue == queue for each in MemoryBroker.named(url.removeprefix("memory://")).snapshot())


# Partitions


async def ledger_of(mq, failure=PartitionFailure.STOP):
    return await mq.ordered("ledger", int).partitions(1).on_failure(failure, attempts=1).declare()


def refuse(message):
    raise LookupError("no such account")


@pytest.mark.parametrize("prefetch", [1, 4])
async def test_consumers_that_stop_at_once_keep_a_partition_whole(mq, prefetch):
    ledger, handled = await ledger_of(mq), []
    for number in range(10):
        await ledger.send(number, key="a")
    for _ in range(ROUNDS):
        async with ledger.consume(refuse, prefetch=prefetch):
            pass
    async with ledger.consume(lambda message: handled.append(message.payload), prefetch=prefetch):
        await until(lambda: ledger.resume() or len(handled) == 10)
    assert handled == list(range(10))


async def near_the_limit(mq):
    """Return a partition whose ten messages move to the head queue in one batch."""
    ledger = await ledger_of(mq)
    for number in range(10):
        await ledger.send(number, key="a")
    await redeliver(mq, "ledger.0", 17, most=10)
    return ledger


async def handle_all(ledger, count, prefetch):
    async def apply(number: int):
        handled.append(number)

    handled = []
    async with ledger.consume(apply, prefetch=prefetch):
        await until(lambda: ledger.resume() or len(handled) >= count)
    return handled


@pytest.mark.parametrize(("effect", "times"), [("refuse", 1), ("refuse", 99), ("fail", 1)])
async def test_no_message_passes_one_whose_copy_has_missed_the_head_queue(broker, mq, effect, times):
    ledger = await near_the_limit(mq)
    broker.faults.next("publish", effect, times=times, match=lambda copy: copy.body == b"5")
    assert await handle_all(ledger, 10, prefetch=10) == list(range(10))


@pytest.mark.parametrize("prefetch", [1, 10])
@pytest.mark.parametrize(
    ("refused", "then"),
    [
        (b"5", "nothing"),
        (b"458", "nothing"),
        (b"5", "late deliveries"),
        (b"5", "another refusal"),
        (b"56", "another refusal"),
    ],
)
async def test_the_next_consumer_finds_the_gap_in_a_batch_after_a_crash(
    url, broker, mq, monkeypatch, prefetch, refused, then
):
    def is_refused(copy):
        if copy.body == b"5":
            broker.faults.next("publish", delay(600), match=lambda mark: not mark.body)
        return bool(copy.body) and copy.body in refused

    def feed_late(queue):
        asyncio.get_running_loop().call_later(2 if queue is broker.queues["ledger.0"] else 0, feed, queue)

    ledger, feed = await near_the_limit(mq), broker.feed
    broker.faults.next("publish", "refuse", times=len(refused), match=is_refused)
    async with acemq.connect(url) as first:
        await (await ledger_of(first)).consume(refuse, prefetch=10)
        await until(lambda: not broker.faults.planned)
        await crash(first)
    if then == "late deliveries":
        monkeypatch.setattr(broker, "feed", feed_late)
    elif then == "another refusal":
        broker.faults.next("publish", "refuse", match=lambda copy: copy.body == b"5")
    assert await handle_all(ledger, 10, prefetch) == list(range(10))
    assert await ledger.depths() == {0: 0}


async def test_a_batch_whose_first_messages_are_handled_goes_on_after_a_restart(mq):
    async def apply(number: int):
        if number == 5:
            raise LookupError("no such account")

    ledger = await near_the_limit(mq)
    async with ledger.consume(apply, prefetch=10):
        await until(lambda: ledger.counters.handled == 5 or ledger.resume())
    assert await handle_all(ledger, 5, prefetch=10) == [5, 6, 7, 8, 9]


async def test_equal_messages_without_an_id_are_not_taken_for_copies_of_each_other(mq):
    ledger = await ledger_of(mq)
    ticks = [
        Outgoing(exchange="", routing_key="ledger.0", body=body, headers={}, message_id="", content_type=None)
        for body in (b"0", b"0", b"1", b"2", b"1", b"2")
    ]
    await runtime_of(mq).transport.publish(ticks, within=timedelta(seconds=30))
    await redeliver(mq, "ledger.0", 17, most=4)

    async def apply(number: int):
        if number == 2:
            raise LookupError("no such account")

    async with ledger.consume(apply, prefetch=5):
        await until(lambda: ledger.counters.handled == 3 or ledger.resume())
    assert await handle_all(ledger, 3, prefetch=5) == [2, 1, 2]


async def test_a_message_from_the_head_queue_is_skipped_into_the_dead_letters_of_its_partition(mq):
    ledger, handled = await ledger_of(mq), []
    for number in range(3):
        await ledger.send(number, key="a")
    await redeliver(mq, "ledger.0", 18)
    async with ledger.consume(lambda message: handled.append(message.payload)):
        await until(lambda: ledger.halted_partitions)
        await ledger.skip(0)
        await until(lambda: handled == [1, 2])
    dead = await mq.pull("ledger.0.dlq", int)
    assert (dead.payload, dead.failure.queue, dead.failure.how) == (0, "ledger.0", "delivery_limit")
    assert (await mq.depth("ledger.0.head")).ready == 0


@pytest.mark.full
async def test_the_head_queue_is_read_while_publishing_is_blocked(mq, broker):
    ledger, handled = await ledger_of(mq), []
    for number in range(3):
        await ledger.send(number, key="a")
    await redeliver(mq, "ledger.0", 12)
    async with ledger.consume(refuse):
        await until(lambda: ledger.halted_partitions)
    assert (await mq.depth("ledger.0.head")).ready == 2  # with the mark of the stop
    broker.block("low on memory")
    async with ledger.consume(lambda message: handled.append(message.payload)):
        await until(lambda: handled == [0, 1, 2])


async def test_without_a_head_queue_the_dead_letters_get_a_copy_before_the_broker_deletes(url, mq):
    ledger, told = await ledger_of(mq), []
    await ledger.send(7, key="a")
    async with ledger.consume(refuse):
        await until(lambda: ledger.halted_partitions)
    async with acemq.connect(url, topology=TopologyMode.VERIFY, on_diagnostic=told.append) as verifying:
        ledger = await ledger_of(verifying)
        for _ in range(20):
            async with ledger.consume(refuse):
                await until(lambda: ledger.halted_partitions)
    assert not await mq.exists("ledger.0.head")
    assert set(await left_in(mq, "ledger.0.dlq")) == {7}
    assert any("cannot be replaced by a copy in ledger.0.head" in each.message for each in told)


@pytest.mark.full
@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.full) for seed in range(1, 12))])
async def test_two_processes_keep_the_order_through_cuts_stops_and_crashes(url, broker, mq, seed):
    chance, done, may_succeed = random.Random(seed), [], set()
    ledger = await ledger_of(mq)
    for number in range(12):
        await ledger.send(number, key="a")

    async def apply(message):
        assert message.payload <= len(done), "a message has passed an earlier one"
        if message.payload not in may_succeed:
            raise LookupError("not yet")
        done[message.payload :] = [message.payload, *done[message.payload + 1 :]]

    async def start():
        process = await acemq.connect(url, reconnect=AT_ONCE, on_diagnostic=lambda each: failures.append(each.failure))
        queue = await ledger_of(process)
        await queue.consume(apply, prefetch=chance.choice((1, 3)), hold=timedelta(milliseconds=chance.choice((2, 999))))
        return process, queue

    failures, processes = [], [await start(), await start()]
    for step in range(300):
        process, queue = processes[at := chance.randrange(2)]
        match chance.choice(("cut", "stop", "crash", "resume")):
            case "cut":
                broker.disconnect("cut by a test")
                await until(lambda: all(each.state.phase == "connected" for each, _ in processes))
            case "resume":
                queue.resume()
            case end:
                await (process.close() if end == "stop" else crash(process))
                processes[at] = await start()
        may_succeed.add(step // 100 * 2 - 1)
        may_succeed.add(step // 100 * 2 - 2)
        await asyncio.sleep(chance.choice((0, 0.001, 0.003)))
    may_succeed.update(range(12))
    await until(lambda: [queue.resume() for _, queue in processes] and len(done) == 12)
    for process, _ in processes:
        await process.close()
    assert done == list(range(12))
    assert not any(isinstance(each, AssertionError) for each in failures)
    async with acemq.connect(url) as fresh:  # after so many cuts, `mq` may pause for 30 s before it connects again
        assert await fresh.exists("ledger.0.head")


async def test_crashes_at_several_messages_of_a_partition_take_none_behind_them(url, mq):
    ledger, handled = await ledger_of(mq, PartitionFailure.SKIP), []
    for number in range(8):
        await ledger.send(number, key="a")
    MemoryBroker.named(url.removeprefix("memory://")).faults.next(
        "publish", delay(timedelta(milliseconds=5)), times=999
    )

    async def start(process, crash_now):
        async def apply(message):
            if message.payload < 3:
                await crash_now()
            handled.append(message.payload)

        await (await ledger_of(process, PartitionFailure.SKIP)).consume(apply, prefetch=8)
        return lambda: 7 in handled

    await crash_often(url, start, times=60)
    assert (handled, await left_in(mq, "ledger.0.dlq")) == ([3, 4, 5, 6, 7], [0, 1, 2])


@pytest.mark.full
async def test_short_runs_with_slow_confirms_lose_no_prefetched_message_of_a_partition(mq, broker):
    ledger, handled = await ledger_of(mq), []
    for number in range(120):
        await ledger.send(number, key="a")
    await redeliver(mq, "ledger.0", 11, most=120)
    broker.faults.next("publish", delay(timedelta(milliseconds=90)), times=9_999)

    async def fail(number: int):  # a thread would end virtual time, and might still run at the close
        raise LookupError("no such account")

    for _ in range(11):
        consumer = await ledger.consume(fail, prefetch=120)
        await asyncio.sleep(0.2)
        await consumer.close(0)

    async def apply(number: int):
        handled.append(number)

    async with ledger.consume(apply, prefetch=120):
        await until(lambda: 119 in handled)
    assert list(dict.fromkeys(handled)) == list(range(120))


async def test_looks_at_a_partition_keep_its_order(mq):
    ledger = await ledger_of(mq)
    for number in range(3):
        await ledger.send(number, key="a")
    for _ in range(15):
        await peek(mq, "ledger.0", limit=1)
    assert await left_in(mq, "ledger.0") == [0, 1, 2]


async def test_no_message_passes_one_that_the_head_queue_has_refused(mq, broker):
    ledger, handled = await ledger_of(mq), []
    for number in range(3):
        await ledger.send(number, key="a")
    await redeliver(mq, "ledger.0", 12, most=3)
    broker.faults.next("publish", "refuse", match=lambda copy: copy.body == b"0")
    async with ledger.consume(refuse, prefetch=3):
        await until(lambda: ledger.halted_partitions)
    async with ledger.consume(lambda message: handled.append(message.payload), prefetch=3):
        await until(lambda: len(handled) == 3)
    assert handled == [0, 1, 2]


async def test_a_message_in_the_head_queue_is_counted_and_keeps_the_number_of_partitions(mq):
    ledger = await ledger_of(mq)
    await ledger.send(7, key="a")
    await redeliver(mq, "ledger.0", 12)
    async with ledger.consume(refuse):
        await until(lambda: ledger.halted_partitions)
    assert ((await mq.depth("ledger.0")).ready, await ledger.depths()) == (0, {0: 2})  # with the mark of the stop
    with pytest.raises(acemq.PartitionCountError):
        await mq.ordered("ledger", int).partitions(4).declare()
