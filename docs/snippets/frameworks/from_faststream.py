from pydantic import BaseModel

from acemq import App, Topology


class Order(BaseModel):
    id: str


app = App(name="billing")  # FastStream(RedisBroker(url))
app.declare(Topology().queue("orders").queue("invoices"))


@app.consume("orders", Order)  # @broker.subscriber(…)
async def bill(order: Order) -> None:
    await app.mq.send("invoices", order)  # @broker.publisher(…)
