# [outbox]
from dataclasses import asdict

from fastapi import FastAPI

import shop
from database import StoredOrder, Transaction

web = FastAPI()


@web.post("/orders", status_code=201)
async def place(order: shop.Order, session: Transaction) -> None:
    session.add(StoredOrder(**asdict(order)))
    await shop.outbox.bind(session).send("confirmations", order)
    await shop.outbox.bind(session).send("shipments", order)


# [ordered]
@web.post("/entries", status_code=202)
async def enter(entry: shop.Entry, session: Transaction) -> None:
    await shop.outbox.bind(session).send(shop.ledger, entry)


# [jobs]
from datetime import timedelta


@web.post("/orders/{order_id}/delivered", status_code=202)
async def delivered(order_id: str, session: Transaction) -> None:
    in_a_week = shop.ask_for_review.options(delay=timedelta(days=7))
    await in_a_week.enqueue_in(session, order_id)
