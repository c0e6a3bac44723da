"""The part of the demo that needs a database: a held key, and retired records of an outbox."""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Annotated

import msgspec
from sqlalchemy.ext.asyncio import AsyncEngine, create_async_engine

from acemq import App, DbOutboxStore, Depends, FatalError, Topology, UnitOfWork

POLL_SECONDS = 0.05
WORK = ("tyres", "brakes", "cabin")
AIRCRAFT = ("N14228", "N24211", "N619AA")
PARTS_QUEUE = "spare-parts"


class Inspection(msgspec.Struct, frozen=True):
    aircraft: str
    work: str


class SignatureMissing(FatalError):
    pass


def open_database(folder: Path) -> AsyncEngine:
    return create_async_engine(f"sqlite+aiosqlite:///{folder / 'hangar.db'}")


class Hangar:
    """Inspections go through the outbox into an ordered logbook, which holds the key of an aircraft that fails."""

    def __init__(self, app: App, engine: AsyncEngine) -> None:
        self._app = app
        self._engine = engine
        self._unsigned: set[Inspection] = set()
        self._store = DbOutboxStore(engine, max_attempts=2, backoff=0)
        self._outbox = app.outbox(self._store)
        self._logbook = app.ordered("logbook", Inspection).partitions(2).keyed_by(lambda each: each.aircraft)
        self._logbook.hold_keys().consume()(app.once(outbox=self._outbox)(self._enter))

    async def _enter(self, inspection: Inspection, unit: Annotated[UnitOfWork, Depends()]) -> None:
        if inspection in self._unsigned:
            self._unsigned.remove(inspection)
            raise SignatureMissing(f"no mechanic has signed for the {inspection.work} of {inspection.aircraft}")

    async def _supply(self, inspection: Inspection) -> None:
        pass

    async def hold_key(self) -> None:
        self._unsigned.add(Inspection(AIRCRAFT[0], WORK[0]))
        for work in WORK:
            for aircraft in AIRCRAFT:
                await self._logbook.send(Inspection(aircraft, work))

    @asynccontextmanager
    async def troubled(self) -> AsyncGenerator[None]:
        """Hold a key, and order parts before their queue exists. The clock of the `App` must be running."""
        await self.hold_key()
        async with self._engine.begin() as transaction:
            for aircraft in AIRCRAFT[1:]:
                await self._outbox.bind(transaction).send(PARTS_QUEUE, Inspection(aircraft, "brakes"))
        logbook = await self._logbook.declared()
        while not logbook.held_keys or len(await self._store.retired(len(AIRCRAFT))) < len(AIRCRAFT[1:]):
            await asyncio.sleep(POLL_SECONDS)
        await self._app.mq.declare(Topology().queue(PARTS_QUEUE, dead_letter=True))
        async with self._app.mq.consume(PARTS_QUEUE, Inspection, self._supply):
            yield
