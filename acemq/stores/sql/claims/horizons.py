"""Deletes old claims, and keeps the horizon of each queue. `acemq.core.claims.arrivals` has the rule.

A horizon is a row of the table of claims that never expires. Its `recorded_at` is the latest end among the deleted
claims of its queue. The rule holds whichever rows a purge chooses, and also if services differ in `max_wait`.
"""

from collections.abc import Sequence
from itertools import batched

from sqlalchemy import Connection

from acemq.core.claims.arrivals import MessageArrival
from acemq.stores.sql.claims.statements import IdempotencyStatements

_KEYS_PER_DELETE = 500
"""MariaDB turns a list of 1,000 values into a join, which could read rows that handlers have locked."""


def delete_old_claims(connection: Connection, sql: IdempotencyStatements, given: dict[str, int]) -> int:
    """Delete claims and raise the horizons of their queues, in one transaction. Return the number of claims."""
    if sql.kind == "sqlite":
        connection.execute(sql.become_writer)  # After the read, a write would fail if another one had come between.
    rows = connection.execute(sql.lock_old, given).all()
    horizons = dict[int, int]()
    for _, source, ended_at in rows:
        if source is not None and ended_at > horizons.get(source, 0):
            horizons[source] = ended_at
    for source in sorted(horizons):  # The fixed order keeps two purges from a deadlock.
        connection.execute(sql.raise_horizon, {"key": _key_of(connection, sql, source), "ended_at": horizons[source]})
    for part in batched(rows, _KEYS_PER_DELETE, strict=False):
        connection.execute(sql.delete, {"keys": [row.message_id for row in part]})
    return len(rows)


def is_behind_horizon(
    connection: Connection, sql: IdempotencyStatements, arrival: MessageArrival, keys: Sequence[str]
) -> bool:
    """Whether a claim that would count for this message may have been deleted.

    Ask after the new claims of `keys` are made, or a purge could come between the two. On MySQL the connection must
    see the latest commit, which the snapshot of a handler's transaction may not.
    """
    given = {
        "key": _key_of(connection, sql, arrival.source),
        "keys": [sql.key_parameter(connection, key) for key in keys],
    }
    horizon: int | None = connection.scalar(sql.read_horizon, given)
    return horizon is not None and arrival.waits_since < horizon


def _key_of(connection: Connection, sql: IdempotencyStatements, source: int) -> str | bytes:
    return sql.key_parameter(connection, f"acemq: claims by source {source}")
