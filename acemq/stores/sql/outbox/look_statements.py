"""The statements that find the floors of an outbox on PostgreSQL. `floors.py` explains them."""

from collections.abc import Callable

from sqlalchemy import TextClause

from acemq._drivers.sql.looks import STATEMENT_SECONDS, find_writers
from acemq.stores.sql.outbox.due import DELAYED, IS_PENDING_WITHOUT_INDEX, figures_of, hidden
from acemq.stores.sql.store_engine import NOW_MILLISECONDS

MAX_HELD_KEYS = 100
"""A floor passes the failed records of so many keys."""
_TIMED_RECORDS = 400
"""The time is taken for so many records, because retired ones may lie ahead of the slow part of the index."""
_END_OF_TABLE = 2**63 - 1


class LookStatements:
    def __init__(self, t: str, sql: Callable[[str], TextClause]) -> None:
        """`t` is the quoted name of the table."""
        now = NOW_MILLISECONDS["postgresql"]
        undelayed = f"FROM {t} WHERE published_at IS NULL AND created_at < {DELAYED}"
        lowest = f"LEAST(min(seq), :seq) AS seq, LEAST(min(created_at), {now} - 1000) AS created_at"
        # With both bounds hidden, the planner expects few rows, and takes the primary key whatever its statistics say.
        is_new = f"seq > {hidden('after')} AND seq <= (SELECT {_END_OF_TABLE})"

        self.find_writers = sql(find_writers(t))
        self.highest_seq = sql(f"SELECT seq FROM {t} WHERE {is_new} ORDER BY seq DESC LIMIT 1")
        self.find_floor = sql(f"""
            WITH timed AS MATERIALIZED (
                SELECT min(created_at) AS first, 1000000 * {STATEMENT_SECONDS} >= :slow AS is_slow
                FROM (SELECT created_at {undelayed} ORDER BY created_at LIMIT (SELECT {_TIMED_RECORDS})) oldest
            ),
            pending AS MATERIALIZED (
                SELECT seq, order_key, created_at, attempts, not_before,
                    attempts >= :ceiling OR COALESCE(not_before, 0) > {now} AS is_held
                {undelayed} AND created_at >= (SELECT first FROM timed)
            ),
            held AS MATERIALIZED (
                SELECT CAST(order_key AS text) FROM pending WHERE order_key IS NOT NULL
                GROUP BY order_key HAVING min(seq) = min(seq) FILTER (WHERE is_held)
                ORDER BY min(seq) LIMIT {MAX_HELD_KEYS}
            ),
            floor AS (
                SELECT {lowest} FROM pending
                WHERE CASE WHEN order_key IS NULL THEN NOT is_held ELSE order_key NOT IN (SELECT * FROM held) END
            ),
            every AS (
                SELECT attempts, created_at FROM pending UNION ALL
                SELECT attempts, created_at FROM {t} WHERE published_at IS NULL
                AND created_at BETWEEN (SELECT {DELAYED}) AND (SELECT {_END_OF_TABLE})
            )
            SELECT figures.*, floor.*, ARRAY(SELECT * FROM held) AS held_keys,
                (SELECT min(not_before) FROM pending WHERE is_held AND attempts < :ceiling) - {now} AS retry_in,
                {STATEMENT_SECONDS} AS seconds
            FROM ({figures_of("every")}) figures (pending, retired, oldest, delayed), floor
            WHERE (SELECT is_slow FROM timed)""")
        """The complete look. It returns no row, and reads no further, if the oldest records were quick to find."""
        self.move_floor = sql(f"""
            SELECT {lowest} FROM (
                (SELECT seq, order_key, created_at {undelayed}
                AND (created_at, id) >= ({hidden("floor_created_at")}, '') ORDER BY created_at, id)
                UNION ALL
                SELECT seq, order_key, created_at FROM {t}
                WHERE {is_new} AND {IS_PENDING_WITHOUT_INDEX.format("")} AND created_at + 0 < {DELAYED}
            ) pending WHERE order_key IS NULL OR order_key <> ALL ({hidden("held_keys", "text[]")})""")
        """The short look. It reads the records above the last floor, and all that were committed since."""
