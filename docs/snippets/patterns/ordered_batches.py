from ordered_ledger import Entry
from shop_db import Payment, Transaction, engine

from acemq import App

app = App(name="accounting", database=engine)
ledger = app.ordered("ledger", Entry).keyed_by(lambda entry: entry.account)


# [loop]
async def book(entry: Entry, session: Transaction) -> None:
    session.add(Payment(account=entry.account, cents=entry.cents))


@ledger.consume_batches(most=32)
@app.once()
async def book_each(entries: list[Entry], session: Transaction) -> None:
    for entry in entries:
        await book(entry, session)
