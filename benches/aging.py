"""Leaves in PostgreSQL what handled messages leave while a snapshot is open, in a fraction of their time.

Each row goes through the same inserts, updates and deletes as a message does. A batch does so within one transaction,
so that no running consumer sees it. The times are those of a thousand messages a second, up to now.
"""

from collections.abc import Generator
from contextlib import contextmanager
from typing import NamedTuple

BATCH_SIZE = 1_000
_AT = "(now() - n * interval '1 ms')"
_MICROSECONDS = f"CAST(extract(epoch FROM {_AT}) * 1000000 AS bigint)"
_ID = f"concat(lpad(to_hex({_MICROSECONDS}), 16, '0'), left(md5(CAST(random() AS text)), 20))"
_BODY = "CAST(repeat('x', 256) AS bytea)"
_HEADERS = "repeat('x', 270)"


class Life(NamedTuple):
    """What happens to the row of one message. `n` counts down to 1."""

    table: str
    values: dict[str, str]
    changes: tuple[str, ...] = ()
    is_deleted: bool = False


def outbox(key: str = "NULL") -> Life:
    values = {"id": _ID, "order_key": key, "exchange_name": "''", "routing_key": "'q'", "body": _BODY}
    values |= {"headers": _HEADERS, "created_at": f"{_MICROSECONDS} / 1000"}
    changes = ("lease_token = 1, leased_until = created_at + 30000", "leased_until = NULL, published_at = created_at")
    return Life("acemq_outbox", values, changes)


def messages(queues: str) -> Life:
    """`queues` is a regular expression for their names."""
    ids = f"ARRAY(SELECT id FROM acemq_queue WHERE name ~ '{queues}')"
    values = {"queue_id": f"({ids})[1 + mod(n, cardinality({ids}))]", "state": "0", "rank_key": "0"}
    values |= {"visible_at": _MICROSECONDS, "enqueued_at": _MICROSECONDS, "exchange": "''", "routing_key": "'q'"}
    values |= {"headers": _HEADERS, "properties": "'{}'", "body": _BODY}
    lease = "state = 1, token = 1, holder = repeat('x', 22), visible_at = visible_at + 30000000"
    return Life("acemq_message", values, (lease,), is_deleted=True)


INBOX = Life(
    "acemq_idempotency",
    {"message_id": _ID, "state": "'done'", "token": "1"}
    | {"recorded_at": f"{_MICROSECONDS} / 1000", "expires_at": f"{_MICROSECONDS} / 1000 + 86400000"},
)
PGQUEUER = Life(
    "pgqueuer",
    {"priority": "0", "status": "'queued'", "entrypoint": "'take'", "payload": _BODY}
    | dict.fromkeys(("created", "updated", "heartbeat", "execute_after"), _AT),
    ("status = 'picked', updated = updated + interval '1 ms', queue_manager_id = gen_random_uuid()",),
    is_deleted=True,
)


def jobs(task: str) -> Life:
    values = {"id": _ID, "payload": "repeat('x', 256)", "queue": "'default'", "task": f"'{task}'", "node": "''"}
    values |= {"content_type": "'application/json'"}
    values |= dict.fromkeys(("rank_key", "retry_after_crash", "waiting", "state"), "0")
    values |= dict.fromkeys(("created_at", "due_at", "eligible_since", "scheduled_for"), _MICROSECONDS)
    start = "state = 2, attempt = 1, worker = 'w', started_at = due_at, lease_until = due_at + 60000000"
    return Life("acemq_jobs", values, (start,), is_deleted=True)


def faststream_outbox(queue: str) -> Life:
    values = {"queue": queue, "payload": _BODY, "headers": f"jsonb_build_object('x', {_HEADERS})"}
    values |= {"created_at": _AT, "next_attempt_at": _AT}
    return Life("outbox", values, ("acquired_at = now(), acquired_token = gen_random_uuid()",), is_deleted=True)


@contextmanager
def open_snapshot(url: str) -> Generator[None]:
    """Keep a snapshot, as `pg_dump` does."""
    import psycopg

    with psycopg.connect(url) as backup:
        backup.isolation_level = psycopg.IsolationLevel.REPEATABLE_READ
        backup.execute("SELECT 1")
        yield


def age(url: str, life: Life, count: int) -> None:
    """Let so many rows live and end."""
    rows = "WHERE ctid = ANY (places)"
    steps = [
        f"INSERT INTO {life.table} ({', '.join(life.values)}) SELECT {', '.join(life.values.values())} "
        f"FROM generate_series(top, greatest(top - {BATCH_SIZE - 1}, 1), -1) n",
        *(f"UPDATE {life.table} SET {change} {rows}" for change in life.changes),
        *([f"DELETE FROM {life.table} {rows}"] if life.is_deleted else []),
    ]
    _run(url, f"FOR top IN REVERSE {count}..1 BY {BATCH_SIZE} LOOP {' '.join(map(_noting_places, steps))} COMMIT;")


def update_each(url: str, table: str, change: str, times: int) -> None:
    """Change each row of an application's table so many times. Its key is `id`."""
    update = _noting_places(f"UPDATE {table} SET {change} WHERE ctid = ANY (places)")
    # Each update would check the key against all earlier versions of its row, which takes minutes in all.
    execute(url, f"ALTER TABLE {table} DROP CONSTRAINT {table}_pkey")
    _run(url, f"places := ARRAY(SELECT ctid FROM {table}); FOR turn IN 1..{times} LOOP {update} COMMIT;")
    execute(url, f"ALTER TABLE {table} ADD PRIMARY KEY (id)")


def _noting_places(statement: str) -> str:
    return f"WITH changed AS ({statement} RETURNING ctid) SELECT array_agg(ctid) INTO places FROM changed;"


def _run(url: str, loop: str) -> None:
    execute(url, f"DO $$ DECLARE places tid[]; BEGIN {loop} END LOOP; END $$")
    execute(url, "CHECKPOINT")  # Otherwise these writes would slow a measurement down.


def execute(url: str, statement: str) -> tuple[object, ...]:
    """Run a statement in a session of its own, and return its first row."""
    import psycopg

    options = "-c enable_seqscan=off -c jit=off -c synchronous_commit=off"
    with psycopg.connect(url, autocommit=True, options=options) as connection:
        result = connection.execute(statement.encode())
        return (result.fetchone() or ()) if result.description else ()
