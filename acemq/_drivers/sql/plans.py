"""Keeps PostgreSQL from using the plan of a small table for a large one.

Drivers prepare statements, and the server keeps their plans until the table is analysed again. The best plan for an
empty table reads all of it, which takes minutes after a burst. To plan each time would double the time of a fetch.
"""

import itertools

import msgspec

_SMALLEST_BYTES = 65_536
_GROWTH = 4
_numbers = itertools.count(1)


class TableSize(msgspec.Struct, frozen=True):
    """Range of sizes of a table for which one set of plans is good."""

    max_bytes: int = _SMALLEST_BYTES
    comment: str = ""
    """Ends each statement, so that a driver prepares it anew. It never repeats, since a table may shrink, be planned
    again, and grow back."""

    def updated(self, size_bytes: int) -> TableSize:
        """Return this very object if the size is in its range, or else a new one."""
        max_bytes = _SMALLEST_BYTES
        while max_bytes < size_bytes:
            max_bytes *= _GROWTH
        if max_bytes == self.max_bytes:
            return self
        return TableSize(max_bytes, f" /* plans {next(_numbers)} */")
