from acemq import App, Topology

app = App(name="shipping")
app.declare(
    Topology()
    .queue("orders", dead_letter=True)
    .queue("orders.dlq")
    .queue("orders.parked")
)
