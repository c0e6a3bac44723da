from dataclasses import dataclass

import carrier

from acemq import App, Topology

app = App(name="shipping")  # reads ACEMQ_URL when it starts
app.declare(Topology().queue("orders", dead_letter=True))


@dataclass
class Order:
    id: str
    address: str


@app.consume("orders", Order)
async def ship(order: Order) -> None:
    await carrier.book(order.id, order.address)
