"""DBOS: a backlog of workflows on its durable queue, run in this process. As sagas, each has three steps."""

from __future__ import annotations

import asyncio
import logging
import os
import sys
import threading
from typing import Any

import msgspec
import psycopg
from dbos import DBOS, DBOSClient, DBOSConfig

from benches.order import new_order
from benches.running import Figures, Meter, Task


def work(task: Task) -> Figures:
    logging.disable(logging.CRITICAL)
    meter, lock = Meter(task.count, task.limit), threading.Lock()
    config: DBOSConfig = {
        "name": "bench",
        "system_database_url": task.url,
        "log_level": "ERROR",
        "run_admin_server": False,
    }
    DBOS(config=config)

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
    print(msgspec.json.encode(work(msgspec.json.decode(sys.argv[1], type=Task))).decode(), flush=True)
    os._exit(0)  # its threads would go on
