"""Logs each step that has run, so that a later run of the program can continue a stopped one.

The log is a file beside that of the broker. With another broker nothing is logged, and every run begins anew.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Coroutine, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from acemq import RunningPipeline
from examples.flights.flights import Arrival, Desk, Row


class Line(msgspec.Struct, array_like=True):
    step: str
    flight: str
    arrival: Arrival | None = None


def log_of(database: Path) -> Path:
    return database.with_suffix(".log")


class Logbook:
    def __init__(self, path: Path | None) -> None:
        self.path = path
        self._lines = path.open("ab") if path is not None else None
        self.replaying = False
        """Whether an earlier run has handled all departures and begun the replay."""

    def read_into(self, desk: Desk) -> None:
        """Count the steps of earlier runs. A step that was running when its program was killed may run again."""
        if self.path is None:
            return
        for written in self.path.read_bytes().splitlines(keepends=True):
            if written.endswith(b"\n"):  # the last one may have been cut off
                line = msgspec.json.decode(written, type=Line)
                if line.step == "replay":
                    self.replaying = True
                else:
                    desk.remember(line.step, line.flight, line.arrival)

    def note(self, step: str, flight: str, arrival: Arrival | None = None) -> None:
        if self._lines is not None:
            self._lines.write(msgspec.json.encode(Line(step, flight, arrival)) + b"\n")
            self._lines.flush()

    def close(self) -> None:
        if self._lines is not None:
            self._lines.close()


class Sender:
    """Sends rows and stores their number in the same transaction, so that no row is sent twice or left out."""

    def __init__(self, database: Path) -> None:
        self._engine = create_async_engine(f"sqlite+aiosqlite:///{database}", connect_args={"timeout": 30})
        self.sent = 0
        """Number of rows that were sent, by earlier runs, too."""

    async def open(self) -> None:
        """Read how many rows earlier runs have sent."""
        await to_its_end(self._open())

    async def _open(self) -> None:
        async with self._engine.begin() as connection:
            await connection.execute(text("CREATE TABLE IF NOT EXISTS flights_sent (many INTEGER)"))
            found = await connection.execute(text("SELECT coalesce(sum(many), 0) FROM flights_sent"))
            self.sent = found.scalar_one()

    async def send(self, running: RunningPipeline[Row, Any], window: Sequence[Row]) -> None:
        await to_its_end(self._send(running, window))

    async def _send(self, running: RunningPipeline[Row, Any], window: Sequence[Row]) -> None:
        async with AsyncSession(self._engine) as session:
            for row in window:
                await running.send(row, transaction=session)
            await session.execute(text("INSERT INTO flights_sent VALUES (:many)"), {"many": len(window)})
            await session.commit()
        self.sent += len(window)

    async def close(self) -> None:
        await self._engine.dispose()


async def to_its_end(transaction: Coroutine[Any, Any, None]) -> None:
    """Finish the transaction even if the caller is cancelled. Otherwise aiosqlite would leave the file locked."""
    task = asyncio.create_task(transaction)
    try:
        await asyncio.wait({task})
    except asyncio.CancelledError:
        await asyncio.wait({task})
        raise
    task.result()


@asynccontextmanager
async def sender_to(database: Path | None) -> AsyncGenerator[Sender | None]:
    """Open a sender for this file. Yields `None` if the broker is not a file."""
    if database is None:
        yield None
        return
    sender = Sender(database)
    try:
        await sender.open()
        yield sender
    finally:
        await sender.close()
