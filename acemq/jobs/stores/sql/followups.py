"""Applies what an enqueue, an end or a requeue means for locks and dependants, and a signal or cancel for its job.

A step notes the locks and jobs that it has touched in `tx.followups`. Most are handled at the end of its transaction.
Four kinds are stored instead, in the same transaction, and the next fetch of any worker handles them:

- those of a caller's transaction on a server: it may stay open for long, and may read from an old snapshot;
- those whose job another transaction has locked: to wait for it could deadlock;
- those of a signal whose job has ended meanwhile: the worker reports it if it is unread;
- the rest of a long chain or a wide fan, so that each transaction stays short.

A follow-up only names what to look at. It is safe to handle one late, or twice.
"""

import secrets
from typing import Any

import sqlalchemy as sa

from acemq.jobs.stores.changes import ANY_QUEUE
from acemq.jobs.stores.sql import cancels, dependants, locks, waking
from acemq.jobs.stores.sql.transaction import ROWS_PER_STATEMENT, Followup, JobTransaction

MAX_LEVELS_PER_TRANSACTION = 10
MAX_DEPENDANTS_PER_TRANSACTION = 1_000
"""No further level begins after so many."""
RETRY_MICROSECONDS = 100_000


def conclude(tx: JobTransaction) -> None:
    """Handle or store the follow-ups of a step."""
    if not tx.is_callers or tx.dialect == "sqlite":
        _handle(tx)
        tx.followups["signal"] |= tx.late_signals
    if _store(tx):
        tx.wakes.add(ANY_QUEUE)


def catch_up(tx: JobTransaction) -> bool:
    """Handle the oldest stored follow-ups. Returns whether more can be handled at once."""
    t = tx.tables.followups
    rows = tx.lock(tx.through_key(sa.select(t).order_by(t.c.at, t.c.nonce).limit(ROWS_PER_STATEMENT)), skip=True)
    tx.delete_each(t, [{"at": row["at"], "nonce": row["nonce"]} for row in rows])
    for row in rows:
        tx.followups[row["kind"]].add(row["name"])
    is_cut_short = _handle(tx)
    _store(tx)
    return is_cut_short or len(rows) == ROWS_PER_STATEMENT


def find_missed(tx: JobTransaction) -> dict[Followup, set[str]]:
    """Return the follow-ups of jobs that are gone without them, as after a deletion by hand."""
    j = tx.tables.jobs
    t = tx.tables.locks
    w = tx.tables.waits
    searches: dict[Followup, sa.Select[Any]] = {
        "lock": sa.select(t.c.lock_key).where(~sa.exists().where(j.c.id == t.c.head)),
        "parent": sa.select(w.c.parent).where(w.c.failed == 0, ~sa.exists().where(j.c.id == w.c.parent)),
    }
    return {kind: names for kind, each in searches.items() if (names := set(tx.connection.scalars(each.distinct())))}


def _handle(tx: JobTransaction) -> bool:
    """Leave in `tx.followups` what has to wait. Returns whether a limit has ended the work."""
    todo = tx.followups
    decided = 0
    busy: dict[Followup, set[str]] = {"parent": set(), "dependant": set()}
    if todo["cancel"]:
        busy["cancel"] = cancels.follow_up(tx, todo.pop("cancel"))
    if todo["signal"]:
        busy["signal"] = waking.wake(tx, todo.pop("signal"))
    for _ in range(MAX_LEVELS_PER_TRANSACTION):
        if todo["parent"]:
            busy["parent"] |= dependants.update_waits(tx, todo.pop("parent"))
        if todo["dependant"]:
            decided += len(todo["dependant"])
            busy["dependant"] |= dependants.decide(tx, todo.pop("dependant"))
        if decided >= MAX_DEPENDANTS_PER_TRANSACTION:
            break
    is_cut_short = bool(todo["parent"] or todo["dependant"])
    todo["lock"] = locks.pass_on(tx, todo["lock"])  # last: with the row of a lock, a transaction waits for no job
    for kind, names in busy.items():
        todo[kind] |= names
    return is_cut_short


def _store(tx: JobTransaction) -> bool:
    rows = [
        {"at": tx.now, "nonce": secrets.randbits(63), "kind": kind, "name": name}
        for kind, names in tx.followups.items()
        for name in names
    ]
    tx.followups.clear()
    tx.insert(tx.tables.followups, rows)
    return bool(rows)
