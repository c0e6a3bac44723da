"""The worker, which publishes the records of the outbox and ships orders."""

from datetime import UTC, datetime

from sqlalchemy import update

from database import Order, Transaction
from messages import ORDERS, OrderPlaced
from messages import app as app


@app.consume(ORDERS, OrderPlaced, concurrency=8, handler_timeout=5)
@app.once()
async def ship(placed: OrderPlaced, session: Transaction) -> None:
    await session.execute(update(Order).filter_by(id=placed.order).values(shipped_at=datetime.now(UTC)))
