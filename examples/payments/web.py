"""The web service. It only sends, and takes payments while the broker is down."""

from functools import partial
from typing import Annotated, Any
from uuid import uuid4

from fastapi import Body, FastAPI, HTTPException

from acemq import PublishRefusedError
from acemq.contrib.fastapi import health_router
from examples.payments.app import RECEIVED, Entry, app, ledger
from examples.payments.database import Booking, outbox, sessions

Cents = Annotated[int, Body(embed=True)]

web = FastAPI(lifespan=partial(app.lifespan, consume=False, wait=False))
web.include_router(health_router(app))


@web.post("/accounts/{account}/payments", status_code=202)
async def pay(account: str, cents: Cents) -> dict[str, str]:
    entry = Entry(str(uuid4()), account, cents)
    async with sessions.begin() as session:  # commits both, or neither
        session.add(Booking(id=entry.id, account=account, cents=cents))
        await app.mq.outbox(outbox).bind(session).send(RECEIVED, entry)
    return {"id": entry.id}


@web.post("/accounts/{account}/corrections", status_code=202)
async def correct(account: str, cents: Cents) -> dict[str, str]:
    """A correction needs no clearing. It goes straight to the ledger, and so needs the broker."""
    entry = Entry(str(uuid4()), account, cents)
    try:
        await ledger.send(entry)
    except PublishRefusedError as error:
        raise HTTPException(503, "nothing was booked; try again later") from error
    return {"id": entry.id}


@web.get("/bookings/{booking}")
async def show(booking: str) -> dict[str, Any]:
    async with sessions() as session:
        found = await session.get(Booking, booking)
    if found is None:
        raise HTTPException(404, "no such booking")
    return {"cents": found.cents, "balance": found.balance, "has_receipt": found.has_receipt}
