"""A failover: the open connection of the handler goes silent, and new ones reach the server."""

import asyncio
import socket

import pytest
from bank.models import Booking
from django.db import OperationalError, connection

from acemq import App, RetryPolicy, Topology
from acemq._drivers.sql.watch import thread
from acemq.contrib.django.watch import CONNECT_TIMEOUT_SECONDS
from tests.support.proxy import Proxy
from tests.support.waiting import until

app = App(database=connection, retry=RetryPolicy.none())
app.declare(Topology().queue("fees", dead_letter=True))
commits, faults = [], []


@app.consume("fees", int, concurrency=1)
@app.once()
def charge(cents: int):
    if faults:
        faults.pop()()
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


async def fail_over_in_handler(database):
    async with Proxy(database["HOST"], port := database["PORT"]) as proxy:
        database["PORT"] = proxy.port
        async with app.lifespan():
            faults.append(lambda: proxy.strand(ends_sessions=True))
            await app.mq.send("fees", 3)
            await until(lambda: len(commits) == 3)
    database["PORT"] = port


def log_in_to_frozen_server(database):
    connection.close()
    port = database["PORT"]
    with socket.create_server((database["HOST"], 0)) as frozen:
        database["PORT"] = frozen.getsockname()[1]
        with pytest.raises(OperationalError):
            connection.ensure_connection()
    database["PORT"] = port
    if connection.vendor == "mysql":
        with connection.cursor() as cursor:
            cursor.execute(f"DO SLEEP({CONNECT_TIMEOUT_SECONDS + 1})")


def main():
    thread.TICK_SECONDS = 0.2
    asyncio.run(fail_over(connection.settings_dict))
    asyncio.run(fail_over_in_handler(connection.settings_dict))
    log_in_to_frozen_server(connection.settings_dict)
    print("rows:", Booking.objects.count())
