from clients import mailer
from shop_db import engine

from acemq import App, DbIdempotencyStore, Topology

app = App(name="mail")
app.declare(Topology().queue("signups"))

# [handler]
claims = DbIdempotencyStore(engine)


@app.consume("signups", str, idempotency=claims)
async def welcome(address: str) -> None:
    await mailer.send(address, "welcome")
