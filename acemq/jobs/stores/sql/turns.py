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

import sqlalchemy as sa

from acemq.core.clock import Clock
from acemq.jobs.stores.sql.groups import ALL_JOBS, SUBQUEUE_KEY, TURNS, UNGROUPED, admit, select_in
from acemq.jobs.stores.sql.held_groups import HeldGroups, WalkPause
from acemq.jobs.stores.sql.rows import Row, Values
from acemq.jobs.stores.sql.tables import MYSQL, JobTables
from acemq.jobs.stores.sql.transaction import ROWS_PER_STATEMENT, JobTransaction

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
    found = select_in(tables, "turns", key, *c["turn", "due_at", "created_at", "id"], *[c.headers] * has_costs)
    if skips and tables.dialect in MYSQL:
        found = found.where(c.turn.not_in(skipped))
    elif skips:
        first = select_in(tables, "turns", key, c.turn).limit(1).correlate_except(tables.jobs)
        walk = sa.select(first.where(c.turn >= low).scalar_subquery().label("turn")).cte("walk", recursive=True)
        step = sa.select(first.where(c.turn > walk.c.turn).scalar_subquery()).where(walk.c.turn.in_(skipped))
        low = sa.select((walk := walk.union_all(step)).c.turn).where(walk.c.turn.not_in(skipped)).scalar_subquery()
    found = found if is_one_group else found.where(c.turn.between(low, sa.bindparam("high")))
    return found.where(c.due_at <= sa.bindparam("now")).limit(sa.bindparam("most", type_=sa.Integer))
