"""A service that takes flights through an outbox, a delay, a pipeline and a ledger. It ends with its standard input.

No table has a unique column, so each effect that happens twice leaves a second row.
"""

import asyncio
import sys
from typing import Annotated

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine

from acemq import Ack, App, Depends, Message, Topology
from examples.flights.flights import Row
from examples.flights.tables import known
from tests.crash.recording import Recorder

STEPS = ("parse", "rate", "bill")
PARTITIONS = 4
TABLES = {
    "steps": "(flight TEXT, step TEXT)",
    "bookings": "(flight TEXT, cents INTEGER, balance INTEGER)",
}
NOTE_STEP = text("INSERT INTO steps VALUES (:flight, :step)")
BALANCE = text("SELECT coalesce(sum(cents), 0) FROM bookings WHERE flight = :flight")
BOOK = text("INSERT INTO bookings VALUES (:flight, :cents, :balance)")


class Plan(msgspec.Struct):
    url: str
    record: str
    database: str
    name: str


class Flight(msgspec.Struct):
    key: str
    carrier: str
    miles: int


class Entry(msgspec.Struct):
    flight: Flight
    cents: int


class Airline:
    def __init__(self, plan):
        self.engine = create_async_engine(plan.database)
        self.sessions = async_sessionmaker(self.engine)
        self.app = app = App(plan.url, database=self.engine)
        self.outbox = outbox = app.outbox()
        self.entrance = f"{plan.name}.entrance"
        app.declare(Topology().queue(self.entrance))
        ledger = app.ordered(f"{plan.name}.ledger", Entry).partitions(PARTITIONS)
        ledger.keyed_by(lambda entry: entry.flight.carrier).sharing()

        async def get_session():
            async with self.sessions.begin() as session:
                yield session

        session_type = Annotated[AsyncSession, Depends(get_session)]

        @app.consume(self.entrance, Row)
        async def delay(message: Message[Row]) -> None:
            await pipeline.send(message.payload, delay=2, message_id=f"delayed-{message.id}")

        @app.once()
        async def parse(row: Row, session: session_type) -> Flight | None:
            await session.execute(NOTE_STEP, {"flight": row.key, "step": "parse"})
            return Flight(row.key, row.carrier, int(row.distance)) if known(row.dep_time) else None

        @app.once()
        async def rate(flight: Flight, session: session_type) -> Entry:
            await session.execute(NOTE_STEP, {"flight": flight.key, "step": "rate"})
            return Entry(flight, -flight.miles)

        @app.once()
        async def bill(fee: Entry, session: session_type) -> None:
            """The first fee is refused. A duplicate of it would find the credit that follows, and be booked."""
            await session.execute(NOTE_STEP, {"flight": fee.flight.key, "step": "bill"})
            await outbox.bind(session).send_many(ledger, [fee, Entry(fee.flight, -3 * fee.cents), fee])

        @ledger.consume()
        @app.once()
        async def book(entry: Entry, session: session_type) -> Ack | None:
            balance = entry.cents + await session.scalar(BALANCE, {"flight": entry.flight.key})
            if balance < 0:
                return Ack.reject("not enough credit")
            await session.execute(BOOK, {"flight": entry.flight.key, "cents": entry.cents, "balance": balance})
            return None

        pipeline = app.pipeline(plan.name, Row).step("parse", parse).step("rate", rate).step("bill", bill)


async def main(plan):
    async with Airline(plan).app.lifespan():
        Recorder(plan.record).note("ready")
        await asyncio.to_thread(sys.stdin.read)


if __name__ == "__main__":
    asyncio.run(main(msgspec.json.decode(sys.argv[1], type=Plan)))
