"""Changes many rows by their key in one statement, on MySQL and MariaDB.

Their drivers send an UPDATE or a DELETE once for each row. With a list of keys instead, the server may read the whole
table, and wait for locked rows that are not in the list. A join in a fixed order touches only the rows that it names.
"""

from collections.abc import Collection, Iterator, Sequence

import sqlalchemy as sa

from acemq.jobs.stores.sql.rows import Row

_MAX_CHARACTERS = 500_000
"""Most characters of the values in one statement. The server may limit it to 4 MiB."""


def change_rows(
    connection: sa.Connection,
    table: sa.Table,
    rows: Sequence[Row],
    changed: Collection[str],
    where: Sequence[sa.ColumnElement[bool]],
) -> None:
    """Set the columns `changed`; the other values of a row find it. Without such columns, delete the rows."""
    names = list(rows[0])
    preparer = connection.dialect.identifier_preparer
    target = preparer.format_table(table)
    pairs = {name: f"{target}.{preparer.quote(name)} = given.{preparer.quote(name)}" for name in names}
    conditions = [pair for name, pair in pairs.items() if name not in changed]
    conditions += [f"({each.compile(connection, compile_kwargs={'literal_binds': True})})" for each in where]
    first = "SELECT " + ", ".join(f"%s AS {preparer.quote(name)}" for name in names)
    further = " UNION ALL SELECT " + ", ".join(["%s"] * len(names))
    for part in _parts(rows):
        given = first + further * (len(part) - 1)
        joined = f"({given}) AS given STRAIGHT_JOIN {target} FORCE INDEX (PRIMARY) ON {' AND '.join(conditions)}"
        changes = ", ".join(pairs[name] for name in changed)
        statement = f"UPDATE {joined} SET {changes}" if changed else f"DELETE {target} FROM {joined}"
        connection.exec_driver_sql(statement, tuple(row[name] for row in part for name in names))


def _parts(rows: Sequence[Row]) -> Iterator[Sequence[Row]]:
    begin = size = 0
    for end, row in enumerate(rows, 1):
        size += sum(len(value) for value in row.values() if isinstance(value, str))
        if size > _MAX_CHARACTERS or end == len(rows):
            yield rows[begin:end]
            begin = end
            size = 0
