"""A failover: the open connection of the handler goes silent, and new ones reach the server."""

import asyncio

from bank.models import Booking
from django.db import connection

from acemq import App, RetryPolicy, Topology
from acemq.patterns.unit_of_work import silence
from tests.proxy import Proxy
from tests.waiting import until

app = App(database=connection, retry=RetryPolicy.none())
app.declare(Topology().queue("fees", dead_letter=True))
commits = []


@app.consume("fees", int, concurrency=1)
@app.once()
def charge(cents: int):
    Booking.objects.create(account="fees", cents=cents)
    connection.on_commit(lambda: commits.append(cents))


async def fail_over(database):
    port = database["PORT"]
    async with app.lifespan(), Proxy(database["HOST"], port) as proxy:
        database["PORT"] = proxy.port
        await app.mq.send("fees", 1)
        await until(lambda: commits)
        database["PORT"] = port
        proxy.swallow("to_server")
        await app.mq.send("fees", 2)
        await until(lambda: len(commits) == 2)
        assert proxy.taken["to_server"] > proxy.passed["to_server"]


def main():
    silence.MAX_STORE_CALL_SECONDS = 2
    asyncio.run(fail_over(connection.settings_dict))
    print("rows:", Booking.objects.count())
