from acemq import App, Topology

no_limit = {"rabbitmq": {"x-delivery-limit": 1_000_000_000}}

app = App(name="shipping")
app.declare(
    Topology()
    .queue("orders", dead_letter=True)
    .queue("orders.dlq", native=no_limit)
    .queue("orders.parked", native=no_limit)
)
