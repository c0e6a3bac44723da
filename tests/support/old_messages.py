"""Messages that are older than the claims of their queue, and claims that have ended."""

from datetime import UTC, datetime, timedelta

from sqlalchemy import text

from acemq import DbIdempotencyStore, Envelope
from acemq.core.claims.arrivals import source_of
from acemq.core.envelope import to_millis

REASON = "older than the claims"
LATE_REASON = "with this id and body was handled over a day earlier"


async def purge_old_claim(engine, queue, reader=""):
    """Have the purge delete a claim of this queue that has ended five weeks ago."""
    inbox = DbIdempotencyStore(engine)
    await inbox.create()
    ended_at = to_millis(datetime.now(UTC) - timedelta(weeks=5))
    columns = "message_id, state, token, recorded_at, expires_at, source"
    row = text(f"INSERT INTO acemq_idempotency ({columns}) VALUES ('old', 'CONFIRMED', 1, 1, :ended_at, :source)")
    async with engine.begin() as connection:
        await connection.execute(row, {"ended_at": ended_at, "source": source_of(queue, reader)})
    assert await inbox.purge() == 1


async def age_claims(engine, by=timedelta(days=3)):
    """Let all claims of handled messages be so much older."""
    aging = "UPDATE acemq_idempotency SET expires_at = expires_at - :age, recorded_at = recorded_at - :age"
    async with engine.begin() as connection:
        await connection.execute(
            text(f"{aging} WHERE token > 0 AND state = 'CONFIRMED'"), {"age": by // timedelta(milliseconds=1)}
        )


def of_six_weeks(id):
    return Envelope.of("entry", id=id, now=datetime.now(UTC) - timedelta(weeks=6))


async def send_old(ledger, entries):
    for entry in entries.split():
        await ledger.send(entry, envelope=of_six_weeks(f"m-{entry}"))
