"""Stores one plain job on PostgreSQL in one short statement, for a caller that waits for each round trip."""

import secrets
from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache, partial
from typing import Any

import sqlalchemy as sa

from acemq._drivers.sql.compiled import execute_compiled
from acemq._drivers.sql.notifying import UNSENT, NotifyLater, notify_later_on, notifying
from acemq.jobs.stores.sql.inserting import insert_and_wake
from acemq.jobs.stores.sql.postgresql_statements import NAMED_NOW, TURN_IN_QUEUE, table_names
from acemq.jobs.stores.sql.rows import DELAYED, Values, new_row, to_time
from acemq.jobs.stores.sql.tables import JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.values import Inserted, NewJob

_BY_SERVER = {
    "created_at": "now",
    **dict.fromkeys(("due_at", "eligible_since", "scheduled_for"), "due"),
    "waiting": f"(due > now)::int * {DELAYED}",
}
"""Columns that depend on the clock of the database."""

# The casts are for parameters that the server binds: it must find one type for each.
_STATEMENT = f"""
WITH new_subqueue AS (
  INSERT INTO {{subqueue_rows}} (queue, task, node, rank_key, nonce)
  SELECT CAST(:queue AS text), CAST(:task AS text), CAST(:node AS text), CAST(:rank_key AS smallint), :nonce
  WHERE NOT EXISTS (SELECT FROM {{subqueue_rows}}
    WHERE queue = :queue AND task = :task AND node = :node AND rank_key = :rank_key AND nonce >= 0))
INSERT INTO {{jobs}} ({{columns}}) SELECT {{values}}
FROM (SELECT now, greatest(now + :delay, :run_at) AS due FROM (SELECT {NAMED_NOW} AS now) clock) times
RETURNING created_at, {{notify}}"""


def insert_for_caller(tx: JobTransaction, jobs: Sequence[NewJob], channel: str | None) -> list[Inserted]:
    """Store any jobs on any database. `channel`: where workers listen."""
    if tx.dialect != "postgresql" or not is_single(jobs):
        return insert_and_wake(tx, jobs)
    tx.wakes.add(jobs[0].queue)
    tx.notified.add(jobs[0].queue)
    run = partial(execute_compiled, tx.connection)
    insert_single(run, tx.tables, jobs[0], tx.given_now, channel, notify_later_on(tx.connection))
    return [Inserted(jobs[0].id)]


def is_single(jobs: Sequence[NewJob]) -> bool:
    """Whether it is one job, which has no group and needs no rows in other tables."""
    is_plain = (job.dedupe is None and job.lock is None and job.group is None for job in jobs)
    return len(jobs) == 1 and all(is_plain) and not (jobs[0].after or jobs[0].tags)


def insert_single(
    run: Callable[[sa.TextClause, Values], Iterable[Any]],
    tables: JobTables,
    job: NewJob,
    now: int | None,
    channel: str | None,
    later: NotifyLater | None,
) -> Inserted:
    """Store the job and notify the workers. `run` returns the rows of a statement."""
    row = new_row(job, 0)
    due = {"delay": row["due_at"], "run_at": 0} if job.run_at is None else {"delay": 0, "run_at": row["due_at"]}
    values = {name: value for name, value in row.items() if value is not None and name not in _BY_SERVER}
    statement = _statement(tables, tuple(values), channel, can_wait=later is not None)
    ((created_at, answer),) = run(statement, {**values, **due, "given_now": now, "nonce": secrets.randbits(63)})
    if later and channel and answer == UNSENT:
        later(channel, job.queue)
    return Inserted(job.id, created_at=to_time(created_at))


@lru_cache(maxsize=128)
def _statement(tables: JobTables, given: tuple[str, ...], channel: str | None, *, can_wait: bool) -> sa.TextClause:
    names = table_names(tables)
    columns = {name: f":{name}" for name in given} | _BY_SERVER
    columns["turn"] = TURN_IN_QUEUE.format(**names, queue=":queue")
    notify = notifying(f"'{channel}'", "queue", can_wait=can_wait) if channel else "NULL"
    parts = {"columns": ", ".join(columns), "values": ", ".join(columns.values()), "notify": notify}
    return sa.text(_STATEMENT.format(**names, **parts))
