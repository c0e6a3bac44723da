"""An outbox as an operator sees it, of any store that retires records."""

import warnings
from datetime import UTC, datetime, timedelta

import pytest

from acemq import ConfigurationError, Envelope, MemoryOutboxStore, OutboxRecord
from acemq.core.clock import MovableClock
from acemq.jobs import Actor
from acemq.ops import outbox
from acemq.ops.base.bulk import BulkResult, Pace

AMY = Actor(by="amy")


def record(id: str, *, key: str | None = None) -> OutboxRecord:
    return OutboxRecord.of("orders", "order.placed", {"id": id}, envelope=Envelope.of("order.placed", id=id), key=key)


@pytest.fixture
def clock() -> MovableClock:
    return MovableClock(datetime.now(UTC))


@pytest.fixture
async def store(clock: MovableClock) -> MemoryOutboxStore:
    """`o-1` and `o-10` failed once and are retired for it; `o-2` waits behind the first of them."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        store = MemoryOutboxStore(max_attempts=1, clock=clock)
    for each in (record("o-1", key="k"), record("o-10"), record("o-2", key="k")):
        await store.add(each)
    batch = await store.claim(10)
    for each in batch.records:
        assert await store.failed(each.id, "no such exchange", batch.token)
    return store


async def test_what_is_retired_or_waits_for_a_minute_needs_somebody(
    store: MemoryOutboxStore, clock: MovableClock
) -> None:
    line = await outbox.summarize(store)
    assert (line.outbox, line.pending, line.retired, line.needs_attention) == ("memory", 3, 2, True)
    await outbox.discard(store, ["o-1", "o-10"], "nobody wants them", by=AMY)
    assert not (await outbox.summarize(store)).needs_attention
    await clock.advance(timedelta(seconds=61))
    line = await outbox.summarize(store)
    assert (line.pending, line.retired, line.needs_attention) == (1, 0, True)


async def test_what_is_retired_is_shown_with_its_error(store: MemoryOutboxStore) -> None:
    first, second = await outbox.list_retired(store)
    assert (first.id, first.type, first.target, first.key) == ("o-1", "order.placed", "orders on 'order.placed'", "k")
    assert (first.attempts, first.error, first.body) == (1, "no such exchange", b'{"id":"o-1"}')
    assert second.id == "o-10"
    assert [line.id for line in await outbox.list_retired(store, limit=1)] == ["o-1"]
    with pytest.raises(ConfigurationError, match="limit=0"):
        await outbox.list_retired(store, limit=0)


async def test_a_record_is_found_by_the_beginning_of_its_id(store: MemoryOutboxStore) -> None:
    assert (await outbox.find(store, "o-1", completes=True)).id == "o-1", "the whole id comes first"
    assert (await outbox.find(store, "o-10")).id == "o-10"
    with pytest.raises(ConfigurationError, match="2 failed records of memory begin with 'o'"):
        await outbox.find(store, "o", completes=True)
    with pytest.raises(ConfigurationError, match="'o-2' is among the 2 failed records of memory: it has not failed"):
        await outbox.find(store, "o-2")


async def test_one_unknown_id_among_several_leaves_all_as_they_are(store: MemoryOutboxStore) -> None:
    with pytest.raises(ConfigurationError, match="'o-3'"):
        await outbox.whole_ids(store, ["o-1", "o-3"])
    assert await outbox.whole_ids(store, ["o-1", "o-10", "o-1"]) == ["o-1", "o-10"]
    assert await outbox.all_to_release(store) == (["o-1", "o-10"], None)


async def test_released_records_are_tried_again_from_the_first_attempt(store: MemoryOutboxStore) -> None:
    told: list[BulkResult] = []
    result = await outbox.release(store, ["o-1", "o-10"], by=AMY, pace=Pace(progress=told.append))
    assert (result.asked, result.affected, result.skipped, result.left) == (2, 2, {}, 0)
    assert [each.affected for each in told] == [1, 2]
    assert [(each.id, each.attempts) for each in (await store.claim(10)).records] == [("o-1", 0), ("o-10", 0)]


async def test_a_discarded_record_lets_go_what_waits_behind_it(store: MemoryOutboxStore) -> None:
    assert (await store.claim(10)).records == []
    await outbox.discard(store, ["o-1"], "made by mistake", by=AMY)
    assert [each.id for each in (await store.claim(10)).records] == ["o-2"]


async def test_what_somebody_else_has_dealt_with_is_left_and_counted(store: MemoryOutboxStore) -> None:
    await store.release("o-1")
    result = await outbox.discard(store, ["o-1", "o-10"], "too late", by=AMY)
    assert (result.affected, result.skipped, result.left) == (1, {"not_retired": 1}, 0)
    assert (await store.status()).pending == 2


async def test_a_discard_needs_a_reason(store: MemoryOutboxStore) -> None:
    with pytest.raises(ConfigurationError, match="say why"):
        await outbox.discard(store, ["o-1"], "  ", by=AMY)
    assert (await store.status()).retired == 2


async def test_an_act_that_is_cut_short_has_said_how_far_it_came(store: MemoryOutboxStore) -> None:
    told: list[BulkResult] = []

    def interrupted(so_far: BulkResult) -> None:
        told.append(so_far)
        raise ConnectionError("the database is away")

    with pytest.raises(ConnectionError):
        await outbox.release(store, ["o-1", "o-10"], by=AMY, pace=Pace(progress=interrupted))
    assert [(each.affected, each.left) for each in told] == [(1, 1)]
    assert (await store.status()).retired == 1


async def test_a_failing_record_is_named_and_only_one_that_is_not_tried_blames_the_relay(clock: MovableClock) -> None:
    with warnings.catch_warnings(action="ignore"):
        store = MemoryOutboxStore(clock=clock)
    await store.add(record("o-1", key="k"))
    await store.add(record("o-2", key="k"))
    await clock.advance(timedelta(minutes=2))
    assert (await outbox.summarize(store)).is_unattended
    assert await store.failed("o-1", "no such exchange", (await store.claim(1)).token)
    line = await outbox.summarize(store)
    assert (line.is_unattended, line.needs_attention, line.failing.error) == (False, True, "no such exchange")
    batch = await store.claim(1)
    assert not await store.discard("o-1", "while a relay tries it")
    await store.give_back(["o-1"], batch.token)
    assert await store.discard("o-1", "misspelt")
