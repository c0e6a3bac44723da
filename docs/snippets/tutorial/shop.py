# [handler]
from dataclasses import dataclass

from acemq import App, Topology

app = App(name="shop")
app.declare(Topology().queue("confirmations"))


@dataclass
class Order:
    id: str
    customer: str
    cents: int


@app.consume("confirmations", Order)
async def confirm(order: Order) -> None:
    print(f"mail to {order.customer}: we have your order {order.id}")


# [retries]
from pathlib import Path

from acemq import RetryPolicy

app.declare(Topology().queue("shipments"))


@app.consume("shipments", Order, retry=RetryPolicy.fixed(3, delay=1))
def ship(order: Order) -> None:
    if Path("carrier-is-down").exists():
        raise ConnectionError("the carrier does not answer")
    print(f"shipped {order.id}")


# [outbox]
from collections.abc import AsyncIterator

from acemq import AceMQ

import database

outbox = app.outbox(database.outbox_store)


@app.running
async def open_database(mq: AceMQ) -> AsyncIterator[None]:
    await database.create_tables()
    yield
    await database.engine.dispose()


# [ordered]
from acemq import Ack, UnitOfWork


@dataclass
class Entry:
    customer: str
    cents: int  # negative for a payment


ledger = app.ordered("ledger", Entry).keyed_by(lambda entry: entry.customer)
ledger.sharing()


# [once]
@ledger.consume()
@app.once(session=database.sessions, inbox=database.inbox)
async def book(entry: Entry, unit: UnitOfWork) -> Ack | None:
    account = await unit.session.get(database.Account, entry.customer)
    cents = (account.cents if account else 0) + entry.cents
    if cents < 0:
        return Ack.reject("not enough credit")
    await unit.session.merge(database.Account(id=entry.customer, cents=cents))
    print(f"{entry.customer} has {cents} cents")
    return None


# [pipeline]
@dataclass
class Invoice:
    order: Order
    tax: int


async def add_tax(order: Order) -> Invoice | None:
    if order.cents == 0:
        return None  # a gift needs no invoice
    return Invoice(order, tax=order.cents // 5)


def render(invoice: Invoice) -> str:
    total = invoice.order.cents + invoice.tax
    return f"invoice for {invoice.order.id}: {total} cents"


async def archive(document: str) -> None:
    print(f"archived {document}")


invoices = (
    app.pipeline("invoices", Order)
    .step("tax", add_tax)
    .step("render", render, concurrency=2)
    .step("archive", archive, retry=RetryPolicy.forever())
)

# [jobs]
from acemq.jobs import Jobs

jobs = Jobs(database.job_store)
app.work(jobs, "default")


@jobs.task("review.request")
async def ask_for_review(order_id: str) -> None:
    print(f"how do you like {order_id}?")


# [schedule]
from sqlalchemy import func, select


@jobs.task("report.build")
async def build_report() -> None:
    total = select(func.sum(database.StoredOrder.cents))
    async with database.sessions() as session:
        print(f"sales so far: {await session.scalar(total)} cents")


jobs.schedule("nightly", "30 2 * * *", build_report.call())
