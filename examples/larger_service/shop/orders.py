from acemq import Message

from shop.app import app
from shop.database import Transaction
from shop.models import Order, Payment


@app.consume("payments.failed", Payment)
@app.once()
async def cancel(notice: Message[Payment], session: Transaction) -> None:
    if not (notice.failure and notice.failure.is_final):
        return
    id = notice.payload.order
    order = await session.get_one(Order, id, with_for_update=True)
    if order.state == "placed":
        order.state = "cancelled"
