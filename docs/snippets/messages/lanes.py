import carrier
from shipping import Order

from acemq import App, Topology

app = App(name="shipping")

# [lanes]
LOW, NORMAL, HIGH = 0, 1, 2
app.declare(Topology().queue("orders", priorities="lanes"))


async def request_shipping(order: Order, express: bool) -> None:
    await app.mq.send("orders", order, priority=HIGH if express else NORMAL)


@app.consume("orders", Order)  # reads all three lanes
async def ship(order: Order) -> None:
    await carrier.book(order.id, order.address)
