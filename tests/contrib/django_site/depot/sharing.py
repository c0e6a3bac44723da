"""An `async` function reads rows through a cursor, while others begin and end on the same connection."""

import asyncio
import json
from contextlib import suppress

from asgiref.sync import async_to_sync, sync_to_async
from django.db import DatabaseError, connection

import acemq
from acemq import MemoryJobStore, RetryPolicy, Topology
from acemq.contrib.django import closing_old_connections
from acemq.jobs import Jobs


def query(statement="SELECT 1"):
    with suppress(DatabaseError), connection.cursor() as cursor:
        cursor.execute(statement)


OTHERS = {
    "a query": sync_to_async(query),
    "a query that fails": sync_to_async(lambda: query("SELECT nothing")),
    "a decorated plain function": sync_to_async(closing_old_connections(query)),
}


def open_cursor():
    cursor = connection.chunked_cursor()
    cursor.execute("SELECT generate_series(1, 40)")
    return cursor


async def rows_beside(other, kind, decorate):
    reading, other_ended, rows = asyncio.Event(), asyncio.Event(), asyncio.Queue()

    @decorate
    async def run(what: str) -> None:
        if what == "other":
            return await other()
        if what == "last":
            return other_ended.set()
        cursor = await sync_to_async(open_cursor)()
        reading.set()
        await other_ended.wait()
        try:
            rows.put_nowait(await sync_to_async(lambda: (len(cursor.fetchall()), cursor.close())[0])())
        except Exception as error:
            rows.put_nowait(str(error))

    async def handle(message):
        await run(message.payload)

    jobs, calls = Jobs(MemoryJobStore(), retry=RetryPolicy.none()), []
    task = jobs.task("run")(run)

    async def call(what):
        calls.append(asyncio.create_task(run(what)))

    async with acemq.connect("memory://") as mq, jobs, jobs.work("default", concurrency=2):
        await mq.declare(Topology().queue("runs"))
        async with mq.consume("runs", str, handle, concurrency=2):
            start = {"handler": lambda what: mq.send("runs", what), "task": task.enqueue, "call": call}[kind]
            await start("read")
            await reading.wait()
            await start("other")
            if kind == "call":
                await calls[-1]
            await start("last")  # which has room only after the other has ended
            seen = await rows.get()
            await asyncio.gather(*calls)
    return seen


async def run_all():
    ways = [(kind, decorate) for kind in ("handler", "task") for decorate in (lambda f: f, closing_old_connections)]
    seen = {}
    async with asyncio.timeout(60):
        for number, (kind, decorate) in enumerate([*ways, ("call", closing_old_connections)]):
            for name, other in OTHERS.items():
                seen[f"{kind} {number} beside {name}"] = await rows_beside(other, kind, decorate)
    return seen, await sync_to_async(lambda: connection.connection is None)()


def main():
    connection.close()
    connection.settings_dict["CONN_MAX_AGE"] = 0
    seen, is_closed = asyncio.run(run_all())

    @closing_old_connections
    async def alone():
        await sync_to_async(query)()

    async_to_sync(alone)()  # which makes its query in this thread
    print(json.dumps({"rows": seen, "closed": [is_closed, connection.connection is None]}))
