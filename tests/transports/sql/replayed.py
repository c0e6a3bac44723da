"""Counts what statements read on PostgreSQL, by running them again in a transaction that is rolled back.

The server's own counts of a table arrive seconds late, and would mix with those of the statements that filled it.
"""

from contextlib import contextmanager

import pytest
import sqlalchemy as sa


@contextmanager
def noting_statements(table):
    """Give a list that gets each statement on this table, with its parameters."""
    noted = []

    def noting(run):
        def note(connection, statement, parameters=None, **options):
            if table in str(statement) and "INSERT" not in str(statement):
                noted.append((statement, parameters))
            return run(connection, statement, parameters, **options)

        return note

    with pytest.MonkeyPatch.context() as patch:
        for name in ("execute", "scalar"):
            patch.setattr(sa.Connection, name, noting(getattr(sa.Connection, name)))
        yield noted


async def most_entries_read(engine, table, statements):
    """Return the most rows and index entries that one of the statements reads, with a plan of either kind."""
    so_far = sa.text(f"SELECT sum(pg_stat_get_xact_tuples_returned(oid)) FROM pg_class WHERE relname ^@ '{table}'")
    counts = []
    async with engine.connect() as connection:
        for plans in ("force_custom_plan", "force_generic_plan"):
            await connection.exec_driver_sql(f"SET LOCAL plan_cache_mode = {plans}")
            for statement in statements:
                before = await connection.scalar(so_far)
                await connection.execute(*statement)
                counts.append(await connection.scalar(so_far) - before)
    return max(counts)
