"""The three steps of the pipeline. They turn a row of text into a departure, and that into an arrival.

The steps do not use queues. Each takes a value and returns the next one, returns `None` to end the run, or raises.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import dataclass, fields
from datetime import datetime, timedelta
from pathlib import Path

from examples.flights import tables
from examples.flights.tables import Airport, known


@dataclass(frozen=True)
class Row:
    """A line of the file, as text."""

    year: str
    month: str
    day: str
    dep_time: str
    sched_dep_time: str
    dep_delay: str
    arr_time: str
    sched_arr_time: str
    arr_delay: str
    carrier: str
    flight: str
    tailnum: str
    origin: str
    dest: str
    air_time: str
    distance: str
    hour: str
    minute: str
    time_hour: str

    @property
    def key(self) -> str:
        """Unique name of the flight, such as `B6 725 of 2013-01-01`."""
        return f"{self.carrier} {self.flight} of {self.year}-{self.month:>02}-{self.day:>02}"


def read_rows(path: Path) -> list[Row]:
    """Return the flights of a file. Raises `UnreadableTable` for a field that the steps would misread."""
    columns: dict[str, tables.Column] = {
        **dict.fromkeys((field.name for field in fields(Row)), str),
        **dict.fromkeys(("year", "month", "day", "flight", "minute"), tables.whole),
        **dict.fromkeys(("dep_time", "dep_delay", "arr_delay"), tables.whole_or_unknown),
        **dict.fromkeys(("carrier", "origin", "dest"), tables.code),
        "time_hour": tables.utc_time,
    }
    rows = [Row(**line) for line in tables.read(path, columns)]
    if not rows:
        raise tables.UnreadableTable(f"{path}: no flight follows the header; export the file again")
    return rows


@dataclass(frozen=True)
class Departure:
    """A flight that took off."""

    key: str
    carrier: str
    plane: str | None
    origin: str
    destination: str
    """The airport's code."""
    scheduled: datetime
    late: timedelta
    """Negative when it left early."""
    arrived_late: timedelta | None
    """`None` if it landed elsewhere, or if the delay is unknown."""


@dataclass(frozen=True)
class Arrival:
    """A departure with the airport of its destination."""

    departure: Departure
    airport: Airport


class UnknownAirport(Exception):
    """The airport table lacks the code. A retry fails, too, until the table is completed."""

    def __init__(self, flight: str, code: str) -> None:
        self.flight, self.code = flight, code
        super().__init__(
            f"{flight} flies to {code}, which the airport table lacks; add {code} to it, then replay the dead letters"
        )


Note = Callable[[str, str, Arrival | None], None]
"""Called after each step with its name, the flight and the recorded arrival."""


class Desk:
    """The three steps. It counts, flight by flight, how often each has run, so that a flight handled twice shows."""

    def __init__(self, airports: Mapping[str, Airport], note: Note = lambda step, flight, arrival: None) -> None:
        self._airports, self._note = airports, note
        self._earlier: set[tuple[str, str]] = set()
        self.again = 0
        """Number of steps that ran twice, because an earlier run of the program was killed during them."""
        self.parsed, self.cancelled, self.enriched, self.recorded = (Counter[str]() for _ in range(4))
        self.arrivals: dict[str, Arrival] = {}
        """Recorded arrivals by flight. Recording one again changes nothing."""

    def remember(self, step: str, flight: str, arrival: Arrival | None) -> None:
        """Count a step that an earlier run of the program has done."""
        self._earlier.add((step, flight))
        self._count(step)[flight] += 1
        if arrival is not None:
            self.arrivals[flight] = arrival

    def _ran(self, step: str, flight: str, arrival: Arrival | None = None) -> None:
        if (step, flight) in self._earlier and step != "enrich":  # enriching is done again by the replay
            self.again += 1
            return
        self._count(step)[flight] += 1
        self._note(step, flight, arrival)

    def _count(self, step: str) -> Counter[str]:
        return {
            "parse": self.parsed,
            "cancel": self.cancelled,
            "enrich": self.enriched,
            "record": self.recorded,
        }[step]

    async def parse(self, row: Row) -> Departure | None:
        """Parse a row. Returns `None` for a cancelled flight, which ends its run."""
        self._ran("parse", row.key)
        if known(row.dep_time) is None:
            self._ran("cancel", row.key)
            return None
        arrived_late = known(row.arr_delay)
        return Departure(
            key=row.key,
            carrier=row.carrier,
            plane=known(row.tailnum),
            origin=row.origin,
            destination=row.dest,
            # `time_hour` is in UTC and has no minutes. The other times are local and have no date.
            scheduled=datetime.fromisoformat(row.time_hour) + timedelta(minutes=int(row.minute)),
            late=timedelta(minutes=int(row.dep_delay)),
            arrived_late=timedelta(minutes=int(arrived_late)) if arrived_late is not None else None,
        )

    async def enrich(self, departure: Departure) -> Arrival:
        """Add the airport of the destination. Raises `UnknownAirport`."""
        self._ran("enrich", departure.key)
        airport = self._airports.get(departure.destination)
        if airport is None:
            raise UnknownAirport(departure.key, departure.destination)
        return Arrival(departure, airport)

    async def record(self, arrival: Arrival) -> None:
        self._ran("record", arrival.departure.key, arrival)
        self.arrivals[arrival.departure.key] = arrival
