"""One transaction on the tables of a job store, on any database."""

import time
from collections import defaultdict
from collections.abc import Callable, Collection, Generator, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import lru_cache
from itertools import islice
from typing import Any, Literal, cast

import sqlalchemy as sa
from sqlalchemy.dialects import mysql, postgresql, sqlite

from acemq._drivers.sql.dialects import find_dialect
from acemq._drivers.sql.statements import decode_text
from acemq.jobs.stores.deaths import Death
from acemq.jobs.stores.rules import FENCE_EPOCH, FENCE_TICK
from acemq.jobs.stores.sql.rows import Row, Values, to_text
from acemq.jobs.stores.sql.tables import MYSQL, JobTables

type Followup = Literal["lock", "parent", "dependant", "signal", "cancel"]
"""The subject of a follow-up: a lock, the waits for a job, the waits of a job, or a signal or cancel for it."""

ROWS_PER_STATEMENT = 999
"""Databases limit the parameters of a statement. MariaDB turns a list of 1,000 into a join."""
_BY_PRIMARY_KEY = "FORCE INDEX (PRIMARY)"
"""MySQL would rather read all of a small table, and then wait for each row of a caller's open transaction."""
_NUMBERS = postgresql.ARRAY(sa.BigInteger(), dimensions=1)
_TEXTS = postgresql.ARRAY(sa.Text(), dimensions=1)

_MAX_CHARACTERS = 500_000
"""Most characters of the values in one statement. The server may limit it to 4 MiB."""

_SWITCH = "innodb_snapshot_isolation"
"""This setting is on by default from MariaDB 11.6.2. The server then rolls back a transaction that locks such a row."""


class JobTransaction:
    """Runs statements on a connection that is in a transaction. Whoever began that ends it."""

    def __init__(
        self,
        connection: sa.Connection,
        tables: JobTables,
        now: int | None,
        *,
        is_callers: bool = False,
        has_own_settings: bool = False,
    ) -> None:
        """`now`: the time, unless that of the database counts. `has_own_settings`: see `frozen.OWN_SETTINGS`."""
        self.connection = connection
        self.tables = tables
        self.dialect = connection.dialect.name
        self.wakes: set[str] = set()
        """Queues whose workers are to fetch after the commit."""
        self.notified: set[str] = set()
        """A statement has already notified the other processes of these queues."""
        self.deaths: list[Death] = []
        """The deaths to announce after the commit."""
        self.late_signals: set[str] = set()
        """The follow-ups of signals that have found their job ended."""
        self.followups: defaultdict[Followup, set[str]] = defaultdict(set)
        self.is_callers = is_callers
        """Whether the application has begun the transaction."""
        self._has_own_settings = has_own_settings
        self.given_now = self._now = now
        """The time of a clock that replaces the database's."""

    @property
    def now(self) -> int:
        """Microseconds since 1970 when the transaction first asked."""
        if self._now is None:
            self._now = self.read_time()
        return self._now

    def read_time(self) -> int:
        """Return the current time, which may be later than `now`."""
        if self.given_now is not None:
            return self.given_now
        if self.dialect == "sqlite":
            return time.time_ns() // 1_000
        return int(self.connection.exec_driver_sql(f"SELECT {find_dialect(self.dialect).statement_now}").scalar_one())

    @property
    def least_fence(self) -> int:
        """The smallest fencing token that a fetch may give now. Under the clock of a test, tokens only count."""
        return 0 if self.given_now is not None else (self.now - FENCE_EPOCH) // FENCE_TICK

    def all(self, statement: sa.Executable, values: Values | Sequence[Values] | None = None) -> Sequence[Row]:
        """A column `clock_of` in the statement spares `now` a statement of its own."""
        result = self.connection.execute(statement, values)
        names = tuple(map(str, result.keys()))
        rows = [dict(zip(names, row, strict=True)) for row in result.all()]
        if rows and self._now is None and self.dialect != "sqlite":
            self._now = rows[0].get("clock")
        return rows

    def first(self, statement: sa.Executable) -> Row | None:
        return cast("Row | None", self.connection.execute(statement).mappings().first())

    def change(self, statement: sa.Executable, values: Any = None) -> int:
        """Return how many rows have changed."""
        return self.connection.execute(statement, values).rowcount

    def insert(self, table: sa.Table, rows: Sequence[Values]) -> None:
        """All rows name the same columns."""
        if len(rows) > 1 and self.dialect == "postgresql":
            self.change(_insert_arrays(table, tuple(rows[0])), _to_arrays(rows))
        elif rows:
            self.connection.execute(sa.insert(table), rows)

    def insert_missing(self, table: sa.Table, rows: Sequence[Values]) -> None:
        """Insert the rows whose key is not there yet."""
        if not rows:
            return
        made = self.dialect_insert(table)
        key = table.primary_key.columns[0]
        if self.dialect in MYSQL:  # IGNORE would hide other errors, and its warnings bring the keys into the log
            self.connection.execute(made.on_duplicate_key_update({key.name: key}), rows)
        else:
            self.connection.execute(made.on_conflict_do_nothing(), rows)

    def insert_or_replace(
        self, table: sa.Table, rows: Sequence[Values], may_replace: Callable[[Any], sa.ColumnElement[bool]]
    ) -> None:
        """Insert the rows, or lock those with their keys. `may_replace` gets the columns of the new row.

        MySQL decides anew for each column, in the order of the row: only the last may make the condition false.
        """
        if not rows:
            return
        made = self.dialect_insert(table)
        keys = table.primary_key.columns.keys()
        new = made.inserted if self.dialect in MYSQL else made.excluded
        changes = {name: new[name] for name in rows[0] if name not in keys}
        if self.dialect in MYSQL:
            pairs = [(name, sa.func.if_(may_replace(new), value, table.c[name])) for name, value in changes.items()]
            # With the time of `has_expired` in its text, the statement never comes again.
            uncached = {"compiled_cache": None}
            self.connection.execute(made.on_duplicate_key_update(pairs), rows, execution_options=uncached)
        else:
            self.connection.execute(
                made.on_conflict_do_update(index_elements=keys, set_=changes, where=may_replace(new)), rows
            )

    def has_expired(self, table: sa.Table) -> sa.ColumnElement[bool]:
        """On MySQL the time is not bound: its drivers batch an INSERT only if all parameters belong to the rows."""
        return table.c.expires_at <= (sa.literal_column(str(self.now)) if self.dialect in MYSQL else self.now)

    def dialect_insert(self, table: sa.Table) -> Any:
        """Return an INSERT with the dialect's own clauses for a key that is there."""
        dialects = {"postgresql": postgresql, "sqlite": sqlite}
        return mysql.insert(table) if self.dialect in MYSQL else dialects[self.dialect].insert(table)

    def insert_or_change(self, table: sa.Table, rows: Sequence[Values], changes: Callable[[Any], Values]) -> None:
        """Insert the rows, or change those with their keys. `changes` gets the columns of the new row."""
        made = self.dialect_insert(table)
        if self.dialect in MYSQL:
            self.change(made.on_duplicate_key_update(changes(made.inserted)), rows)
        else:
            self.change(made.on_conflict_do_update(index_elements=table.primary_key, set_=changes(made.excluded)), rows)

    def upsert(self, table: sa.Table, row: Values, changes: Values | None = None) -> None:
        """Insert the row, or change the one with its key."""
        others = [name for name in row if not table.c[name].primary_key]
        self.insert_or_change(table, [row], lambda new: changes or {name: new[name] for name in others})

    def lock(self, statement: Any, *, skip: bool = False) -> Sequence[Row]:
        """Read rows and lock them until the end of the transaction. SQLite locks the whole file instead.

        `skip`: leave out those that another transaction has locked. Without it, the statement must name its rows
        by their primary key.
        """
        return self.all((statement if skip else self.through_key(statement)).with_for_update(skip_locked=skip))

    def through_key(self, select: Any) -> Any:
        """Make a SELECT that locks find its rows by their primary key."""
        if self.dialect not in MYSQL:
            return select
        return select.with_hint(select.selected_columns[0].table, _BY_PRIMARY_KEY)

    def delete(self, column: sa.Column[Any], values: Iterable[str], *where: sa.ColumnElement[bool]) -> None:
        """Delete the rows with these values in a column."""
        table = column.table
        for chunk in chunks(sorted(values)):
            if self.dialect not in MYSQL:
                self.change(sa.delete(table).where(self.by_id(table, chunk, column.name), *where))
            elif (keys := table.primary_key.columns.keys()) == [column.name]:
                self.delete_each(table, [{column.name: value} for value in chunk], *where)
            else:
                found = sa.select(*table.c[*dict.fromkeys((*keys, column.name))])
                self.delete_each(table, self.all(found.where(self.by_id(table, chunk, column.name), *where)), *where)

    def delete_each(self, table: sa.Table, rows: Sequence[Row], *where: sa.ColumnElement[bool]) -> None:
        """Delete the rows with these values, among which is the primary key."""
        for chunk in chunks(rows):
            if self.dialect in MYSQL:
                change_rows(self.connection, table, chunk, (), where)
            else:
                same = (table.c[name] == sa.bindparam(name) for name in chunk[0])
                self.change(sa.delete(table).where(*same, *where), [dict(row) for row in chunk])

    def update_each(self, table: sa.Table, rows: Sequence[Row], *where: sa.ColumnElement[bool]) -> None:
        """Find each row by its primary key, and give it its other values. All name the same columns."""
        keys = table.primary_key.columns.keys()
        for chunk in chunks(rows):
            if self.dialect in MYSQL:
                change_rows(self.connection, table, chunk, [name for name in chunk[0] if name not in keys], where)
            elif self.dialect == "postgresql" and not where:  # The planner would read all rows that meet a condition.
                self.change(_update_from_arrays(table, tuple(chunk[0])), _to_arrays(chunk))
            else:
                same = (table.c[name] == sa.bindparam(f"old_{name}") for name in keys)
                given = [{f"old_{name}" if name in keys else name: row[name] for name in row} for row in chunk]
                self.change(sa.update(table).where(*same, *where), given)

    def by_id(self, table: sa.Table, ids: Iterable[str], column: str = "id") -> sa.ColumnElement[bool]:
        if self.dialect == "sqlite":  # a parameter for each id would take SQLAlchemy longer than the statement runs
            return table.c[column].in_(sa.select(sa.func.json_each(to_text(list(ids))).table_valued("value")))
        if self._has_own_settings:
            return is_among(self.dialect, table.c[column], None, list(ids))
        # PostgreSQL would keep one plan for all arrays. One for an empty table compares each row with each id.
        return table.c[column].in_(sa.bindparam(None, list(ids), expanding=True))


def is_among(
    dialect: str, column: sa.Column[Any], name: str | None, values: Sequence[object] = ()
) -> sa.ColumnElement[bool]:
    """Compare with the list in the parameter `name`, or without a name with `values`."""
    if dialect == "postgresql":
        return column == sa.any_(_array_for(column, name, values))
    return column.in_(sa.bindparam(name, values, expanding=True))


# PostgreSQL gets one array for each column. With a parameter for each value, each number of rows would be a new
# statement, or each row a statement of its own.


def _array_for(column: sa.Column[Any], name: str | None, values: Sequence[object] = ()) -> sa.ColumnElement[Any]:
    kind = _NUMBERS if isinstance(column.type, sa.Integer) else _TEXTS
    return sa.cast(sa.bindparam(name, values, type_=kind), kind)


def _to_arrays(rows: Sequence[Row]) -> Values:
    return {f"all_{name}": [row[name] for row in rows] for name in rows[0]}


def _rows_of_arrays(table: sa.Table, names: tuple[str, ...]) -> sa.TableValuedAlias:
    arrays = [_array_for(table.c[name], f"all_{name}") for name in names]
    return sa.func.unnest(*arrays).table_valued(*names).render_derived("given")


@lru_cache(maxsize=64)
def _insert_arrays(table: sa.Table, names: tuple[str, ...]) -> sa.Insert:
    return sa.insert(table).from_select(names, sa.select(_rows_of_arrays(table, names)))


@lru_cache(maxsize=64)
def _update_from_arrays(table: sa.Table, names: tuple[str, ...]) -> sa.Update:
    given = _rows_of_arrays(table, names)
    keys = table.primary_key.columns.keys()
    # `ANY` rules out hash and merge joins, so each row is found by its key.
    same = [table.c[name] == sa.any_(postgresql.array([given.c[name]])) for name in keys]
    return sa.update(table).where(*same).values({name: given.c[name] for name in names if name not in keys})


def clock_of(tables: JobTables) -> sa.Label[int]:
    """The time at which the statement began, and so from before any wait for a lock."""
    return sa.literal_column(find_dialect(tables.dialect).statement_now, sa.BigInteger).label("clock")


def chunks[T](items: Iterable[T], most: int = ROWS_PER_STATEMENT) -> Iterator[list[T]]:
    left = iter(items)
    while chunk := list(islice(left, most)):
        yield chunk


def change_rows(
    connection: sa.Connection,
    table: sa.Table,
    rows: Sequence[Row],
    changed: Collection[str],
    where: Sequence[sa.ColumnElement[bool]],
) -> None:
    """Change many rows by their key in one statement, on MySQL and MariaDB.

    Their drivers send an UPDATE or a DELETE once for each row. With a list of keys instead, the server may read the
    whole table, and wait for locked rows that are not in the list. A join in a fixed order touches only the rows that
    it names.

    It sets the columns `changed`; the other values of a row find it. Without such columns, it deletes the rows.
    """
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


@contextmanager
def latest_rows(connection: sa.Connection) -> Generator[None]:
    """Let a caller's transaction on MariaDB write a job that another one has changed since its snapshot.

    Within the block, statements that lock see the latest rows, as on MySQL. The caller's own keep the check.
    """
    if not _checks_snapshots(connection):
        yield
        return
    connection.exec_driver_sql(f"SET @acemq_snapshots = @@{_SWITCH}, {_SWITCH} = OFF")
    try:
        yield
    finally:
        if not connection.invalidated:
            connection.exec_driver_sql(f"SET {_SWITCH} = @acemq_snapshots")


def _checks_snapshots(connection: sa.Connection) -> bool:
    if not getattr(connection.dialect, "is_mariadb", False):
        return False
    if (key := f"acemq {_SWITCH}") not in connection.info:
        found = connection.exec_driver_sql(f"SHOW VARIABLES LIKE '{_SWITCH}'").all()
        connection.info[key] = any(decode_text(value) == "ON" for _, value in found)
    return bool(connection.info[key])
