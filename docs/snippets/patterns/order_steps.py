from clients import bank, courier
from shop_types import Charged, Order

from acemq import App, RetryPolicy


async def validate(order: Order) -> Order | None:
    return order if order.cents > 0 else None  # None ends the run


async def charge(order: Order) -> Charged:
    return Charged(order.id, await bank.charge(order.cents, key=order.id))


async def ship(charged: Charged) -> None:
    await courier.book(charged.order)


app = App(name="shop")
orders = (
    app.pipeline("orders", Order)
    .step("validate", validate)
    .step("charge", charge, concurrency=2, retry=RetryPolicy.fixed(3, 5))
    .step("ship", ship)
)
