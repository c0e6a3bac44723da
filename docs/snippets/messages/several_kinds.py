from dataclasses import dataclass

import carrier

from acemq import App, Message, Topology, one_of

app = App(name="shipping")
app.declare(Topology().queue("changes"))


@dataclass
class Placed:
    id: str
    address: str


@dataclass
class Cancelled:
    id: str


# [kinds]
CHANGES = one_of(
    Placed,
    Cancelled,
    names={"order.placed": Placed, "order.cancelled": Cancelled},
)


@app.consume("changes", CHANGES)
async def apply(message: Message[Placed | Cancelled]) -> None:
    match message.payload:
        case Placed(order_id, address):
            await carrier.book(order_id, address)
        case Cancelled(order_id):
            await carrier.cancel(order_id)
