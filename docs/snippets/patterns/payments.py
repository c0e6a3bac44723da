from dataclasses import dataclass

from shop_db import Payment, engine, sessions

from acemq import App


@dataclass
class Entry:
    account: str
    cents: int


app = App(name="payments", database=engine)
outbox = app.outbox()
ledger = app.ordered("ledger", Entry).keyed_by(lambda entry: entry.account)


async def pay(account: str, cents: int) -> None:
    async with sessions.begin() as session:  # commits both, or neither
        session.add(Payment(account=account, cents=cents))
        await outbox.bind(session).send(ledger, Entry(account, cents))
