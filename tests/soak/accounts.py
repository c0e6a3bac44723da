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
from sqlalchemy import func, select, text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from acemq import App, PartitionCountError, UnitOfWork
from tests.bad_day import ledger_of
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin

TABLE = "CREATE TABLE booked (id serial, account text, number int, at double precision)"
INSERT = text("INSERT INTO booked (account, number, at) VALUES (:key, :number, :at)")


class Plan(msgspec.Struct, frozen=True):
    record: str
    broker: str
    database: str
    partitions: int


def outage_file(record):
    """While it exists, the system that the handler calls is away."""
    return Path(f"{record}.outage")


def freeze_file(record, pid):
    """The next handler of this process removes it, and freezes the process."""
    return Path(f"{record}.freeze.{pid}")


def engine_of(url):
    return create_async_engine(
        url.replace("postgresql://", "postgresql+asyncpg://").replace("mariadb:", "mariadb+asyncmy:")
    )


async def serve(plan):
    record, engine = Recorder(plan.record), engine_of(plan.database)
    app = App(plan.broker, name="accounts", database=engine)
    ledger = ledger_of(app, plan.partitions).sharing()

    @ledger.consume()
    @app.once()
    async def book(entry: tuple[str, int], unit: UnitOfWork) -> None:
        if outage_file(plan.record).exists():
            raise ConnectionError("the gateway is away")
        await unit.session.execute(INSERT, {"key": entry[0], "number": entry[1], "at": time.time()})
        if (request := freeze_file(plan.record, os.getpid())).exists():
            request.unlink()
            os.kill(os.getpid(), signal.SIGSTOP)

    @app.jobs().task("statement", queue="statements")
    async def statement() -> None:
        seconds = 0 if record.lines("job") else 600
        sleep = func.pg_sleep if engine.dialect.name == "postgresql" else func.sleep
        async with async_sessionmaker(engine).begin() as session:
            await session.connection()
            record.note("job", "begins")
            try:
                await session.execute(select(sleep(seconds)))
            except BaseException:
                record.note("job", "fails")
                raise
        record.note("job", "succeeds")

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
