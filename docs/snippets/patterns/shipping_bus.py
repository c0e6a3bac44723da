from clients import courier
from shop_types import BookCourier, OrderPlaced

from acemq import App, Routes

# Keep the routes in a module that all services share.
ROUTES = Routes().command(BookCourier).event(OrderPlaced)

app = App(name="shipping")
bus = app.bus(ROUTES, group="shipping")


@bus.handle(OrderPlaced)
async def plan(event: OrderPlaced) -> None:
    await bus.send(BookCourier(event.order))


@bus.handle(BookCourier)
async def book(command: BookCourier) -> None:
    await courier.book(command.order)
