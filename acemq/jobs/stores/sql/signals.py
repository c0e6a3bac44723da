"""Stores signals, and wakes the jobs that wait for them.

A signal is written first, and the job is locked after that. A suspension locks the job first, and looks for signals
after that. So one of the two sees the other. In a caller's transaction, the lock is left to a follow-up.
"""

from __future__ import annotations

from collections.abc import Collection

import sqlalchemy as sa
from msgspec.structs import asdict

from acemq.jobs.stores.signals import BEGAN, PREFIX, entry_for, is_first, signal_entry
from acemq.jobs.stores.sql import reading
from acemq.jobs.stores.sql.controls import write_audit
from acemq.jobs.stores.sql.rows import PENDING, SUSPENDED
from acemq.jobs.stores.sql.transaction import JobTransaction, chunks
from acemq.jobs.values import EncodedResult, Signal


def send(tx: JobTransaction, signal: Signal) -> bool:
    state, steps = reading.state(tx, signal.job_id), _read_entries(tx, signal)
    while (entry := entry_for(signal, state, steps)) is not None:
        # After the insert the row is there. It waits for an open transaction that has written the same name.
        tx.insert_missing(tx.tables.steps, [{"job_id": signal.job_id, "name": entry, **asdict(signal.value)}])
        ...
    return False
