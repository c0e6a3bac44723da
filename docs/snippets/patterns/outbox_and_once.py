from shop_db import Invoice, Payment, Session, engine, sessions
from shop_types import Order

from acemq import App, Topology

# [service]
app = App(name="shop", database=engine)
app.declare(Topology().queue("paid"))
outbox = app.outbox()


async def pay(account: str, order: Order) -> None:
    async with sessions.begin() as session:  # commits both, or neither
        session.add(Payment(account=account, cents=order.cents))
        await outbox.bind(session).send("paid", order)


@app.consume("paid", Order)
@app.once()  # a duplicate makes no second invoice
async def bill(order: Order, session: Session) -> None:
    session.add(Invoice(order=order.id, cents=order.cents))
