import carrier
from shipping import Order

from acemq import App, RetryPolicy, Topology

app = App(name="shipping")
app.declare(Topology().queue("orders", dead_letter=True))

POLICY = (
    RetryPolicy.exponential(6, first=5)  # waits 5, 10, 20, 40 and 80 s
    .give_up_after(3600)
    .except_for(carrier.UnknownAddressError)
)


@app.consume("orders", Order, retry=POLICY)
async def ship(order: Order) -> None:
    await carrier.book(order.id, order.address)
