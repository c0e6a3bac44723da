"""The worker, which publishes the records of the outbox and ships orders."""

import os
from datetime import UTC, datetime, timedelta

from sqlalchemy import update

from acemq import AceMQ, App, Message, Topology

from database import Order, engine, outbox, sessions
from messages import ORDERS, OrderPlaced

app = App(os.environ.get("ACEMQ_URL", "sqlite:///broker.db"), name="shop")
app.declare(Topology().queue(ORDERS, dead_letter=True))
app.relay(outbox)


@app.on_stop
async def disconnect(mq: AceMQ) -> None:
    await engine.dispose()


@app.consume(
    ORDERS,
    OrderPlaced,
    concurrency=8,
    handler_timeout=timedelta(seconds=5),
)
async def ship(message: Message[OrderPlaced]) -> None:
    # A message can arrive twice: only the first one finds an unshipped order.
    unshipped = update(Order).where(
        Order.id == message.payload.order,
        Order.shipped_at.is_(None),
    )
    async with sessions.begin() as session:
        await session.execute(unshipped.values(shipped_at=datetime.now(UTC)))
