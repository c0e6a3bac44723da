"""The way of a payment: outbox, queue, pipeline, ledger, and a job for its receipt. Each part may run twice."""

import os
from dataclasses import dataclass

from sqlalchemy import func, select, update

from acemq import AceMQ, Ack, App, Message, Topology
from acemq.jobs import Jobs
from examples.payments.database import Booking, engine, job_store, outbox, sessions

RECEIVED = "received"
"""The queue of payments that the web service has stored."""
MAX_CENTS = 1_000_000


@dataclass
class Entry:
    id: str
    account: str
    cents: int


app = App(os.environ.get("ACEMQ_URL", "sqlite:///broker.db"), name="payments")
app.declare(Topology().queue(RECEIVED, dead_letter=True))
app.relay(outbox)
ledger = app.ordered("ledger", Entry).partitions(2).keyed_by(lambda entry: entry.account)
jobs = Jobs(job_store)
app.work(jobs, "default")


async def screen(entry: Entry) -> Entry | Ack:
    return entry if entry.cents <= MAX_CENTS else Ack.reject("the amount is over the limit")


async def post(entry: Entry) -> None:
    await ledger.send(entry)


clearing = app.pipeline("clearing", Entry).step("screen", screen).step("post", post)


@app.consume(RECEIVED, Entry)
async def clear(message: Message[Entry]) -> None:
    await clearing.send(message.payload)


@ledger.consume()
async def book(message: Message[Entry]) -> None:
    # The entries of an account come one at a time, so its balance needs no lock.
    entry = message.payload
    booked = select(func.sum(Booking.cents)).where(Booking.account == entry.account, Booking.balance.is_not(None))
    async with sessions.begin() as session:
        booking = await session.get(Booking, entry.id) or Booking(id=entry.id, account=entry.account, cents=entry.cents)
        if booking.balance is None:
            booking.balance = (await session.scalar(booked) or 0) + entry.cents
            session.add(booking)
    await send_receipt.enqueue(entry.id)


@jobs.task(name="send-receipt")
async def send_receipt(booking: str) -> None:
    async with sessions.begin() as session:  # stands for an e-mail
        await session.execute(update(Booking).where(Booking.id == booking).values(has_receipt=True))


@app.on_stop
async def disconnect(mq: AceMQ) -> None:
    await engine.dispose()
