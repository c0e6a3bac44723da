"""Runs each kind of function before and after the server has ended all sessions. It uses no name of the app."""

import asyncio
import json
import threading
import time
from datetime import timedelta

import psycopg
from asgiref.sync import sync_to_async
from django.db import connection

import acemq
from acemq import MemoryJobStore, RetryPolicy, Topology
from acemq.jobs import JobContext, Jobs

OTHERS = "FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()"
OTHERS += " AND backend_type = 'client backend'"
RETRY = RetryPolicy.fixed(2, timedelta(milliseconds=10))
LONG = timedelta(seconds=60)

jobs = Jobs(MemoryJobStore(), retry=RETRY)
sessions = {}
"""The sessions on which each kind of function has made its queries."""
handled = threading.Semaphore(0)


def query(kind: str) -> None:
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_backend_pid()")
        sessions.setdefault(kind, []).append(cursor.fetchone()[0])
    handled.release()


@jobs.task("async")
async def async_task() -> None:
    await sync_to_async(query)("async task")


@jobs.task("step")
async def with_step(job: JobContext) -> None:
    await job.step("query", query, "step")


async def async_handler(message):
    await sync_to_async(query)("async handler")


async def beside_another_run(ask):
    """With the health check, the end of the sessions costs no attempt, although the connection is never idle."""
    others, is_over = Jobs(MemoryJobStore(), retry=RetryPolicy.none()), asyncio.Event()

    @others.task("long")
    async def long() -> None:
        await is_over.wait()

    @others.task("short")
    async def short() -> None:
        await sync_to_async(query)("beside another run")
        handled.acquire()

    await sync_to_async(lambda: connection.close())()
    connection.settings_dict["CONN_HEALTH_CHECKS"] = True  # from the next connection on
    async with others, others.work("default"):
        await long.enqueue()
        for _ in range(2):
            await (await short.enqueue()).wait(LONG)
            ask(f"SELECT count(pg_terminate_backend(pid, 10000)) {OTHERS}")
        is_over.set()


async def run_all(ask):
    task = jobs.task("plain")(query)
    async with acemq.connect("memory://") as mq, jobs.work("default", concurrency=1):
        await mq.declare(Topology().queue("plain").queue("async"))
        async with (
            # One thread, as each has a connection of its own.
            mq.consume("plain", str, lambda message: query("handler"), retry=RETRY, concurrency=1),
            mq.consume("async", str, async_handler, retry=RETRY),
        ):
            starts = (lambda: task.enqueue("task"), async_task.enqueue, with_step.enqueue)
            for start in (*starts, lambda: mq.send("plain", ""), lambda: mq.send("async", "")):
                for is_restarted in (False, False, True):
                    if is_restarted:
                        ask(f"SELECT count(pg_terminate_backend(pid, 10000)) {OTHERS}")
                    await start()
                    assert await asyncio.to_thread(handled.acquire, timeout=30), sessions
            await beside_another_run(ask)
            await (await task.enqueue("last")).wait(LONG)
            await mq.send("plain", "")
            await asyncio.to_thread(lambda: [handled.acquire() for _ in range(2)])
    await sync_to_async(lambda: connection.close())()  # in asgiref's thread, which outlives the worker


def main(url):
    with psycopg.connect(url, autocommit=True) as admin:

        def ask(statement):
            return admin.execute(statement).fetchone()[0]

        asyncio.run(run_all(ask))
        give_up_at = time.monotonic() + 30
        while (left := ask(f"SELECT count(*) {OTHERS}")) and time.monotonic() < give_up_at:
            time.sleep(0.02)
    print(json.dumps({"sessions": sessions, "left": left}))
