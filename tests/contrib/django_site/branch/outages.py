"""A handler whose connection is ended before its commit. Its one retry would come only after a minute."""

import asyncio

from bank.models import Booking
from django.db import connection

from branch.messages import app, commits, endings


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
