"""Keeps a job with `Until.STARTED` from starting while an open transaction has enqueued its duplicate.

The job would miss the changes of that transaction, which has locked the job's dedupe key. A worker does not end such
a job either, as it would wait to free the key.
"""

from collections.abc import Iterable, Sequence

from acemq._drivers.sql.lock_waits import lock_briefly
from acemq.jobs.stores.sql.inserting import lock_keys
from acemq.jobs.stores.sql.put_off import put_off
from acemq.jobs.stores.sql.rows import FETCHED, RUNNING, UNTIL_STARTED, Row
from acemq.jobs.stores.sql.transaction import JobTransaction

WAIT_AGAIN_MICROSECONDS = 5_000_000
"""Pause after a wait that has failed. Without it, a large import would cost a second for each fetch."""


def put_off_ends(tx: JobTransaction, rows: Iterable[Row]) -> set[str]:
    """Return those of these locked jobs that cannot end without a wait, and put them off."""
    keyed = [row["id"] for row in rows if row["state"] != RUNNING and row["dedupe_until"] == UNTIL_STARTED]
    held_up = lock_keys(tx, keyed, skip=True)
    put_off(tx, held_up)
    return held_up


class OpenDuplicates:
    def __init__(self) -> None:
        self._waits_from = 0

    def held_up(self, tx: JobTransaction, rows: Sequence[Row]) -> set[str]:
        """Return those of these locked jobs that must not start yet.

        The other transaction may need further keys, so to wait with one of those would deadlock. If all jobs are held
        up, this waits for the first, because most transactions end much sooner than a job is put off.
        """
        keyed = [row["id"] for row in rows if row["state"] == FETCHED and row["dedupe_until"] == UNTIL_STARTED]
        held_up = lock_keys(tx, keyed, skip=True)
        if not held_up or len(held_up) < len(rows):
            return held_up
        if self._wait_for_key(tx, keyed[0]):
            return held_up - {keyed[0]}
        put_off(tx, held_up)
        return held_up

    def _wait_for_key(self, tx: JobTransaction, job_id: str) -> bool:
        """The worker starts no other job meanwhile, so the wait is short."""
        if tx.now < self._waits_from:
            return False
        if not (is_locked := lock_briefly(tx.connection, lambda: lock_keys(tx, [job_id], skip=False))):
            self._waits_from = tx.read_time() + WAIT_AGAIN_MICROSECONDS
        return is_locked
