"""A process of `test_held_keys.py`. Files in its folder say which keys fail, and ask it to freeze."""

import asyncio
import logging
import os
import signal
import time
from pathlib import Path

from sqlalchemy import text
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import App, UnitOfWork
from tests.support.bad_day import ledger_of

BOOK = text("INSERT INTO booked (account, number, at) VALUES (:account, :number, :at)")

app = App(name="bank", database=create_async_engine(os.environ["BANK_DATABASE"]))
ledger = ledger_of(app).sharing().hold_keys()


def obey_files(account):
    if (request := Path(f"freeze-{os.getpid()}")).exists():
        request.unlink()
        os.kill(os.getpid(), signal.SIGSTOP)
    if Path(f"locked-{account}").exists():
        raise ConnectionError(f"{account} is locked")


def write_share(partitions):
    written = Path(f"next-{os.getpid()}")
    written.write_text(" ".join(map(str, partitions)))
    written.rename(f"owned-{os.getpid()}")


@ledger.consume(concurrency=int(os.environ["BANK_CONCURRENCY"]) or None)
@app.once()
async def book(entry: tuple[str, int], unit: UnitOfWork) -> None:
    await unit.session.execute(BOOK, {"account": entry[0], "number": entry[1], "at": time.time()})
    obey_files(entry[0])


async def main():
    stop = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    await app.create_tables()
    async with app.lifespan():
        while not stop.is_set():
            write_share((await ledger.declared()).owned_partitions)
            await asyncio.sleep(0.5)


if __name__ == "__main__":
    logging.basicConfig()
    asyncio.run(main())
