from order_steps import ship, validate
from shop_types import Charged, Order

from acemq import App

app = App(name="shop")

# [split]
orders = (
    app.pipeline("orders", Order)
    .step("validate", validate)
    .elsewhere("charge", Charged)  # the billing service runs this step
    .step("ship", ship)
)
