"""A relay waits when it has nothing to do and only then, marks all that it has published, and stops at its close."""

import asyncio
from datetime import timedelta

import pytest

from acemq import RelayState
from acemq.stores import OutboxBatch
from acemq.transports.memory import MemoryBroker, delay
from tests.stores.places import minimal
from tests.stores.relaying import failing_with, log, of_key, payloads_in, record, store_with
from tests.support.waiting import NEVER

__all__ = ["log"]

pytestmark = [pytest.mark.virtual_time, pytest.mark.filterwarnings("ignore:MemoryOutboxStore")]

MOMENT = 0.01


@pytest.fixture
def broker(mq, name):
    return MemoryBroker.named(name)


def slow_down(broker, seconds):
    broker.faults.next("publish", delay(timedelta(seconds=seconds)), times=1_000)


def fails_at_first(method, times):
    """Stands for a method of a store, and counts its `calls`."""

    async def call(*arguments, **options):
        call.calls += 1
        if call.calls <= times:
            raise ConnectionError("the database is away")
        return await method(*arguments, **options)

    call.calls = 0
    return call


async def test_an_idle_relay_rests_until_a_commit_and_then_fetches_a_whole_key_at_once(mq, log):
    store = await store_with()
    store.purge = fails_at_first(store.purge, times=0)
    async with mq.outbox(store).relay(interval=NEVER) as relay:
        await asyncio.sleep(MOMENT)
        assert (relay.is_busy, relay.counters.sweeps, store.purge.calls) == (False, 1, 1)
        for each in of_key("k", 10):
            await store.add(each)
        assert relay.is_busy
        await asyncio.sleep(MOMENT)
        assert (relay.is_busy, relay.counters.sweeps, await store.pending_count()) == (False, 3, 0)
        relay.wake()
        await asyncio.sleep(MOMENT)
        assert relay.counters.sweeps == 4
    assert (len(log.ids), relay.counters.published, relay.counters.lease_lost) == (10, 10, 0)


async def test_a_relay_fetches_again_within_a_second_if_the_store_may_have_skipped_records(mq, log):
    store = await store_with(record("m"))

    async def skip_once(most):
        del store.claim
        return OutboxBatch(is_partial=True)

    store.claim = skip_once
    async with mq.outbox(store).relay(interval=NEVER):
        await asyncio.sleep(1 + MOMENT)
        assert log.ids == ["m"]


@pytest.mark.parametrize("confirm_seconds", [MOMENT, 2])
@pytest.mark.parametrize("is_minimal", [False, True])
async def test_a_key_goes_on_after_each_confirm_without_waiting_for_the_interval(
    mq, log, broker, confirm_seconds, is_minimal
):
    slow_down(broker, confirm_seconds)
    store = await store_with(*of_key("k", 3))
    async with mq.outbox(minimal(store) if is_minimal else store).relay(interval=NEVER):
        await asyncio.sleep(3 * confirm_seconds + MOMENT)
        assert (log.ids, await store.pending_count()) == (["k0", "k1", "k2"], 0)


async def test_full_batches_leave_side_by_side_but_three_at_most(mq, log, broker):
    slow_down(broker, 1)
    store = await store_with(*map(record, "abcd"))
    async with mq.outbox(store).relay(interval=NEVER, batch=1) as relay:
        await asyncio.sleep(MOMENT)
        assert (log.ids, relay.is_busy) == (["a", "b", "c"], False)
        await asyncio.sleep(2)
        assert await store.pending_count() == 0


async def test_a_good_record_does_not_wait_behind_batches_that_fail(mq, log, broker):
    slow_down(broker, MOMENT)
    store = await store_with(*(record(f"bad-{n}", queue="nowhere") for n in range(8)), record("good"))
    async with mq.outbox(store).relay(interval=NEVER, batch=2) as relay:
        await asyncio.sleep(3 * MOMENT)
        assert (await payloads_in(mq), relay.counters.failed, len(await store.retired())) == ([1], 8, 8)


async def test_records_that_fail_use_one_attempt_in_each_interval(mq, log):
    store = await store_with(record("a", queue="later"), record("b", queue="later", key="k"), *of_key("k", 1))
    store.max_attempts = 10
    async with mq.outbox(store).relay(interval=NEVER):
        await asyncio.sleep(MOMENT)
    assert [each.attempts for each in await store.failing()] == [1, 1]


async def test_a_relay_fetches_nothing_until_a_blocked_broker_is_free(mq, log, broker):
    store = await store_with(record("m"))
    broker.block("disk")
    await asyncio.sleep(MOMENT)
    async with mq.outbox(store).relay(interval=NEVER) as relay:
        await asyncio.sleep(MOMENT)
        assert (relay.state, log.ids) == (RelayState.HELD_UP, [])
        broker.unblock()
        await asyncio.sleep(0.2)
        assert (relay.state, log.ids) == (RelayState.RUNNING, ["m"])


@pytest.mark.parametrize("method", ["claim", "listen", "published"])
async def test_a_call_of_the_store_that_fails_is_repeated_after_a_pause(mq, log, method):
    store = await store_with(record("m"))
    flaky = fails_at_first(getattr(store, method), times=2)
    setattr(store, method, flaky)
    async with mq.outbox(store).relay():
        await asyncio.sleep(MOMENT)
        assert flaky.calls == 1
        await asyncio.sleep(5)
        assert flaky.calls > 2
        assert (log.ids, await store.pending_count()) == (["m"], 0)


async def test_a_sweep_gives_up_a_mark_at_the_end_of_the_lease_and_returns_the_error(mq, log):
    store, error = await store_with(record("m"), lease=1), ConnectionError()
    store.published = failing_with(error)
    async with asyncio.timeout(1):
        assert (await mq.outbox(store).sweep()).errors == (error,)


async def test_a_published_record_is_marked_while_no_fetch_succeeds(mq, log, broker):
    slow_down(broker, 2 * MOMENT)
    store = await store_with(record("m"))
    async with mq.outbox(store).relay(interval=MOMENT) as relay:
        await asyncio.sleep(MOMENT)
        store.release_due = failing_with(ConnectionError())
        await asyncio.sleep(3 * MOMENT)
        assert (relay.state, await store.pending_count(), relay.counters.lease_lost) == (RelayState.FAILING, 0, 0)


async def test_delayed_records_leave_when_they_are_due_although_they_fill_many_batches(mq, log):
    outbox = mq.outbox(await store_with())
    await outbox.bind(None).send_many("q", range(5), delay=90)
    async with outbox.relay(interval=60, batch=1):
        await asyncio.sleep(61)
        assert log.ids == []
        await asyncio.sleep(60)
        assert sorted(await payloads_in(mq)) == [0, 1, 2, 3, 4]


async def test_a_relay_publishes_nothing_after_its_lease_has_ended(mq, log):
    store = await store_with(record("m"), lease=1)
    claim = store.claim

    async def answer_late(most):
        batch = await claim(most)
        await asyncio.sleep(2)
        return batch

    store.claim = answer_late
    assert ((await mq.outbox(store).sweep()).given_back, log.ids) == (1, [])


async def test_a_hot_key_is_marked_within_a_short_lease(mq, log, broker):
    slow_down(broker, 0.3)
    store = await store_with(*of_key("k", 5), lease=1)
    async with mq.outbox(store).relay(interval=NEVER):
        await asyncio.sleep(3)
    assert log.ids == ["k0", "k1", "k2", "k3", "k4"]


@pytest.mark.parametrize("confirm_seconds", [MOMENT / 2, 0.05, 2])
async def test_a_close_returns_as_soon_as_the_last_record_is_marked(mq, log, broker, confirm_seconds):
    slow_down(broker, confirm_seconds)
    store, tasks = await store_with(record("m")), asyncio.all_tasks()
    relay = await mq.outbox(store).relay(interval=NEVER)
    await asyncio.sleep(MOMENT)
    async with asyncio.timeout(confirm_seconds + MOMENT):
        await relay.close()
    assert await store.pending_count() == 0
    assert asyncio.all_tasks() <= tasks


async def test_a_relay_publishes_nothing_after_its_close_has_timed_out(mq, log, broker):
    slow_down(broker, 2)
    store = await store_with(record("m"))
    relay = await mq.outbox(store).relay()
    await asyncio.sleep(MOMENT)
    await relay.close(0)
    await asyncio.sleep(3)
    assert (await payloads_in(mq), await store.pending_count()) == ([], 1)
