import carrier
from shipping import Order

from acemq import Ack, App, Batch, Topology

app = App(name="shipping")
app.declare(Topology().queue("orders", dead_letter=True))


@app.consume_batches("orders", Order, most=200, within=0.5)
async def ship(batch: Batch[Order]) -> None:
    valid: list[str] = []
    for message in batch:
        if message.payload.address:
            valid.append(message.payload.id)
        else:
            batch.settle(message, Ack.reject("the order has no address"))
    await carrier.book_all(valid)
