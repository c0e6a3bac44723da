"""The five steps of the demo. Each does something to the service, waits for the effect, and says what it has found."""

import asyncio
import sqlite3
import sys
from collections.abc import Awaitable, Callable, Iterable
from contextlib import closing
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import delete, event

import acemq
from examples.flights import fresh_start, report, service, tables
from examples.flights.flights import Row
from examples.flights.report import heading, say
from examples.flights.service import Airport, Flight, Grounding, add_flights, app, ledger, outbox, sessions
from examples.flights.setting import KILL, Setting

FLIGHTS_PER_TRANSACTION = 25
ROLLBACK_EVERY = 10
DEAD_LETTERS = "flights.route.dlq"


class Story:
    def __init__(self, setting: Setting) -> None:
        self.setting = setting
        self.flown = [row for row in setting.rows if row.took_off]
        self.trips = [row for row in self.flown if row.aircraft]
        if not self.trips:
            raise tables.UnreadableTable("no flight has both a dep_time and a tailnum, so there is nothing to book")
        self.grounded = setting.grounded
        self.replayed: list[str] = []
        """The ids of the dead letters that were replayed."""

    async def tell(self) -> None:
        try:
            await self.prepare()
            await self.send_flights()
            await self.kill_a_worker()
            async with app.lifespan():  # From here on, this process is the worker.
                await self.watch_the_pipeline()
                await self.watch_the_ledger()
                await self.repair()
        finally:
            service.engine.dispose()

    async def prepare(self) -> None:
        setting = self.setting
        async with acemq.connect(setting.broker_url, name="flights-demo") as mq:
            report.console.print(f"{counted(len(setting.rows), 'real flight')} from New York, on {mq.state.endpoint}")
            await fresh_start.remove_queues(mq)
        fresh_start.create_database(setting.database)
        event.listen(service.engine, "connect", skip_disk_flushes)
        await service.create_tables()
        with sessions.begin() as session:
            session.add_all(airports_of(setting.airports.values()))
            session.add(Grounding(aircraft=self.grounded))

    async def send_flights(self) -> None:
        heading("1. Outbox: a flight is stored and sent in one transaction")
        flights = [flight_of(row) for row in self.setting.rows]
        starts = range(0, len(flights), FLIGHTS_PER_TRANSACTION)
        failing = starts[::ROLLBACK_EVERY]
        for start in starts:
            some = flights[start : start + FLIGHTS_PER_TRANSACTION]
            if start in failing:
                with sessions() as session:
                    add_flights(some, session)
                    session.rollback()
            with sessions.begin() as session:
                add_flights(some, session)
        stored = self.query("SELECT count(*) FROM flights")
        say(f"Committed: {counted(stored, 'flight')}, with {counted(await outbox.store.pending_count(), 'message')}.")
        say(f"Rolled back after sending, and then repeated: {counted(len(failing), 'transaction')}.")
        say("The messages of a rolled-back transaction never reach the broker.")

    async def kill_a_worker(self) -> None:
        heading("2. Crash: a worker is killed in the middle of a transaction")
        if self.setting.is_in_memory:
            say("This step is left out, because a broker in memory would die with its worker.")
            return
        messages = await outbox.store.pending_count()
        with self.setting.log.open("a") as log:
            worker = await asyncio.create_subprocess_exec(
                *(sys.executable, "-m", "examples.flights.crash"),
                stdin=asyncio.subprocess.PIPE,
                stdout=asyncio.subprocess.PIPE,
                stderr=log,
            )

        async def has_ended() -> int:
            return worker.returncode is not None

        async def published() -> int:
            return messages if await has_ended() else messages - await outbox.store.pending_count()

        try:
            await self.follow("published", published, messages, "the worker to start and to publish the outbox")
            await self.follow("booking", has_ended, 1, "the worker to begin its bookings")
        finally:
            if worker.returncode is None:
                worker.kill()
            last_words, _ = await worker.communicate()
        if worker.returncode not in (-KILL, KILL):
            raise ChildProcessError(f"the worker has failed before it was killed; {self.setting.log} says why")
        moment = dict(line.split(" ", 1) for line in last_words.decode().splitlines())
        say(f"Process {worker.pid} was killed, and a new worker takes over.")
        if "written" in moment:
            say(f"Written but not committed, so it must be repeated: {moment['written']}.")
        if "committed" in moment:
            say(f"Committed but unacknowledged, so `once` must skip it: {moment['committed']}.")

    async def watch_the_pipeline(self) -> None:
        heading("3. Pipeline: each flight is checked, and then routed under `once`")
        await self.follow("routed", self.routed, len(self.flown), "the broker to deliver the flights")
        say(f"Recorded: {counted(self.query('SELECT count(*) FROM arrivals'), 'arrival')}.")
        say(f"Filtered out: {counted(len(self.setting.rows) - len(self.flown), 'cancelled flight')}.")
        if dead := (await app.mq.depth(DEAD_LETTERS)).ready:
            unknown = ", ".join(sorted({row.dest for row in self.flown} - self.setting.airports.keys()))
            say(f"Dead-lettered: {counted(dead, 'flight')} to unknown airports ({unknown}).")

    async def watch_the_ledger(self) -> None:
        heading("4. Ordered ledger: each aircraft's flights are booked in order, under `once`")
        queue = await ledger.declared()

        async def booked_or_held() -> int:
            if queue.halted_partitions:  # Without hold_keys(), the flights behind the grounded one would never come.
                return len(self.trips)
            return await self.booked() + sum(held.messages for held in queue.held_keys)

        await self.follow(
            "booked", booked_or_held, len(self.trips), "the broker to hand over the partitions of the killed worker"
        )
        aircraft = self.query("SELECT count(DISTINCT aircraft) FROM bookings")
        say(f"Booked: {counted(await self.booked(), 'flight')} of {aircraft:,} aircraft.")
        for held in queue.held_keys:
            say(f'Held: {counted(held.messages, "flight")} of one aircraft, with the error "{held.error}".')
            say("All other aircraft went on, also those in the same partition.")
        for halt in queue.halted_partitions.values():
            say(f'Halted: all aircraft of partition {halt.partition}, with the error "{halt.error}".')

    async def repair(self) -> None:
        heading("5. Repair: the causes are fixed, and the waiting work goes on")
        missing = [each for code, each in self.setting.missing_airports.items() if code not in self.setting.airports]
        with sessions.begin() as session:
            session.add_all(airports_of(missing))
        result = await app.mq.replay(DEAD_LETTERS).run(where=self.note_replayed)
        await self.follow("replayed", self.routed, len(self.flown), "the replayed flights")
        say(f"Added {counted(len(missing), 'airport')}, and replayed {counted(result.replayed, 'dead letter')}.")

        before = await self.booked()
        with sessions.begin() as session:
            session.execute(delete(Grounding))
        (await ledger.declared()).resume()
        await self.follow("booked", self.booked, len(self.trips), f"the flights of {self.grounded}")
        say(f"Released {self.grounded}, and booked {counted(await self.booked() - before, 'more flight')}.")

        # The count must not run while a duplicate is still on its way.
        queues = [*fresh_start.PIPELINE_QUEUES, *(await ledger.declared()).queues]

        async def are_empty() -> int:
            depths = [await app.mq.depth(queue) for queue in queues]
            return not any(depth.ready or depth.held for depth in depths)

        await self.follow("finishing", are_empty, 1, "the last acknowledgements")

    def note_replayed(self, message: acemq.Message[bytes]) -> bool:
        self.replayed.append(message.id)
        return True

    async def routed(self) -> int:
        return self.query("SELECT count(DISTINCT flight) FROM arrivals") + (await app.mq.depth(DEAD_LETTERS)).ready

    async def booked(self) -> int:
        return self.query("SELECT count(DISTINCT flight) FROM bookings")

    def query(self, statement: str) -> int:
        with closing(sqlite3.connect(self.setting.database, timeout=30)) as connection:
            return int(connection.execute(statement).fetchone()[0])

    async def follow(self, what: str, done: Callable[[], Awaitable[int]], total: int, waits_for: str) -> None:
        await report.follow(what, done, total, waits_for=waits_for, limit=self.setting.limit)


def flight_of(row: Row) -> Flight:
    # `time_hour` is in UTC and has no minutes. The other times are local and have no date.
    scheduled = datetime.fromisoformat(row.time_hour) + timedelta(minutes=int(row.minute))
    minutes_late = int(tables.known(row.dep_delay) or 0) if row.took_off else None
    return Flight(row.key, row.aircraft, row.dest, scheduled, minutes_late)


def airports_of(airports: Iterable[tables.Airport]) -> list[Airport]:
    return [Airport(code=each.code, name=each.name) for each in airports]


def skip_disk_flushes(connection: Any, _record: object) -> None:
    """The rows of a demo have to survive a killed process, but not a power failure."""
    connection.execute("PRAGMA synchronous = NORMAL")


def counted(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"
