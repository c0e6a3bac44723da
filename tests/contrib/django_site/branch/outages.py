"""Handlers that lose their database, and have no attempt to spare."""

import asyncio

from bank.models import Booking
from django.db import connection

from acemq import RetryPolicy, Topology
from branch.messages import app, commits, endings
from tests.support.proxy import Proxy
from tests.support.waiting import until


def end_connection():
    is_mysql = connection.vendor == "mysql"
    with connection.cursor() as cursor:
        cursor.execute("KILL CONNECTION_ID()" if is_mysql else "SELECT pg_terminate_backend(pg_backend_pid())")


async def charge():
    async with app.lifespan(), asyncio.timeout(40):
        await app.mq.send("fees", 5)
        while not commits:
            await asyncio.sleep(0.05)


def main():
    endings.append(end_connection)
    asyncio.run(charge())
    print("rows:", Booking.objects.count())


async def without_once():
    calls, counts = [], []
    app.declare(Topology().queue("audits"))

    @app.consume("audits", int, retry=RetryPolicy.none())
    def audit(number: int):
        calls.append(number)
        counts.append(Booking.objects.count())

    settings = connection.settings_dict
    async with Proxy(settings["HOST"], int(settings["PORT"])) as proxy:
        settings["PORT"] = proxy.port
        async with app.lifespan():
            proxy.refuse()
            proxy.cut()
            await app.mq.send("audits", 1)
            await until(lambda: len(calls) == 3)
            proxy.refuse(False)
            await until(lambda: counts)
