"""Reads the file of flights."""

from collections import Counter
from dataclasses import dataclass, fields
from pathlib import Path

from examples.flights import tables
from examples.flights.tables import known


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

    @property
    def took_off(self) -> bool:
        return known(self.dep_time) is not None

    @property
    def aircraft(self) -> str | None:
        return known(self.tailnum)


def read_rows(path: Path) -> list[Row]:
    """Return the flights of a file. Raises `UnreadableTable` for a field that the service would misread."""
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
    flight, times = Counter(row.key for row in rows).most_common(1)[0]
    if times > 1:
        raise tables.UnreadableTable(f"{path}: {times} lines have the flight {flight}; keep one of them")
    return rows
