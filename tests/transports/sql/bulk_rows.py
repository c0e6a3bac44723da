"""Inserts many rows with one statement, for tests that depend on their number."""

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine

from tests.services import MariaDB

COLUMNS = "queue_id, state, rank_key, visible_at, enqueued_at, exchange, routing_key, headers, properties, body"
_NUMBERS = {
    "postgresql": "generate_series(1, {count}) AS n",
    "sqlite": "(WITH RECURSIVE g (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM g WHERE n < {count}) SELECT n FROM g)",
}


def numbers(connection: sa.Connection, count: int) -> str:
    """Return SQL for a table with the numbers up to `count` in column `n`."""
    if connection.dialect.name == MariaDB.scheme:
        return f"(SELECT seq AS n FROM {MariaDB.numbers(count)}) AS n"
    return _NUMBERS[connection.dialect.name].format(count=count)


def fill(connection: sa.Connection, queue: str, count: int, *, state: int = 0, visible_at: int = 0) -> None:
    """Copy the only message of a queue, as if the copies had been sent after it."""
    copied = COLUMNS.replace("state", str(state)).replace("visible_at", str(visible_at))
    connection.exec_driver_sql(
        f"INSERT INTO acemq_message ({COLUMNS}) SELECT {copied} "
        f"FROM acemq_message CROSS JOIN {numbers(connection, count)} "
        f"WHERE queue_id = (SELECT id FROM acemq_queue WHERE name = '{queue}')"
    )


def analyze(connection: sa.Connection, table: str = "acemq_message") -> None:
    """Update the statistics, as the database does by itself within a minute."""
    connection.exec_driver_sql(f"ANALYZE {'TABLE' if connection.dialect.name == MariaDB.scheme else ''} {table}")


async def analyze_idle(engine: AsyncEngine, table: str) -> None:
    """Vacuum and analyse a table of PostgreSQL as it is now, and keep these statistics."""
    async with engine.connect() as connection:
        await connection.execution_options(isolation_level="AUTOCOMMIT")
        await connection.exec_driver_sql(f"ALTER TABLE {table} SET (autovacuum_enabled = off)")
        await connection.exec_driver_sql(f"VACUUM ANALYZE {table}")


async def rows_read(engine: AsyncEngine, table: str) -> int:
    """Return how many rows and index entries of a table PostgreSQL has read. The pool must have one connection."""
    async with engine.connect() as connection:
        await connection.execution_options(isolation_level="AUTOCOMMIT")
        if connection.dialect.server_version_info < (15,):
            import pytest  # the benchmarks use this module without it

            pytest.skip("PostgreSQL reports its counts on request from version 15 on")
        await connection.exec_driver_sql("SELECT pg_stat_force_next_flush()")
        found = await connection.exec_driver_sql(
            "SELECT seq_tup_read + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes WHERE relid = t.relid) "
            f"FROM pg_stat_user_tables t WHERE relname = '{table}'"
        )
        return int(found.scalar_one())
