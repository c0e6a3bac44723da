from shop_db import Invoice, Transaction, engine
from shop_types import Order

from acemq import App, Topology

app = App(name="billing", database=engine)
app.declare(Topology().queue("orders").queue("invoices"))
outbox = app.outbox()


@app.consume("orders", Order)
@app.once()
async def bill(order: Order, session: Transaction) -> None:
    session.add(Invoice(order=order.id, cents=order.cents))
    await outbox.bind(session).send("invoices", order)
