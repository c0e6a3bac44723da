"""The airline of `acemq deck --demo`: a program without servers, with a past day and troubles for an operator.

The cause of each trouble soon ends, so the operator's next step works.
`departures.csv` has the flights, and names their source.
"""

import asyncio
import csv
import itertools
import math
from collections import Counter
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable
from contextlib import AsyncExitStack, asynccontextmanager
from datetime import UTC, datetime, timedelta
from importlib.resources import files
from pathlib import Path

import msgspec

from acemq import App, FatalError, MemoryJobStore, Message, MovableClock, PartitionFailure, RetryPolicy
from acemq.deck.demo.rebooking import Rebooking
from acemq.engine.connection import runtime_of
from acemq.jobs import JobContext, Jobs, Misfire, Overlap, Place
lazy from acemq.deck.demo.hangar import Hangar, open_database

SECOND = timedelta(seconds=1)
MINUTE = timedelta(minutes=1)
HOUR = timedelta(hours=1)
TICK_SECONDS = 0.1
DEPARTURE_INTERVAL = 3 * SECOND
FAULT_INTERVAL = 2 * MINUTE
LIVE_PAST = 3 * MINUTE
"""The end of the past day, in which the whole program runs."""
CAUSE_LASTS = 6 * SECOND
"""Longer than the three attempts of a message or job."""
RETRY = RetryPolicy.fixed(3, SECOND)
NEW_AIRPORTS = frozenset({"BQN", "SJU", "STT"})
QUEUES = ("notices", "reports")
MAX_KEPT_JOBS = 5_000
DEPARTURES_PER_REPORT = 5
BLIP_MINUTES_LATE = 25
"""The work for a flight that is later than this fails once, and its retry succeeds."""


class Departure(msgspec.Struct, frozen=True):
    flight: str
    aircraft: str
    origin: str
    destination: str
    miles: int
    minutes_late: int


class UnknownAirport(Exception):
    pass


class AircraftGrounded(Exception):
    pass


class GatewayTimeout(Exception):
    pass


class TemplateMissing(FatalError):
    pass


def read_departures() -> list[Departure]:
    lines = files("acemq.deck.demo").joinpath("departures.csv").read_text().splitlines()
    rows = csv.DictReader(line for line in lines if not line.startswith("#"))
    return msgspec.convert(list(rows), list[Departure], strict=False)


class Airline:
    """Departures pass a pipeline into an ordered ledger. Jobs notify passengers and render reports."""

    def __init__(self, folder: Path | None = None) -> None:
        """`folder` takes the database of the hangar, which needs the extra `sql`. Without it, there is no hangar."""
        self.clock = MovableClock(datetime.now(UTC) - 24 * HOUR)
        if folder is None:
            self.app = App("memory://", name="airline", control="all", clock=self.clock)
            self._hangar = None
        else:
            engine = open_database(folder)
            self.app = App("memory://", database=engine, name="airline", control="all", clock=self.clock)
            self._hangar = Hangar(self.app, engine)
        self.jobs = Jobs(MemoryJobStore(clock=self.clock, max_done=MAX_KEPT_JOBS), clock=self.clock, retry=RETRY)
        self.miles = Counter[str]()
        """The ledger: miles by aircraft."""
        self._departures = read_departures()
        self._upcoming = itertools.cycle(self._departures)
        self._numbers = itertools.count()
        self._causes = Counter[tuple[type[Exception], str]]()
        """The errors that the work for a flight or an airport raises at present."""

        self._pipeline = (
            self.app.pipeline("departures", Departure)
            .step("locate", self._locate, retry=RETRY)
            .step("book", self._book, retry=RETRY)
        )
        self._ledger = self.app.ordered("ledger", Departure).partitions(4).keyed_by(lambda each: each.aircraft)
        self._ledger.on_failure(PartitionFailure.STOP).consume()(self._add_miles)

        self._notice = self.jobs.task("passengers.notify", queue="notices", redact=["phone"])(self._notify)
        self._report = self.jobs.task("reports.render", queue="reports")(self._render)
        self._rebooking = Rebooking(self.jobs, self._sleep)
        board = self.jobs.task("board.publish", queue="notices")(self._publish_board)
        self.jobs.schedule("departure-board", "*/30 * * * *", board.call())
        hourly = self._report.call("JFK", pages=3)
        nightly = self._report.call("EWR", pages=8)
        self.jobs.schedule("hourly-report", "0 * * * *", hourly, misfire=Misfire.SKIP, overlap=Overlap.ALLOW)
        self.jobs.schedule("nightly-report", "30 2 * * *", nightly)

    # The program

    async def _locate(self, departure: Departure) -> Departure:
        self._fail_if(UnknownAirport, departure.destination, f"the airport table lacks {departure.destination}")
        return departure

    async def _book(self, departure: Departure) -> None:
        await self._ledger.send(departure)

    async def _add_miles(self, message: Message[Departure]) -> None:
        aircraft = message.payload.aircraft
        self._fail_if(AircraftGrounded, aircraft, f"{aircraft} is grounded for an inspection")
        self.miles[aircraft] += message.payload.miles

    async def _notify(self, flight: str, minutes_late: int, phone: str = "+1 202 555 0100") -> None:
        self._fail_if(GatewayTimeout, flight, "the SMS gateway has not answered within 10 s")
        await self._sleep(SECOND * (2 + minutes_late % 5) / 10)

    async def _render(self, job: JobContext, airport: str, pages: int = 6) -> None:
        self._fail_if(TemplateMissing, airport, "the template of the airport report is missing")
        for page in range(pages):
            job.progress(100 * page // pages, f"page {page + 1} of {pages}")
            await self._sleep(3 * SECOND)

    async def _publish_board(self) -> None:
        pass

    # Its troubles

    def _fail_if(self, error: type[Exception], subject: str, text: str) -> None:
        if self._causes[error, subject]:
            raise error(text)

    def _cause(self, error: type[Exception], subjects: Iterable[str], lasts: timedelta = CAUSE_LASTS) -> None:
        causes = Counter((error, each) for each in subjects)
        self._causes.update(causes)
        self.clock.call_later(lasts.total_seconds(), lambda: self._causes.subtract(causes))

    async def _lose_airports(self) -> None:
        self._cause(UnknownAirport, NEW_AIRPORTS)
        for each in self._departures:
            if each.destination in NEW_AIRPORTS:
                await self._pipeline.send(each)

    async def _ground_aircraft(self) -> None:
        departure = next(self._upcoming)
        self._cause(AircraftGrounded, [departure.aircraft])
        await self._ledger.send(departure)

    async def _lose_gateway(self) -> None:
        late = [each for each in self._departures if each.minutes_late > 20]
        self._cause(GatewayTimeout, (each.flight for each in late))
        await self.jobs.enqueue_many(self._notice.call(each.flight, each.minutes_late) for each in late)

    async def _lose_templates(self) -> None:
        airports = ("BOS", "MIA", "ORD")
        self._cause(TemplateMissing, airports)
        await self.jobs.enqueue_many(self._report.call(each, pages=2) for each in airports)

    # Its days

    @asynccontextmanager
    async def running(self) -> AsyncGenerator[None]:
        """Run the past day, and then keep up with the system's clock until the block ends."""
        start = self.clock.now() + 24 * HOUR - LIVE_PAST
        async with AsyncExitStack() as stack:
            await stack.enter_async_context(self.jobs)
            await self._run_past_day(start)
            await self._run_minutes(start, range(59, 29, -1), self._enqueue_for)
            ticking = await stack.enter_async_context(AsyncExitStack())  # ends last, as a drain waits on the clock
            if self._hangar is not None:
                await self.app.create_tables()
            await stack.enter_async_context(self.app.lifespan())
            stack.push_async_callback(_cancel, asyncio.create_task(self._count_runs()))
            await self._run_minutes(start, range(29, -1, -1), self._depart)
            await stack.enter_async_context(self.jobs.work(*QUEUES, drain=SECOND, stop_grace=SECOND / 2))
            await self._lose_airports()
            await self._ground_aircraft()
            for work in (self._send_departures, self._rebooking.fail_one, self._cause_faults):
                stack.push_async_callback(_cancel, asyncio.create_task(work()))
            await self._advance_to(datetime.now(UTC))
            ticking.push_async_callback(_cancel, asyncio.create_task(self._keep_up()))
            if self._hangar is not None:
                await stack.enter_async_context(self._hangar.troubled())
            yield

    async def _run_past_day(self, end: datetime) -> None:
        """A worker runs only when something is due: a day of its heartbeats would take too long."""
        hour = end.replace(minute=0, second=0, microsecond=0)
        end = end.replace(second=0, microsecond=0)
        for due in (hour + halves * 30 * MINUTE for halves in range(-46, 0)):
            if due <= end - HOUR:
                # One occurrence is reached too late.
                await self._advance_to(due + 3 * MINUTE if due == hour - 5 * HOUR else due)
                for each in itertools.islice(self._upcoming, round(20 - 15 * math.cos(due.hour / 24 * math.tau))):
                    await self._notice.enqueue(each.flight, each.minutes_late)
                await self._work_off()

    async def _run_minutes(self, end: datetime, ago: range, work: Callable[[Departure], Awaitable[None]]) -> None:
        troubles = {38: self._lose_gateway, 17: self._lose_templates}
        for minutes in ago:
            await self._advance_to(end.replace(second=0, microsecond=0) - minutes * MINUTE)
            for departure in itertools.islice(self._upcoming, round(15 + 7 * math.cos(minutes / 3))):
                await work(departure)
            if minutes in troubles:
                await troubles[minutes]()
            await self._work_off()

    async def _work_off(self) -> None:
        async with self.jobs.work(*QUEUES):
            await self.clock.advance(SECOND)
            while (await self.jobs.read.count(Place.ACTIVE)).value:
                await self.clock.advance(SECOND)

    async def _send_departures(self) -> None:
        for departure in self._upcoming:
            await self._sleep(DEPARTURE_INTERVAL)
            await self._depart(departure)

    async def _depart(self, departure: Departure) -> None:
        if departure.minutes_late > BLIP_MINUTES_LATE:
            self._cause(UnknownAirport, [departure.destination], SECOND / 2)
            self._cause(GatewayTimeout, [departure.flight], SECOND / 2)
        await self._pipeline.send(departure)
        await self._enqueue_for(departure)

    async def _enqueue_for(self, departure: Departure) -> None:
        if departure.minutes_late > 0:
            await self._notice.enqueue(departure.flight, departure.minutes_late)
        if next(self._numbers) % DEPARTURES_PER_REPORT == 0:
            await self._report.enqueue(departure.origin)

    async def _cause_faults(self) -> None:
        await self._sleep(LIVE_PAST)
        troubles = [self._lose_gateway, self._ground_aircraft, self._lose_templates, self._lose_airports]
        if self._hangar is not None:
            troubles.append(self._hangar.hold_key)
        for trouble in itertools.cycle(troubles):
            await self._sleep(FAULT_INTERVAL)
            await trouble()

    async def _count_runs(self) -> None:
        """A consumer counts its runs once in a real second, which would put the whole past into one minute."""
        while True:
            await self._sleep(5 * SECOND)
            for consumer in runtime_of(self.app.mq).consumers:
                consumer.sample()

    async def _keep_up(self) -> None:
        while True:
            await asyncio.sleep(TICK_SECONDS)
            await self._advance_to(datetime.now(UTC))

    async def _advance_to(self, time: datetime) -> None:
        await self.clock.advance(max(time - self.clock.now(), timedelta()))

    async def _sleep(self, time: timedelta) -> None:
        over = asyncio.Event()
        self.clock.call_later(time.total_seconds(), over.set)
        await over.wait()


async def _cancel(task: asyncio.Task[None]) -> None:
    task.cancel()
    await asyncio.wait([task])
