# [ledger]
from dataclasses import dataclass

from django.db import connection

from acemq import App
from bank import statements, tasks
from bank.models import Booking


@dataclass
class Entry:
    account: str
    cents: int


app = App(name="bank", database=connection)
outbox = app.outbox()
ledger = app.ordered("ledger", Entry).keyed_by(lambda entry: entry.account)


@ledger.consume()
@app.once()
def book(entry: Entry) -> None:
    booking = Booking.objects.create(account=entry.account, cents=entry.cents)
    tasks.confirm.enqueue_sync(booking.pk)


# [pipeline]
statement = (
    app.pipeline("statement", str)
    .step("add_up", statements.add_up)
    .step("mail", statements.mail, idempotency=app.inbox())
)
