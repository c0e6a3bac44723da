"""A bank with claims in a database whose clock a test moves."""

import itertools
from contextlib import asynccontextmanager
from datetime import timedelta
from unittest.mock import patch

import pytest
from sqlalchemy.ext.asyncio import async_sessionmaker

import acemq
from acemq import (
    Ack,
    Batch,
    Envelope,
    Message,
    RetryPolicy,
    Topology,
    UnitOfWork,
)
from acemq.engine.connection import runtime_of
from acemq.stores.sql.claims import store
from tests.stores.places import DATABASES, place_at, url_for
from tests.support.tiers import full_after
from tests.support.waiting import until

DAY = timedelta(days=1)
FORMS = ["once", "batches", "idempotency"]


class Bank:
    """Its messages are sent at the time of the database, which a test moves."""

    def __init__(self, place, mq, inbox):
        self.place, self.mq, self.inbox = place, mq, inbox
        self.booked, self.failing = [], set()
        self.options = {}
        self._numbers = itertools.count()

    async def book(self, message: Message[str], unit: UnitOfWork):
        if message.payload in self.failing:
            return Ack.retry("the bank is away")
        return self.booked.append(message.payload)

    async def book_all(self, batch: Batch[str], unit: UnitOfWork):
        self.booked += [each.payload for each in batch]

    async def pay_out(self, message: Message[str]):
        return await self.book(message, None)

    async def has_parked(self, queue, count):
        return await self.mq.replay(f"{queue}.parked").pending() == count

    async def force(self, queue, id):
        """The connection has the real clock, so the time of the force is moved as the database's is."""
        with patch.object(runtime_of(self.mq).clock.__class__, "now", lambda _: self.place.clock.now()):
            return await self.mq.replay(queue).where(lambda each: each.id == id).run(force=True)

    def envelope(self, id):
        return Envelope.of("entry", id=id, now=self.place.clock.now())

    async def send(self, queue, envelope):
        await self.mq.send(queue, envelope.id, envelope=envelope)

    @asynccontextmanager
    async def serving(self, queue, form="once"):
        if form == "idempotency":
            claims = acemq.Idempotency(store=self.inbox, **self.options)
            options = {"concurrency": 1, "retry": RetryPolicy.none(), "idempotency": claims}
            async with self.mq.consume(queue, str, self.pay_out, **options) as consumer:
                yield consumer
            return
        batches = form == "batches"
        options = {"session": async_sessionmaker(self.place.engine), "inbox": self.inbox, **self.options}
        handler = self.mq.once(self.book_all if batches else self.book, **options)
        consume, most = (self.mq.consume_batches, {"most": 5}) if batches else (self.mq.consume, {})
        async with consume(
            queue, str, handler, concurrency=1, prefetch=5, retry=RetryPolicy.none(), **most
        ) as consumer:
            yield consumer

    async def work_off(self, queue, *envelopes, others=0, form="once"):
        """Send these messages and some others, and handle all that the queue has."""
        for envelope in (*envelopes, *(self.envelope(f"other-{next(self._numbers)}") for _ in range(others))):
            await self.send(queue, envelope)
        await self.send(queue, last := self.envelope(f"other-{next(self._numbers)}"))
        async with self.serving(queue, form):
            await until(lambda: last.id in self.booked)

    async def rows(self, pattern):
        query = "SELECT count(*) FROM acemq_idempotency WHERE message_id LIKE :pattern"
        return (await self.place.execute(query, pattern=pattern))[0][0]


@pytest.fixture(params=full_after(1, DATABASES))
async def bank(request, tmp_path, mq, monkeypatch):
    monkeypatch.setattr(store, "CLAIMS_PER_PURGE", 5)
    await mq.declare(Topology().queue("pay", dead_letter=True).queue("mail", dead_letter=True))
    async with place_at(request.param, url_for(request.param, request, tmp_path), movable=True) as place:
        yield Bank(place, mq, await place.claims())
