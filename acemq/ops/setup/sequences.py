"""Finds the sequences of PostgreSQL that are behind their tables, as after a move by logical replication.

That copies rows, but no sequences. New rows then get lower numbers than waiting ones, and so pass them.
"""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial

import sqlalchemy as sa
from sqlalchemy.exc import SQLAlchemyError

from acemq._drivers.sql.database import Work
from acemq.errors import AcemqError

_SEQUENCES = sa.text(
    "SELECT attname::text, sequence "
    "FROM pg_attribute, pg_get_serial_sequence(attrelid::regclass::text, attname::text) AS sequence "
    "WHERE attrelid = to_regclass(:table) AND attnum > 0 AND NOT attisdropped "
    "AND has_sequence_privilege(sequence, 'SELECT') AND has_table_privilege(attrelid, 'SELECT')"
)


async def sequences_behind(read: Callable[[Work[list[str]]], Awaitable[list[str]]], tables: Sequence[sa.Table]) -> str:
    """Return a sentence with the statements that move them on. It is empty if none is behind, or may be read.

    `read` runs a function on a connection of the owner of the tables.
    """
    repairs: list[str] = []
    with suppress(SQLAlchemyError, AcemqError, OSError):
        repairs = await read(partial(_repairs_of, tables))
    if not repairs:
        return ""
    return (
        "a sequence is behind its table, as after a move by logical replication, so new rows can pass waiting ones. "
        f"Stop all writers, and run: {' '.join(repairs)}"
    )


def _repairs_of(tables: Sequence[sa.Table], connection: sa.Connection) -> list[str]:
    quoting = connection.dialect.identifier_preparer
    repairs: list[str] = []
    for table in tables:
        name = quoting.format_table(table)
        for column, sequence in connection.execute(_SEQUENCES, {"table": name}).all():
            highest = f"SELECT max({quoting.quote(column)}) FROM {name}"
            # The table is read first, so a row that is inserted meanwhile gives no false alarm.
            used = connection.exec_driver_sql(highest).scalar()
            following = connection.exec_driver_sql(f"SELECT last_value + is_called::int FROM {sequence}").scalar_one()
            if used is not None and used >= following:
                literal = sequence.replace("'", "''")
                repairs.append(f"SELECT setval('{literal}', ({highest}));")
    return repairs
