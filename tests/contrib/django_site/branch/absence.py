"""Handlers without `once`, which have one attempt, while their database refuses connections or writes."""

import asyncio

from bank.models import Booking
from django.db import connection
from django.db.models.signals import post_save

from acemq import App, RetryPolicy, Topology
from acemq.app import outages
from acemq.core.ack import UNCLAIMED
from tests.support.proxy import Proxy
from tests.support.waiting import until, until_async

QUEUES = ("plain", "async")
app = App(database=connection, retry=RetryPolicy.none())
app.declare(Topology().queue("plain").queue("async"))
calls, booked = [], []


@app.consume("plain", int, concurrency=1)
def book(cents: int):
    calls.append("plain")
    booked.append(Booking.objects.create(account="plain", cents=cents))


@app.consume("async", int)
async def book_async(cents: int):
    calls.append("async")
    booked.append(await Booking.objects.acreate(account="async", cents=cents))


def lead_to_replica(sender, instance, **_):
    """Leave the open connection as a failover does. A new one can write."""
    if instance.cents == 2:
        scope = "SESSION" if connection.vendor == "mysql" else "SESSION CHARACTERISTICS AS"
        with connection.cursor() as cursor:
            cursor.execute(f"SET {scope} TRANSACTION READ ONLY")


async def send(cents):
    for queue in QUEUES:
        await app.mq.send(queue, cents)


async def is_reachable():
    return "the database of this App cannot be reached" not in str(await app.mq.health())


async def outlast(database):
    async with Proxy(database["HOST"], port := database["PORT"]) as proxy:
        database.update(PORT=proxy.port, CONN_MAX_AGE=None)
        async with app.lifespan():
            await send(1)
            await until(lambda: len(booked) == 2)
            proxy.refuse()
            proxy.cut()
            await send(2)
            await until(lambda: min(map(calls.count, QUEUES)) > 4)
            assert not await is_reachable()
            proxy.refuse(False)
            await until(lambda: len(booked) == 4)
            await until_async(is_reachable)
            await send(3)
            await until(lambda: len(booked) == 6)
    database["PORT"] = port


def main():
    UNCLAIMED.delay /= 50
    outages.PROBE_PAUSE_SECONDS = 0.1
    post_save.connect(lead_to_replica, Booking)
    asyncio.run(outlast(connection.settings_dict))
    print("rows:", Booking.objects.count())
