"""Puts off a job whose dedupe key an open transaction has locked, and tells later enqueues of that.

Transactions that overlap would keep the key locked for ever. So the next of them takes the key for a job of its own,
and its commit frees the old job. Such a job is known by a due time after `eligible_since`, without a run or a snooze.
"""

from collections.abc import Iterable

import sqlalchemy as sa

from acemq.jobs.stores.sql.rows import DELAYED, UNTIL_STARTED
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks

PUT_OFF_MICROSECONDS = 2_000_000


def put_off(tx: JobTransaction, ids: Iterable[str]) -> None:
    """Change jobs that this transaction has locked. At the head of their queue, they would hold up the others."""
    j = tx.tables.jobs
    for chunk in chunks(sorted(ids)):
        due_at = tx.read_time() + PUT_OFF_MICROSECONDS
        tx.change(sa.update(j).where(tx.by_id(j, chunk), j.c.due_at < due_at).values(due_at=due_at, waiting=DELAYED))


def were_put_off(tx: JobTransaction, ids: Iterable[str]) -> set[str]:
    """It locks nothing. If a caller's snapshot is too old to show the change, a later transaction sees it."""
    j = tx.tables.jobs
    is_put_off = (j.c.dedupe_until == UNTIL_STARTED, j.c.waiting <= DELAYED, j.c.due_at > j.c.eligible_since)
    found = (tx.all(sa.select(j.c.id).where(tx.by_id(j, chunk), *is_put_off)) for chunk in chunks(ids))
    return {row["id"] for rows in found for row in rows}
