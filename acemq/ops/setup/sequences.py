"""Finds the sequences of PostgreSQL that are behind their tables, as after a move by logical replication.

That copies rows, but no sequences. New rows then get lower numbers than waiting ones, and so pass them.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import nullcontext, suppress
from functools import partial

import sqlalchemy as sa
from sqlalchemy.exc import SQLAlchemyError

from acemq._drivers.sql.database import run_transaction
from acemq._drivers.sql.ddl import TableLocation
from acemq.errors import AcemqError
from acemq.stores.sql.source import EngineSource

_SEQUENCES = sa.text(
    "SELECT attname::text, sequence "
    "FROM pg_attribute, pg_get_serial_sequence(attrelid::regclass::text, attname::text) AS sequence "
    "WHERE attrelid = to_regclass(:table) AND attnum > 0 AND NOT attisdropped "
    "AND has_sequence_privilege(sequence, 'SELECT') AND has_table_privilege(attrelid, 'SELECT')"
)


async def sequences_behind(location: TableLocation, tables: Sequence[sa.Table]) -> str:
    """Return a sentence with the statements that move them on. It is empty if none is behind, or may be read."""
    url = location.url.render_as_string(hide_password=False)
    source = EngineSource(location.engine or url, None, None, lenient=True, listen=False)
    repairs: list[str] = []
    try:
        with suppress(SQLAlchemyError, AcemqError, OSError):  # The URL may lack the TLS settings of its transport.
            repairs = await run_transaction(source.engine, nullcontext, partial(_repairs_of, tables))
    finally:
        await source.close()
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
