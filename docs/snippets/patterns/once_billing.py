from shop_db import Invoice, engine, sessions
from shop_types import Order

from acemq import App, DbIdempotencyStore, DbOutboxStore, Topology, UnitOfWork

app = App(name="billing")
app.declare(Topology().queue("orders").queue("invoices"))
inbox = DbIdempotencyStore(engine)
outbox = app.outbox(DbOutboxStore(engine))


@app.consume("orders", Order)
@app.once(session=sessions, inbox=inbox, outbox=outbox)
async def bill(order: Order, unit: UnitOfWork) -> None:
    unit.session.add(Invoice(order=order.id, cents=order.cents))
    await unit.send("invoices", order)
