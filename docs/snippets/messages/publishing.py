from pydantic import BaseModel

from acemq import App

app = App(name="shop")


class Order(BaseModel):
    id: str
    address: str


async def request_shipping(order: Order) -> None:
    await app.mq.send("orders", order)  # to one queue


async def announce(order: Order) -> None:
    # to every queue that is bound to this routing key
    await app.mq.publish("order-events", "order.placed", order)
