"""The input of a run, and the places of its broker, its database and its log."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from examples.flights.flights import Row
from examples.flights.tables import Airport

LOG_FORMAT = "%(asctime)s %(levelname)s %(message)s"
DEFAULT_FILE = Path("flights-demo.db")
GROUNDED = "N730MQ"
KILL = 9
"""The number of SIGKILL. Windows lacks that signal, but `os.kill` ends the process at once, with this exit code."""


@dataclass(frozen=True)
class Setting:
    rows: Sequence[Row]
    airports: Mapping[str, Airport]
    missing_airports: Mapping[str, Airport]
    file: Path
    """The broker, unless there is a `given_url`."""
    given_url: str | None
    limit: float
    """Longest wait of a step, in seconds."""

    @property
    def grounded(self) -> str:
        """The aircraft whose bookings fail. A part of the file, or another file, may lack the usual one."""
        aircraft = [row.aircraft for row in self.rows if row.took_off and row.aircraft]
        return GROUNDED if GROUNDED in aircraft else aircraft[-1]

    @property
    def broker_url(self) -> str:
        # The messages of a demo have to survive a killed process, but not a power failure.
        return self.given_url or f"sqlite:///{self.file}?durability=process"

    @property
    def is_in_memory(self) -> bool:
        return self.broker_url.startswith("memory:")

    @property
    def database(self) -> Path:
        return self.file.parent / f"{self.file.stem}-data.db"

    @property
    def database_url(self) -> str:
        return f"sqlite:///{self.database}?timeout=30"

    @property
    def log(self) -> Path:
        return self.file.parent / f"{self.file.stem}.log"
