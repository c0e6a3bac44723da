from acemq import App, Topology

TOPOLOGY = (
    Topology()
    .exchange("order-events", "topic")
    .queue("shipping.orders", dead_letter=True)
    .bind("shipping.orders", "order-events", "order.*")
)

app = App(name="shipping")
app.declare(TOPOLOGY)
