"""Two processes apply each aircraft's departures to a ledger, in order. One of them is killed half-way.

`keep` is the work of a process, and `python -m examples.flights.ledger FOLDER` runs it. `run` sends the rows, kills a
process, waits until a grounded aircraft halts its partition, releases it, and returns the ledger.
"""

from __future__ import annotations

import asyncio
import logging
import os
import sys
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import NamedTuple, Protocol

import acemq
from acemq import AceMQ, BatchPublishError, Diagnostic, Message, Ordered, PartitionFailure
from examples.flights.account import remove_queue
from examples.flights.flights import Row
from examples.flights.tables import known

PARTITIONS = 8
GROUNDED = "MQ 4573 of 2013-01-01"
"""The fourth of seven flights of N730MQ. It fails until the aircraft is released."""
WORK = 0.002
"""Seconds for one row."""


class Grounded(Exception):
    def __init__(self, row: Row) -> None:
        super().__init__(f"{row.tailnum} is grounded and cannot have flown {row.key}")


class Entry(NamedTuple):
    what: str
    """`applied` or `halted`."""
    process: str
    aircraft: str
    text: str
    """The flight, or why its partition is halted."""


class Journal:
    """The ledger: a file to which each process appends one line at a time."""

    def __init__(self, folder: Path, process: str = "") -> None:
        self._path = folder / "ledger"
        self._grounded = folder / "grounded"
        self._process = process
        self._path.touch()

    def write(self, what: str, aircraft: str, text: str) -> None:
        file = os.open(self._path, os.O_WRONLY | os.O_APPEND)
        os.write(file, f"{what}\t{self._process}\t{aircraft}\t{text}\n".encode())
        os.close(file)

    def read(self) -> list[Entry]:
        whole = self._path.read_text().rpartition("\n")[0]  # the last line may be incomplete
        return [Entry(*line.split("\t")) for line in whole.splitlines()]

    def applied(self) -> list[tuple[str, str]]:
        """Return aircraft and flight in the order in which they were applied. A flight may occur twice."""
        return [(entry.aircraft, entry.text) for entry in self.read() if entry.what == "applied"]

    def halts(self) -> list[str]:
        return [entry.text for entry in self.read() if entry.what == "halted"]

    def ground(self, flight: str) -> None:
        self._grounded.write_text(flight)

    def release(self) -> None:
        self._grounded.unlink()

    @property
    def grounded(self) -> str | None:
        """The flight that fails, until it is released."""
        try:
            return self._grounded.read_text()
        except FileNotFoundError:
            return None


# What a process does


def described(mq: AceMQ) -> Ordered[Row]:
    aircraft = (
        mq.ordered("aircraft", Row)
        .partitions(PARTITIONS)
        .keyed_by(aircraft_of)
        .on_failure(PartitionFailure.STOP, attempts=2, delay=timedelta(milliseconds=50))
    )
    if not mq.capabilities.exclusive:  # SQS shares the partitions out by itself
        return aircraft
    return aircraft.sharing(at_most=PARTITIONS // 2, take_over_after=timedelta(seconds=1))


def grounded_of(rows: Sequence[Row]) -> Row:
    """Return the flight that fails. If a part of the file lacks `GROUNDED`, that is its last flight."""
    flights = {row.key: row for row in rows if known(row.tailnum)}
    return flights.get(GROUNDED) or list(flights.values())[-1]


def aircraft_of(row: Row) -> str:
    tail_number = known(row.tailnum)
    if tail_number is None:
        raise ValueError(f"{row.key} has no tail number")
    return tail_number


async def keep(url: str, journal: Journal) -> None:
    """Apply flights until cancelled or killed."""

    async def apply(message: Message[Row]) -> None:
        row = message.payload
        await asyncio.sleep(WORK)  # the work itself
        if row.key == journal.grounded:
            raise Grounded(row)
        journal.write("applied", row.tailnum, row.key)

    def told(diagnostic: Diagnostic) -> None:
        if diagnostic.name == "acemq.partition.halted":
            journal.write("halted", "", diagnostic.message)

    async with acemq.connect(url, name="ledger", on_diagnostic=told) as mq:
        aircraft = await described(mq).declare()
        async with aircraft.consume(apply):
            while True:
                if journal.grounded is None:
                    aircraft.resume()  # halted partitions; in a real service, an operator does this
                await asyncio.sleep(0.05)


class Process(Protocol):
    async def kill(self) -> None: ...


class SeparateProcess:
    """A separate process. It also ends when this one ends."""

    def __init__(self, process: asyncio.subprocess.Process) -> None:
        self._process = process

    @staticmethod
    async def start(url: str, folder: Path) -> Process:
        return SeparateProcess(
            await asyncio.create_subprocess_exec(
                *(sys.executable, "-m", "examples.flights.ledger", str(folder)),
                stdin=asyncio.subprocess.PIPE,
                env=os.environ | {"ACEMQ_URL": url},
            )
        )

    async def kill(self) -> None:
        if self._process.returncode is None:
            self._process.kill()
        await self._process.wait()


class TaskAsProcess:
    """A task instead of a process, for a broker in memory."""

    def __init__(self, task: asyncio.Task[None]) -> None:
        self._task = task

    @staticmethod
    async def start(url: str, folder: Path, process: str) -> Process:
        return TaskAsProcess(asyncio.create_task(keep(url, Journal(folder, process))))

    async def kill(self) -> None:
        self._task.cancel()
        await asyncio.wait({self._task})


# The story


@dataclass(frozen=True)
class Kept:
    refused: Sequence[str]
    """Errors of the rows without an aircraft."""
    halted: str
    before_release: Sequence[str]
    """Flights of the grounded aircraft that were applied before its release."""
    applied: Mapping[str, Sequence[str]]
    """Flights by aircraft, each once, in the order in which they were first applied."""
    repeated: int
    """Number of flights that were applied twice, because their process was killed meanwhile."""
    by_process: Mapping[str, int]

    def faults(self, rows: Sequence[Row]) -> Iterator[str]:
        """Yield a line for each error."""
        wanted = by_aircraft((row.tailnum, row.key) for row in rows if known(row.tailnum))
        grounded = grounded_of(rows).key
        for aircraft, flights in wanted.items():
            found = self.applied.get(aircraft, ())
            if list(found) != flights:
                yield f"{aircraft} has {', '.join(found) or 'no flights'}; expected {', '.join(flights)}"
            if grounded in flights and list(self.before_release) != flights[: flights.index(grounded)]:
                yield f"{aircraft} went on while it was grounded: {', '.join(self.before_release)}"
        without = [row.key for row in rows if not known(row.tailnum)]
        named = [key for key, why in zip(without, self.refused, strict=False) if key in why]
        if named != without or len(self.refused) != len(without):
            yield f"refused: {'; '.join(self.refused) or 'nothing'}; expected {', '.join(without)}"


def by_aircraft(flights: Iterable[tuple[str, str]]) -> dict[str, list[str]]:
    found: dict[str, list[str]] = defaultdict(list)
    for aircraft, flight in flights:
        if flight not in found[aircraft]:
            found[aircraft].append(flight)
    return dict(found)


async def run(url: str, rows: Sequence[Row], folder: Path, show: Callable[[int], None]) -> Kept:
    """Return the ledger once every row with an aircraft is applied. `folder`: for the file of the ledger."""
    in_memory = url.startswith("memory://")
    url = "memory://aircraft" if in_memory else url
    journal = Journal(folder)
    grounded = grounded_of(rows)
    journal.ground(grounded.key)

    async def until(holds: Callable[[], bool]) -> None:
        while not holds():
            show(len(set(journal.applied())))
            await asyncio.sleep(0.02)
        show(len(set(journal.applied())))

    async with AsyncExitStack() as running:
        mq = await running.enter_async_context(acemq.connect(url, name="ledger-desk"))
        await remove_queues(mq)
        aircraft = await described(mq).declare()
        processes: list[Process] = []
        for name in ("first", "second"):
            started = await (
                TaskAsProcess.start(url, folder, name) if in_memory else SeparateProcess.start(url, folder)
            )
            running.push_async_callback(started.kill)
            processes.append(started)

        refused: list[str] = []
        try:
            await aircraft.send_many(rows)
        except BatchPublishError as error:
            refused = [str(why) for why in error.results if isinstance(why, Exception)]
        sent = aircraft.counters.sent
        await until(lambda: len(journal.applied()) >= sent // 2)
        await processes[0].kill()

        # One partition is halted by the row that cannot be applied. The others go on.
        stands = aircraft.partition_of(grounded.tailnum)
        others = {row.key for row in rows if known(row.tailnum) and aircraft.partition_of(row.tailnum) != stands}
        await until(lambda: others <= {flight for _, flight in journal.applied()} and bool(journal.halts()))
        before = by_aircraft(journal.applied())
        journal.release()
        await until(lambda: len(set(journal.applied())) == sent)
        while sum((await aircraft.depths()).values()):
            await asyncio.sleep(0.02)
    return Kept(
        refused=refused,
        halted=journal.halts()[-1],
        before_release=before.get(grounded.tailnum, []),
        applied=by_aircraft(journal.applied()),
        repeated=len(journal.applied()) - sent,
        by_process=Counter(entry.process for entry in journal.read() if entry.what == "applied"),
    )


async def remove_queues(mq: AceMQ) -> None:
    """Delete the queues of an earlier run, whose messages would be applied in this one."""
    # On Kafka, all partitions are one topic, which is deleted whole.
    names = {(queue.part_of or queue).name for queue in described(mq).topology().queues}
    for name in sorted(names):
        for kind in ("", ".dlq", ".parked"):
            await remove_queue(mq, name + kind)


async def as_a_process(folder: Path) -> None:
    """Apply flights until standard input is closed, which happens when the parent process ends."""
    orphaned = asyncio.Event()
    asyncio.get_running_loop().add_reader(sys.stdin, orphaned.set)
    keeping = asyncio.create_task(keep(os.environ["ACEMQ_URL"], Journal(folder, str(os.getpid()))))
    await asyncio.wait({keeping, asyncio.create_task(orphaned.wait())}, return_when=asyncio.FIRST_COMPLETED)
    if keeping.done():
        keeping.result()


if __name__ == "__main__":
    logging.getLogger("acemq").setLevel(logging.CRITICAL)
    asyncio.run(as_a_process(Path(sys.argv[1])))
