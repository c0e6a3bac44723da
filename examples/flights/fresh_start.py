"""Removes what an earlier run has left, so that each run begins with empty queues and tables."""

import asyncio
import sqlite3
from contextlib import closing
from pathlib import Path

from acemq import AceMQ

PIPELINE_QUEUES = ("flights.check", "flights.route")


def create_database(path: Path) -> None:
    for ending in ("", "-wal", "-shm"):
        Path(f"{path}{ending}").unlink(missing_ok=True)
    with closing(sqlite3.connect(path)) as connection:
        connection.execute("PRAGMA journal_mode = WAL")  # The progress bars can then read while the handlers write.


async def remove_queues(mq: AceMQ) -> None:
    partitions = mq.ordered("aircraft", bytes).partitions(8).topology().queues
    # On Kafka, all partitions are one topic, which is deleted whole.
    ledger_queues = sorted({(queue.part_of or queue).name for queue in partitions})
    for name in (*PIPELINE_QUEUES, *ledger_queues):
        for ending in ("", ".dlq", ".parked"):
            await _remove_queue(mq, name + ending)


async def _remove_queue(mq: AceMQ, queue: str) -> None:
    """Delete a queue. On SQS, only empty it, because AWS refuses a deleted name for a minute."""
    if mq.capabilities.transport != "aws":
        await mq.delete(queue)
    elif await mq.exists(queue):
        while (depth := await mq.depth(queue)).ready or depth.held or depth.delayed:
            await asyncio.gather(*(message.accept() for message in await mq.pull_many(queue, bytes, wait=1)))
