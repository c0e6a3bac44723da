"""Lists the due jobs of a queue and priority in the turns of their groups.

If workers took the oldest jobs first, one group with a million jobs would delay every other group. So a fetch takes one
job of each group, and then goes round again. The *turn* of a group is a hash of its name (see `groups.py`), and an
index sorts the due jobs by turn. So one short read finds the next group, and no list of the groups is needed.

A *cursor* is the turn that was served last. A fetch begins behind it, and wraps around after the highest turn. An
example with small numbers and the cursor at 40:

    turn   due jobs, oldest first   their places in the list
    10     a1, a2, a3               3, 5, 6
    50     b1                       1
    70     c1, c2                   2, 4

A fetch of two jobs takes b1 and c1, and leaves the cursor at 70. So the next fetch begins with a1. The lists are lazy
and lock nothing: `fetching.py` takes as many jobs from them as it needs, and then locks those.

Each process has its own cursors. They begin at a random turn, so that no group gains by its name. A task with a limit
has its own cursor, which moves only while the task has room. With a shared cursor, the other tasks would move it past
the same groups each time that this task has no room.
"""

import random
from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache
from heapq import merge
from itertools import chain, count, groupby, takewhile
from operator import itemgetter
from typing import Any

import msgspec
import sqlalchemy as sa

from acemq.core.clock import Clock
from acemq.jobs.stores.sql.group_rates import QueueGroup, read_holds, read_rooms
from acemq.jobs.stores.sql.groups import ALL_JOBS, SUBQUEUE_KEY, TURNS, UNGROUPED, admit, holds_key, select_in
from acemq.jobs.stores.sql.rows import Row, Values
from acemq.jobs.stores.sql.tables import MYSQL, JobTables
from acemq.jobs.stores.sql.transaction import ROWS_PER_STATEMENT, JobTransaction
from acemq.jobs.values import Rate

MIN_SWEEP_PAUSE_SECONDS = 1.0
_PAUSE_PER_SWEEP = 100
"""A sweep reads all due jobs of a sub-queue. With this factor, sweeps take 1% of the time."""
_MIN_REACH = 100
_MIN_PAGE = 8

type _Check = Callable[[Row], bool]
"""Whether the limits allow one more job like this one."""
type Lane = tuple[str, int, str | frozenset[str]]
"""The owner of a cursor: a queue and `rank_key`, with one task that has a limit, or with all tasks of a worker."""
by_age = itemgetter("due_at", "created_at", "id")

MAX_PASSED_WITHOUT_PAUSE = 100
PAUSE_PER_PASSED_MICROSECONDS = 200
MAX_BUSY_GROUPS = 100
MAX_GROUPS_PER_STATEMENT = 4_000
_MIN_GROUPS_PER_STATEMENT = 16


class Turns:
    """The turns that the fetches of one process remember."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self.start = random.randrange(TURNS)
        self.cursors: dict[Lane, tuple[int, int]] = {}
        """The number of the last move, and its turn."""
        self.pauses: defaultdict[tuple[str, frozenset[str]], WalkPause] = defaultdict(WalkPause)
        """The pause between two walks, for each queue and each set of tasks that a worker serves."""
        self._moves = count()
        self._next_sweeps: dict[tuple[str, ...], float] = {}

    def cursor(self, *lanes: Lane) -> int:
        """Return the turn of the cursor that was moved longest ago, or the random start if none was moved yet."""
        return min(filter(None, map(self.cursors.get, lanes)), default=(0, self.start))[1]

    def move_past(self, turn: int | None, *lanes: Lane) -> None:
        self.cursors.update(dict.fromkeys(lanes, (next(self._moves), turn or UNGROUPED)))

    def in_order(self, rows: Sequence[Row], tasks: frozenset[str]) -> list[Row]:
        """Sort jobs of tasks without limits by their round and turn."""
        rounds = Counter[tuple[str, int, int]]()
        cursors = {each: self.cursor(each) for each in {(row["queue"], row["rank_key"], tasks) for row in rows}}

        def place(row: Row) -> tuple[int, int]:
            turn = row["turn"] or UNGROUPED
            rounds[group := (row["queue"], row["rank_key"], turn)] += 1
            return rounds[group], _distance(cursors[row["queue"], row["rank_key"], tasks], turn)

        return sorted(sorted(rows, key=by_age), key=place)

    def needs_sweep(self, queues: tuple[str, ...]) -> bool:
        return self._clock.monotonic() >= self._next_sweeps.get(queues, -1)

    def admit(self, tx: JobTransaction, queues: tuple[str, ...], subqueues: Sequence[Values], most: int) -> bool:
        """Admit due jobs, and now and then those far behind in a backlog. Returns whether more may be left."""
        began = self._clock.monotonic()
        is_sweep = self.needs_sweep(queues)
        has_more = sum(admit(tx, each, ALL_JOBS if is_sweep else max(most, _MIN_REACH)) for each in subqueues) > 0
        if is_sweep and not has_more:
            now = self._clock.monotonic()
            self._next_sweeps[queues] = now + max(MIN_SWEEP_PAUSE_SECONDS, _PAUSE_PER_SWEEP * (now - began))
        return has_more


def in_turns(
    tx: JobTransaction,
    heads: Sequence[Row],
    cursor: int,
    last: int,
    may_take: _Check,
    capped: Sequence[int],
    held: HeldGroups | None,
) -> Iterator[Row]:
    """Yield one job of each group, and go round again. It reads jobs only when they are asked for, and locks none.

    `heads`: a row for each sub-queue, with its key. `last`: the highest turn that counts.
    `capped`: the turns of the groups that are at their cap, in order. `held`: given if a task has a group rate.
    """

    def read(head: Row, low: int, high: int, most: int, skipped: Sequence[int] = ()) -> list[Row]:
        values = {**{name: head[name] for name in SUBQUEUE_KEY}, "low": low, "high": high, "most": most, "now": tx.now}
        statement = _select_turns(tx.tables, low == high, bool(skipped), head["subqueue"].counts_costs)
        return [{**head, **row} for row in tx.all(statement, {**values, "skipped": skipped})]

    def firsts_in(head: Row) -> Iterator[Row]:
        for low, high in ((cursor + 1, last), (UNGROUPED, min(cursor, last))):
            if held is not None and head["subqueue"].group_rate is not None:
                yield from takewhile(lambda _: may_take(head), held.walk(head, low, high) if may_take(head) else ())
                continue
            skipped: Sequence[int] = ()
            while low <= high and may_take(head) and (rows := read(head, low, high, 1, skipped)):
                yield rows[0]
                low = rows[0]["turn"] + 1
                at = bisect_left(capped, low)  # a long list takes time, so it is sent only after a capped group
                skipped = capped[at : at + ROWS_PER_STATEMENT] if low - 1 in capped[at - 1 : at] else ()

    firsts: Iterable[Row]
    if held is not None and held.is_paused:
        firsts = held.of_busy_groups(heads, lambda head, turn: read(head, turn, turn, 1) if may_take(head) else ())
    else:
        firsts = merge(*map(firsts_in, heads), key=lambda row: _distance(cursor, row["turn"]))
    return round_robin(
        oldest_first(list(alike), lambda row, most: read(row, row["turn"], row["turn"], most), may_take)
        for _, alike in groupby(firsts, itemgetter("turn"))
    )


def oldest_first(firsts: Sequence[Row], read: Callable[[Row, int], Sequence[Row]], may_take: _Check) -> Iterator[Row]:
    """Merge lists of jobs, of which the first ones are known. `read` returns the beginning of a list."""

    def read_on(first: Row) -> Iterator[Row]:
        rows = [first]
        seen = set[str]()
        while rows:
            yield from rows
            seen.update(row["id"] for row in rows)
            more = read(first, 2 * len(seen) + _MIN_PAGE) if may_take(first) else ()
            rows = [row for row in more if row["id"] not in seen]

    return filter(may_take, merge(*map(read_on, firsts), key=by_age))


def round_robin(lists: Iterable[Iterator[Row]]) -> Iterator[Row]:
    """Yield one job of each list, until all are empty. It begins no list before its turn."""
    again: list[Iterator[Row]] = []
    for each in chain(lists, again):  # `again` grows meanwhile
        if (row := next(each, None)) is not None:
            again.append(each)
            yield row


def _distance(cursor: int, turn: int) -> int:
    return (turn - cursor - 1) % TURNS


@lru_cache(maxsize=32)
def _select_turns(tables: JobTables, is_one_group: bool, skips: bool, has_costs: bool) -> sa.Executable:
    """Build the statement that reads due jobs of a sub-queue, from the turn `low` to the turn `high`.

    `is_one_group`: compare the turn for equality. For a range of one turn, MariaDB would sort all jobs of the group.
    `skips`: pass over the groups in `skipped`. With `NOT IN`, PostgreSQL and SQLite would read all jobs of these
    groups. So there, a recursive query walks from one group to the next, up to the first that is not skipped.
    `has_costs`: read the headers too, for the cost and the group rate of each job.
    """
    c = tables.jobs.c
    key = {name: sa.bindparam(name, type_=tables.jobs.c[name].type) for name in SUBQUEUE_KEY}
    low: sa.ColumnElement[int] = sa.bindparam("low", type_=sa.BigInteger)
    skipped = sa.bindparam("skipped", type_=sa.BigInteger, expanding=True)
    if is_one_group:
        key["turn"] = sa.bindparam("low")
    columns = [c.turn, c.due_at, c.created_at, c.id]
    if has_costs:
        columns.append(c.headers)
    found = select_in(tables, "turns", key, *columns)
    if skips and tables.dialect in MYSQL:
        found = found.where(c.turn.not_in(skipped))
    elif skips:
        first = select_in(tables, "turns", key, c.turn).limit(1).correlate_except(tables.jobs)
        walk = sa.select(first.where(c.turn >= low).scalar_subquery().label("turn")).cte("walk", recursive=True)
        step = sa.select(first.where(c.turn > walk.c.turn).scalar_subquery()).where(walk.c.turn.in_(skipped))
        low = sa.select((walk := walk.union_all(step)).c.turn).where(walk.c.turn.not_in(skipped)).scalar_subquery()
    found = found if is_one_group else found.where(c.turn.between(low, sa.bindparam("high")))
    return found.where(c.due_at <= sa.bindparam("now")).limit(sa.bindparam("most", type_=sa.Integer))


class WalkPause(msgspec.Struct):
    """What a process remembers of its walks through one queue."""

    until: int = 0
    busy: list[int] = []
    """The turns that have given jobs, in the order of their last ones."""


class HeldGroups:
    """The groups of one queue, as one fetch finds them.

    The fetch passes the groups that are held, and keeps within the rates of the others.

    A walk past thousands of held groups is slow. So after a long one, the process pauses its walks, and meanwhile asks
    only for the groups that have given it jobs.
    """

    def __init__(self, tx: JobTransaction, queue: str, pause: WalkPause, wanted: int) -> None:
        self._tx = tx
        self._queue = queue
        self._pause = pause
        self._wanted = wanted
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
        times = list(self._ends.values())
        if self.is_paused:
            times.append(pause.until)
        return min(times, default=None)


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
