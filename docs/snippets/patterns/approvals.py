from shop_types import Order

from acemq import Ack, App, Message, RoutingSlip, Topology

app = App(name="approvals")
app.declare(Topology().queue("check").queue("approve").queue("ship"))


async def submit(order: Order) -> None:
    slip = RoutingSlip.start_of("check", "approve", "ship")
    await app.mq.send_along(slip, order)


@app.consume("check", Order)
async def check(message: Message[Order]) -> Ack:
    if (slip := RoutingSlip.of(message)) is None:
        return Ack.park("it has no routing slip")
    if message.payload.cents < 1000:  # small orders need no approval
        onward = slip.advance_to(slip.steps.index("ship"))
    else:
        onward = slip.advance()
    await app.mq.forward(onward, message.payload, message.envelope)
    return Ack.accept()
