from dataclasses import dataclass

from acemq import App, Topology

app = App(name="shop")
app.declare(Topology().queue("confirmations"))


@dataclass
class Order:
    id: str
    customer: str
    cents: int


@app.consume("confirmations", Order)
async def confirm(order: Order) -> None:
    print(f"mail to {order.customer}: we have your order {order.id}")
