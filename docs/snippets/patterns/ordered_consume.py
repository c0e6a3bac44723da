from ordered_ledger import Entry
from shop_db import Payment, Transaction, engine

from acemq import App, RetryPolicy

app = App(name="accounting", database=engine)
ledger = app.ordered("ledger", Entry).keyed_by(lambda entry: entry.account)


# [consume]
@ledger.consume(concurrency=16, retry=RetryPolicy.exponential(5, first=1))
@app.once()
async def book(entry: Entry, session: Transaction) -> None:
    session.add(Payment(account=entry.account, cents=entry.cents))
