"""The rates and holds of groups. Each statement serves all groups of a fetch or a start.

A group has a key in `job_rates` and numbered starts in `job_starts`, as `rates.py` describes. Its row in `job_rates`
says in `held_until` how long the retention must keep it.

The holds of a queue are further rows of `job_starts`, under one key. There, `number` is the turn of the group, and `at`
the end of its hold. So a fetch reads them in the order of its walk, and reads nothing for a group that is not held.

No row of `job_starts` lies further ahead than it is kept after its `at`, plus `LONGEST_LEAD`. One that does is from a
clock that has been set back since.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import lru_cache
from typing import Any, NamedTuple

import sqlalchemy as sa

from acemq._drivers.sql.install_lock import stable_hash
from acemq.jobs.stores.sql.groups import holds_key, throttles_key, turn_of
from acemq.jobs.stores.sql.rows import Values, to_microseconds
from acemq.jobs.stores.sql.tables import JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks, is_among
from acemq.jobs.values import Rate, RateLimit
from acemq.jobs.values.limits import ENDED_HOLD_KEPT, LONGEST_LEAD, MAX_RATE, time_for_excess

_PREFIX = "group:"
AFTER_GROUP_KEYS = "group;"
"""The keys of groups sort before this text, and those of tasks and queues after it."""


class QueueGroup(NamedTuple):
    queue: str
    turn: int


@lru_cache(maxsize=4_096)
def key_of(group: QueueGroup) -> str:
    """The name of a queue and a turn would be too long for the column."""
    return f"{_PREFIX}{stable_hash(group.queue):x}:{group.turn:x}"


def is_ahead(tables: JobTables, now: int | None = None) -> sa.ColumnElement[bool]:
    """Whether a row of `job_starts` is from a clock that has been set back. Without `now`, it is a parameter."""
    s = tables.starts.c
    lead = sa.literal_column(str(to_microseconds(LONGEST_LEAD)), sa.BigInteger)
    return s.at - (s.expires_at - s.at) - lead > sa.bindparam("now", now, type_=sa.BigInteger)


def end_of_excess(tx: JobTransaction, limit: RateLimit, started: int, excess: int) -> int:
    """Return the end of the hold of a rate that is used up. `started`: the number that the last start has reached."""
    values = {"key": limit.key, "number": started - limit.rate.starts + 1, "now": tx.now}
    at = tx.connection.scalar(_select_start_with(tx.tables), values) or tx.now
    return at + to_microseconds(limit.rate.per + time_for_excess(limit.rate, excess))


def read_rooms(tx: JobTransaction, wanted: Mapping[tuple[QueueGroup, Rate], int]) -> dict[tuple[QueueGroup, Rate], int]:
    """Return how much of each rate its group has left, exactly up to the wanted amount. Locks nothing."""
    by_rate: defaultdict[Rate, dict[str, QueueGroup]] = defaultdict(dict)
    for group, rate in wanted:
        by_rate[rate][key_of(group)] = group
    rooms: dict[tuple[QueueGroup, Rate], int] = {}
    for rate, groups in by_rate.items():
        most = min(rate.starts, max(wanted[group, rate] for group in groups.values()))
        values = {"starts": rate.starts, "wanted": most, "since": tx.now - to_microseconds(rate.per), "now": tx.now}
        rows = (row for keys in chunks(groups) for row in tx.all(_select_rooms(tx.tables), {**values, "keys": keys}))
        found = {row["rate_key"]: row["room"] for row in rows if row["room"] is not None}
        rooms |= {(group, rate): found.get(key, most) for key, group in groups.items()}
    return rooms


def read_holds(tx: JobTransaction, groups: Iterable[QueueGroup]) -> dict[QueueGroup, int]:
    """Return the end of the hold of those groups that are held."""
    by_queue: defaultdict[str, list[int]] = defaultdict(list)
    for queue, turn in groups:
        by_queue[queue].append(turn)
    return {
        QueueGroup(queue, row["number"]): row["at"]
        for queue, turns in by_queue.items()
        for chunk in chunks(turns)
        for row in tx.all(_select_holds(tx.tables), {"key": holds_key(queue), "turns": chunk, "now": tx.now})
    }


def write_holds(tx: JobTransaction, ends: Mapping[QueueGroup, int]) -> None:
    """Hold each group until its time, unless it is already held for longer."""
    _prolong(tx, [_hold_row(tx, holds_key(group.queue), group.turn, until) for group, until in sorted(ends.items())])


def _hold_row(tx: JobTransaction, key: str, turn: int, until: int) -> Values:
    """The row outlasts the hold by its length, which `is_ahead` relies on."""
    kept = to_microseconds(ENDED_HOLD_KEPT) + max(until - tx.now, 0)
    return {"rate_key": key, "number": turn, "at": until, "expires_at": until + kept}


def _prolong(tx: JobTransaction, rows: Sequence[Values]) -> None:
    s = tx.tables.starts

    def later(new: Any) -> Values:
        return {name: sa.case((s.c[name] > new[name], s.c[name]), else_=new[name]) for name in ("at", "expires_at")}

    if rows:
        tx.insert_or_change(s, rows, later)


def hold_group(tx: JobTransaction, queue: str, group: str, delay: int) -> None:
    keys = holds_key(queue), throttles_key(queue)
    _prolong(tx, [_hold_row(tx, key, turn_of(group), tx.now + delay) for key in keys])


def reset_rate(tx: JobTransaction, group: QueueGroup) -> bool:
    """Forget the starts of a group, and end its hold. Returns whether it was held."""
    r = tx.tables.rates
    s = tx.tables.starts
    # No rate looks back past this gap in the numbers. The update also waits for starts that may yet hold the group.
    tx.change(sa.update(r).where(r.c.rate_key == key_of(group)).values(started=r.c.started + MAX_RATE))
    keys = holds_key(group.queue), throttles_key(group.queue)
    holds = sa.update(s).where(s.c.rate_key.in_(keys), s.c.number == group.turn, s.c.at > tx.now)
    return tx.change(holds.values(at=tx.now, expires_at=tx.now + to_microseconds(ENDED_HOLD_KEPT))) > 0


class GroupStarts:
    """Counts the starts of one transaction toward their groups, whose keys it locks."""

    def __init__(self, tx: JobTransaction, wanted: Mapping[tuple[QueueGroup, Rate], int]) -> None:
        """`wanted` has the total cost of the jobs that each group wants to start."""
        self._tx = tx
        groups = {group for group, _ in wanted}
        self._keys = _lock(tx, {key_of(group) for group in groups})
        self._held = set(read_holds(tx, groups))
        self._rooms = read_rooms(tx, {each: cost + 1 for each, cost in wanted.items()})
        self._used: defaultdict[QueueGroup, int] = defaultdict(int)
        self._used_up: dict[QueueGroup, tuple[Rate, int]] = {}
        """The rate that each group has used up, and its excess."""
        self._starts: list[Values] = []

    def has_room(self, group: QueueGroup, rate: Rate) -> bool:
        # Under a lower rate than the last, a group may have none left although it is not held.
        if group not in self._held and self._used[group] >= self._rooms[group, rate]:
            self._hold(group, rate, 0)
        return group not in self._held

    def count(self, group: QueueGroup, rate: Rate, cost: int) -> None:
        now = self._tx.now
        row = self._keys[key := key_of(group)]
        expires_at = now + to_microseconds(rate.per)
        self._starts.append({"rate_key": key, "number": row["started"] + 1, "at": now, "expires_at": expires_at})
        row.update(started=row["started"] + cost, held_until=max(expires_at, row["held_until"]))
        self._used[group] += cost
        if (excess := self._used[group] - self._rooms[group, rate]) >= 0:
            self._hold(group, rate, excess)

    def _hold(self, group: QueueGroup, rate: Rate, excess: int) -> None:
        self._held.add(group)
        self._used_up[group] = rate, excess

    def write(self) -> None:
        tx = self._tx
        tx.insert(tx.tables.starts, self._starts)
        tx.update_each(tx.tables.rates, [self._keys[key_of(group)] for group, cost in self._used.items() if cost])
        ends = {
            group: end_of_excess(tx, RateLimit(key := key_of(group), rate), self._keys[key]["started"], excess)
            for group, (rate, excess) in self._used_up.items()
        }
        write_holds(tx, ends)


def _lock(tx: JobTransaction, keys: Collection[str]) -> dict[str, Values]:
    """All inserts come before the first lock, and both are in order. Otherwise two transactions would deadlock."""
    r = tx.tables.rates
    locked: dict[str, Values] = {}
    while missing := sorted(key for key in keys if key not in locked):  # The retention may delete a key meanwhile.
        reads = [sa.select(r).where(tx.by_id(r, chunk, "rate_key")).order_by(r.c.rate_key) for chunk in chunks(missing)]
        stored = {row["rate_key"] for read in reads for row in tx.all(read)}
        tx.insert_missing(r, [{"rate_key": key, "held_until": tx.now} for key in missing if key not in stored])
        locked |= {row["rate_key"]: dict(row) for read in reads for row in tx.lock(read)}
    return locked


def purge_idle_groups(tx: JobTransaction, most: int) -> int:
    """A key takes its starts with it, because a new one begins with the first number again."""
    r = tx.tables.rates.c
    idle = sa.select(r.rate_key).where(r.rate_key > _PREFIX, r.rate_key < AFTER_GROUP_KEYS, r.held_until <= tx.now)
    keys = [row["rate_key"] for row in tx.lock(idle.limit(most), skip=True)]
    tx.delete(tx.tables.starts.c.rate_key, keys)
    tx.delete(r.rate_key, keys)
    return len(keys)


@lru_cache(maxsize=8)
def _select_start_with(tables: JobTables) -> sa.Executable:
    """The time of the start whose cost includes a number."""
    s = tables.starts.c
    found = sa.select(s.at).where(s.rate_key == sa.bindparam("key"), s.number <= sa.bindparam("number"))
    return found.where(~is_ahead(tables)).order_by(s.number.desc()).limit(1)


@lru_cache(maxsize=8)
def _select_rooms(tables: JobTables) -> sa.Executable:
    r = tables.rates.c
    s = tables.starts.c
    before = r.started - sa.bindparam("starts", type_=sa.Integer)
    first_recent = (
        sa.select(s.number)
        .where(s.rate_key == r.rate_key, s.at > sa.bindparam("since"), ~is_ahead(tables))
        .where(s.number > before, s.number <= before + sa.bindparam("wanted", type_=sa.Integer))
        .order_by(s.number)
        .limit(1)
        .scalar_subquery()
    )
    room = (first_recent - before - 1).label("room")
    return sa.select(r.rate_key, room).where(is_among(tables.dialect, r.rate_key, "keys"))


@lru_cache(maxsize=8)
def _select_holds(tables: JobTables) -> sa.Executable:
    s = tables.starts.c
    found = sa.select(s.number, s.at).where(s.rate_key == sa.bindparam("key"), s.at > sa.bindparam("now"))
    return found.where(is_among(tables.dialect, s.number, "turns"))
