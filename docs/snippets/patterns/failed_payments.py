from clients import credit
from shop_db import Base, Invoice, Transaction, engine
from shop_types import Order
from sqlalchemy.orm import Mapped, mapped_column

from acemq import Ack, App, Message, Topology

app = App(name="billing", database=engine)
app.declare(Topology().queue("orders"))
outbox = app.outbox()
# [outcome]
app.declare(Topology().queue("orders.failed").queue("outcomes"))


class Outcome(Base):
    __tablename__ = "outcomes"

    order: Mapped[str] = mapped_column(primary_key=True)
    state: Mapped[str]


async def decide(order: Order, state: str, session: Transaction) -> bool:
    if await session.get(Outcome, order.id):
        return False
    session.add(Outcome(order=order.id, state=state))
    await outbox.bind(session).send("outcomes", (order.id, state))
    return True


# [handlers]
@app.consume("orders", Order)
@app.once(failures_to="orders.failed")
async def bill(order: Order, session: Transaction) -> Ack | None:
    match await credit.check(order.id):
        case "refused":
            return Ack.reject("over the credit limit")
        case "doubtful":
            return Ack.park("a person must approve it")
    if await decide(order, "paid", session):
        session.add(Invoice(order=order.id, cents=order.cents))
    return None


@app.consume("orders.failed", Order)
@app.once()
async def decline(notice: Message[Order], session: Transaction) -> None:
    if notice.failure and notice.failure.is_final:
        await decide(notice.payload, "declined", session)
