"""Takes flights the whole way from an outbox to a table, under kills."""

import asyncio
from contextlib import asynccontextmanager

from sqlalchemy import text

import acemq
from examples.flights.flights import read_rows
from examples.flights.tables import known
from tests.crash.process import ROOT
from tests.crash.whole_way import PARTITIONS, STEPS, TABLES, Airline, Plan
from tests.support.waiting import until_async

FLIGHTS = read_rows(ROOT / "examples/flights/data/flights-2013-01.csv")
FLOWN = [each for each in FLIGHTS if known(each.dep_time)]
EXPECTED = {
    "steps": sorted(
        [(each.key, "parse") for each in FLIGHTS] + [(each.key, step) for each in FLOWN for step in STEPS[1:]]
    ),
    "bookings": sorted(
        (each.key, cents * int(each.distance), balance * int(each.distance))
        for each in FLOWN
        for cents, balance in ((3, 3), (-1, 2))
    ),
}
PATIENCE_SECONDS = 600


class Journey:
    """The processes of the service, and a view of its tables."""

    def __init__(self, plan, workers):
        self._plan, self._workers = plan, workers
        self.airline = Airline(plan)
        self.running = []

    def start_process(self):
        self.running.append(self._workers.run("tests.crash.whole_way", self._plan))

    def replace_oldest(self):
        self.running.pop(0).kill()
        self.start_process()

    async def create_tables(self):
        await self.airline.app.create_tables()
        async with self.airline.sessions.begin() as session:
            for table, columns in TABLES.items():
                await session.execute(text(f"CREATE TABLE {table} {columns}"))
            await session.execute(text("CREATE INDEX bookings_of_flight ON bookings (flight)"))

    async def send(self, flights, seconds):
        """The flights leave the outbox bit by bit, so that each kill meets some on every part of the way."""
        for second in range(seconds):
            async with self.airline.sessions.begin() as session:
                for flight in flights[second::seconds]:
                    await self.airline.outbox.bind(session).send(self.airline.entrance, flight, delay=second + 1)

    async def tables(self):
        return {table: sorted(map(tuple, await self._select(f"* FROM {table}"))) for table in TABLES}

    async def until_written(self, share):
        async def is_written():
            await asyncio.sleep(0.1)
            rows = [(await self._select(f"count(*) FROM {table}"))[0][0] for table in TABLES]
            for process in self.running:
                assert process.is_running, f"exit code {process.exit_code}: {process.last_words()}"
            return sum(rows) >= share * sum(map(len, EXPECTED.values()))

        await until_async(is_written, within=PATIENCE_SECONDS)

    async def finish(self):
        """Duplicates come last, when the leases of the killed processes have ended."""
        await self.until_written(1)
        parts = ("entrance", *STEPS, *(f"ledger.{number}" for number in range(PARTITIONS)))
        calm_looks = 0

        async def is_over():
            nonlocal calm_looks
            await asyncio.sleep(1)
            depths = [await mq.depth(f"{self._plan.name}.{part}") for part in parts]
            is_busy = any(each.ready or each.held or each.delayed for each in depths)
            calm_looks = 0 if is_busy or await self.airline.outbox.store.pending_count() else calm_looks + 1
            return calm_looks > 4  # This outlasts the delay.

        async with acemq.connect(self._plan.url) as mq:
            await until_async(is_over, within=PATIENCE_SECONDS)
        for process in self.running:
            process.ask_to_end()
        assert {await process.ended() for process in self.running} == {0}, self.running[0].last_words()

    async def _select(self, what):
        async with self.airline.engine.connect() as connection:
            return (await connection.execute(text(f"SELECT {what}"))).all()


@asynccontextmanager
async def journey_on(url, database, workers, flights=FLIGHTS):
    journey = Journey(Plan(url, workers.record, database, "flights"), workers)
    try:
        await journey.create_tables()
        await journey.send(flights, 60)
        journey.start_process()
        journey.start_process()
        yield journey
    finally:
        await journey.airline.engine.dispose()
