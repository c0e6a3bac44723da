"""Stores signals.

A signal is written first, and its job is locked after that, by a follow-up. A suspension locks the job first, and looks
for signals after that. So one of the two sees the other.

A timeout waits for the transaction that has written a signal. The time of the receipt is read after that write, so a
signal that the timeout has missed is late by its receipt too.
"""

import sqlalchemy as sa
from msgspec.structs import asdict
from sqlalchemy.exc import IntegrityError

from acemq.jobs.stores.signals import PREFIX, accept, as_entry, prefixes_to_read, state_for_signal
from acemq.jobs.stores.sql import reading
from acemq.jobs.stores.sql.audit import write_audit
from acemq.jobs.stores.sql.results import to_encoded
from acemq.jobs.stores.sql.rows import Values, to_time
from acemq.jobs.stores.sql.tables import MYSQL
from acemq.jobs.stores.sql.transaction import JobTransaction, latest_rows
from acemq.jobs.values import EncodedResult, JobState, Signal


def send(tx: JobTransaction, signal: Signal) -> bool:
    t = tx.tables.steps
    job_id = signal.job_id
    state = _read_state(tx, job_id)
    steps = _read_entries(tx, signal)
    while (accepted := accept(signal, state, steps, to_time(tx.now))) is not None:
        with latest_rows(tx.connection):
            if not _insert(tx, {"job_id": job_id, "name": accepted.entry, **asdict(signal.value)}):
                # The rows are read with a lock, because the snapshot of a caller lacks them.
                is_taken = t.c.name.in_((accepted.entry, accepted.receipt_entry))
                for row in tx.lock(sa.select(t).where(t.c.job_id == job_id, is_taken)):
                    steps[row["name"]] = to_encoded(row)
                continue
            receipt = accepted.receipt_at(to_time(tx.read_time()))
            _insert(tx, {"job_id": job_id, "name": accepted.receipt_entry, **asdict(receipt)})
        if signal.actor is not None:
            write_audit(tx, signal.actor, "signal", job_id, affected=[job_id], detail=signal.name)
        tx.followups["signal"].add(f"{job_id} {signal.name}")
        return accepted.counts
    return False


def wait_for_sender(tx: JobTransaction, job_id: str, entry: str) -> bool:
    t = tx.tables.steps
    key = {"job_id": job_id, "name": entry}
    if tx.dialect != "postgresql":
        return bool(tx.lock(sa.select(t.c.name).filter_by(**key)))
    # On PostgreSQL, only an insert of the same key waits for an uncommitted row.
    if is_free := _insert(tx, key | asdict(as_entry(None))):
        tx.delete_each(t, [key])
    return not is_free


def _read_state(tx: JobTransaction, job_id: str) -> JobState | None:
    dead = tx.tables.dead.c
    while (state := reading.state(tx, job_id)) is JobState.DEAD:
        # A requeue or a purge may come between the two reads.
        if (row := tx.first(sa.select(dead.reason).where(dead.id == job_id))) is not None:
            return state_for_signal(state, row["reason"])
    return state


def _read_entries(tx: JobTransaction, signal: Signal) -> dict[str, EncodedResult]:
    """Return the entries of the job's waits and signals. Only those that the rule reads have their payloads."""
    c = tx.tables.steps.c
    is_own = sa.or_(*(c.name.between(prefix, prefix + "~") for prefix in prefixes_to_read(signal)))
    found = sa.select(c.name, sa.case((is_own, c.payload), else_="").label("payload"), c.content_type)
    rows = tx.all(found.where(c.job_id == signal.job_id, c.name.between(PREFIX, PREFIX + "~")))
    return {row["name"]: to_encoded(row) for row in rows}


def _insert(tx: JobTransaction, row: Values) -> bool:
    """Insert an entry. `False`: another transaction has committed one of that name."""
    made = tx.dialect_insert(tx.tables.steps)
    if tx.dialect not in MYSQL:
        return tx.change(made.on_conflict_do_nothing().execution_options(preserve_rowcount=True), row) == 1
    try:  # its drivers count a row that was there like a new one
        return tx.change(made, row) == 1
    except IntegrityError:
        return False
