from dataclasses import dataclass

from shop_db import Payment, Transaction, engine

from acemq import App


@dataclass
class Entry:
    account: str
    cents: int


app = App(name="accounting", database=engine)
ledger = (
    app.ordered("ledger", Entry)
    .partitions(8)
    .keyed_by(lambda entry: entry.account)
)


@ledger.consume()
@app.once()
async def book(entry: Entry, session: Transaction) -> None:
    session.add(Payment(account=entry.account, cents=entry.cents))


async def deposit(account: str, cents: int) -> None:
    await ledger.send(Entry(account, cents))
