"""A delayed record can be taken back in the caller's transaction, and the answer says whether that was in time."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest

from acemq import ConfigurationError
from tests.stores.places import Place, minimal
from tests.stores.relaying import EACH, SERVERS
from tests.support.waiting import until_async


async def with_reminders(place, mq, *ids):
    outbox = mq.outbox(await place.outbox())
    async with place.session() as session, session.begin():
        for id in ids:
            await outbox.bind(session).send("q", 1, delay=60, message_id=id)
    return outbox


async def fetched_tomorrow(store):
    await store.release_due(datetime.now(UTC) + timedelta(days=1), 10)
    return {each.id: each.body for each in (await store.claim(10)).records}


@EACH
async def test_a_cancel_commits_with_its_transaction_and_frees_the_id(place, mq):
    outbox = await with_reminders(place, mq, "gone", "kept", "moved")
    async with place.session() as session:
        bound = outbox.bind(session)
        assert await bound.cancel("kept")
        await session.rollback()
        assert [await bound.cancel(id) for id in ("gone", "gone", "unknown")] == [True, False, False]
        assert await session.run_sync(lambda plain: outbox.bind_sync(plain).cancel("moved"))
        await bound.send("q", 2, delay=120, message_id="moved")
        await session.commit()
        assert await fetched_tomorrow(outbox.store) == {"kept": b"1", "moved": b"2"}
        assert not await bound.cancel("kept")


@SERVERS
async def test_a_relay_neither_takes_nor_waits_for_a_record_that_is_being_cancelled(place, mq):
    outbox = await with_reminders(place, mq, "a", "b")
    async with place.session() as session:
        assert await outbox.bind(session).cancel("a")
        assert list(await fetched_tomorrow(outbox.store)) == ["b"]
    assert list(await fetched_tomorrow(outbox.store)) == ["a"]


async def test_the_store_in_memory_cancels_only_what_still_waits(mq):
    store = await Place().outbox()
    bound = mq.outbox(store).bind(None)
    first, second = await bound.send_many("q", [1, 2], delay=60)
    assert await bound.cancel(first.id)
    assert list(await fetched_tomorrow(store)) == [second.id]
    assert not await bound.cancel(second.id)
    with pytest.raises(ConfigurationError, match="id"):
        await bound.cancel(second)
    with pytest.raises(ConfigurationError, match="cannot cancel"):
        await mq.outbox(minimal(store)).bind(None).cancel("a")


@SERVERS
@pytest.mark.parametrize("moves", [True, False], ids=["move", "cancel"])
async def test_a_cancel_that_waits_for_another_transaction_gives_a_true_answer(place, mq, moves):
    outbox = await with_reminders(place, mq, "cart")
    waiting = {
        "postgresql": "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()",
        "mariadb": "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'DELETE%' AND db = DATABASE()",
    }[place.name]

    async def cancel():
        async with place.session() as session, session.begin():
            return await outbox.bind(session).cancel("cart")

    async with place.session() as session, session.begin():
        assert await outbox.bind(session).cancel("cart")
        cancelling = asyncio.create_task(cancel())
        await until_async(lambda: place.execute(waiting))
        if moves:
            await outbox.bind(session).send("q", 2, delay=120, message_id="cart")
    assert (await cancelling, await fetched_tomorrow(outbox.store)) == (moves, {})
