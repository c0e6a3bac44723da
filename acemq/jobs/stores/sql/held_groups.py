"""Takes a fetch past the groups that are held, and keeps it within the rates of the others.

A walk past thousands of held groups is slow. So after a long one, the process pauses its walks, and meanwhile asks only
for the groups that have given it jobs.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import lru_cache
from typing import Any

import msgspec
import sqlalchemy as sa

from acemq.jobs.stores.sql.group_rates import QueueGroup, read_holds, read_rooms
from acemq.jobs.stores.sql.groups import SUBQUEUE_KEY, UNGROUPED, holds_key, select_in
from acemq.jobs.stores.sql.rows import Row, Values
from acemq.jobs.stores.sql.tables import MYSQL, JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.values import Rate

MAX_PASSED_WITHOUT_PAUSE = 100
PAUSE_PER_PASSED_MICROSECONDS = 200
MAX_BUSY_GROUPS = 100
MAX_GROUPS_PER_STATEMENT = 4_000
_MIN_GROUPS_PER_STATEMENT = 16


class WalkPause(msgspec.Struct):
    """What a process remembers of its walks through one queue."""

    until: int = 0
    busy: list[int] = []
    """The turns that have given jobs, in the order of their last ones."""


class HeldGroups:
    """The groups of one queue, as one fetch finds them."""

    def __init__(self, tx: JobTransaction, queue: str, pause: WalkPause, wanted: int) -> None:
        self._tx, self._queue, self._pause, self._wanted = tx, queue, pause, wanted
        self.is_paused = pause.until > tx.now
        self._ends: dict[int, int] = {}
        """The end of the hold of each group that the fetch has passed."""
        self._taken: Counter[int] = Counter()
        self._rates: dict[int, Rate] = {}
        self._rooms: dict[tuple[QueueGroup, Rate], int] = {}
        self._served: dict[int, None] = {}
        self._empty: set[int] = set()

    def walk(self, head: Row, low: int, high: int) -> Iterator[Row]:
        """Yield the first job of each group of a sub-queue that is not held, from the turn `low` to `high`."""
        values: Values = {name: head[name] for name in SUBQUEUE_KEY}
        values |= {"holds": holds_key(self._queue), "high": high, "now": self._tx.now}
        most = min(self._wanted + _MIN_GROUPS_PER_STATEMENT, MAX_GROUPS_PER_STATEMENT)
        while True:
            rows = self._tx.all(_select_groups(self._tx.tables), {**values, "low": low, "most": most})
            for row in rows:
                if row["hold"] is not None:
                    self._ends[row["turn"]] = row["hold"]
                elif row["id"] is not None:
                    yield {**head, **row}
            if len(rows) < most:
                return
            low = rows[-1]["turn"] + 1
            most = min(4 * most, MAX_GROUPS_PER_STATEMENT)

    def of_busy_groups(self, heads: Sequence[Row], read: Callable[[Row, int], Sequence[Row]]) -> Iterator[Row]:
        """Yield their first jobs, and those of the jobs without a group. `read` takes a sub-queue and a turn."""
        busy = self._pause.busy
        holds = read_holds(self._tx, (QueueGroup(self._queue, turn) for turn in busy))
        self._ends |= {group.turn: until for group, until in holds.items()}
        for turn in dict.fromkeys((*busy, UNGROUPED)):
            free = [head for head in heads if head["subqueue"].group_rate is None or turn not in self._ends]
            if not (rows := [row for head in free for row in read(head, turn)]) and turn not in self._ends:
                self._empty.add(turn)
            yield from rows

    def allow(self, turn: int, rate: Rate) -> bool:
        """The first job of a group always passes. If its start is refused, that holds the group."""
        if not self._taken[turn]:
            return True
        if (key := (QueueGroup(self._queue, turn), rate)) not in self._rooms:
            rates = [(turn, rate), *self._rates.items()]
            costs = {(QueueGroup(self._queue, each), of): self._taken[each] * self._wanted for each, of in rates}
            self._rooms |= read_rooms(self._tx, {each: cost for each, cost in costs.items() if each not in self._rooms})
        return self._rooms[key] > self._taken[turn]

    def count(self, turn: int, rate: Rate | None, cost: int) -> None:
        self._served[turn] = None
        if rate is not None:
            self._taken[turn] += cost
            self._rates[turn] = rate

    def close(self) -> int | None:
        """Plan the next walk. Returns the time at which a further fetch may find more."""
        pause = self._pause
        if not self.is_paused and len(self._ends) > MAX_PASSED_WITHOUT_PAUSE:
            pause.until = self._tx.read_time() + len(self._ends) * PAUSE_PER_PASSED_MICROSECONDS
        earlier = [turn for turn in pause.busy if turn not in self._served and turn not in self._empty]
        pause.busy = [*earlier, *self._served][-MAX_BUSY_GROUPS:]
        return min((*self._ends.values(), *([pause.until] if self.is_paused else [])), default=None)


@lru_cache(maxsize=8)
def _select_groups(tables: JobTables) -> sa.Executable:
    """Select the next groups of a sub-queue, each with the end of its hold, or else with its first job."""
    c = tables.jobs.c
    s = tables.starts.c
    key: Values = {name: sa.bindparam(name, type_=c[name].type) for name in SUBQUEUE_KEY}
    now = sa.bindparam("now", type_=sa.BigInteger)
    turns = _select_next_turns(tables, key)
    hold = sa.select(s.at).where(s.rate_key == sa.bindparam("holds"), s.number == turns.c.turn, s.at > now)
    groups = sa.select(turns.c.turn, hold.scalar_subquery().label("hold")).where(turns.c.turn.is_not(None))
    found = groups.limit(sa.bindparam("most", type_=sa.Integer)).subquery()

    def of_first(name: str) -> sa.Label[Any]:
        # With a join, the planner could choose to read all jobs.
        first = select_in(tables, "turns", key | {"turn": found.c.turn}, c[name]).where(c.due_at <= now)
        return sa.case((found.c.hold.is_(None), first.limit(1).scalar_subquery())).label(name)

    return sa.select(found, *map(of_first, ("id", "due_at", "created_at", "headers"))).order_by(found.c.turn)


def _select_next_turns(tables: JobTables, key: Values) -> sa.FromClause:
    """MySQL skips from one group to the next in the index. The others need a recursive query, which the limit ends."""
    turn = tables.jobs.c.turn
    low = sa.bindparam("low", type_=sa.BigInteger)
    turns = select_in(tables, "turns", key, turn).where(turn <= sa.bindparam("high", type_=sa.BigInteger))
    if tables.dialect in MYSQL:
        index = tables.jobs.c["waiting", "state", *SUBQUEUE_KEY, "turn"]
        grouped = turns.where(turn >= low).group_by(*index).order_by(None).order_by(*index)
        return grouped.limit(sa.bindparam("most", type_=sa.Integer)).subquery()
    first = turns.limit(1).correlate_except(tables.jobs)
    walk = sa.select(first.where(turn >= low).scalar_subquery().label("turn")).cte("walk", recursive=True)
    return walk.union_all(sa.select(first.where(turn > walk.c.turn).scalar_subquery()).where(walk.c.turn.is_not(None)))
