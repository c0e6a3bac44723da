from dataclasses import dataclass

from acemq import App, Topology

# [database]
import database

app = App(name="shop", database=database.engine)
# [handler]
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
from acemq import AceMQ

outbox = app.outbox()


@app.on_start
async def create_tables(mq: AceMQ) -> None:
    async with database.engine.begin() as connection:
        await connection.run_sync(database.Base.metadata.create_all)
    await app.create_tables()


# [ordered]
from acemq import Ack


@dataclass
class Entry:
    customer: str
    cents: int  # negative for a payment


ledger = (
    app.ordered("ledger", Entry)
    .keyed_by(lambda entry: entry.customer)
    .sharing()
)


# [once]
@ledger.consume()
@app.once()
async def book(entry: Entry, session: database.Transaction) -> Ack | None:
    account = await session.get(database.Account, entry.customer)
    cents = (account.cents if account else 0) + entry.cents
    if cents < 0:
        return Ack.reject("not enough credit")
    await session.merge(database.Account(id=entry.customer, cents=cents))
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
jobs = app.jobs()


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
