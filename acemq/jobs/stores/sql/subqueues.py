"""Deletes the rows of sub-queues without jobs, and restores those that are missing.

A row can be missing after a partial restore. Its jobs are not fetched until this hourly pass has restored it.

An enqueue does not lock the row that it finds, and may commit much later. So an unused row is first only marked, with
the negative time as its `nonce`. Fetches still read a marked row, but an enqueue adds a new one.
"""

from operator import itemgetter

import sqlalchemy as sa

from acemq.jobs.stores.sql.ending import MINUTE
from acemq.jobs.stores.sql.inserting import ensure_subqueues
from acemq.jobs.stores.sql.transaction import JobTransaction

REPAIR_INTERVAL = 60 * MINUTE
MARKED_ROW_KEPT = 24 * 60 * MINUTE

_KEY = ("queue", "task", "node", "rank_key")
type _Key = tuple[str, str, str, int]
_key_of = itemgetter(*_KEY)


def in_use(tx: JobTransaction) -> set[_Key]:
    """Return the sub-queues that have jobs. It reads all active jobs."""
    return set(map(_key_of, tx.all(sa.select(*tx.tables.jobs.c[_KEY]).distinct())))


def repair(tx: JobTransaction, used: set[_Key]) -> None:
    t = tx.tables.subqueue_rows
    rows = tx.all(sa.select(t).order_by(*t.primary_key))
    ensure_subqueues(tx, used)
    tx.wakes.update(queue for queue, *_ in used - set(map(_key_of, rows)))
    unused = [row for row in rows if row["nonce"] >= 0 and _key_of(row) not in used]
    newer = used | set(map(_key_of, unused))
    marked = [row for row in rows if row["nonce"] < 0]
    old = [row for row in marked if _key_of(row) in newer or -row["nonce"] + MARKED_ROW_KEPT <= tx.now]
    tx.delete_each(t, [*unused, *old])
    tx.insert_missing(t, [{**row, "nonce": -tx.now} for row in unused])
