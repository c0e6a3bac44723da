"""A program whose handlers have `failures_to=`, for the commands and the Deck. It does not run."""

from sqlalchemy.ext.asyncio import create_async_engine

from acemq import App, Topology, UnitOfWork

QUEUES = ("charges", "refunds", "money", "mails", "ledger.0", "ledger.1")

app = App(database=create_async_engine("sqlite+aiosqlite:///unused.db"))


def announcing(to):
    @app.once(failures_to=to)
    async def handle(order: str, unit: UnitOfWork) -> None: ...

    return handle


app.consume("charges", str)(announcing("declines"))
app.consume("refunds", str, dead_letter_queue_of="money")(announcing("refunds.failed"))
app.ordered("ledger", str).partitions(2).keyed_by(str).consume()(announcing("ledger.failed"))
app.consume("mails", str)(announcing(None))


async def fail(mq, source):
    """Put the message `o-1` into a dead-letter or parked queue."""
    for queue in QUEUES:
        await mq.declare(Topology().queue(queue, dead_letter=True))
    queue, _, suffix = source.rpartition(".")
    await mq.send(queue, "order-1", message_id="o-1")
    pulled = await mq.pull(queue, bytes)
    await (pulled.park if suffix == "parked" else pulled.reject)("no credit")
