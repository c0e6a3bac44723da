"""Stores of claims: one holder at a time, whoever asks, and by the clock of the store."""

import asyncio
from collections.abc import AsyncIterator
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import event
from sqlalchemy.exc import OperationalError

from acemq import (
    ConfigurationError,
    DbIdempotencyStore,
    IdempotencyConflictError,
    MemoryIdempotencyStore,
    TopologyError,
)
from acemq.core.claims.claim_fingerprints import LEASED_BODY, note_of, queue_note
from acemq.core.claims.idempotency import ClaimRequest, claim_in
from acemq.core.claims.keys import claim_key
from acemq.core.clock import MovableClock
from acemq.stores import Fingerprint
from acemq.stores.sql.claims import store as idempotency
from tests.services import MariaDB
from tests.stores.inboxes import with_legacy
from tests.stores.places import DATABASES, Place, Sql, movable_place
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT_SECONDS

LEASE = timedelta(seconds=30)
KEPT = timedelta(hours=1)


@pytest.fixture(params=full_after(1, ["memory", "redis", *DATABASES]))
async def somewhere(request: pytest.FixtureRequest, tmp_path: Path) -> AsyncIterator[Place]:
    """With a clock that a test may move."""
    async with movable_place(request.param, request, tmp_path) as place:
        yield place


async def test_of_many_at_once_one_has_the_key(somewhere: Place) -> None:
    store = await somewhere.claims()
    claims = await asyncio.gather(*(store.claim("m", lease=LEASE) for _ in range(8)))
    assert sorted(claim.answer for claim in claims) == ["claimed", *["in_progress"] * 7]


async def test_of_many_that_find_an_expired_claim_one_takes_it_over(somewhere: Place) -> None:
    store = await somewhere.claims()
    first = await store.claim("m", lease=LEASE)
    await somewhere.advance(LEASE)
    claims = await asyncio.gather(*(store.claim("m", lease=LEASE) for _ in range(4)))
    (second,) = [claim for claim in claims if claim.answer == "claimed"]
    assert second.token > first.token
    assert not await store.confirm("m", first.token, retention=KEPT)
    assert not await store.renew("m", first.token, lease=LEASE)
    assert not await store.release("m", first.token)
    assert (await store.claim("m", lease=LEASE)).answer == "in_progress"
    assert await store.confirm("m", second.token, retention=KEPT)


@pytest.mark.full
async def test_a_renewed_claim_lives_on(somewhere: Place) -> None:
    store = await somewhere.claims()
    claim = await store.claim("m", lease=LEASE)
    for _ in range(4):
        await somewhere.advance(LEASE * 0.9)
        assert await store.renew("m", claim.token, lease=LEASE)
    assert (await store.claim("m", lease=LEASE)).answer == "in_progress"


async def test_tokens_grow_also_after_a_release_and_a_purge(somewhere: Place) -> None:
    store = await somewhere.claims()
    tokens: list[int] = []
    for _ in range(3):
        claim = await store.claim("m", lease=LEASE)
        tokens.append(claim.token)
        assert await store.release("m", claim.token)
        await somewhere.advance(timedelta(milliseconds=1))
        if isinstance(store, DbIdempotencyStore):
            assert await store.purge() == 1
    assert tokens == sorted(set(tokens))


async def test_a_purge_spares_what_lives(somewhere: Place) -> None:
    store = await somewhere.claims()
    if not isinstance(store, DbIdempotencyStore):
        return
    confirmed = await store.claim("confirmed", lease=LEASE)
    await store.confirm("confirmed", confirmed.token, retention=store.max_wait + KEPT)
    await store.claim("live", lease=store.max_wait + LEASE)
    for n in range(5):
        await store.claim(f"over-{n}", lease=timedelta(milliseconds=1))
    await somewhere.advance(store.max_wait - timedelta(seconds=1))
    assert await store.purge() == 0
    await somewhere.advance(timedelta(seconds=2))
    assert [await store.purge(batch=3) for _ in range(3)] == [3, 2, 0]
    assert (await store.claim("live", lease=LEASE)).answer == "in_progress"
    assert (await store.claim("confirmed", lease=LEASE)).answer == "duplicate"
    with pytest.raises(ConfigurationError, match="batch="):
        await store.purge(batch=0)


async def test_what_has_run_out_is_deleted_by_the_way(somewhere: Place, monkeypatch: pytest.MonkeyPatch) -> None:
    store = await somewhere.claims()
    if not isinstance(store, DbIdempotencyStore):
        return
    monkeypatch.setattr(idempotency, "CLAIMS_PER_PURGE", 4)
    for n in range(4):
        await store.claim(f"over-{n}", lease=timedelta(milliseconds=1))
    await somewhere.advance(store.max_wait + timedelta(seconds=1))
    await store.claim("live", lease=LEASE)
    assert await store.purge() == 0


async def test_long_fingerprints_are_compared_to_their_last_byte(somewhere: Place) -> None:
    store, long = await somewhere.claims(), b"x" * 299
    await claim_in(store, with_legacy("q:m", "m"), lease=LEASE, fingerprint=Fingerprint(long + b"a", long + b"b"))
    assert (await store.claim("q:m", lease=LEASE, fingerprint=long + b"a")).answer == "in_progress"
    with pytest.raises(IdempotencyConflictError):
        await store.claim("q:m", lease=LEASE, fingerprint=long + b"c")


async def test_a_note_conflicts_only_with_one_of_its_kind_and_only_after_a_success(somewhere: Place) -> None:
    store = await somewhere.claims()
    one, other = note_of(b"500", LEASED_BODY), note_of(b"300", LEASED_BODY)
    claim = await store.claim("m", lease=LEASE, fingerprint=one)
    assert (await store.claim("m", lease=LEASE, fingerprint=other)).answer == "in_progress"
    await store.confirm("m", claim.token, retention=KEPT)
    with pytest.raises(IdempotencyConflictError):
        await store.claim("m", lease=LEASE, fingerprint=other)
    for fingerprint in (one, queue_note("q", ""), b"of the program", None):
        assert (await store.claim("m", lease=LEASE, fingerprint=fingerprint)).answer == "duplicate"


async def test_a_key_with_another_fingerprint_is_a_conflict_and_no_duplicate(somewhere: Place) -> None:
    store = await somewhere.claims()
    claim = await store.claim("m", lease=LEASE, fingerprint=b"one")
    with pytest.raises(IdempotencyConflictError) as caught:
        await store.claim("m", lease=LEASE, fingerprint=b"two")
    assert caught.value.key == "m"
    await store.confirm("m", claim.token, retention=KEPT)
    with pytest.raises(IdempotencyConflictError):
        await store.claim("m", lease=LEASE, fingerprint=b"two")
    assert (await store.claim("m", lease=LEASE, fingerprint=b"one")).answer == "duplicate"
    assert (await store.claim("m", lease=LEASE)).answer == "duplicate"


async def test_keys_are_text_and_compared_exactly(somewhere: Place) -> None:
    store = await somewhere.claims()
    for key in ("A", "a", "a ", "ä", "a\u0308", "é", "e", "🐇" * 60):
        assert (await store.claim(key, lease=LEASE)).answer == "claimed", key
    as_bytes: Any = b"A"
    assert (await store.claim(as_bytes, lease=LEASE)).answer == "in_progress"
    refused: list[Any] = ["", "k" * 256, "🐇" * 64, None, 7, "a\0b"]
    for bad in refused:
        with pytest.raises(ConfigurationError, match="idempotency key"):
            await store.claim(bad, lease=LEASE)
    for zero in (timedelta(), timedelta(seconds=-1)):
        with pytest.raises(ConfigurationError, match="lease="):
            await store.claim("m", lease=zero)
    with pytest.raises(ConfigurationError, match="retention="):
        await store.confirm("A", 1, retention=timedelta())


async def test_memory_forgets_what_was_confirmed_first_and_never_a_live_claim() -> None:
    store = MemoryIdempotencyStore(most=3, clock=MovableClock())
    for key in ("a", "b"):
        claim = await store.claim(key, lease=LEASE)
        await store.confirm(key, claim.token, retention=KEPT)
    for key in ("c", "d"):
        await store.claim(key, lease=LEASE)
    assert (await store.claim("b", lease=LEASE)).answer == "duplicate"
    assert (await store.claim("c", lease=LEASE)).answer == "in_progress"
    assert (await store.claim("a", lease=LEASE)).answer == "claimed"
    with pytest.raises(ConfigurationError, match="most="):
        MemoryIdempotencyStore(most=0)


# Within the caller's transaction


async def test_a_claim_in_the_work_holds_when_the_work_is_committed(place: Sql) -> None:
    store = await place.claims()
    async with place.session() as session:
        assert (await store.claim_within("m", session)).answer == "claimed"
        await session.rollback()
    async with place.session() as session, session.begin():
        claim = await store.claim_within("m", session)
        assert claim.answer == "claimed"
        assert claim.token > 0
    async with place.session() as session:
        assert (await store.claim_within("m", session)).answer == "duplicate"
    assert (await store.claim("m", lease=LEASE)).answer == "duplicate"


@pytest.mark.full
@pytest.mark.parametrize("place", ["postgresql", "psycopg", "mariadb"], indirect=True)
async def test_a_key_in_the_hands_of_another_transaction_is_in_progress(place: Sql) -> None:
    store = await place.claims()
    async with place.session() as one, place.session() as other:
        assert (await store.claim_within("m", one)).answer == "claimed"
        async with asyncio.timeout(LIMIT_SECONDS):
            assert (await store.claim_within("m", other)).answer == "in_progress"
        # Its transaction goes on, and so does its own time limit of locks.
        if place.name == "mariadb":
            limit = await (await other.connection()).exec_driver_sql("SELECT @@innodb_lock_wait_timeout")
            assert limit.scalar_one() > 1
        assert (await store.claim_within("n", other)).answer == "claimed"
        await one.rollback()
        assert (await store.claim_within("m", other)).answer == "claimed"


@pytest.mark.parametrize("place", full_after(1, ["postgresql", "psycopg"]), indirect=True)
async def test_a_claim_in_the_work_is_one_statement(place: Sql) -> None:
    store, statements = await place.claims(), list[str]()
    event.listen(place.engine.sync_engine, "after_cursor_execute", lambda c, cursor, sql, *rest: statements.append(sql))
    async with place.session() as session:
        assert (await store.claim_within("m", session)).answer == "claimed"
    assert len(statements) == 1


async def test_a_claim_beside_the_work_keeps_one_in_it_away(place: Sql) -> None:
    store = await place.claims()
    await store.claim("m", lease=LEASE)
    async with place.session() as session:
        assert (await store.claim_within("m", session)).answer == "in_progress"


async def test_synchronous_work_claims_too(place: Sql) -> None:
    store = await place.claims()
    async with place.session() as session, session.begin():
        assert (await session.run_sync(lambda sync: store.claim_within_sync("m", sync))).answer == "claimed"
        assert (await session.run_sync(lambda sync: store.claim_within_sync("m", sync))).answer == "duplicate"


async def test_a_table_of_claims_that_does_not_fit_is_named(place: Sql) -> None:
    store = DbIdempotencyStore(place.engine)
    with pytest.raises(TopologyError, match="no table"):
        await store.check()
    with pytest.raises(TopologyError, match="does not fit"):
        await store.claim("m", lease=LEASE)
    await place.execute("CREATE TABLE acemq_idempotency (message_id VARCHAR(255) PRIMARY KEY, confirmed INTEGER)")
    with pytest.raises(TopologyError, match=r"it has no .*token.*expires_at"):
        await store.check()


async def test_an_encrypted_message_finds_the_claim_of_the_first_release(place: Sql) -> None:
    """That one takes the fingerprint of the body as it travelled, and this one that of what is in it."""
    store = await place.claims()
    fingerprint = Fingerprint(b"inside", b"travelled")
    await store.claim("m", lease=LEASE, fingerprint=b"travelled")
    for request in (with_legacy("q:m", "m"), ClaimRequest("m")):
        assert (await claim_in(store, request, lease=LEASE, fingerprint=fingerprint)).answer == "in_progress"
    assert (await claim_in(store, with_legacy("q:n", "n"), lease=LEASE, fingerprint=fingerprint)).answer == "claimed"
    assert await store.read_claims(["n"]) == {}
    with pytest.raises(IdempotencyConflictError):
        await claim_in(store, with_legacy("q:n", "n"), lease=LEASE, fingerprint=Fingerprint(b"other", b"other"))


@pytest.mark.parametrize("place", ["mariadb"], indirect=True)
@pytest.mark.skipif(MariaDB.scheme == "mysql", reason="MySQL has no innodb_snapshot_isolation, which undoes the work")
async def test_a_claim_that_undid_the_callers_work_does_not_say_in_progress(place: Sql) -> None:
    """Whoever is told "in progress" may go on and commit; what was written before must still be there."""
    store = await place.claims()
    await place.execute("CREATE TABLE work (n INTEGER)")
    async with place.session() as session:
        connection = await session.connection()
        await connection.exec_driver_sql("SET SESSION innodb_snapshot_isolation = ON")
        await connection.exec_driver_sql("INSERT INTO work VALUES (1)")
        await connection.exec_driver_sql("SELECT count(*) FROM work")
        async with place.session() as other, other.begin():
            await store.claim_within("k", other)
        with pytest.raises(OperationalError, match="1020"):
            await store.claim_within("k", session)
        await session.rollback()


async def test_a_purge_waits_for_no_work_that_has_a_claim_in_hand(place: Sql) -> None:
    if place.name == "sqlite":
        pytest.skip("a file has one writer")
    store = await place.claims()
    for key in ("old", "older"):
        await store.claim(key, lease=timedelta(milliseconds=1))
    await place.execute("UPDATE acemq_idempotency SET expires_at = 1 WHERE token <> 0")
    async with place.session() as session:
        for key in ("old", "new"):
            assert (await store.claim_within(key, session)).answer == "claimed"
        async with asyncio.timeout(LIMIT_SECONDS):
            assert await store.purge() == 1


async def test_keys_and_ids_of_any_bytes_stay_apart(somewhere):
    store = await somewhere.claims()
    keys = (b"\x80", b"\x81", b"\0\1", claim_key("q", "\0\1"), claim_key("q", "\0\2"))
    for expected in ("claimed", "in_progress"):
        assert {(await store.claim(key, lease=LEASE)).answer for key in keys} == {expected}
