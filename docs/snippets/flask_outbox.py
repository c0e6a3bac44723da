import asyncio
import os
import tempfile

from flask import Flask, abort
from sqlalchemy import create_engine, text
from sqlalchemy.orm import sessionmaker

import acemq
from acemq import DbOutboxStore, OutboxRecord, Topology, with_savepoints

URL = os.environ.get("ACEMQ_URL", "memory://flask")
folder = tempfile.TemporaryDirectory()
engine = with_savepoints(create_engine(f"sqlite:///{folder.name}/shop.db"))
sessions = sessionmaker(engine)
store = DbOutboxStore(engine)
app = Flask(__name__)


@app.post("/orders/<order>")
def place(order: str) -> str:
    # This needs no event loop and no broker, only the database.
    with sessions.begin() as session:
        session.execute(text("INSERT INTO orders VALUES (:id)"), {"id": order})
        store.add_sync(OutboxRecord.of("", "flask.placed", order), session)
        if order == "o-2":
            abort(409)
    return order


async def relay() -> None:
    # Run this in a process of its own, beside the web server.
    async with acemq.connect(URL, wait=False) as mq, mq.outbox(store).relay():
        while await store.pending_count():
            await asyncio.sleep(0.01)


async def consume() -> None:  # another program, which declares its queue
    async with acemq.connect(URL) as mq:
        await mq.declare(Topology().queue("flask.placed"))
        await relay()
        print(
            [each.payload for each in await mq.pull_many("flask.placed", str)]
        )


asyncio.run(store.create())
with engine.begin() as connection:
    connection.execute(text("CREATE TABLE orders (id TEXT PRIMARY KEY)"))
client = app.test_client()
for order in ("o-1", "o-2"):
    print(client.post(f"/orders/{order}").status_code)
asyncio.run(consume())
engine.dispose()
folder.cleanup()
