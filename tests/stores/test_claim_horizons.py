"""A claim goes only by age, and a message that is older than the deleted claims of its queue never runs unchecked."""

import asyncio
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine

import acemq
from acemq import (
    ConfigurationError,
    DbIdempotencyStore,
    Depends,
    Envelope,
    Message,
    ReplayError,
    Topology,
    UnitOfWork,
    envelope_id,
)
from acemq.core.claims.arrivals import SENT_NOW, MessageArrival
from acemq.core.claims.claim_fingerprints import KeyKind
from acemq.core.envelope import to_millis
from acemq.core.transport import Delivery
from tests.stores.aging_bank import DAY, FORMS
from tests.stores.aging_bank import bank as bank
from tests.support.pooler import pooler_of
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async

BUSY = 12
"""So many claims bring at least two purges."""


@pytest.mark.parametrize("form", FORMS)
async def test_a_copy_that_waits_for_days_is_skipped_although_another_queue_goes_on(bank, form):
    entries = [bank.envelope(f"e-{number}") for number in range(3)]
    await bank.work_off("pay", *entries, form=form)
    for entry in entries:
        await bank.send("pay", entry)
    await bank.place.advance(29 * DAY)
    await bank.work_off("mail", others=BUSY)
    await bank.inbox.purge()
    await bank.work_off("pay", form=form)
    assert [each for each in bank.booked if each.startswith("e-")] == ["e-0", "e-1", "e-2"]


@pytest.mark.parametrize("form", FORMS)
async def test_a_copy_is_skipped_although_later_messages_of_its_queue_have_overtaken_it(bank, form):
    await bank.work_off("pay", entry := bank.envelope("e"), form=form)
    for _ in range(3):
        await bank.place.advance(3 * DAY)
        await bank.work_off("pay", others=BUSY, form=form)
    await bank.work_off("pay", entry, form=form)
    assert bank.booked.count("e") == 1


@pytest.mark.parametrize("form", FORMS)
async def test_a_message_from_before_the_deleted_claims_is_parked_and_runs_once_by_force(bank, form):
    await bank.work_off("pay", done := bank.envelope("done"), form=form)
    late = bank.envelope("late")
    await bank.place.advance(40 * DAY)
    assert await bank.inbox.purge() == 2

    await bank.work_off("pay", done, late, late, form=form)
    await until_async(lambda: bank.has_parked("pay", 3))
    assert (bank.booked.count("done"), bank.booked.count("late")) == (1, 0)
    with pytest.raises(ReplayError, match="older than the claims"):
        await bank.mq.replay("pay.parked").run()

    assert (await bank.force("pay.parked", "late")).replayed == 2
    await bank.work_off("pay", form=form)
    assert (bank.booked.count("done"), bank.booked.count("late")) == (1, 1)


async def test_an_old_dead_letter_whose_repeat_has_succeeded_needs_a_second_replay_with_force(bank):
    bank.failing = {"e"}
    await bank.work_off("pay", bank.envelope("e"))
    bank.failing = set()
    await bank.place.advance(timedelta(minutes=1))
    await bank.work_off("pay", bank.envelope("e"))
    await bank.place.advance(35 * DAY)
    await bank.inbox.purge()

    assert (await bank.force("pay.dlq", "e")).replayed == 1  # Force counts only for a letter that was too old.
    await bank.work_off("pay")
    await until_async(lambda: bank.has_parked("pay", 1))
    assert bank.booked.count("e") == 1


async def test_a_queue_that_has_deleted_no_claim_handles_messages_of_any_age(bank):
    old = bank.envelope("old")
    await bank.work_off("pay")
    await bank.place.advance(400 * DAY)
    assert await bank.inbox.purge() == 1
    await bank.work_off("mail", old)
    assert "old" in bank.booked


async def test_a_message_from_after_the_deleted_claims_runs_however_long_it_has_waited(bank):
    await bank.work_off("pay")
    await bank.place.advance(2 * DAY)
    waiting = bank.envelope("waiting")
    await bank.place.advance(400 * DAY)
    assert await bank.inbox.purge() == 1
    await bank.work_off("pay", waiting)
    assert "waiting" in bank.booked


async def test_the_shortest_max_wait_counts_for_all_services_of_a_table(bank):
    await bank.work_off("pay", entry := bank.envelope("e"))
    await bank.place.advance(3 * DAY)
    assert await bank.inbox.purge() == 0
    assert await DbIdempotencyStore(bank.place.engine, max_wait=DAY).purge() == 2
    await bank.work_off("pay", entry)
    await until_async(lambda: bank.has_parked("pay", 1))
    assert bank.booked.count("e") == 1


async def test_a_horizon_never_goes_back_if_an_older_claim_is_deleted_later(bank):
    await bank.work_off("pay", bank.envelope("first"))
    await bank.place.advance(5 * DAY)
    await bank.work_off("pay", second := bank.envelope("second"))
    await bank.place.advance(40 * DAY)
    hide = "UPDATE acemq_idempotency SET expires_at = expires_at + :shift WHERE message_id = 'pay:first'"
    for shift in (10**12, -(10**12)):  # A purge passes over a row that is locked.
        await bank.place.execute(hide, shift=shift)
        assert await bank.inbox.purge()
    await bank.work_off("pay", second)
    assert bank.booked.count("second") == 1


@pytest.mark.parametrize("bank", full_after(1, ["postgresql", "mariadb"]), indirect=True)
async def test_a_purge_after_the_snapshot_of_the_handler_is_seen(bank):
    await bank.work_off("pay", entry := bank.envelope("e"))
    await bank.place.advance(40 * DAY)
    sessions = async_sessionmaker(bank.place.engine.execution_options(isolation_level="REPEATABLE READ"))
    bank.inbox.purges_due_after = lambda claims: 0

    async def get_session():
        async with sessions() as session:
            await session.execute(text("SELECT count(*) FROM acemq_idempotency"))
            await bank.inbox.purge()
            yield session

    async def book(payload: str, session: AsyncSession = Depends(get_session)):
        bank.booked.append(payload)

    await bank.send("pay", entry)
    async with bank.mq.consume("pay", str, bank.mq.once(book, session=sessions, inbox=bank.inbox)):
        await until_async(lambda: bank.has_parked("pay", 1))
    assert bank.booked.count("e") == 1


@pytest.mark.parametrize("has_new_refusal", [True, False])
async def test_a_late_replay_is_skipped_if_a_repeat_has_done_its_work(bank, has_new_refusal):
    bank.failing = {"e"}
    await bank.work_off("pay", bank.envelope("e"))
    bank.failing = set()
    await bank.place.advance(timedelta(minutes=1) if has_new_refusal else 2 * DAY)
    await bank.work_off("pay", bank.envelope("e"))
    for _ in range(2):
        await bank.place.advance(3 * DAY)
        await bank.work_off("pay", others=BUSY)
    assert (await bank.mq.replay("pay.dlq").run()).replayed == 1
    await bank.work_off("pay")
    assert bank.booked.count("e") == 1


async def test_a_copy_that_is_parked_after_its_original_was_handled_is_skipped_at_a_late_replay(bank):
    await bank.work_off("pay", entry := bank.envelope("e"))
    await bank.send("pay", entry)

    async def book_number(number: int, unit: UnitOfWork): ...

    handler = bank.mq.once(book_number, session=async_sessionmaker(bank.place.engine), inbox=bank.inbox)
    async with bank.mq.consume("pay", int, handler):
        await until_async(bank.mq.replay("pay.parked").pending)
    for _ in range(2):
        await bank.place.advance(3 * DAY)
        await bank.work_off("pay", others=BUSY)
    assert (await bank.mq.replay("pay.parked").run()).replayed == 1
    await bank.work_off("pay")
    assert bank.booked.count("e") == 1


async def test_a_shared_key_is_kept_for_a_queue_that_stands_still_and_has_one_horizon(bank):
    bank.options = {"key": envelope_id}
    await bank.work_off("pay", entry := bank.envelope("e"))
    await bank.send("mail", entry)
    for _ in range(2):
        await bank.place.advance(3 * DAY)
        await bank.work_off("pay", others=BUSY)
    await bank.work_off("mail")
    assert bank.booked.count("e") == 1

    await bank.place.advance(40 * DAY)
    await bank.inbox.purge()
    await bank.work_off("mail", entry)
    await until_async(lambda: bank.has_parked("mail", 1))
    assert bank.booked.count("e") == 1


async def test_an_id_may_be_used_again_after_the_retention_and_a_late_first_message_is_handled(bank):
    bank.options = {"retention": DAY}
    late = bank.envelope("late")
    for _ in range(2):
        await bank.work_off("pay", bank.envelope("sync"))
        await bank.place.advance(DAY + timedelta(minutes=1))
    await bank.work_off("pay", late)
    assert (bank.booked.count("sync"), bank.booked.count("late")) == (2, 1)


@pytest.mark.parametrize("form", FORMS)
async def test_the_table_stops_growing_after_max_wait(bank, form):
    sizes = []
    for _ in range(5):
        await bank.work_off("mail", others=BUSY, form=form)
        sizes.append(await bank.rows("mail:%") / (BUSY + 1))
        await bank.place.advance(12 * DAY)
    assert sizes == [1, 2, 3, 3, 3]


async def test_the_claims_and_refusals_of_a_removed_queue_go_after_30_days(bank):
    bank.failing = {"refused"}
    await bank.work_off("pay", bank.envelope("refused"))
    await bank.place.advance(30 * DAY)
    assert await bank.inbox.purge() == 0
    await bank.place.advance(DAY)
    assert await bank.inbox.purge() == 2


async def test_a_lease_that_has_ended_does_not_hold_up_an_older_message(bank):
    entry = bank.envelope("e")
    await bank.inbox.claim("pay:e", lease=timedelta(minutes=1))
    await bank.place.advance(timedelta(minutes=2))
    await bank.work_off("pay", entry)
    assert "e" in bank.booked


def arrival(**fields):
    plain = {"queue": "q", "body": b"", "headers": {}, "message_id": "m", "content_type": None}
    return MessageArrival.of(
        Message(None, Delivery(**{**plain, **fields}, exchange="", routing_key="q")), KeyKind.DEFAULT
    )


def test_a_message_of_another_client_counts_from_the_time_of_its_broker_or_from_now():
    stored_at = Envelope.of("t").first_seen
    assert arrival(enqueued_at=stored_at).sent_at == to_millis(stored_at)
    assert arrival().sent_at == SENT_NOW


def test_force_on_a_stream_counts_only_for_the_reader_that_has_parked_the_entry():
    headers = {"x-acemq-first-seen": 1_000, "x-acemq-forced-at": 9_000, "x-acemq-forced-for": "billing"}
    plain = {"queue": "s", "body": b"", "message_id": "m", "content_type": None, "exchange": "", "routing_key": "s"}
    message = Message(None, Delivery(headers=headers, **plain))
    waits_since = {}
    for message.reader in ("billing", "audit"):
        waits_since[message.reader] = MessageArrival.of(message, KeyKind.DEFAULT).waits_since
    assert waits_since == {"billing": 9_000, "audit": 1_000}


@pytest.mark.parametrize("max_wait", [timedelta(hours=23), 3600, 0, -1, "30d", float("inf")], ids=repr)
def test_a_bad_max_wait_is_refused_at_the_call(tmp_path, max_wait):
    url = f"sqlite:///{tmp_path}/shop.db"
    with pytest.raises(ConfigurationError, match="max_wait="):
        DbIdempotencyStore(url, max_wait=max_wait)
    with pytest.raises(ConfigurationError, match="max_wait="):
        acemq.App("memory://", database=lambda: None).inbox(max_wait=max_wait)


def test_an_app_has_one_max_wait():
    app = acemq.App("memory://", database=lambda: None)
    assert app.inbox(max_wait=7 * DAY).max_wait == app.inbox().max_wait == 7 * DAY
    with pytest.raises(ConfigurationError, match="already; set it in one place"):
        app.inbox(max_wait=2 * DAY)


async def test_a_second_store_cannot_shorten_the_wait_of_an_app(tmp_path):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/bank.db")
    app = acemq.App("memory://", name="bank", database=engine)

    async def pay(number: int): ...

    app.consume("pay", int, idempotency=app.inbox(max_wait=90 * DAY))(pay)
    app.consume("refund", int, idempotency=DbIdempotencyStore(engine))(pay)
    with pytest.raises(ConfigurationError, match=r"would delete the claims of the other.*app\.inbox\(\)"):
        async with app.lifespan():
            pass
    await engine.dispose()


async def test_a_subclass_that_replaces_claim_is_still_called(bank):
    class Logging(DbIdempotencyStore):
        async def claim(self, key, **options):
            keys.append(key)
            return await super().claim(key, **options)

    keys, bank.inbox = [], Logging(bank.place.engine)
    await bank.work_off("pay", entry := bank.envelope("e"), entry, form="idempotency")
    assert (keys[:2], bank.booked.count("e")) == (["pay:e", "pay:e"], 1)


async def test_once_refuses_an_inbox_whose_claim_within_it_would_pass_over(bank):
    class Prefixing(DbIdempotencyStore):
        async def claim_within(self, key, within, **options):
            return await super().claim_within(f"tenant:{key}", within, **options)

    with pytest.raises(ConfigurationError, match=r"replaces claim_within.*pass key="):
        bank.mq.once(bank.book, session=async_sessionmaker(bank.place.engine), inbox=Prefixing(bank.place.engine))


@pytest.mark.full
async def test_an_old_backlog_is_handled_while_its_handlers_fill_a_pooler(postgres_url):
    with contextmanager(pooler_of)(postgres_url) as pooled:
        engine = create_async_engine(f"postgresql+psycopg://test@{pooled}", connect_args={"prepare_threshold": None})
        app, booked = acemq.App("memory://", name="bank", database=engine), []
        app.declare(Topology().queue("pay"))

        @app.consume("pay", int, concurrency=16)
        @app.once()
        async def book(number: int, unit: UnitOfWork):
            booked.append(number)

        await app.create_tables()
        async with app.lifespan():
            old = [Envelope.of("entry", now=datetime.now(UTC) - 2 * DAY) for _ in range(40)]
            await asyncio.gather(*(app.mq.send("pay", number, envelope=each) for number, each in enumerate(old)))
            await until(lambda: len(booked) == 40)
        await engine.dispose()
    assert sorted(booked) == list(range(40))
