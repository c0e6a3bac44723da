from dataclasses import dataclass

from shop_db import Transaction, engine
from sqlalchemy import text

from acemq import App


@dataclass
class Entry:
    account: str
    cents: int


ADD = text("UPDATE accounts SET cents = cents + :cents WHERE id = :account")

# [ledger]
app = App(name="accounting", database=engine)
ledger = (
    app.ordered("ledger", Entry)
    .partitions(8)
    .keyed_by(lambda entry: entry.account)
    .hold_keys(at_most=100)
)


@ledger.consume()
@app.once()
async def book(entry: Entry, session: Transaction) -> None:
    await session.execute(ADD, {"account": entry.account, "cents": entry.cents})
