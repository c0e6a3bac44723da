"""What happened in a process that may be killed at any moment: a file of lines, each written before the next thing."""

import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple


class Line(NamedTuple):
    what: str
    """began, held, ended, …"""
    id: str
    attempt: int
    pid: int
    deliveries: int
    """By the broker's count; 0 where it keeps none."""
    at: int
    """Nanoseconds of the machine's monotonic clock."""


class Recorder:
    """Several processes may write to one file: a line is one write."""

    def __init__(self, path: str | Path) -> None:
        self._path = Path(path)
        self._path.touch()
        self._file: int | None = None
        self._lines: list[Line] = []
        self._read_to = 0

    def note(self, what: str, id: str = "-", attempt: int = 0, deliveries: int | None = None) -> None:
        """Return once the operating system has it, which outlives the process."""
        if self._file is None:
            self._file = os.open(self._path, os.O_WRONLY | os.O_APPEND)
        line = f"{what} {id} {attempt} {os.getpid()} {deliveries or 0} {time.monotonic_ns()}\n"
        os.write(self._file, line.encode())

    @contextmanager
    def hindered(self, queue: str) -> Iterator[None]:
        """For so long nobody can expect anything of the queue, or of `all`."""
        self.note("hindered", queue)
        try:
            yield
        finally:
            self.note("free", queue)

    def lines(self, what: str | None = None, *, pid: int | None = None) -> list[Line]:
        self._lines.extend(self.take_new())
        return [line for line in self._lines if what in (None, line.what) and pid in (None, line.pid)]

    def take_new(self) -> list[Line]:
        """Return the lines that were not read yet, without keeping them. `lines` then lacks them."""
        with self._path.open("rb") as file:
            file.seek(self._read_to)
            whole = b"".join(file.read().rpartition(b"\n")[:2])  # a line that is being written may be there in part
        self._read_to += len(whole)
        rows = (text.split(" ") for text in whole.decode().splitlines())
        return [Line(kind, id, *map(int, numbers)) for kind, id, *numbers in rows]

    def ids(self, what: str) -> list[str]:
        return [line.id for line in self.lines(what)]
