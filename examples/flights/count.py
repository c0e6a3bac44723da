"""Compares the service's tables with the file of flights, in plain SQL and without acemq."""

import sqlite3
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from examples.flights.flights import Row

COPIES = """
WITH copies (name, flight, wanted, found) AS (
              SELECT 'flights',  flight, 1, 0 FROM file
    UNION ALL SELECT 'arrivals', flight, 1, 0 FROM file WHERE took_off
    UNION ALL SELECT 'bookings', flight, 1, 0 FROM file WHERE took_off AND aircraft IS NOT NULL
    UNION ALL SELECT 'flights',  flight, 0, 1 FROM flights
    UNION ALL SELECT 'arrivals', flight, 0, 1 FROM arrivals
    UNION ALL SELECT 'bookings', flight, 0, 1 FROM bookings
)
SELECT name, flight, sum(wanted) AS wanted, sum(found) AS found FROM copies GROUP BY name, flight
"""
"""For each table and flight, the number of rows that it should have, and the number that it has."""

TOTALS = f"SELECT name, sum(wanted), sum(found) FROM ({COPIES}) GROUP BY name"
LOST = f"SELECT flight || ' in ' || name FROM ({COPIES}) WHERE found < wanted"
TWICE = f"SELECT flight || ' in ' || name FROM ({COPIES}) WHERE found > wanted"
OUT_OF_ORDER = """
SELECT flight FROM (
    SELECT flight, line, lag(line) OVER (PARTITION BY file.aircraft ORDER BY bookings.id) AS line_before
    FROM bookings JOIN file USING (flight)
) WHERE line < line_before
"""


@dataclass(frozen=True)
class Count:
    totals: dict[str, tuple[int, int]]
    """For each table, the number of rows that the file asks for, and the number that it has."""
    lost: list[str]
    twice: list[str]
    """Flights with a row too many. A cancelled flight has too many if it has any arrival or booking."""
    out_of_order: list[str]

    @property
    def is_right(self) -> bool:
        return not (self.lost or self.twice or self.out_of_order)


def count(database: Path, rows: Sequence[Row]) -> Count:
    if not database.exists():
        raise FileNotFoundError(f"{database} does not exist; run the demo first")
    with closing(sqlite3.connect(database)) as connection:
        connection.execute("CREATE TEMPORARY TABLE file (line, flight TEXT PRIMARY KEY, aircraft, took_off)")
        lines = [(line, row.key, row.aircraft, row.took_off) for line, row in enumerate(rows)]
        connection.executemany("INSERT INTO file VALUES (?, ?, ?, ?)", lines)
        return Count(
            totals={name: (wanted, found) for name, wanted, found in connection.execute(TOTALS)},
            lost=[flight for (flight,) in connection.execute(LOST)],
            twice=[flight for (flight,) in connection.execute(TWICE)],
            out_of_order=[flight for (flight,) in connection.execute(OUT_OF_ORDER)],
        )
