"""Drives the bank of the README."""

import sqlite3
from contextlib import closing

import acemq
from tests.support.waiting import until


async def create_tables(bank, models):
    await models.create_tables()
    await bank.app.create_tables()


def booked():
    with closing(sqlite3.connect("bank.db")) as database:
        return database.execute("SELECT account, cents FROM bookings ORDER BY id").fetchall()


async def run_the_bank(url, snippet, monkeypatch):
    """Use each of its parts on a real broker."""
    app = acemq.App(url, name="bank", database=snippet("readme/models.py").engine)
    monkeypatch.setattr(acemq, "App", lambda *_, **__: app)
    bank, models = snippet("readme/bank.py"), snippet("readme/models.py")
    await create_tables(bank, models)
    async with app.lifespan():
        for cents in (500, -200, -300):
            await bank.pay(bank.Payment("ada", cents))
        await until(lambda: len(booked()) == 3)
        assert booked() == [("ada", 500), ("ada", -200), ("ada", -300)]
        await bank.review.send(bank.Payment("bob", 1))
        await app.mq.send("receipts", bank.Payment("eve", 7))
        await bank.send_statement.enqueue("joe")
        expected = {"bob is safe", "mail to eve: You paid 7 cents.", "mail to joe: Your statement is ready."}
        await until(lambda: expected <= set(models.done))
    await models.engine.dispose()
