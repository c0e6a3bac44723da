"""The service of the bad day. It sets only the options that the tutorial sets."""

import asyncio
import logging
import os
import signal
import sys
import threading
import time
from pathlib import Path

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from acemq import App, DbIdempotencyStore, PartitionCountError, UnitOfWork
from tests.bad_day import ledger_of
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin

TABLE = "CREATE TABLE booked (id bigserial, key text, number int, at float)"
INSERT = text("INSERT INTO booked (key, number, at) VALUES (:key, :number, :at)")


class Plan(msgspec.Struct, frozen=True):
    record: str
    broker: str
    database: str
    partitions: int


def outage_file(record):
    """While it exists, the system that the handler calls is away."""
    return Path(f"{record}.outage")


def engine_of(url):
    return create_async_engine(url.replace("postgresql://", "postgresql+asyncpg://"))


async def serve(plan):
    record, engine = Recorder(plan.record), engine_of(plan.database)
    app = App(plan.broker, name="accounts")
    ledger = ledger_of(app, plan.partitions).sharing()

    @ledger.consume()
    @app.once(session=async_sessionmaker(engine), inbox=DbIdempotencyStore(engine))
    async def book(entry: tuple[str, int], unit: UnitOfWork) -> None:
        if outage_file(plan.record).exists():
            raise ConnectionError("the gateway is away")
        await unit.session.execute(INSERT, {"key": entry[0], "number": entry[1], "at": time.time()})

    stop = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    try:
        async with app.lifespan():
            queue, owned = await ledger.declared(), None
            while not stop.is_set():
                if owned != (owned := queue.owned_partitions):
                    record.note("owns", ",".join(map(str, owned)))
                await asyncio.sleep(0.1)
    except PartitionCountError:
        record.note("refused")
    await engine.dispose()


if __name__ == "__main__":
    logging.basicConfig(format="%(asctime)s %(process)d %(name)s: %(message)s", level=logging.INFO)
    threading.Thread(target=end_with_stdin, daemon=True).start()
    asyncio.run(serve(msgspec.json.decode(sys.argv[1], type=Plan)))
    os.nice(19)  # seven interpreters that end at once would starve the process that takes over on this machine
