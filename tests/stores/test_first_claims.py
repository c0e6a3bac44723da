"""The first claim of a process looks for legacy claims. That must not make it fail on SQLite."""

import asyncio

import pytest
from sqlalchemy import event, text
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import DbIdempotencyStore, with_savepoints
from acemq.core.claims.keys import LegacyForm
from acemq.stores import RETENTION
from tests.stores.inboxes import with_legacy
from tests.stores.places import DATABASES
from tests.support.tiers import full_after


async def test_the_first_claim_waits_for_another_writer_and_succeeds(tmp_path):
    engine = with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db"))
    one, two, writes = DbIdempotencyStore(engine), DbIdempotencyStore(engine), asyncio.Event()
    await one.create()

    def note(connection, cursor, statement, *_):
        if not statement.startswith("SELECT"):
            writes.set()

    async with engine.begin() as first, engine.begin() as second:
        await one.claim_request(with_legacy("q:m-1", "m-1"), first, RETENTION)
        event.listen(second.sync_connection, "before_cursor_execute", note)
        claiming = asyncio.create_task(two.claim_request(with_legacy("q:m-2", "m-2"), second, RETENTION))
        await writes.wait()
        await first.commit()
        assert (await claiming).answer == "claimed"
    await engine.dispose()


@pytest.mark.parametrize("place", full_after(1, DATABASES), indirect=True)
async def test_a_new_table_stays_new_although_its_first_handler_has_failed(place):
    first = await place.claims()
    for number, store in enumerate([first, first, DbIdempotencyStore(place.engine)]):
        async with place.session() as session:
            await store.claim_request(with_legacy(f"q:m-{number}", f"m-{number}"), session, RETENTION)
            await (session.commit() if number else session.rollback())
    assert await place.execute("SELECT count(*) FROM acemq_idempotency WHERE token <> 0") == [(2,)]


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_a_short_lived_process_purges_more_than_it_claims(place):
    store = await place.claims()
    await place.execute(
        "INSERT INTO acemq_idempotency WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 2500) "
        "SELECT i, 'CONFIRMED', 1, NULL, 0, 0, NULL FROM n"
    )
    for number in range(50):
        await store.claim(f"m-{number}", lease=30)
    assert await store.purge() == 0


@pytest.mark.parametrize("place", ["postgresql"], indirect=True)
async def test_a_new_table_stays_new_although_a_second_handler_commits_before_the_first(place):
    store, other = await place.claims(), DbIdempotencyStore(place.engine)
    async with place.session() as slow, place.session() as quick:
        await store.claim_request(with_legacy("q:m-0", "m-0"), slow, RETENTION)
        for number, each in enumerate([store, other], start=1):
            await each.claim_request(with_legacy(f"q:m-{number}", f"m-{number}"), quick, RETENTION)
            await quick.commit()
    assert await place.execute("SELECT count(*) FROM acemq_idempotency WHERE token <> 0") == [(2,)]


@pytest.mark.parametrize("place", ["mariadb"], indirect=True)
async def test_a_marker_that_another_process_has_just_written_is_not_logged(place, caplog):
    store = await place.claims()
    async with place.session() as late:
        await late.execute(text("SELECT * FROM acemq_idempotency"))  # Its snapshot has no marker.
        await DbIdempotencyStore(place.engine).claim_message(
            with_legacy("p.a:m-1", "a:m-1", LegacyForm.STEP), lease=30, fingerprint=None
        )
        assert (
            await store.claim_request(with_legacy("p.a:m-2", "a:m-2", LegacyForm.STEP), late, RETENTION)
        ).answer == "claimed"
        await late.commit()
    assert not caplog.messages


@pytest.mark.parametrize("place", ["mariadb"], indirect=True)
async def test_the_look_for_a_legacy_claim_blocks_no_other_claim(place):
    store = await place.claims()
    async with place.session() as session, session.begin():
        await store.claim_within("order-0", session)  # It may be a legacy claim, so the next ones look for theirs.
    async with place.session() as first, first.begin(), place.session() as second, second.begin():
        for session, id in ((first, "order-1"), (second, "order-2")):
            assert (
                await store.claim_request(with_legacy(f"shipping:{id}", f"z-{id}"), session, RETENTION)
            ).answer == "claimed"
