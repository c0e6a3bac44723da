import carrier
from shipping import Order

from acemq import App, Topology

app = App(name="shipping")
app.declare(Topology().queue("orders").queue("labels"))


# [handler]
@app.consume("orders", Order)
def print_label(order: Order) -> None:  # runs in a thread
    path = carrier.print_label(order.id)
    app.mq.blocking.send("labels", path)
