"""Stores jobs on PostgreSQL in one statement, in a caller's transaction or on the store's own connection.

The statement has only the parts that its jobs need, because Django and poolers have it planned for each call. It
returns a row for each queue of its jobs. If a job is a duplicate, the only row names the job that has its key. Without
a row it has written nothing, and the general step of `inserting.py` decides.
"""

from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache, partial
from itertools import groupby
from operator import attrgetter
from typing import Any, NamedTuple

import sqlalchemy as sa
from sqlalchemy.dialects.postgresql.base import PGDialect

from acemq._drivers.sql.compiled import execute_compiled
from acemq._drivers.sql.notifying import UNSENT, NotifyLater, notify_later_on, notifying
from acemq.jobs.stores.sql.groups import turn_of
from acemq.jobs.stores.sql.inserting import insert_and_wake, key_row
from acemq.jobs.stores.sql.postgresql_statements import HAS_TURN, NAMED_NOW, WAIT_BRIEFLY, table_names
from acemq.jobs.stores.sql.rows import (
    DELAYED,
    LOCKED,
    PENDING,
    UNTIL_STARTED,
    Values,
    dedupe_until,
    maybe_microseconds,
    to_array,
    to_microseconds,
    to_text,
    to_text_array,
    to_time,
)
from acemq.jobs.stores.sql.tables import JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.values import GROUP_HEADER, Inserted, NewJob

_COMMON = [name for name in NewJob.__struct_fields__ if name not in ("id", "payload", "headers")]
_kind_of = attrgetter(*_COMMON, "headers")
_kind_of_grouped = attrgetter(*_COMMON)

# The parts of the statement. The casts are for parameters that the server binds: it must find one type for each.

_KINDS = f"""
  SELECT *, greatest(now + delay, run_at) AS due
  FROM (SELECT {NAMED_NOW}) AS clock (now), json_to_recordset(CAST(CAST(:kinds AS text) AS json)) AS k (
    first int, last int, queue text, task text, node text, rank_key smallint, content_type text, max_attempts int,
    max_age bigint, retry_after_crash smallint, created_by text, headers text, tags text, delay bigint, run_at bigint,
    state smallint, lock_key text, dedupe_key text, dedupe_until smallint, is_shared bool)"""
"""Jobs that differ only in id and payload are one kind. `first` and `last` are its place in the arrays."""

_UNLESS_ENDED = """
  WHERE NOT EXISTS (SELECT FROM {done} WHERE id = ANY (CAST(:ids AS text[])))
    AND NOT EXISTS (SELECT FROM {dead} WHERE id = ANY (CAST(:ids AS text[])))"""
"""A statement that commits by itself may be delivered after a second try, whose job has ended by then."""

_NEW_KEY = """keyed AS (
  INSERT INTO {dedupe_keys} (task, dedupe_key, job_id, until, expires_at)
  SELECT task, dedupe_key, CAST(:job AS text), dedupe_until, now + CAST(:key_lasts AS bigint) FROM given"""
_TAKE_KEY = _NEW_KEY + " ON CONFLICT DO NOTHING RETURNING 1)"
_TAKE_KEY_BRIEFLY = f"""{_NEW_KEY} WHERE {WAIT_BRIEFLY}
  ON CONFLICT DO NOTHING RETURNING set_config('lock_timeout', NULL, true))"""
"""The time limit ends with the key, as the commit may have to wait for others that notify."""
_KIND_WITH_KEY = "kind AS MATERIALIZED (SELECT * FROM given WHERE EXISTS (SELECT FROM keyed))"
"""With a join, the planner would expect so many rows that it compiles the statement, which takes 100 ms."""

_TAGS = """tag AS (
  INSERT INTO {tags} (tag, job_id)
  SELECT * FROM unnest(CAST(:tags AS text[]), CAST(:tagged AS text[])) WHERE EXISTS (SELECT FROM kind)
  ON CONFLICT DO NOTHING)"""

_FOLLOW_UP_LOCKS = """put_off AS (
  INSERT INTO {followups} (at, nonce, kind, name)
  SELECT now, random() * 2 ^ 62, 'lock', lock_key FROM kind WHERE lock_key IS NOT NULL GROUP BY now, lock_key)"""

_SUBQUEUES = """new_subqueue AS (
  INSERT INTO {subqueue_rows} (queue, task, node, rank_key, nonce)
  SELECT queue, task, node, rank_key, random() * 2 ^ 62 FROM kind k
  WHERE (SELECT 1 FROM {subqueue_rows}
    WHERE (queue, task, node, rank_key) = (k.queue, k.task, k.node, k.rank_key) AND nonce >= 0 LIMIT 1) IS NULL
  GROUP BY queue, task, node, rank_key)"""


def _storing(headers: str, turn: str) -> str:
    """Return the part that stores the jobs, with these expressions for the headers and the turn of each."""
    return f"""stored AS (
  INSERT INTO {{jobs}} (id, payload, queue, task, node, rank_key, content_type, max_attempts, max_age,
    retry_after_crash, created_by, headers, tags, created_at, due_at, eligible_since, scheduled_for, waiting,
    state, lock_key, dedupe_key, dedupe_until, turn)
  SELECT unnest((CAST(:ids AS text[]))[first:last]), unnest((CAST(:payloads AS text[]))[first:last]), queue, task, node,
    rank_key, content_type, max_attempts, max_age, retry_after_crash, created_by, {headers}, tags, now, due, due, due,
    CASE WHEN due > now THEN {DELAYED} ELSE 0 END, state, lock_key, dedupe_key, dedupe_until, {turn}
  FROM kind)"""


_TURN_IN_QUEUE = f"""(
  SELECT 0 FROM {HAS_TURN} AND waiting = 0 AND queue = kind.queue ORDER BY task, node, rank_key, turn LIMIT 1)"""
"""The turn of a new job without a group: null, unless its queue has jobs that take turns."""

_JOBS = _storing("headers", _TURN_IN_QUEUE)
_GROUPED_JOBS = _storing(
    "unnest((CAST(:headers AS text[]))[first:last])",
    f"""unnest(CASE WHEN is_shared THEN (CAST(CAST(:turns AS text) AS bigint[]))[first:last]
      ELSE array_fill({_TURN_IN_QUEUE}::bigint, ARRAY[last - first + 1]) END)""",
)
"""Each job has its own headers and turn, so that jobs of many groups are one kind."""

_QUEUES = "SELECT queue, now, CAST(NULL AS text) AS owner, {notify} AS answer FROM kind GROUP BY queue, now"

_OWNER = f"""UNION ALL SELECT queue, now, job_id, NULL FROM given g, LATERAL (
  SELECT job_id FROM {{dedupe_keys}} WHERE task = g.task AND dedupe_key = g.dedupe_key
    AND (expires_at <= g.now) IS NOT TRUE AND job_id <> CAST(:job AS text) AND xmax IN ('0', xmin) LIMIT 1) held
WHERE NOT EXISTS (SELECT FROM kind) AND dedupe_until <> {UNTIL_STARTED}"""
"""It leaves out a key that has expired, and a duplicate with `Until.STARTED`, which must lock or change its job.

`xmax` tells that another transaction has touched the key, which may then belong to a job that this snapshot lacks."""


class _Needs(NamedTuple):
    """What some job of a batch has."""

    key: bool
    locks: bool
    tags: bool
    groups: bool


class JobBatch(NamedTuple):
    """Jobs that the statement can store."""

    needs: _Needs
    values: Values
    """The parameters. Each list is an array of texts."""

    @classmethod
    def of(cls, jobs: Sequence[NewJob], now: int | None) -> JobBatch | None:
        """`None`: the jobs need the general step. `now`: the time, unless that of the database counts."""
        ids = [job.id for job in jobs]
        if not ids or len(set(ids)) < len(ids):
            return None
        shared = {job.queue for job in jobs if GROUP_HEADER in job.headers}
        kinds: list[Values] = []
        end = 0
        for _, alike in groupby(jobs, _kind_of_grouped if shared else _kind_of):
            begin = end
            end += len(list(alike))
            job = jobs[begin]
            if job.after or (job.dedupe is not None and (job.aliases or len(jobs) > 1)):
                return None
            kinds.append({"first": begin + 1, "last": end, "is_shared": job.queue in shared, **_common_values(job)})

        values: Values = {"given_now": now, "kinds": to_text(kinds), "ids": ids}
        values["payloads"] = [job.payload for job in jobs]
        if has_key := jobs[0].dedupe is not None:
            values["job"] = ids[0]
            values["key_lasts"] = key_row(jobs[0], now=0)["expires_at"]
        if tags := [tag for job in jobs for tag in job.tags]:
            values["tags"] = tags
            values["tagged"] = [job.id for job in jobs for _ in job.tags]
        if shared:
            values["headers"] = [to_text(job.headers) for job in jobs]
            values["turns"] = to_array([turn_of(job.group) for job in jobs])
        has_locks = any(kind["state"] == LOCKED for kind in kinds)
        return cls(_Needs(key=has_key, locks=has_locks, tags=bool(tags), groups=bool(shared)), values)

    def for_own_connection(self, tables: JobTables, channel: str | None) -> tuple[str, list[Any]]:
        """Return the statement with numbered parameters, and their values."""
        text, names = _own_statement(tables, self.needs, channel)
        return text, [self.values[name] for name in names]


def _common_values(job: NewJob) -> Values:
    return {
        "queue": job.queue,
        "task": job.task,
        "node": job.node,
        "rank_key": -job.priority,
        "content_type": job.content_type,
        "max_attempts": job.max_attempts,
        "max_age": maybe_microseconds(job.max_age),
        "retry_after_crash": int(job.retry_after_crash),
        "created_by": job.created_by,
        "headers": to_text(job.headers),
        "tags": to_text(job.tags),
        "delay": to_microseconds(job.delay) if job.run_at is None else 0,
        "run_at": maybe_microseconds(job.run_at),
        "state": PENDING if job.lock is None else LOCKED,
        "lock_key": job.lock,
        "dedupe_key": None if job.dedupe is None else job.dedupe.key,
        "dedupe_until": dedupe_until(job),
    }


# The whole statement


def _statement(tables: JobTables, needs: _Needs, notify: str, *, kinds: str, take_key: str) -> sa.TextClause:
    if needs.key:
        parts = [f"given AS MATERIALIZED ({kinds})", take_key, _KIND_WITH_KEY]
    else:
        parts = [f"kind AS MATERIALIZED ({kinds})"]
    parts.append(_SUBQUEUES)
    if needs.locks:
        parts.append(_FOLLOW_UP_LOCKS)
    if needs.tags:
        parts.append(_TAGS)
    parts.append(_GROUPED_JOBS if needs.groups else _JOBS)
    answer = f"{_QUEUES}\n{_OWNER}" if needs.key else _QUEUES
    text = f"WITH {',\n'.join(parts)}\n{answer}"
    return sa.text(text.format(**table_names(tables), notify=notify))


def _notifying(channel: str | None, *, can_wait: bool) -> str:
    return notifying(f"'{channel}'", "queue", can_wait=can_wait) if channel else "NULL"


@lru_cache(maxsize=128)
def _own_statement(tables: JobTables, needs: _Needs, channel: str | None) -> tuple[str, Sequence[str]]:
    notify = _notifying(channel, can_wait=False)
    statement = _statement(tables, needs, notify, kinds=_KINDS + _UNLESS_ENDED, take_key=_TAKE_KEY_BRIEFLY)
    compiled = statement.compile(dialect=PGDialect(paramstyle="numeric_dollar"))  # type: ignore[no-untyped-call]
    return str(compiled), compiled.positiontup or ()


@lru_cache(maxsize=128)
def _callers_statement(tables: JobTables, needs: _Needs, channel: str | None, *, can_wait: bool) -> sa.TextClause:
    return _statement(tables, needs, _notifying(channel, can_wait=can_wait), kinds=_KINDS, take_key=_TAKE_KEY)


# On a caller's connection


def insert_for_caller(tx: JobTransaction, jobs: Sequence[NewJob], channel: str | None) -> list[Inserted]:
    """Store any jobs on any database. `channel`: where workers listen."""
    if tx.dialect != "postgresql":
        return insert_and_wake(tx, jobs)
    run = partial(_execute, tx.connection)
    inserted = insert_at_once(run, tx.tables, jobs, tx.given_now, channel, notify_later_on(tx.connection))
    if inserted is None:
        return insert_and_wake(tx, jobs)
    queues = {job.queue for job, each in zip(jobs, inserted, strict=True) if each.was_new}
    tx.wakes |= queues
    tx.notified |= queues
    return [Inserted(each.id, each.was_new) for each in inserted]


def insert_at_once(
    run: Callable[[sa.TextClause, Values], Iterable[Any]],
    tables: JobTables,
    jobs: Sequence[NewJob],
    now: int | None,
    channel: str | None,
    later: NotifyLater | None,
) -> list[Inserted] | None:
    """Store the jobs and notify the workers. `run` returns the rows of a statement.

    `None`: nothing was written, and the general step has to decide.
    """
    if (batch := JobBatch.of(jobs, now)) is None:
        return None
    statement = _callers_statement(tables, batch.needs, channel, can_wait=later is not None)
    if not (rows := list(run(statement, batch.values))):
        return None
    _, stored_at, owner, _ = rows[0]
    if owner is not None:
        return [Inserted(owner, was_new=False)]
    for queue, _, _, answer in rows:
        if later and channel and answer == UNSENT:
            later(channel, queue)
    created_at = to_time(stored_at)
    return [Inserted(job.id, created_at=created_at) for job in jobs]


def with_array_literals(values: Values) -> Values:
    """Return the parameters for any driver but asyncpg."""
    arrays = (name for name in values if isinstance(values[name], list))
    return values | {name: to_text_array(values[name]) for name in arrays}


def _execute(connection: sa.Connection, statement: sa.TextClause, values: Values) -> Iterable[Any]:
    is_asyncpg = connection.dialect.driver == "asyncpg"
    return execute_compiled(connection, statement, values if is_asyncpg else with_array_literals(values))
