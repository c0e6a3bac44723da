from datetime import timedelta

from clients import bank, courier
from shop_db import Invoice, Transaction, engine
from shop_types import Order

from acemq import App, RetryPolicy, Topology

# [service]
app = App(
    name="shop",
    database=engine,
    retry=RetryPolicy.exponential(12, first=5, ceiling=600),
    close_timeout=60,
    control="all",
)
app.declare(Topology().queue("shipments", dead_letter=True))
app.inbox(max_wait=timedelta(days=7))
jobs = app.jobs()
orders = (
    app.ordered("orders", Order)
    .partitions(16)
    .keyed_by(lambda order: order.id)
    .sharing()
)


@app.consume("shipments", Order, handler_timeout=30)
async def ship(order: Order) -> None:
    await courier.book(order.id)


@orders.consume(concurrency=16, handler_timeout=30)
@app.once()
async def bill(order: Order, session: Transaction) -> None:
    session.add(Invoice(order=order.id, cents=order.cents))


@jobs.task("order.charge.v1", retry_after_crash=True)
async def charge(order: Order) -> None:
    await bank.charge(order.cents, key=order.id)
