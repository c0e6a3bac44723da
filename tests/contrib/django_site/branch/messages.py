"""A handler that writes, sends, enqueues and registers a callback, and then does what a test has put into `endings`."""

from bank.messages import app, outbox
from bank.models import Booking, Deposit
from bank.tasks import confirm
from django.db import connection, connections, transaction

from acemq import Ack, App, Message, RetryPolicy, Topology
from acemq.contrib.django import enqueue

endings, commits = [], []
app.declare(Topology().queue("fees", dead_letter=True).queue("receipts", dead_letter=True))


@app.consume("fees", int, retry=RetryPolicy.fixed(2, 60))
@app.once()
def charge(cents: int):
    enqueue(confirm, Booking.objects.create(account="fees", cents=cents).pk)
    outbox.bind_sync(connection).send("receipts", cents)
    transaction.on_commit(lambda: commits.append(cents))
    return endings.pop(0)() if endings else None


batches = []
app.declare(Topology().queue("interest", dead_letter=True))


@app.consume_batches("interest", int, retry=RetryPolicy.none())
@app.once()
def credit(amounts: list[int]):
    batches.append(amounts)
    Booking.objects.bulk_create(Booking(account="interest", cents=cents) for cents in amounts)
    assert 0 not in amounts


@app.consume("receipts", int)
async def file(cents: int):
    await Deposit.objects.acreate(account="receipts", cents=cents)


@app.once()
def halve(cents: int) -> int:
    Booking.objects.create(account="shares", cents=cents)
    return endings.pop(0)() if endings else cents // 2


shares = app.pipeline("shares", int).step("first", halve).step("second", halve)


app.declare(Topology().queue("refunds", dead_letter=True).queue("refunds.failed"))


@app.consume("refunds", int)
@app.once(failures_to="refunds.failed")
def refund(cents: int):
    return Ack.reject("the account is closed")


@app.consume("refunds.failed", int)
@app.once()
def note_refund(message: Message[int]):
    Booking.objects.create(account=message.failure.how, cents=message.payload)


app.declare(Topology().queue("reminders"))


@app.consume("reminders", int, idempotency=app.inbox())
def remind(cents: int):
    Booking.objects.create(account="reminders", cents=cents)


archive = App(database=connections["archive"])
archive_outbox = archive.outbox()
archive.declare(Topology().queue("old", dead_letter=True))


@archive.consume("old", int)
@archive.once()
def keep(cents: int):
    Booking.objects.using("archive").create(account="old", cents=cents)
    return endings.pop(0)() if endings else None
