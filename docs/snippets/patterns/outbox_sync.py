import os

from shop_db import Payment
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from acemq import App

engine = create_engine(os.environ["DATABASE_URL"])
sessions = sessionmaker(engine)

# [view]
app = App(name="payments", database=engine)
outbox = app.outbox()


def pay(account: str, cents: int) -> None:
    with sessions.begin() as session:
        session.add(Payment(account=account, cents=cents))
        outbox.bind_sync(session).send("receipts", account)
