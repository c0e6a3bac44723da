from bank_db import Transfer, book, engine
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import App, PartitionFailure, RetryPolicy, Topology, UnitOfWork

# [service]
app = App(name="bank", database=engine)
app.declare(Topology().queue("transfers", external=True))
outbox = app.outbox()

transfers = (
    app.ordered("settle", Transfer)
    .reading("transfers", group="settlement")  # AIOKafkaConsumer(…)
    .keyed_by(lambda transfer: transfer.account)
    .on_failure(PartitionFailure.SKIP)
)


async def request(transfer: Transfer, session: AsyncSession) -> None:
    await outbox.bind(session).send(transfers, transfer)  # send_and_wait(…)


@transfers.consume(retry=RetryPolicy.exponential(5, first=1))
@app.once()
async def settle(transfer: Transfer, unit: UnitOfWork) -> None:
    await book(transfer, unit.session)
