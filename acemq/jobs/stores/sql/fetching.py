"""Gives due jobs to workers.

Workers fetch from sub-queues: the jobs of one queue, task, node and priority. One that is paused, at its cap, held by a
circuit breaker or unknown to the worker costs nothing, and hides no other.

On PostgreSQL with an async engine, the store first tries the faster fetch of `postgresql.py`.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from functools import lru_cache
from itertools import chain, count, groupby, islice
from operator import itemgetter
from typing import Any

import msgspec
import sqlalchemy as sa

from acemq.jobs.stores.sql import followups
from acemq.jobs.stores.sql.fetch_limits import FetchLimits, Subqueue, is_taken
from acemq.jobs.stores.sql.groups import SUBQUEUE_KEY, TURNS, UNGROUPED, select_in
from acemq.jobs.stores.sql.rates import queue_limit
from acemq.jobs.stores.sql.rows import (
    FETCHED,
    OPEN,
    PENDING,
    RUNNING,
    Row,
    Values,
    maybe_time,
    to_fetched,
    to_microseconds,
    to_pending,
    to_time,
)
from acemq.jobs.stores.sql.start_permits import PERMIT_COLUMNS, may_start
from acemq.jobs.stores.sql.tables import MYSQL, JobTables
from acemq.jobs.stores.sql.transaction import ROWS_PER_STATEMENT, JobTransaction, chunks, clock_of
from acemq.jobs.stores.sql.turns import HeldGroups, Lane, Turns, in_turns, oldest_first, round_robin
from acemq.jobs.values import FencedId, Fetched, FetchedJob, JobFetchRequest

SUBQUEUES_PER_STATEMENT = 100
_SIZE_STEP = 20


_FETCHED_COLUMNS = (
    "id",
    "queue",
    "rank_key",
    "due_at",
    "created_at",
    "scheduled_for",
    *PERMIT_COLUMNS,
    "occurrence",
    "payload",
    "content_type",
    "headers",
    "tags",
    "created_by",
    "after_ids",
    "requeued_by",
)
_order_in_queue = itemgetter("rank_key", "due_at", "created_at", "id")


def fetch(tx: JobTransaction, request: JobFetchRequest, turns: Turns) -> Fetched:
    found = _read_subqueues(tx, request)
    if not found[0]["has_followups"]:
        return _fetch(tx, request, found, turns)
    has_more = followups.catch_up(tx)
    done = _fetch(tx, request, _read_subqueues(tx, request), turns)
    soon = to_time(tx.now + followups.RETRY_MICROSECONDS)  # some may have met a locked row
    return msgspec.structs.replace(
        done,
        next_due=min(soon, done.next_due or soon),
        contended=done.contended or has_more,
        signalled_late=frozenset(each.partition(" ")[0] for each in tx.late_signals),
    )


def _fetch(tx: JobTransaction, request: JobFetchRequest, found: Sequence[Row], turns: Turns) -> Fetched:
    subqueues = _open_subqueues(tx, request, found)
    limits = FetchLimits(tx, request.most)
    firsts = _first_jobs(tx, subqueues, 1, finds_groups=True)
    due_later = [row["due_at"] for row in firsts if row["due_at"] > tx.now]
    heads = [row for row in firsts if row["due_at"] <= tx.now]
    shared = {row["queue"] for row in heads if row["has_turns"] or row["subqueue"].group_cap is not None}
    if shared:
        taken, started = _take_in_turns(tx, request, _list_in_turns(tx, request, heads, shared, limits, turns), limits)
        for each in (row["subqueue"] for row in heads if len(taken) < request.most):
            if each.limits_groups:  # its first job may be held, and a later one not
                values = {**_keys([each]), "now": tx.now, "most": 1}
                due_later += tx.connection.scalars(_select_next_due(tx.tables), values)
    else:
        taken, started = _take_oldest(tx, request, [row["subqueue"] for row in heads], limits)
    due_later += filter(None, [each.close() for each in limits.held_groups.values()])
    generations = {each.task: each.generation for each in subqueues}
    return Fetched(
        jobs=tuple([to_fetched(row, generations[row["task"]], row["id"] in started) for row in taken]),
        next_due=maybe_time(min(due_later + limits.next_starts, default=None)),
        used_up=frozenset(limits.used_up),
        contended=limits.contended,
        is_partial=any(each.is_paused for each in limits.held_groups.values()),
        now=to_time(tx.now),
    )


def _take_oldest(
    tx: JobTransaction, request: JobFetchRequest, ready: list[Subqueue], limits: FetchLimits
) -> tuple[list[Row], set[str]]:
    """Return the jobs that the worker gets, and the ids of those that are started."""
    taken: list[Row] = []
    started: set[str] = set()
    is_locked = False
    # Again if a sub-queue gives less than its quota: the jobs that others have locked must not hide the rest.
    while quotas := _choose(tx, ready, request.most - len(taken), limits, request):
        for subqueue, quota in quotas.items():
            values = {"most": quota, "now": tx.now, "least_fence": tx.least_fence}
            locked = tx.all(_lock_due(tx.tables), {**_keys([subqueue]), **values})
            limits.use(subqueue, -quota)
            rows = limits.take(subqueue, locked)
            started.update(_take(tx, rows, request, is_limited=limits.apply_to(subqueue)))
            taken += rows
            is_locked = is_locked or not locked
            if len(rows) < quota:
                ready.remove(subqueue)
    limits.contended |= is_locked and not taken
    return in_order(taken, request), started


def _list_in_turns(
    tx: JobTransaction,
    request: JobFetchRequest,
    firsts: Sequence[Row],
    shared: set[str],
    limits: FetchLimits,
    turns: Turns,
) -> Iterator[Row]:
    """Yield the due jobs that the limits allow. `shared`: the queues that have groups."""
    heads: list[Row] = [
        {**row, **_key(row["subqueue"]), "turn": UNGROUPED} for row in firsts if limits.room_in(row["subqueue"], 1)
    ]
    grouped = [_key(row["subqueue"]) for row in heads if row["queue"] in shared]
    limits.contended |= turns.admit(tx, request.queues, grouped, request.most)
    for queue in {row["queue"] for row in heads if row["subqueue"].group_rate is not None} & shared:
        limits.held_groups[queue] = HeldGroups(tx, queue, turns.pauses[queue, request.tasks], request.most)

    def read(head: Row, most: int) -> list[Row]:
        return [{**head, **row} for row in _first_jobs(tx, [head["subqueue"]], most) if row["due_at"] <= tx.now]

    def lanes(heads: Sequence[Row]) -> Iterator[Lane]:
        for each in (head["subqueue"] for head in heads if limits.allow(head)):
            yield each.queue, each.rank_key, each.task if each.rates or each.probes is not None else request.tasks

    def of_queue(heads: Sequence[Row]) -> Iterator[Row]:
        if heads[0]["queue"] not in shared:
            yield from oldest_first(heads, read, limits.allow)
            return
        last = UNGROUPED if heads[0]["subqueue"].group_cap == 0 else TURNS
        held = limits.held_groups.get(heads[0]["queue"])
        for row in in_turns(tx, heads, turns.cursor(*lanes(heads)), last, limits.allow, limits.capped(heads[0]), held):
            if held is None or not held.is_paused:
                turns.move_past(row["turn"], *lanes(heads))
            yield row

    places = {queue: place for place, queue in enumerate(rotated(request))}
    heads.sort(key=lambda row: (row["rank_key"], places[row["queue"]]))
    return chain.from_iterable(
        round_robin([of_queue(list(alike)) for _, alike in groupby(of_rank, itemgetter("queue"))])
        for _, of_rank in groupby(heads, itemgetter("rank_key"))
    )


def _take_in_turns(
    tx: JobTransaction, request: JobFetchRequest, listed: Iterator[Row], limits: FetchLimits
) -> tuple[list[Row], set[str]]:
    taken: list[Row] = []
    is_locked = False
    # Again if some were locked: they must not hide the rest.
    while chosen := [
        limits.count(row, 1) for row in islice(listed, min(request.most - len(taken), ROWS_PER_STATEMENT))
    ]:
        found = _select_due(tx.tables).where(tx.by_id(tx.tables.jobs, (row["id"] for row in chosen)))
        values = {"now": tx.now, "least_fence": tx.least_fence}
        locked = {row["id"]: row for row in tx.all(tx.through_key(found).with_for_update(skip_locked=True), values)}
        for row in chosen:
            if row["id"] in locked:
                taken.append({**row, **locked[row["id"]]})
            else:
                limits.count(row, -1)
                is_locked = True
    limits.contended |= is_locked and len(taken) < request.most
    started: set[str] = set()
    for is_limited in (False, True):
        rows = [row for row in taken if limits.apply_to(row["subqueue"]) is is_limited]
        started.update(_take(tx, rows, request, is_limited=is_limited))
    return taken, started


def rotated(request: JobFetchRequest) -> Sequence[str]:
    at = request.rotation % max(1, len(request.queues))
    return request.queues[at:] + request.queues[:at]


def in_order(rows: Sequence[Row], request: JobFetchRequest, groups: Turns | None = None) -> list[Row]:
    """Sort jobs by priority, the turns of their groups, due time and age. At equal priority, the queues take turns."""
    rows = groups.in_order(rows, request.tasks) if groups else rows
    ordered = sorted(rows, key=itemgetter("rank_key") if groups else _order_in_queue)
    if len(request.queues) == 1:
        return ordered
    places = {queue: place for place, queue in enumerate(rotated(request))}
    turns: defaultdict[tuple[int, str], Iterator[int]] = defaultdict(count)
    return sorted(
        ordered, key=lambda row: (row["rank_key"], next(turns[row["rank_key"], row["queue"]]), places[row["queue"]])
    )


def _read_subqueues(tx: JobTransaction, request: JobFetchRequest) -> Sequence[Row]:
    return tx.all(_select_subqueues(tx.tables), {"queues": request.queues, "node": request.node})


def _open_subqueues(tx: JobTransaction, request: JobFetchRequest, found: Sequence[Row]) -> list[Subqueue]:
    """Return the sub-queues from which the worker may fetch."""
    made: list[Subqueue] = []
    for row in found:
        half_open = row["state"] == OPEN and row["until"] is not None and row["until"] <= tx.now
        if row["task"] in request.tasks and (not row["state"] or half_open) and row["cap"] != 0:
            key = (row["queue"], row["task"], row["node"], row["rank_key"])
            of_task = request.rates.get(row["task"]), request.group_rates.get(row["task"])
            rates = tuple(filter(None, (queue_limit(row["queue"], row), of_task[0])))
            probes = row["probes"] if half_open else None
            made.append(Subqueue(*key, row["cap"], row["generation"], probes, rates, row["group_cap"], *of_task))
    return made


def _choose(
    tx: JobTransaction, ready: Sequence[Subqueue], most: int, limits: FetchLimits, request: JobFetchRequest
) -> dict[Subqueue, int]:
    """Return how many jobs to take from which sub-queue."""
    with_room = [each for each in ready if most > 0 and limits.room_in(each, 1)]
    if len(with_room) == 1:
        (only,) = with_room
        quota = limits.room_in(only, most)
        limits.use(only, quota)
        return {only: quota}
    chosen: list[Subqueue] = []
    for row in in_order([row for row in _first_jobs(tx, with_room, most) if row["due_at"] <= tx.now], request):
        if len(chosen) < most and limits.room_in(row["subqueue"], 1):
            limits.use(row["subqueue"], 1)
            chosen.append(row["subqueue"])
    return Counter(chosen)


def _first_jobs(
    tx: JobTransaction, subqueues: Sequence[Subqueue], most: int, *, finds_groups: bool = False
) -> list[Row]:
    """Return the first pending jobs of each sub-queue, due or not, without locking them."""
    return [
        {**row, "subqueue": chunk[row["number"]]}
        for chunk in map(_padded, chunks(subqueues, SUBQUEUES_PER_STATEMENT))
        for row in tx.all(_select_firsts(tx.tables, len(chunk), finds_groups), {**_keys(chunk), "most": most})
    ]


def _padded(subqueues: Sequence[Subqueue]) -> Sequence[Subqueue]:
    """Add empty sub-queues. Each size needs its own statement, and SQLite stays locked while a long one is compiled."""
    if len(subqueues) <= _SIZE_STEP:
        return subqueues
    empty = msgspec.structs.replace(subqueues[0], queue="")
    return [*subqueues, *[empty] * (-len(subqueues) % _SIZE_STEP)]


def _take(tx: JobTransaction, rows: Sequence[Row], request: JobFetchRequest, *, is_limited: bool) -> Sequence[str]:
    """Give locked jobs to the worker. Returns the ids of those that are started."""
    j = tx.tables.jobs
    ids = [row["id"] for row in rows]
    changes: Values = {"worker": request.worker, "fetch_id": request.fetch_id, "progress": None, "progress_note": None}
    permit = request.start if not is_limited and may_start(tx, request, rows) else None
    changes |= {"state": RUNNING, "attempt": 1, "started_at": tx.now} if permit else {"state": FETCHED}
    changes["lease_until"] = tx.now + to_microseconds((permit or request).lease)
    changes["least_fence"] = tx.least_fence
    for chunk in chunks(ids):
        tx.change(sa.update(j).where(tx.by_id(j, chunk)).values(fence=_next_fence(tx.tables)), changes)
    return ids if permit else ()


def _key(subqueue: Subqueue) -> Values:
    return {name: getattr(subqueue, name) for name in SUBQUEUE_KEY}


def _keys(subqueues: Sequence[Subqueue]) -> Values:
    return {f"{name}{number}": getattr(each, name) for number, each in enumerate(subqueues) for name in SUBQUEUE_KEY}


# Statements. To build one takes longer than to run it.


@lru_cache(maxsize=8)
def _select_subqueues(tables: JobTables) -> sa.Executable:
    """Returns one row at least, which also says whether follow-ups are stored."""
    s = tables.subqueues
    q = tables.queues
    b = tables.breakers
    limits = q.c["cap", "group_cap", "rate_starts", "rate_per"]
    one = sa.select(sa.select(tables.followups.c.at).exists().label("has_followups"), clock_of(tables)).subquery()
    found = (
        sa.select(s, *limits, b.c.state, b.c.until, b.c.generation, b.c.probes)
        .select_from(s.outerjoin(q, q.c.name == s.c.queue).outerjoin(b, b.c.task == s.c.task))
        .where(s.c.queue.in_(sa.bindparam("queues")), (s.c.node == "") | (s.c.node == sa.bindparam("node")))
        .where(q.c.paused_at.is_(None))
    ).subquery()
    return sa.select(one, found).outerjoin_from(one, found, sa.true())


@lru_cache(maxsize=128)
def _select_firsts(tables: JobTables, subqueues: int, finds_groups: bool) -> sa.Executable:
    columns = tables.jobs.c["queue", "rank_key", "due_at", "created_at", "id"]
    parts: list[sa.Select[Any]] = []
    for number in range(subqueues):
        first = _select_pending(tables, number, sa.literal_column(str(number), sa.Integer).label("number"), *columns)
        parts.append(sa.select(first.subquery(), *([_has_turns(tables, number)] if finds_groups else ())))
    return sa.union_all(*parts)


def _has_turns(tables: JobTables, number: int) -> sa.ColumnElement[bool]:
    c = tables.jobs.c
    key: Values = {name: sa.bindparam(f"{name}{number}") for name in SUBQUEUE_KEY}
    due = select_in(tables, "turns", key, c.turn).where(c.turn >= sa.literal_column("0"))
    # MySQL's index `later` has all jobs, and `turns` has the later ones too.
    is_mysql = tables.dialect in MYSQL
    later = select_in(tables, "later", key, c.turn, through="turns" if is_mysql else None)
    later = later.where(c.turn >= sa.literal_column("0"))
    return sa.func.coalesce(*(each.limit(1).scalar_subquery() for each in (due, later))).is_not(None).label("has_turns")


@lru_cache(maxsize=8)
def _select_due(tables: JobTables) -> sa.Select[*tuple[Any, ...]]:
    c = tables.jobs.c
    found = sa.select(*c[_FETCHED_COLUMNS], _next_fence(tables).label("fence"))
    return found.where(c.state + 0 == PENDING, c.due_at <= sa.bindparam("now"))  # the sum leaves only the primary key


@lru_cache(maxsize=8)
def _select_next_due(tables: JobTables) -> sa.Executable:
    return _select_pending(tables, 0, tables.jobs.c.due_at).where(tables.jobs.c.due_at > sa.bindparam("now"))


@lru_cache(maxsize=8)
def _lock_due(tables: JobTables) -> sa.Executable:
    c = tables.jobs.c
    pending = _select_pending(tables, 0, *c[_FETCHED_COLUMNS], _next_fence(tables).label("fence"))
    return pending.where(c.due_at <= sa.bindparam("now")).with_for_update(skip_locked=True)


@lru_cache(maxsize=8)
def _next_fence(tables: JobTables) -> sa.ColumnElement[int]:
    fence = tables.jobs.c.fence
    least = sa.bindparam("least_fence", type_=sa.BigInteger)
    return sa.case((fence < least, least), else_=fence + 1)


def _select_pending(tables: JobTables, number: int, *columns: sa.ColumnElement[Any]) -> sa.Select[*tuple[Any, ...]]:
    c = tables.jobs.c
    return (
        sa.select(*columns)
        .where(c.state == sa.literal_column(str(PENDING)))  # The state is not bound, so that the partial index is used.
        .where(*(c[name] == sa.bindparam(f"{name}{number}") for name in SUBQUEUE_KEY))
        .order_by(c.due_at, c.created_at, c.id)
        .limit(sa.bindparam("most", type_=sa.Integer))
    )


def fetched(tx: JobTransaction, fetch_id: str) -> list[FetchedJob]:
    j = tx.tables.jobs
    b = tx.tables.breakers
    statement = (
        sa.select(j, b.c.generation)
        .select_from(j.outerjoin(b, b.c.task == j.c.task))
        .where(is_taken(tx), j.c.state == FETCHED, j.c.fetch_id == fetch_id)
    )
    rows = sorted(tx.all(statement), key=_order_in_queue)
    return [to_fetched(row, row["generation"]) for row in rows]


def release(tx: JobTransaction, jobs: Sequence[FencedId]) -> list[bool]:
    j = tx.tables.jobs
    rows = tx.lock(
        sa.select(j.c.id, j.c.fence)
        .where(tx.by_id(j, sorted({job.id for job in jobs})), j.c.state == FETCHED)
        .order_by(j.c.id)
    )
    right = {FencedId(row["id"], row["fence"]) for row in rows} & set(jobs)
    if right:
        tx.change(sa.update(j).where(tx.by_id(j, sorted(job.id for job in right))).values(to_pending()))
    return [job in right for job in jobs]
