"""DBOS: a backlog of workflows on its durable queue, run in this process. As sagas, each has three steps.

The jobs `empty` and `once` run one workflow of many steps or transactions.
"""

import asyncio
import logging
import os
import sys
import threading
from typing import Any

import msgspec
import psycopg
from dbos import DBOS, DBOSClient, DBOSConfig, SQLAlchemyDatasource
from sqlalchemy import text

from benches.order import new_order, now
from benches.running import Figures, Meter, Task


def _configure(task: Task) -> None:
    logging.disable(logging.CRITICAL)
    config: DBOSConfig = {
        "name": "bench",
        "system_database_url": task.url,
        "log_level": "ERROR",
        "run_admin_server": False,
    }
    DBOS(config=config)


def steps(task: Task) -> Figures:
    _configure(task)
    meter = Meter(task.count, task.limit)
    database = SQLAlchemyDatasource.create(task.url)
    insert = text("INSERT INTO entries VALUES (:number)")

    @DBOS.step()
    def empty(number: int) -> None: ...

    @database.transaction(isolation_level="READ COMMITTED")
    def once(number: int) -> None:
        database.sql_session().execute(insert, {"number": number})

    @DBOS.workflow(name="job")
    def handle() -> None:
        for number in range(task.count):
            (empty if task.job == "empty" else once)(number)
            meter.hit(now())

    with psycopg.connect(task.url) as connection:
        connection.execute("CREATE TABLE entries (number INTEGER)")
    DBOS.launch()
    handle()
    return meter.figures()


def work(task: Task) -> Figures:
    _configure(task)
    meter, lock = Meter(task.count, task.limit), threading.Lock()

    @DBOS.step()
    def step(order: dict[str, Any]) -> Any:
        return order["t"]

    @DBOS.workflow(name="job")
    def handle(order: dict[str, Any]) -> None:
        for _ in range(3 if task.job == "sagas" else 0):
            step(order)
        with lock:
            meter.hit(order["t"])

    DBOS.launch()
    client, order = DBOSClient(system_database_url=task.url), new_order(task.size)
    for _ in range(task.count):
        client.enqueue({"queue_name": task.queue, "workflow_name": "job"}, msgspec.to_builtins(order.stamped()))
    with psycopg.connect(task.url) as connection:
        connection.execute("ANALYZE")
    assert not meter.messages  # nothing runs before its queue is registered
    DBOS.register_queue(task.queue, worker_concurrency=task.prefetch, polling_interval_sec=0.01)
    while not meter.over.is_set():
        threading.Event().wait(0.01)
    return meter.figures()


if __name__ == "__main__":
    asyncio.set_event_loop(asyncio.new_event_loop())
    given = msgspec.json.decode(sys.argv[1], type=Task)
    job = {"empty": steps, "once": steps}.get(given.job, work)
    print(msgspec.json.encode(job(given)).decode(), flush=True)
    os._exit(0)  # its threads would go on
