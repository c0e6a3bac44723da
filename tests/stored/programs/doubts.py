"""Work that waits for a person, because acemq could not know whether it was done."""

import asyncio
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Any

from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker

import acemq
from acemq import App, Envelope, Topology, UnitOfWork
from tests.stored.programs import CENTURY, broker_at, emptied
from tests.stored.programs.once import database_at

WEEK = timedelta(weeks=1)
FIRST_SENT = datetime(2024, 1, 1, tzinfo=UTC)
"""This is before each horizon."""


def archive_on(url, engine, calls):
    """Return an `App` with the queue `archive`, and an ordered queue that holds keys."""
    app = App(broker_at(url), database=engine, control="off")
    app.declare(Topology().queue("archive", dead_letter=True))
    volumes = app.ordered("volumes", str).partitions(1).keyed_by(lambda entry: entry.split()[0]).hold_keys()

    async def file(entry: str, unit: UnitOfWork) -> None:
        calls.append(entry)

    app.consume("archive", str)(app.once(retention=CENTURY)(file))
    volumes.consume()(app.once(retention=CENTURY)(file))
    return app, volumes


def old(id):
    return Envelope.of("entry", id=id, first_seen=FIRST_SENT)


async def leave_old_messages(url):
    """Leave two horizons. Behind them are a parked message, a forced one that has not run yet, and a held key."""
    async with database_at(url) as engine:
        app, volumes = archive_on(url, engine, calls := [])
        await app.create_tables()
        async with app.lifespan():
            await app.mq.send("archive", "purged", message_id="purged-1")
            await volumes.send("purged", message_id="purged-2")
            while len(calls) < 2:
                await asyncio.sleep(0.01)
            for queue in ("archive", "volumes.0"):
                await emptied(app.mq, queue)
            await _purge_as_after_weeks(engine, "%purged-%")

            for id in ("forced", "parked"):
                await app.mq.send("archive", id, envelope=old(id))
                await emptied(app.mq, "archive")
            await volumes.send("ada 1", envelope=old("held"))
            await emptied(app.mq, "volumes.0")
        async with acemq.connect(broker_at(url)) as mq:
            await mq.replay("archive.parked").run(limit=1, force=True)


async def _purge_as_after_weeks(engine, keys):
    ended_at = int((datetime.now(UTC) - 5 * WEEK).timestamp() * 1_000)
    statement = text("UPDATE acemq_idempotency SET expires_at = :ended_at WHERE message_id LIKE :keys")
    async with engine.begin() as connection:
        await connection.execute(statement, {"ended_at": ended_at, "keys": keys})
    assert await acemq.DbIdempotencyStore(engine).purge() == 2


def fees_on(mq, calls):
    async def charge(order: int) -> dict[str, Any]:
        calls.append("charge")
        return {"fee": Decimal("0.30")}

    async def mail(answer: dict[str, Any]) -> None:
        calls.append(answer)

    return mq.pipeline("fees", int).step("charge", charge).step("mail", mail)


async def leave_a_changed_result(url):
    async with acemq.connect(broker_at(url)) as mq, fees_on(mq, []).start() as running:
        await running.send(1)
        await emptied(mq, running.queue_for("charge"))


async def leave_a_doubtful_send(url):
    """Leave a record in the outbox, and a retired one for a send with its id and another body."""
    async with database_at(url) as engine, acemq.connect(broker_at(url)) as mq:
        await mq.declare(Topology().queue("webhooks"))
        outbox = mq.outbox(acemq.DbOutboxStore(engine))
        for cents in (5, 6):
            async with async_sessionmaker(engine).begin() as session:
                await outbox.bind(session).send("webhooks", cents, message_id="event-1")
