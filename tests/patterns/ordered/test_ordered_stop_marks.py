"""Only the deaths of processes bring the first message of a partition to the limit of its deliveries."""

from asyncio import Event, sleep
from datetime import timedelta

import pytest

from acemq import Ack, Message, RetryPolicy, Topology
from acemq.core.transport import AccessDenied, Outgoing
from acemq.engine.connection import runtime_of
from acemq.transports.memory import raises
from tests.engine.consuming.crashing import crash
from tests.patterns.bank import bank as bank
from tests.patterns.bank import on
from tests.support.leases import expire_leases

pytestmark = pytest.mark.virtual_time

ENTRIES = ["a0", "a1", "a2"]
HEAD = "ledger.0.head"
EVERY_KIND = on("RABBITMQ_4", "AWS", "FULL")


async def fail(message: Message[str]):
    raise OSError("the provider is down")


async def hang(message: Message[str]):
    await Event().wait()


async def run(bank, handler, end, *, seconds=1.5, **options):
    """Let a process run until its `end`. Return whether it has halted for crashes."""
    mq, ledger = await bank.connect()
    consumer = await ledger.consume(handler, **options)
    await sleep(seconds)
    if end.startswith("cut"):
        bank.broker.disconnect("cut")
        await sleep(0 if end == "cut and stop at once" else 40)
    is_halted = any("as after crashes" in each.error for each in ledger.halted_partitions.values())
    if end == "kill":
        await crash(mq)
    else:
        await consumer.close(0)
    await sleep(31)  # Leases end.
    return is_halted


async def kills_until_halt(bank, handler=hang, **options):
    for kills in range(25):
        if await run(bank, handler, "kill", **options):
            return kills
    return None


async def assert_goes_on(bank, entries=ENTRIES):
    _, ledger = await bank.connect()
    await ledger.consume(bank.apply)
    await sleep(15)
    assert (bank.done, bank.broker.snapshot()) == (entries, [])


@EVERY_KIND
@pytest.mark.parametrize("handler", [fail, hang])
@pytest.mark.parametrize("ends", [["kill"], ["cut", "kill"], ["cut and stop at once"], ["kill", "stop"] * 14], ids=len)
async def test_a_kill_does_not_make_earlier_restarts_count(bank, handler, ends):
    await bank.ledger_with(ENTRIES)
    for end in ["stop"] * 16 + ends:
        assert not await run(bank, handler, end)
    await assert_goes_on(bank)


@EVERY_KIND
async def test_a_kill_does_not_make_earlier_lost_connections_count(bank):
    await bank.ledger_with(ENTRIES)
    mq, ledger = await bank.connect()
    await ledger.consume(fail)
    for _ in range(17):
        await sleep(40)
        bank.broker.disconnect("cut")
        expire_leases(bank.broker, "ledger.0")
    await sleep(40)
    await crash(mq)
    await sleep(31)
    await assert_goes_on(bank)


async def test_a_deploy_and_a_kill_do_not_end_the_retries_of_a_long_halt(bank):
    await bank.ledger_with(ENTRIES)
    await run(bank, fail, "stop", seconds=200, hold=5)
    await run(bank, fail, "kill", seconds=0.5)
    await assert_goes_on(bank)


@EVERY_KIND
async def test_a_message_that_begins_to_crash_after_many_restarts_halts_after_15_crashes(bank):
    await bank.ledger_with(ENTRIES)
    for _ in range(15):
        await run(bank, fail, "stop")
    assert await kills_until_halt(bank) == 15
    assert await run(bank, hang, "stop")
    assert await run(bank, hang, "stop")


@pytest.mark.parametrize(("first_try", "kills"), [(Ack.retry("away"), 19), (Ack.in_progress(), 15)])
async def test_a_message_that_crashes_only_in_its_second_try_halts_too(bank, first_try, kills):
    async def crash_in_retry(message: Message[str]):
        if message.delivery not in tried:
            tried.add(message.delivery)
            return first_try
        return await hang(message)

    tried = set()
    await bank.ledger_with(ENTRIES)
    assert await kills_until_halt(bank, crash_in_retry) == kills


@EVERY_KIND
async def test_a_message_that_crashes_only_after_many_failures_halts_too(bank):
    await bank.ledger_with(ENTRIES)
    assert await kills_until_halt(bank, fail, seconds=10) == 19


@EVERY_KIND
async def test_a_stop_after_three_failures_rules_out_the_kills_before_it(bank):
    await bank.ledger_with(ENTRIES)
    for end in ["kill"] * 14 + ["stop"] + ["kill"] * 14:
        assert not await run(bank, fail, end, seconds=4)
    await assert_goes_on(bank)


@on("RABBITMQ_4", "AWS")
async def test_leases_that_end_between_the_failures_of_a_slow_handler_do_not_count(bank):
    async def fail_slowly(message: Message[str]):
        await sleep(10)
        await fail(message)

    await bank.ledger_with(["a0"])
    mq, ledger = await bank.connect()
    await ledger.consume(fail_slowly, retry=RetryPolicy(max_attempts=None, first=timedelta()))
    for _ in range(12):
        await sleep(45)
        for queue in {each.queue for each in bank.broker.snapshot() if each.body}:
            expire_leases(bank.broker, queue)
    await sleep(45)
    await crash(mq)
    await sleep(31)
    assert await kills_until_halt(bank) == 14


@EVERY_KIND
async def test_the_crashes_of_a_message_do_not_count_for_the_next_one(bank):
    await bank.ledger_with(ENTRIES, deliveries=14)
    bank.seconds = {"a1": 1000}
    await run(bank, bank.apply, "kill", seconds=5, prefetch=3)
    assert (bank.done, await kills_until_halt(bank, prefetch=3)) == (["a0"], 14)


@on("RABBITMQ_4", "AWS")
async def test_a_handler_that_always_outlasts_its_lease_halts(bank):
    ledger = await bank.ledger_with(["a0"])
    await ledger.consume(hang)
    for _ in range(20):
        await sleep(3)
        for queue in {each.queue for each in bank.broker.snapshot() if each.body}:
            expire_leases(bank.broker, queue)
    await sleep(3)
    assert "as after crashes" in ledger.halted_partitions[0].error


@pytest.mark.full
async def test_restarts_with_more_than_a_thousand_fetched_messages_do_not_halt(bank):
    await bank.ledger_with([f"a{number}" for number in range(1_100)])
    for _ in range(24):
        assert not await run(bank, fail, "stop", seconds=10, prefetch=1_100, hold=3, retry=RetryPolicy.none())


@on("RABBITMQ_4", "AWS")
async def test_a_mark_of_0_8_explains_all_earlier_deliveries(bank):
    await bank.ledger_with(ENTRIES, deliveries=16)
    mq, _ = await bank.connect()
    await mq.declare(Topology().queue(HEAD, native={"rabbitmq": {"x-delivery-limit": 1_000_000_000}}))
    headers = {"x-acemq-end-of-head": True, "x-acemq-orderly-stop": True}
    mark = Outgoing(exchange="", routing_key=HEAD, body=b"", headers=headers, message_id="m", content_type=None)
    await runtime_of(mq).transport.publish([mark], within=timedelta(seconds=30))
    await run(bank, hang, "kill")
    await assert_goes_on(bank)


@on("RABBITMQ_4", "AWS")
async def test_restarts_leave_one_mark(bank):
    await bank.ledger_with(ENTRIES)
    for _ in range(8):
        await run(bank, fail, "stop")
    (mark,) = (each for each in bank.broker.snapshot() if not each.body)
    assert (mark.queue, mark.headers["x-acemq-end-of-head"], mark.headers["x-acemq-orderly-stop"]) == (HEAD, True, True)


async def test_a_mark_that_is_left_over_is_dropped(bank):
    await bank.ledger_with(ENTRIES)
    for _ in range(6):
        await run(bank, fail, "stop")
    mq, _ = await bank.connect()
    await mq.purge("ledger.0")
    assert [each.queue for each in bank.broker.snapshot()] == [HEAD]
    await assert_goes_on(bank, [])


@on("AWS")
@pytest.mark.parametrize("trouble", ["error", "lease"])
async def test_a_partition_waits_for_a_mark_that_cannot_be_read_yet(bank, trouble):
    await bank.ledger_with(ENTRIES)
    for _ in range(16):
        await run(bank, fail, "stop")
    if trouble == "error":
        bank.broker.faults.next("pull", "fail", times=3)
    else:
        mq, _ = await bank.connect()
        await runtime_of(mq).transport.pull(HEAD, most=1, wait=timedelta())
        await crash(mq)
        await sleep(25)
    await assert_goes_on(bank)


@on("AWS")
async def test_a_partition_goes_on_without_rights_on_its_marks(bank, caplog):
    await bank.ledger_with(ENTRIES, deliveries=6)
    bank.broker.faults.next("exists", raises(AccessDenied("no rights")), times=99, match=lambda queue: queue == HEAD)
    await assert_goes_on(bank)
    assert sum(f"{HEAD} cannot be used" in each for each in caplog.messages) == 1
