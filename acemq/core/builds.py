"""The times of work that this build of a program cannot read, and leaves for another build."""

from datetime import timedelta

UNREADABLE_AFTER = timedelta(hours=1)
"""How long such work waits. A roll-out, and a rollback with its fix, usually fit into this time."""
LONGEST_PAUSE = timedelta(seconds=20)
_SHORTEST_PAUSE = timedelta(seconds=1)
HEAD_START = timedelta(milliseconds=250)
"""How late a process that has left work wakes for due work. The one nearest to the server would else always win."""

REPORT_SECONDS = 30.0
"""Shortest time between two reports on one task or queue."""
FORGET_SECONDS = 3 * LONGEST_PAUSE.total_seconds()
"""Work that has not come back for so long was probably taken by another process."""

AWAITS_BUILD = "waits for another build"
"""The log, the health and the overview all use these words."""


def pause_after(waited: timedelta) -> timedelta:
    """Return the time after which the work is offered to all processes again."""
    return min(max(waited, _SHORTEST_PAUSE), LONGEST_PAUSE)
