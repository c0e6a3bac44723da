from clients import books
from ordered_ledger import Entry

from acemq import App, RetryPolicy

app = App(name="accounting")
ledger = app.ordered("ledger", Entry).keyed_by(lambda entry: entry.account)


# [consume]
@ledger.consume(concurrency=64, retry=RetryPolicy.exponential(5, first=1))
async def book(entry: Entry) -> None:
    await books.add(entry.account, entry.cents)
