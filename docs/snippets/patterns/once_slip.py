from shop_db import Payment, Transaction, engine
from shop_types import Order

from acemq import Ack, App, Message, RoutingSlip, Topology

app = App(name="payments", database=engine)
app.declare(Topology().queue("pay").queue("ship"))
app.outbox()


@app.consume("pay", Order)
@app.once()
async def pay(message: Message[Order], session: Transaction) -> Ack:
    if (slip := RoutingSlip.of(message)) is None:
        return Ack.park("it has no routing slip")
    session.add(Payment(account="sales", cents=message.payload.cents))
    await app.mq.forward(slip.advance(), message.payload, message.envelope)
    return Ack.accept()
