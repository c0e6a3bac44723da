"""A proxy stalls only the connection of the handler, and the kernel does not know which side has sent last."""

import asyncio
import time

from bank.models import Booking
from django.db import connection

from acemq import App, RetryPolicy, Topology
from acemq._drivers import sockets
from acemq._drivers.django import watches
from acemq._drivers.sql.watch import connections, inspector, thread
from tests.support.proxy import Proxy
from tests.support.waiting import until

app = App(database=connection, retry=RetryPolicy.fixed(5, 0.01))
app.declare(Topology().queue("fees", dead_letter=True))
plans, done = [], []


@app.consume("fees", int, concurrency=1)
@app.once()
def charge(cents: int):
    plans.pop(0)()
    Booking.objects.create(account="fees", cents=cents)


def pause():
    ticks = watches["default"].inspector
    end = ticks.now + 6 * inspector.ROUND_TICKS
    while ticks.now < end:
        time.sleep(0.01)


def pause_in_hooks():
    with connection.execute_wrapper(lambda execute, *given: pause() or execute(*given)):
        Booking.objects.count()
    connection.on_commit(lambda: pause() or done.append(Booking.objects.count()))


def traffic_of(number):
    traffic = sockets.traffic_of(number)
    return traffic and traffic._replace(has_sent_last=False)


async def stall(database):
    def strand_after_release(execute, statement, *rest):
        execute(statement, *rest)
        if statement.startswith("RELEASE"):
            connection.execute_wrappers.remove(strand_after_release)
            proxy.strand()

    async with Proxy(database["HOST"], port := database["PORT"]) as proxy, app.lifespan():
        watches["default"].wake(10**6)
        await until(lambda: watches["default"].inspector.probes.heard_at)
        database["PORT"] = proxy.port
        plans.extend((proxy.strand, lambda: connection.execute_wrappers.append(strand_after_release), pause_in_hooks))
        await app.mq.send("fees", 1)
        await until(lambda: len(plans) < 2)
        await until(lambda: not plans)
        await until(lambda: done)
    database["PORT"] = port


def main():
    thread.TICK_SECONDS = 0.1
    thread.MAX_STORE_CALL_SECONDS = inspector.SILENCE_TICKS = 300
    connections.traffic_of = traffic_of
    asyncio.run(stall(connection.settings_dict))
    print("rows:", Booking.objects.count())
