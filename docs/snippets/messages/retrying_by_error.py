import carrier
from shipping import Order

from acemq import App, Message, RetryPolicy, Topology

app = App(name="shipping")
app.declare(Topology().queue("orders", dead_letter=True))


# [choose]
def choose(message: Message[Order], error: BaseException) -> RetryPolicy | None:
    if isinstance(error, carrier.RateLimitError):
        return RetryPolicy.fixed(20, delay=15)
    return None  # the consumer's own policy applies


@app.consume("orders", Order, retry_for=choose)
async def ship(order: Order) -> None:
    await carrier.book(order.id, order.address)
