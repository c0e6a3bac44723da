from dataclasses import dataclass

import carrier

from acemq import Ack, App, Topology

app = App(name="shipping")
app.declare(Topology().queue("orders", dead_letter=True))


@dataclass
class Order:
    id: str
    address: str


@app.consume("orders", Order, concurrency=4, handler_timeout=30)
async def ship(order: Order) -> Ack:
    if not order.address:
        return Ack.reject("the order has no address")
    await carrier.book(order.id, order.address)
    return Ack.accept()
