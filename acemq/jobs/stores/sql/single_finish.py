"""Ends one plain job on PostgreSQL in one statement of the caller's transaction, as under `once`."""

import secrets
import time

from acemq._drivers.sql.compiled import execute_compiled
from acemq.jobs.stores.changes import ANY_QUEUE
from acemq.jobs.stores.sql.ending import stripe_of_caller
from acemq.jobs.stores.sql.postgresql_statements import FINISH, statement_for
from acemq.jobs.stores.sql.rows import to_microseconds
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.values import Succeed


def finish_plain_job(tx: JobTransaction, done: Succeed) -> bool:
    """`False`: nothing was written, and the general statements have to decide."""
    if tx.dialect != "postgresql" or done.completed or done.duplicate_of or done.note or done.progress:
        return False
    values = {
        "job": done.job.id,
        "run": done.job.fence,
        "given_now": tx.given_now,
        "stripe": stripe_of_caller(tx.connection, tx.given_now or time.time_ns() // 1_000),
        "nonce": secrets.randbits(63),
        "result": done.result and done.result.value.payload,
        "result_type": done.result and done.result.value.content_type,
        "keep": done.result and to_microseconds(done.result.keep),
    }
    ended = execute_compiled(tx.connection, statement_for(tx.tables, FINISH), values).first()
    if ended is not None and ended.lock_key is not None:
        tx.wakes.add(ANY_QUEUE)
    return ended is not None
