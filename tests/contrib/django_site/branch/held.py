"""An ordered queue with held keys, which gives the `App` one more table."""

import os

from bank.messages import app
from bank.models import Booking

from acemq import Ack

transfers = app.ordered("transfers", int).partitions(1).keyed_by(lambda cents: str(cents % 2)).hold_keys()
locked = set(os.environ.get("BANK_LOCKED", ""))


@transfers.consume()
@app.once()
def transfer(cents: int):
    Booking.objects.create(account="transfers", cents=cents)
    assert str(cents % 2) not in locked
    return Ack.reject("no credit") if cents == 5 else None
