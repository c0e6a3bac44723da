from shop_db import Invoice, Payment, Transaction, engine
from shop_types import Order

from acemq import App

app = App(name="billing", database=engine)
app.outbox()


@app.once()
async def bill(order: Order, session: Transaction) -> Order | None:
    session.add(Invoice(order=order.id, cents=order.cents))
    return order if order.cents > 0 else None


@app.once()
async def collect(order: Order, session: Transaction) -> None:
    session.add(Payment(account="sales", cents=order.cents))


billing = (
    app.pipeline("billing", Order).step("bill", bill).step("collect", collect)
)
