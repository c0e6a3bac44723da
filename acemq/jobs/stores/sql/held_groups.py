"""Takes a fetch past the groups that are held, and keeps it within the rates of the others.

A walk past thousands of held groups is slow. So after a long one, the process pauses its walks, and meanwhile asks only
for the groups that have given it jobs.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Sequence
from functools import lru_cache

import msgspec
import sqlalchemy as sa

from acemq.jobs.stores.sql.group_rates import QueueGroup, read_holds, read_rooms
from acemq.jobs.stores.sql.groups import TURNS, UNGROUPED, holds_key
from acemq.jobs.stores.sql.tables import JobTables
from acemq.jobs.stores.sql.transaction import ROWS_PER_STATEMENT, JobTransaction
from acemq.jobs.values import Rate

MAX_PASSED_WITHOUT_PAUSE = 100
PAUSE_PER_PASSED_MICROSECONDS = 200
MAX_BUSY_GROUPS = 100


class WalkPause(msgspec.Struct):
    """What a process remembers of its walks through one queue."""

    until: int = 0
    busy: dict[int, None] = {}
    """The turns that have given jobs, in the order of their last ones."""


class HeldGroups:
    """The groups of one queue, as one fetch finds them. It reads holds and rates only when it needs them."""

    def __init__(self, tx: JobTransaction, queue: str, pause: WalkPause, wanted: int) -> None:
        self._tx, self._queue, self._pause, self._wanted = tx, queue, pause, wanted
        self.only = [*pause.busy, *({UNGROUPED} - pause.busy.keys())] if pause.until > tx.now else None
        """The turns to ask for, while the walks pause."""
        self.passed = 0
        self._ends: dict[int, int] = {}
        self._pages: list[tuple[int, int, list[int]]] = []
        """The first and last turn of each read, and the held turns between them."""
        self._taken: Counter[int] = Counter()
        self._rates: dict[int, Rate] = {}
        self._rooms: dict[tuple[QueueGroup, Rate], int] = {}
        self._busy: dict[int, None] = {}
        if self.only is not None:
            held = read_holds(tx, (QueueGroup(queue, turn) for turn in pause.busy))
            self._ends = {group.turn: until for group, until in held.items()}
            self._pages.append((UNGROUPED, TURNS, []))

    def allow(self, turn: int, rate: Rate) -> bool:
        """The first job of a group that is not held always passes. If its start is refused, that holds the group."""
        if self._is_held(turn):
            return False
        if not self._taken[turn]:
            return True
        if (key := (QueueGroup(self._queue, turn), rate)) not in self._rooms:
            rates = [(turn, rate), *self._rates.items()]
            wanted = {(QueueGroup(self._queue, each), of): self._taken[each] * self._wanted for each, of in rates}
            self._rooms |= read_rooms(
                self._tx, {each: cost for each, cost in wanted.items() if each not in self._rooms}
            )
        return self._rooms[key] > self._taken[turn]

    def count(self, turn: int, rate: Rate | None, cost: int) -> None:
        self._busy[turn] = None
        if rate is not None:
            self._taken[turn] += cost
            self._rates[turn] = rate

    def held_after(self, turn: int) -> Sequence[int]:
        """If this group is held, return the next held ones too, for the walk to pass in one statement."""
        if not self._is_held(turn):
            return ()
        self.passed += 1
        held = self._page_of(turn + 1)
        return held[bisect_left(held, turn + 1) :]

    def close(self) -> int | None:
        """Plan the next walk. Returns the time at which a further fetch may find more."""
        pause = self._pause
        if self.only is None and self.passed > MAX_PASSED_WITHOUT_PAUSE:
            pause.until = self._tx.now + self.passed * PAUSE_PER_PASSED_MICROSECONDS
        earlier = [turn for turn in pause.busy if turn not in self._busy]
        pause.busy = dict.fromkeys([*earlier, *self._busy][-MAX_BUSY_GROUPS:])
        return min((*self._ends.values(), *([] if self.only is None else [pause.until])), default=None)

    def _is_held(self, turn: int) -> bool:
        self._page_of(turn)
        return turn in self._ends

    def _page_of(self, turn: int) -> list[int]:
        while (page := next((held for low, high, held in self._pages if low <= turn <= high), None)) is None:
            # The first read begins before all turns, so that it is the only one unless many groups are held.
            low, most = (turn, ROWS_PER_STATEMENT) if self._pages else (UNGROUPED, 2 * MAX_PASSED_WITHOUT_PAUSE)
            values = {"key": holds_key(self._queue), "low": low, "now": self._tx.now, "most": most}
            ends: dict[int, int] = dict(self._tx.connection.execute(_select_page(self._tx.tables), values).all())
            self._ends |= ends
            self._pages.append((low, max(ends) if len(ends) == most else TURNS, list(ends)))
        return page


@lru_cache(maxsize=8)
def _select_page(tables: JobTables) -> sa.Select[int, int]:
    s = tables.starts.c
    found = sa.select(s.number, s.at).where(s.rate_key == sa.bindparam("key"), s.number >= sa.bindparam("low"))
    return found.where(s.at > sa.bindparam("now")).order_by(s.number).limit(sa.bindparam("most", type_=sa.Integer))
