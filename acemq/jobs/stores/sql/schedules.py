"""Schedules of a job store in a database. Every write first locks the row of its schedule."""

from collections.abc import Sequence
from datetime import timedelta

import msgspec
import sqlalchemy as sa
from sqlalchemy.exc import IntegrityError

from acemq.errors import ScheduleBusyError, UnknownScheduleError
from acemq.jobs.stores.rules import decide_overlap, unreadable_schedule
from acemq.jobs.stores.sql import inserting
from acemq.jobs.stores.sql.audit import write_audit
from acemq.jobs.stores.sql.rows import Row, Values, maybe_microseconds, maybe_time, to_microseconds, to_text, to_time
from acemq.jobs.stores.sql.tables import MYSQL
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.values import Actor, Cursor, Page
from acemq.jobs.values.schedules import (
    REMOVED_AT,
    NewOccurrence,
    Occurrence,
    Overlap,
    ScheduleChange,
    ScheduleRecord,
    Scope,
    Tick,
)

_SPANS = ("window", "tolerance", "node_timeout")
_CALL_COLUMNS = ("task", "queue", "payload", "content_type")
_OCCURRENCE_TIMES = ("due_at", "made_at")


# Schedules


def get(tx: JobTransaction, name: str, node: str) -> ScheduleRecord | None:
    return next(iter(_read(tx, tx.tables.schedules.c.name == name, 1, node)), None)


def page(tx: JobTransaction, after: str | None, most: int, node: str) -> list[ScheduleRecord]:
    return _read(tx, tx.tables.schedules.c.name > (after or ""), most, node)


def _read(tx: JobTransaction, where: sa.ColumnElement[bool], most: int, node: str) -> list[ScheduleRecord]:
    s = tx.tables.schedules
    t = tx.tables.ticks
    scope = sa.case((s.c.scope == Scope.NODE.value, Scope.NODE.on(node)), else_=s.c.scope)
    joined = sa.select(s, t.c.checked_until).outerjoin_from(s, t, (t.c.name == s.c.name) & (t.c.scope == scope))
    return [_to_record(row) for row in tx.all(joined.where(where).order_by(s.c.name).limit(most))]


def save(tx: JobTransaction, change: ScheduleChange) -> bool:
    s = tx.tables.schedules
    record = change.record
    if change.expected_revision == 0:
        insert = tx.dialect_insert(s).execution_options(preserve_rowcount=True)
        write = insert if tx.dialect in MYSQL else insert.on_conflict_do_nothing()
    else:
        write = sa.update(s).where(s.c.name == record.name, s.c.revision == change.expected_revision)
    try:
        if not tx.change(write.values(_to_row(record))):
            return False
    except IntegrityError:
        if tx.dialect not in MYSQL:
            raise
        return False  # The name is taken. With INSERT IGNORE, the driver would log a warning.
    if change.restart:
        _restart(tx, change)
    if change.actor is not None:
        write_audit(tx, change.actor, "edit_schedule", record.name, detail=change.detail)
    return True


def _restart(tx: JobTransaction, change: ScheduleChange) -> None:
    t = tx.tables.ticks
    name = change.record.name
    for row in tx.lock(sa.select(t.c.scope, t.c.checked_until).where(t.c.name == name)):
        start = to_microseconds(change.restart_from(to_time(row["checked_until"]), to_time(tx.now)))
        tx.change(sa.update(t).where(t.c.name == name, t.c.scope == row["scope"]).values(checked_until=start))
    tx.insert_missing(t, [{"name": name, "scope": Scope.CLUSTER.value, "checked_until": tx.now}])


def remove(tx: JobTransaction, name: str, revision: int, actor: Actor) -> bool:
    s = tx.tables.schedules
    t = tx.tables.ticks
    if not tx.change(sa.delete(s).where(s.c.name == name, s.c.revision == revision)):
        return False
    tx.change(sa.delete(t).where(t.c.name == name))
    write_audit(tx, actor, "remove_schedule", name, detail=f"{REMOVED_AT}{revision}")
    return True


def _to_row(record: ScheduleRecord) -> Values:
    row: Values = msgspec.to_builtins(record)
    call = row.pop("call")
    del row["checked_until"], row["unreadable"]
    row |= {name: call.pop(name) for name in _CALL_COLUMNS} | {"rank_key": -call.pop("priority")}
    row |= {name: maybe_microseconds(getattr(record, name)) for name in (*_SPANS, "edited_at")}
    return row | {"enabled": int(record.enabled), "job_options": to_text(call)}


def _to_record(row: Row) -> ScheduleRecord:
    try:
        return _decode(row)
    except (msgspec.DecodeError, TypeError) as error:
        return unreadable_schedule(row, error)


def _decode(row: Row) -> ScheduleRecord:
    call = {name: row[name] for name in _CALL_COLUMNS} | {"priority": -row["rank_key"]}
    values: Values = {
        **row,
        **{name: timedelta(microseconds=row[name]) for name in _SPANS},
        **{name: maybe_time(row[name]) for name in ("edited_at", "checked_until")},
        "enabled": bool(row["enabled"]),
        "call": call | msgspec.json.decode(row["job_options"] or "{}", type=dict[str, object]),
    }
    return msgspec.convert(values, ScheduleRecord)


# Occurrences


def tick(tx: JobTransaction, tick: Tick) -> list[Occurrence] | None:
    # A caller's open transaction may have saved this schedule. The worker then ticks the others, and comes back.
    t = tx.tables.ticks
    stored = _lock(tx, tick.name, skip=True)
    until = to_microseconds(tick.until)
    if stored is None or not stored["enabled"] or stored["revision"] != tick.revision:
        return None
    checked = tx.connection.scalar(sa.select(t.c.checked_until).where(t.c.name == tick.name, t.c.scope == tick.scope))
    if checked != maybe_microseconds(tick.seen) or until > tx.now:
        return None
    tx.upsert(t, {"name": tick.name, "scope": tick.scope, "checked_until": until})
    due = decide_overlap(tick, _known(tx, tick.due), _active_job(tx, tick.name, tick.scope))
    _add_occurrences(tx, due)
    return [each.occurrence for each in due]


def trigger(tx: JobTransaction, run: NewOccurrence, overlap: Overlap, actor: Actor) -> None:
    name = run.occurrence.name
    stored = _lock(tx, name)
    if _known(tx, [run]):
        return
    if stored is None:
        raise UnknownScheduleError(name)
    if overlap is Overlap.SKIP and (active := _active_job(tx, name, run.occurrence.scope)):
        raise ScheduleBusyError(name, active)
    _add_occurrences(tx, [run])
    write_audit(tx, actor, "trigger", name, affected=[run.job.id] if run.job else [])


def _lock(tx: JobTransaction, name: str, *, skip: bool = False) -> Row | None:
    s = tx.tables.schedules
    return next(iter(tx.lock(sa.select(s.c.revision, s.c.enabled).where(s.c.name == name), skip=skip)), None)


def _known(tx: JobTransaction, due: Sequence[NewOccurrence]) -> set[str]:
    o = tx.tables.occurrences
    return set(tx.connection.scalars(sa.select(o.c.id).where(o.c.id.in_([each.occurrence.id for each in due]))))


def _active_job(tx: JobTransaction, name: str, scope: str) -> str | None:
    j = tx.tables.jobs
    found: str | None = tx.connection.scalar(sa.select(j.c.id).where(j.c.schedule == name, j.c.scope == scope).limit(1))
    return found


def _add_occurrences(tx: JobTransaction, due: Sequence[NewOccurrence]) -> None:
    rows = [msgspec.structs.asdict(each.occurrence) for each in due]
    rows = [row | {name: to_microseconds(row[name]) for name in _OCCURRENCE_TIMES} for row in rows]
    tx.insert(tx.tables.occurrences, rows)
    if jobs := [each.job for each in due if each.job]:
        inserting.insert(tx, jobs)
        columns = {"id": "job_id", "schedule": "name", "scope": "scope", "occurrence": "id", "scheduled_for": "due_at"}
        origins = [{to: row[of] for to, of in columns.items()} for row in rows if row["outcome"] == "made"]
        tx.update_each(tx.tables.jobs, origins)
        tx.wakes.update(job.queue for job in jobs)


def occurrences(tx: JobTransaction, name: str, after: Cursor | None, most: int) -> Page[Occurrence]:
    o = tx.tables.occurrences
    newest = sa.select(o).where(o.c.name == name).order_by(o.c.due_at.desc(), o.c.id.desc()).limit(most + 1)
    if after is not None:
        at = to_microseconds(after.at)
        newest = newest.where(o.c.due_at <= at, (o.c.due_at < at) | (o.c.id < after.id))
    rows = [{**row, **{each: to_time(row[each]) for each in _OCCURRENCE_TIMES}} for row in tx.all(newest)]
    found = msgspec.convert(rows[:most], list[Occurrence])
    return Page(found, Cursor(found[-1].due_at, found[-1].id) if len(rows) > most else None)
