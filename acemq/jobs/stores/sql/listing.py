"""Lists, counts and groups for operators."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta
from typing import Any

import sqlalchemy as sa
from msgspec.structs import replace

from acemq.jobs.stores.rules import check_page, storable
from acemq.jobs.stores.sagas import MARKS, stored_filter
from acemq.jobs.stores.sql.ending import MINUTE
from acemq.jobs.stores.sql.fetching import SUBQUEUES_PER_STATEMENT
from acemq.jobs.stores.sql.groups import holds_key, select_hold
from acemq.jobs.stores.sql.rates import queue_rate, rate_holds
from acemq.jobs.stores.sql.reading import open_breakers, records
from acemq.jobs.stores.sql.rows import (
    FETCHED,
    LOCKED,
    PENDING,
    STATES,
    SUSPENDED,
    WAITING,
    Row,
    maybe_time,
    to_microseconds,
    to_tags,
    to_text,
    to_time,
)
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks
from acemq.jobs.stores.summaries import group_faults, sum_series
from acemq.jobs.stores.transitions import runnable_from
from acemq.jobs.values import (
    AuditRecord,
    Count,
    Cursor,
    DeadReason,
    Fault,
    JobFilter,
    JobRecord,
    JobState,
    Page,
    Place,
    Point,
    QueueView,
)
from acemq.jobs.values.job import GROUP_HEADER

MAX_COUNTED_JOBS = 10_000
"""Most jobs that are counted in one queue. Health checks and metrics read the queues every few seconds."""
_REASONS_OF_RUNS = (DeadReason.TRANSIENT, DeadReason.TIMEOUT, DeadReason.THROTTLED)
"""A job has one of these only with the record of that attempt."""

_IN_INDEX_ORDER = sa.text(
    "SELECT set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true),"
    " set_config('jit', 'off', true)"
)

# Jobs


def page(tx: JobTransaction, place: Place, match: JobFilter, after: Cursor | None, most: int) -> Page[JobRecord]:
    check_page(most)
    table, at = _place(tx, place)
    if match.dedupe_key is None:  # A signal reads the few jobs of a key, in a transaction whose settings must stay.
        _stop_at_limit(tx)
    found = sa.select(table).where(*_matching(tx, place, match))
    if place is Place.ACTIVE:  # ids grow with the time at which they were made
        found = found.where(table.c.id < after.id) if after else found
        found = found.order_by(table.c.id.desc())
    else:
        found = found.where(_is_before(at, table.c.id, after)) if after else found
        found = found.order_by(at.desc(), table.c.id.desc())
    rows = tx.all(found.limit(most + 1))
    last = Cursor(to_time(rows[most - 1][at.name]), rows[most - 1]["id"]) if len(rows) > most else None
    return Page(records(tx, place, rows[:most]), last)


def count(tx: JobTransaction, place: Place, match: JobFilter, ceiling: int) -> Count:
    table, _ = _place(tx, place)
    _stop_at_limit(tx)
    some = sa.select(table.c.id).where(*_matching(tx, place, match)).limit(ceiling + 1).subquery()
    found = tx.connection.execute(sa.select(sa.func.count()).select_from(some)).scalar_one()
    return Count(min(found, ceiling), found <= ceiling)


def faults(tx: JobTransaction, match: JobFilter, newest: int) -> list[Fault]:
    d = tx.tables.dead
    _stop_at_limit(tx)
    columns = (d.c.fault, d.c.reason, d.c.error_type, d.c.dead_at, d.c.id, d.c.error)
    found = sa.select(*columns).where(*_matching(tx, Place.DEAD, match)).order_by(d.c.dead_at.desc(), d.c.id.desc())
    return group_faults(
        (
            (row["fault"] or "", row["reason"], row["error_type"]),
            Cursor(to_time(row["dead_at"]), row["id"]),
            row["error"],
        )
        for row in tx.all(found.limit(newest))
    )


def _stop_at_limit(tx: JobTransaction) -> None:
    """With statistics from before a burst, PostgreSQL would read all jobs that match, and then sort them."""
    if tx.dialect == "postgresql":
        tx.connection.execute(_IN_INDEX_ORDER)


def _place(tx: JobTransaction, place: Place) -> tuple[sa.Table, sa.Column[Any]]:
    """Return the table of a place, and the column by which its jobs are listed."""
    table = tx.tables.places[place]
    return table, table.c[{Place.ACTIVE: "created_at", Place.ARCHIVE: "finished_at", Place.DEAD: "dead_at"}[place]]


def _matching(tx: JobTransaction, place: Place, match: JobFilter) -> list[sa.ColumnElement[bool]]:
    table, at = _place(tx, place)
    same: dict[str, object] = {name: getattr(match, name) for name in ("queue", "task", "created_by", "schedule")}
    same["last_reason"] = None if place is Place.DEAD else match.reason
    same["lock_key"] = match.lock
    same["dedupe_key"] = match.dedupe_key
    texts = (*same.values(), match.tag, match.fault, match.group, match.error)
    if any(isinstance(text, str) and storable(text) != text for text in texts):
        return [sa.false()]  # no job has such a text, and the database would refuse it
    found = [table.c[name] == value for name, value in same.items() if value is not None]
    if match.reason is not None and place is Place.DEAD:
        found += _has_reason(table, match.reason)
    if match.fault is not None:
        found.append(table.c.fault == match.fault if place is Place.DEAD else sa.false())
    if match.error is not None:
        found.append(_error_line(table).icontains(match.error, autoescape=True) if place is Place.DEAD else sa.false())
    if match.tag is not None:
        tags = tx.tables.tags
        found.append(table.c.id.in_(sa.select(tags.c.job_id).where(tags.c.tag == match.tag)))
    if match.group is not None:
        found.append(_has_group(table, match.group))
    if match.since is not None:
        found.append(at >= to_microseconds(match.since))
    if match.until is not None:
        found.append(at < to_microseconds(match.until))
    if match.state is not None:
        found.append(_has_state(table, place, match.state))
    if place is Place.ACTIVE and (ids := _candidates(tx, match)) is not None:
        found.append(table.c.id.in_(ids))
    return found


def _error_line(dead: sa.Table) -> sa.ColumnElement[str]:
    kind: sa.ColumnElement[str] = sa.func.coalesce(dead.c.error_type, "")
    for mark in MARKS:
        kind = sa.func.replace(kind, mark, "", type_=sa.Text)
    return kind + ": " + sa.func.coalesce(dead.c.error, "")


def _candidates(tx: JobTransaction, match: JobFilter) -> sa.Select[Any] | None:
    """Return ids that include all active jobs of the filter, so that a read need not pass a backlog of others."""
    c = tx.tables.jobs.c
    runs = tx.tables.attempts.c
    zero = sa.literal_column("0", sa.Integer)
    if match.state in (JobState.FETCHED, JobState.RUNNING):
        return sa.select(c.id).where(c.state > zero)
    if match.queue or match.task:
        known = sa.select(tx.tables.subqueue_rows.c.queue).distinct()  # the indexes begin with the queue
        names = [match.queue] if match.queue else tx.connection.scalars(known).all()
        of_route = sa.select(c.id).where(c.queue.in_(names))
        of_route = of_route.where(c.task == match.task) if match.task else of_route
        ids = sa.union_all(*(of_route.where(each) for each in (c.state == zero, c.state > zero, c.state < zero)))
        some = ids.limit(MAX_COUNTED_JOBS).subquery()
        if tx.connection.execute(sa.select(sa.func.count()).select_from(some)).scalar_one() < MAX_COUNTED_JOBS:
            return sa.select(some)
    if match.reason in _REASONS_OF_RUNS:
        oldest = sa.select(sa.func.min(c.id)).correlate(None).scalar_subquery()
        return sa.select(runs.job_id).where(runs.reason == match.reason, runs.job_id >= oldest)
    return None


def _has_group(table: sa.Table, group: str) -> sa.ColumnElement[bool]:
    """The group is a header. Unlike LIKE, REPLACE compares exactly in each database, and needs no valid JSON."""
    member = f"{to_text(GROUP_HEADER)}:{to_text(group)}"
    headers = table.c.headers
    without = sa.func.replace(sa.func.replace(headers, "{" + member, ""), "," + member, "")
    return sa.func.length(without) < sa.func.length(headers)


def _has_reason(dead: sa.Table, reason: DeadReason) -> Iterator[sa.ColumnElement[bool]]:
    stored, mark, has_mark = stored_filter(reason)
    yield dead.c.reason == stored.value
    if mark:
        is_marked = sa.func.coalesce(dead.c.error_type, "").like(f"{mark}%")
        yield is_marked if has_mark else ~is_marked


def _has_state(table: sa.Table, place: Place, state: JobState) -> sa.ColumnElement[bool]:
    if place is Place.ACTIVE:
        if state is JobState.PENDING:
            return table.c.state <= PENDING
        numbers = {of: number for number, of in STATES.items()}
        return table.c.state == numbers[state] if state in numbers else sa.false()
    is_there = state is (JobState.DEAD if place is Place.DEAD else JobState.SUCCEEDED)
    return sa.true() if is_there else sa.false()


def _is_before(at: sa.Column[Any], id_: sa.Column[Any], cursor: Cursor) -> sa.ColumnElement[bool]:
    time = to_microseconds(cursor.at)
    return (at <= time) & ((at < time) | (id_ < cursor.id))


# Queues


def queues(tx: JobTransaction) -> list[QueueView]:
    j = tx.tables.jobs
    q = tx.tables.queues
    _stop_at_limit(tx)
    counts: defaultdict[str, dict[int, int]] = defaultdict(dict)
    taken = sa.select(j.c.queue, j.c.state, sa.func.count()).where(j.c.state > sa.literal_column("0"))
    for queue, state, found in tx.connection.execute(taken.group_by(j.c.queue, j.c.state)):
        counts[queue][state] = found
    free, held = _oldest(tx)
    names = sa.union(sa.select(q.c.name), sa.select(tx.tables.subqueue_rows.c.queue)).subquery()
    known = sa.select(names, *(column for column in q.c if column is not q.c.name)).order_by(names.c.name)
    rows = tx.all(known.outerjoin_from(names, q, q.c.name == names.c.name))
    views: list[QueueView] = []
    for row in rows:
        pending, held_groups = _count_pending(tx, row["name"])
        views.append(replace(_queue_view(row, counts[row["name"]] | pending, free, held), held_groups=held_groups))
    return views


def _count_pending(tx: JobTransaction, queue: str) -> tuple[dict[int, int], int]:
    """Return the counts by state, and that of held groups. `PENDING` includes the blocked and the suspended jobs."""
    c = tx.tables.jobs.c
    pending = sa.select(c.task).where(c.state == sa.literal_column(str(PENDING)), c.queue == queue)
    # The order is that of the index. Otherwise PostgreSQL may search the table for them.
    pending = pending.order_by(c.task, c.node, c.rank_key, c.due_at)
    blocked = sa.select(c.task).where(c.state < sa.literal_column("0"), c.queue == queue).order_by(c.task)
    counts = (
        sa.select(sa.func.count()).select_from(each.limit(MAX_COUNTED_JOBS + 1).subquery()).scalar_subquery()
        for each in (pending, blocked.where(c.state == LOCKED), blocked.where(c.state == WAITING))
    )
    # No index has the suspended jobs, so they are looked for only among the counted ones.
    first = pending.with_only_columns(c.waiting, c.due_at).limit(MAX_COUNTED_JOBS).subquery()
    asleep = sa.select(sa.func.count()).where(first.c.waiting == SUSPENDED, first.c.due_at > tx.now).scalar_subquery()
    s = tx.tables.starts.c
    holds = sa.select(sa.func.count()).where(s.rate_key == holds_key(queue), s.at > tx.now).scalar_subquery()
    free, locked, waiting, suspended, held = map(int, tx.connection.execute(sa.select(*counts, asleep, holds)).one())
    return {PENDING: free + locked + waiting, LOCKED: locked, WAITING: waiting, SUSPENDED: suspended}, held


def _queue_view(
    row: Row, counts: Mapping[int, int], free: Mapping[str, datetime], held: Mapping[str, datetime]
) -> QueueView:
    name = row["name"]
    is_paused = row["paused_at"] is not None
    return QueueView(
        name=name,
        pending=min(counts[PENDING], MAX_COUNTED_JOBS),
        locked=min(counts[LOCKED], MAX_COUNTED_JOBS),
        waiting=min(counts[WAITING], MAX_COUNTED_JOBS),
        suspended=counts[SUSPENDED],
        is_exact=counts[PENDING] <= MAX_COUNTED_JOBS,
        fetched=counts.get(FETCHED, 0),
        running=counts.get(2, 0),
        oldest_due=None if is_paused else free.get(name),
        oldest_paused=free.get(name) if is_paused else None,
        oldest_held=held.get(name),
        paused_since=maybe_time(row["paused_at"]),
        paused_by=row["paused_by"],
        note=row["note"],
        cap=row["cap"],
        group_cap=row["group_cap"],
        rate=queue_rate(row),
        keep_done=row["keep_done"] and timedelta(microseconds=row["keep_done"]),
        keep_dead=row["keep_dead"] and timedelta(microseconds=row["keep_dead"]),
        revision=row["revision"] or 1,
    )


def _oldest(tx: JobTransaction) -> tuple[dict[str, datetime], dict[str, datetime]]:
    """Return the due time of the oldest job of each queue: of those that may run, and of those that are held.

    It reads the first job of each sub-queue.
    """
    j = tx.tables.jobs
    s = tx.tables.subqueues
    now = to_time(tx.now)
    open_tasks = {task for task, breaker in open_breakers(tx).items() if breaker.holds_jobs(now)}
    holds = rate_holds(tx)
    free: dict[str, datetime] = {}
    held: dict[str, datetime] = {}
    for chunk in chunks(tx.all(sa.select(s)), SUBQUEUES_PER_STATEMENT):
        first = [
            sa.select(sa.literal_column(str(number), sa.Integer).label("number"), j.c.due_at, j.c.turn)
            .where(j.c.state == sa.literal_column(str(PENDING)), *(j.c[name] == value for name, value in each.items()))
            .order_by(j.c.due_at)  # For `min`, PostgreSQL would read all jobs of a sub-queue that it takes to be small.
            .limit(1)
            .subquery()
            for number, each in enumerate(chunk)
        ]
        with_holds = (
            sa.select(each, select_hold(tx.tables, subqueue["queue"], each.c.turn).label("hold"))
            for each, subqueue in zip(first, chunk, strict=True)
        )
        for row in tx.all(sa.union_all(*with_holds)):
            if row["due_at"] <= tx.now:
                subqueue = chunk[int(row["number"])]
                due_at = to_time(row["due_at"])
                after_hold = to_time(max(row["due_at"], row["hold"] or 0))
                runnable = runnable_from(holds, subqueue["queue"], subqueue["task"], None, after_hold)
                if runnable > now or subqueue["task"] in open_tasks:
                    place = held
                    due = due_at
                else:
                    place = free
                    due = runnable
                place[subqueue["queue"]] = min(due, place.get(subqueue["queue"], due))
    return free, held


def series(tx: JobTransaction, since: datetime, step: timedelta, queue: str | None) -> list[Point]:
    t = tx.tables.series
    names = t.c["queue", "task", "outcome"]
    sums = (sa.func.sum(t.c.n).label("n"), sa.func.sum(t.c.total_us).label("total_us"))
    found = (
        sa.select(*names, *sums, sa.func.min(t.c.minute).label("minute"), sa.func.max(t.c.max_us).label("max_us"))
        .where(t.c.minute >= -(-to_microseconds(since) // MINUTE))
        .group_by(t.c.minute - t.c.minute % (to_microseconds(step) // MINUTE), *names)
    )
    minutes = (
        Point(
            at=to_time(row["minute"] * MINUTE),
            queue=row["queue"],
            task=row["task"],
            outcome=row["outcome"],
            count=int(row["n"]),
            total=timedelta(microseconds=int(row["total_us"])),
            longest=timedelta(microseconds=row["max_us"]),
        )
        for row in tx.all(found if queue is None else found.where(t.c.queue == queue))
    )
    return sum_series(minutes, step)


# Audit


def audit(tx: JobTransaction, after: Cursor | None, most: int, target: str | None) -> Page[AuditRecord]:
    check_page(most)
    t = tx.tables.audit
    found = sa.select(t).order_by(t.c.at.desc(), t.c.id.desc()).limit(most + 1)
    found = found if target is None else found.where(t.c.target == target)
    rows = tx.all(found if after is None else found.where(_is_before(t.c.at, t.c.id, after)))
    same = ("id", "by", "via", "request", "action", "target", "affected", "skipped", "detail")
    made = [
        AuditRecord(**{name: row[name] for name in same}, at=to_time(row["at"]), sample=to_tags(row["sample"]))
        for row in rows[:most]
    ]
    return Page(made, Cursor(made[-1].at, made[-1].id) if len(rows) > most else None)
