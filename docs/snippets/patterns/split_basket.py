from once_steps import app, billing
from shop_types import Order

from acemq import Topology, UnitOfWork

app.declare(Topology().queue("baskets"))


@app.consume("baskets", list[Order])
@app.once()
async def split(basket: list[Order], unit: UnitOfWork) -> None:
    await unit.send_many(billing, basket)
