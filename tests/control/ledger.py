"""A service with an ordered queue. An entry halts its partition while the file `closed` lists it."""

import os
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path

from acemq import App, FatalError, PartitionFailure, Topology
from tests.support.waiting import until


@dataclass
class Entry:
    account: str
    number: int


class Ledger:
    def __init__(self, folder, url=None, *, queue="ledger", **options):
        self.app = app = App(url, **{"name": "books", **options})
        self.closed, self._booked = Path(folder, "closed"), Path(folder, "booked")
        self.closed.touch()
        self._booked.touch()
        self.name, self.notes, self.queue = queue, [], None

        @app.running
        async def book_entries(mq):
            self.queue = await described_on(mq, queue).declare()
            async with self.queue.consume(self._book):
                yield

        app.declare(Topology().queue(f"{queue}-notes", type="classic"))

        @app.consume(f"{queue}-notes", int)
        async def note(message):
            self.notes.append(message.payload)

    async def _book(self, message):
        entry = message.payload
        if f"{entry.account}{entry.number}" in self.closed.read_text().split():
            raise FatalError(f"account {entry.account} is closed")
        with self._booked.open("a") as booked:
            print(entry.number, file=booked)

    @property
    def booked(self):
        return [int(each) for each in self._booked.read_text().split()]

    @asynccontextmanager
    async def running(self):
        async with self.app.lifespan():
            yield self

    async def halt(self, *failing, ids=None):
        """Send entries 1 to 3, and return when the first failing one has halted partition `PARTITION`."""
        self.closed.write_text(" ".join(f"a{each}" for each in failing))
        for number in (1, 2, 3):
            await self.queue.send(Entry("a", number), message_id=ids or f"m-{number}")
        await until(lambda: self.halted_at is not None)

    @property
    def halted_at(self):
        halt = self.queue.halted_partitions.get(PARTITION)
        return halt and halt.message_id


def described_on(mq, name):
    keyed = mq.ordered(name, Entry).partitions(2).keyed_by(lambda entry: entry.account)
    return keyed.on_failure(PartitionFailure.STOP)


PARTITION = 0
"""That of the account `a`."""

if "LEDGER" in os.environ:
    app = Ledger(os.environ["LEDGER_FOLDER"], queue=os.environ["LEDGER"]).app
