"""`once` remembers a message while its duplicate waits, and its table still stops growing."""

import itertools
from contextlib import asynccontextmanager
from datetime import timedelta

import pytest
from sqlalchemy.ext.asyncio import async_sessionmaker

from acemq import Ack, Batch, Envelope, Message, RetryPolicy, Topology, UnitOfWork, envelope_id
from acemq.core.claims.claim_fingerprints import KeyKind
from acemq.core.envelope import to_millis
from acemq.core.transport import Delivery
from acemq.stores.sql import claim_sources
from acemq.stores.sql.claims.horizons import SENT_NOW, arrival_of
from tests.stores.places import DATABASES, place_at, url_for
from tests.waiting import until, until_async

DAY = timedelta(days=1)
BUSY = 12
"""So many claims bring at least two purges of their queue."""


class Bank:
    """Its messages are sent at the time of the database, which a test moves."""

    def __init__(self, place, mq, inbox):
        self.place, self.mq, self.inbox = place, mq, inbox
        self.booked, self.failing = [], set()
        self.keys = {}
        self._numbers = itertools.count()

    async def book(self, message: Message[str], unit: UnitOfWork):
        if message.payload in self.failing:
            return Ack.retry("the bank is away")
        return self.booked.append(message.payload)

    async def book_all(self, batch: Batch[str], unit: UnitOfWork):
        self.booked += [each.payload for each in batch]

    def envelope(self, id):
        return Envelope.of("entry", id=id, now=self.place.clock.now())

    async def send(self, queue, envelope):
        await self.mq.send(queue, envelope.id, envelope=envelope)

    @asynccontextmanager
    async def serving(self, queue, *, batches=False):
        options = {"session": async_sessionmaker(self.place.engine), "inbox": self.inbox, **self.keys}
        handler = self.mq.once(self.book_all if batches else self.book, **options)
        consume, most = (self.mq.consume_batches, {"most": 5}) if batches else (self.mq.consume, {})
        async with consume(
            queue, str, handler, concurrency=1, prefetch=5, retry=RetryPolicy.none(), **most
        ) as consumer:
            yield consumer

    async def work_off(self, queue, *envelopes, others=0, batches=False):
        """Send these messages and some others, and handle all that the queue has."""
        for envelope in (*envelopes, *(self.envelope(f"other-{next(self._numbers)}") for _ in range(others))):
            await self.send(queue, envelope)
        await self.send(queue, last := self.envelope(f"other-{next(self._numbers)}"))
        async with self.serving(queue, batches=batches):
            await until(lambda: last.id in self.booked)

    async def rows(self, pattern):
        query = "SELECT count(*) FROM acemq_idempotency WHERE message_id LIKE :pattern"
        return (await self.place.execute(query, pattern=pattern))[0][0]


@pytest.fixture(params=DATABASES)
async def bank(request, tmp_path, mq, monkeypatch):
    monkeypatch.setattr(claim_sources, "CLAIMS_PER_PURGE", 5)
    monkeypatch.setattr(claim_sources, "CLAIMS_PER_EARLY_PURGE", 5)
    await mq.declare(Topology().queue("pay", dead_letter=True).queue("mail", dead_letter=True))
    async with place_at(request.param, url_for(request.param, request, tmp_path), movable=True) as place:
        yield Bank(place, mq, await place.claims())


@pytest.mark.parametrize("batches", [False, True])
async def test_a_copy_that_waits_for_days_is_skipped_although_another_queue_goes_on(bank, batches):
    entries = [bank.envelope(f"e-{number}") for number in range(3)]
    await bank.work_off("pay", *entries, batches=batches)
    for entry in entries:
        await bank.send("pay", entry)
    await bank.place.advance(29 * DAY)
    await bank.work_off("mail", others=BUSY)
    await bank.inbox.purge()
    await bank.work_off("pay", batches=batches)
    assert [each for each in bank.booked if each.startswith("e-")] == ["e-0", "e-1", "e-2"]


async def test_a_backlog_deletes_no_claim_whose_copy_is_further_behind_in_it(bank):
    await bank.work_off("pay", entry := bank.envelope("e"))
    backlog = [*(bank.envelope(f"before-{number}") for number in range(BUSY)), entry]
    await bank.place.advance(3 * DAY)
    await bank.work_off("pay")
    await bank.place.advance(timedelta(hours=2))
    await bank.work_off("pay", *backlog)
    assert bank.booked.count("e") == 1


async def test_a_queue_that_goes_on_keeps_its_claims_for_a_copy_that_another_process_holds(bank):
    await bank.work_off("pay", entry := bank.envelope("e"))
    await bank.place.advance(3 * DAY)
    await bank.work_off("pay", others=BUSY)
    await bank.place.advance(timedelta(minutes=50))
    await bank.work_off("pay", others=BUSY)
    await bank.work_off("pay", entry)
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


async def test_a_shared_key_is_kept_for_a_queue_that_stands_still(bank):
    bank.keys = {"key": envelope_id}
    await bank.work_off("pay", entry := bank.envelope("e"))
    await bank.send("mail", entry)
    for _ in range(2):
        await bank.place.advance(3 * DAY)
        await bank.work_off("pay", others=BUSY)
    await bank.work_off("mail")
    assert bank.booked.count("e") == 1


async def test_an_id_may_be_used_again_after_the_retention_and_a_late_first_message_is_handled(bank):
    late = bank.envelope("late")
    for _ in range(2):
        await bank.work_off("pay", bank.envelope("sync"))
        await bank.place.advance(DAY + timedelta(minutes=1))
    await bank.work_off("pay", late)
    assert (bank.booked.count("sync"), bank.booked.count("late")) == (2, 1)


@pytest.mark.parametrize("batches", [False, True])
async def test_only_the_rows_of_a_stopped_queue_stay(bank, batches):
    await bank.work_off("pay", others=BUSY)
    sizes = []
    for _ in range(5):
        await bank.work_off("mail", others=3 * BUSY, batches=batches)
        sizes.append(await bank.rows("mail:%") / (3 * BUSY + 1))
        await bank.place.advance(2 * DAY)
    assert sizes == [1, 2, 2, 2, 2]
    assert await bank.rows("pay:%") == BUSY + 1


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
    return arrival_of(Message(None, Delivery(**{**plain, **fields}, exchange="", routing_key="q")), KeyKind.DEFAULT)


def test_a_message_of_another_client_counts_from_the_time_of_its_broker_or_from_now():
    stored_at = Envelope.of("t").first_seen
    assert arrival(enqueued_at=stored_at).sent_at == to_millis(stored_at)
    assert arrival().sent_at == SENT_NOW


def test_each_partition_of_a_queue_deletes_only_its_own_claims():
    assert len({arrival().source, arrival(partition="0").source, arrival(partition="1").source}) == 3
