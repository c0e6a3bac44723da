"""Adds the columns and indexes of a newer version to tables that other processes are using.

A change of a table waits for the open transactions on it, and all later statements wait behind the change. So each try
waits only as long as `UpgradeWaits` allows, and then pauses. Each statement commits by itself, and the next is chosen
from what the database has then. So an upgrade can be killed and repeated, and several can run at once.

    database     column                      index
    PostgreSQL   under `lock_timeout`        built concurrently; one that a kill has left invalid is built again
    MySQL        under `lock_wait_timeout`   built online, under the same limit
    SQLite       at once                     built while the other writers wait
"""

import logging
import random
import time
from collections import defaultdict
from collections.abc import Callable, Collection, Generator, Iterable
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from itertools import islice
from math import ceil
from typing import Any, NamedTuple

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError
from sqlalchemy.schema import CreateColumn, CreateIndex
from sqlalchemy.util import await_only

from acemq.errors import StoreUnavailableError

from .borrowed_connection import is_borrowed
from .dialects import DatabaseKind, ErrorKind, find_dialect
from .errors import error_code
from .isolation import begin_at
from .statements import decode_text

log = logging.getLogger("acemq")

NEEDS_UPGRADE = "needs an upgrade"
"""The words by which `acemq tables` tells an outdated table from a missing one."""
MAX_TRIES = 60
"""Waits for a table in use. With their pauses, they take two to three minutes."""
_DONE_BY_ANOTHER = ("42701", "42P07", "42704", "XX000", "1060", "1061", "1")
"""The codes of PostgreSQL, MySQL and SQLite if another upgrade has just added the part, or dropped the invalid one.

XX000 is "tuple concurrently updated": a build releases its lock before it commits that its index is valid."""
_MAX_RACES = 5
_CANCELLED = "57014"
_IS_ADDED = "acemq_is_added"

_IN_MYSQL = """SELECT table_name, {}, table_schema, table_schema FROM information_schema.{}
    WHERE table_name IN :names AND {{}}"""

_IN_SCHEMA: dict[DatabaseKind, str] = {
    "sqlite": "",
    "mysql": "table_schema = COALESCE(:schema, DATABASE())",
    "postgresql": "COALESCE(nspname = :schema, pg_table_is_visible(t.oid))",
}
_IN_ANY_SCHEMA = "relkind IN ('r', 'p') AND has_table_privilege(t.oid, 'INSERT')"

_OTHER_SESSION = sa.text("""
SELECT pid, pid IN (SELECT pid FROM pg_stat_progress_create_index) FROM pg_locks JOIN pg_stat_activity USING (pid)
WHERE database = datid AND datname = current_database() AND relation = to_regclass(:table)
  AND mode = 'ShareUpdateExclusiveLock' AND usesysid IS NOT NULL ORDER BY granted DESC, pid""")
"""Autovacuum has no user, and gives way."""
_IS_INVALID = sa.text("""
SELECT CAST(CAST(indexrelid AS regclass) AS text) FROM pg_index JOIN pg_class i ON i.oid = indexrelid
WHERE indrelid = to_regclass(:table) AND relname = :index AND NOT indisvalid""")

SHORT_WAIT_SECONDS = 1
LONGEST_WAIT_SECONDS = 30
MAX_LONG_WAITS = 3
"""Long waits that may fail. Without a limit, still slower handlers would stop the service again and again."""
_MAX_NAMED_SESSIONS = 3
_LACKS_PROCESS_PRIVILEGE = "1227"
_REPEAT = "repeat `acemq tables create`"

# Autovacuum has no user, and gives way. A prepared transaction has no process.
_IN_POSTGRESQL = sa.text("""
SELECT virtualtransaction, CASE WHEN pid IS NULL THEN 'a prepared transaction' ELSE concat(
  'process ', pid, ' of role ', quote_ident(usename), ' (' || nullif(application_name, '') || ')') END
FROM pg_locks LEFT JOIN pg_stat_activity USING (pid)
WHERE granted AND (pid IS NULL OR pid <> pg_backend_pid() AND usename IS NOT NULL) AND (
  relation = to_regclass(:table) AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
  OR :with_snapshots AND datname = current_database() AND backend_xmin IS NOT NULL)
ORDER BY age(backend_xmin) DESC NULLS LAST, xact_start""")
# A transaction that has only read has no id of its own. MySQL refuses a user only if it reads the first table.
_HOLDERS_IN_MYSQL = sa.text("""
SELECT concat(id, ' ', trx_started), concat('connection ', id, ' of user ', user),
  coalesce(db = coalesce(:schema, DATABASE()), true)
FROM information_schema.innodb_trx STRAIGHT_JOIN information_schema.processlist ON id = trx_mysql_thread_id
WHERE id <> CONNECTION_ID() ORDER BY trx_started""")
_STATEMENT_TIMEOUT = sa.text("SELECT CAST(setting AS integer) FROM pg_settings WHERE name = 'statement_timeout'")


def added_column(name: str, kind: sa.types.TypeEngine[Any]) -> sa.Column[Any]:
    """Return a column that the first version of its table lacks. The last release leaves it empty."""
    return sa.Column(name, kind, nullable=True, info={_IS_ADDED: True})


def is_added(column: sa.Column[Any]) -> bool:
    """Whether this is an `added_column`."""
    return _IS_ADDED in column.info


# What a database has


class TablePart(NamedTuple):
    """A column, or an index that can be used."""

    table: str
    name: str
    place: str
    """Database and schema of the table, in the server's words."""
    schema: str


_PARTS: dict[DatabaseKind, list[str]] = {
    "sqlite": [
        """SELECT tbl_name, coalesce(c.name, t.name), '', ''
        FROM sqlite_master t LEFT JOIN pragma_table_info(t.name) c WHERE tbl_name IN :names"""
    ],
    "mysql": [_IN_MYSQL.format("column_name", "columns"), _IN_MYSQL.format("index_name", "statistics")],
    "postgresql": [
        """SELECT relname, attname, current_database() || '.' || nspname, nspname
        FROM pg_class t JOIN pg_namespace n ON n.oid = relnamespace, LATERAL (
          SELECT attname FROM pg_attribute WHERE attrelid = t.oid UNION ALL
          SELECT i.relname FROM pg_index JOIN pg_class i ON i.oid = indexrelid WHERE indrelid = t.oid AND indisvalid
        ) part WHERE relname IN :names AND {}"""
    ],
}


def find_parts(connection: sa.Connection, names: Collection[str], schema: str | None) -> list[TablePart]:
    """Return the parts of the tables with these names. SQLAlchemy's reflection would take several statements each."""
    return _read_parts(connection, names, _IN_SCHEMA[_kind_of(connection)], schema)


def _read_parts(connection: sa.Connection, names: Collection[str], where: str, schema: str | None) -> list[TablePart]:
    wanted: sa.BindParameter[list[str]] = sa.bindparam("names", list(names), expanding=True)
    queries = [sa.text(each.format(where)).bindparams(wanted) for each in _PARTS[_kind_of(connection)]]
    rows = (row for query in queries for row in connection.execute(query, {"schema": schema}).all())
    return [TablePart(*map(decode_text, row)) for row in rows]


def lacking_parts(table: sa.Table, names: Collection[str]) -> list[sa.Column[Any] | sa.Index]:
    """Return what an upgrade adds to a table that has these parts. It leaves a missing or foreign table alone."""
    columns = [each for each in table.columns if each.name not in names]
    indexes = sorted((each for each in table.indexes if each.name not in names), key=lambda each: str(each.name))
    return [*columns, *indexes] if all(map(is_added, columns)) else []


# The upgrade


def upgrade(connection: sa.Connection, tables: Iterable[sa.Table]) -> bool:
    """Add what these tables lack, and return whether there was any. On a server, no transaction may be open.

    Raises `StoreUnavailableError` if other transactions keep a table in use.
    """
    tables = list(tables)
    with _short_transaction(connection):
        parts = find_parts(connection, [each.name for each in tables], tables[0].schema)
    outdated = [each for each in tables if lacking_parts(each, {one.name for one in parts if one.table == each.name})]
    for table in outdated:
        _upgrade_table(connection, table)
    return bool(outdated)


def upgrade_copies(connection: sa.Connection, table: sa.Table) -> bool:
    """Upgrade the tables of this name in all schemas of a PostgreSQL database, as tenants have them.

    On MySQL, a schema is another database, which may belong to another environment.
    """
    if _kind_of(connection) != "postgresql":
        return False
    by_schema = defaultdict[str, set[str]](set)
    with _short_transaction(connection):
        for part in _read_parts(connection, [table.name], _IN_ANY_SCHEMA, None):
            by_schema[part.schema].add(part.name)
    is_changed = False
    for schema in sorted(schema for schema, names in by_schema.items() if lacking_parts(table, names)):
        try:
            _upgrade_table(connection, table.to_metadata(sa.MetaData(), schema=schema))
            is_changed = True
        except DBAPIError as error:
            if _error_kind(connection, error) is not ErrorKind.DENIED:
                raise
            # It may belong to another service. A tenant's messages would wait, and their error names the command.
            log.warning("this user may not upgrade %s.%s; if a tenant uses it, repeat as its owner", schema, table.name)
    return is_changed


def _upgrade_table(connection: sa.Connection, table: sa.Table) -> None:
    waits = UpgradeWaits(connection, table, partial(_short_transaction, connection))
    name = connection.dialect.identifier_preparer.format_table(table)
    tries = MAX_TRIES
    races = 0
    awaited: int | None = None
    has_told_of_build = False
    while (change := _next_change(connection, table)) is not None:
        if isinstance(change, _OtherSession):
            if change.pid != awaited:
                awaited = change.pid
                log.warning("the upgrade of %r waits for the PostgreSQL session with pid %d", table.fullname, awaited)
            if not change.builds_index and not (tries := tries - 1):  # A build takes as long as our own would.
                raise waits.in_use_error()
            _pause(connection)
            continue
        if change.is_concurrent and not has_told_of_build:
            has_told_of_build = True
            waits.tell_of_older_transactions(partial(_pause, connection, 0.25))
            continue  # Another upgrade may have begun the build meanwhile.
        seconds = SHORT_WAIT_SECONDS if change.is_concurrent else waits.seconds_for_next_try()
        try:
            _apply(connection, name, change, seconds)
        except DBAPIError as error:
            if _error_kind(connection, error) is ErrorKind.TRANSIENT:
                tries -= 1
                waits.note_failed_try(seconds)
            elif error_code(error.orig) in _DONE_BY_ANOTHER and races < _MAX_RACES:
                races += 1
            elif error_code(error.orig) == _CANCELLED and (limit := waits.statement_timeout()):
                raise waits.timeout_error(limit) from error
            else:
                raise
            if not tries:
                raise waits.in_use_error() from error
            _pause(connection)
    if _kind_of(connection) == "postgresql":  # The planner would guess that few rows have an empty new column.
        _run_alone(connection, f"ANALYZE {name}")


class _Change(NamedTuple):
    statement: str
    is_concurrent: bool = False
    """Whether it holds up no other statement, and so may wait without a limit."""


class _OtherSession(NamedTuple):
    """A session of PostgreSQL that changes the table, perhaps that of a killed upgrade."""

    pid: int
    builds_index: bool


def _next_change(connection: sa.Connection, table: sa.Table) -> _Change | _OtherSession | None:
    name = connection.dialect.identifier_preparer.format_table(table)
    is_postgresql = _kind_of(connection) == "postgresql"
    with _short_transaction(connection):
        # Two builds at once would deadlock. This comes first, because an index is invalid during its build.
        other = connection.execute(_OTHER_SESSION, {"table": name}).first() if is_postgresql else None
        lacking = lacking_parts(table, {each.name for each in find_parts(connection, [table.name], table.schema)})
        if not lacking:
            return None
        if other is not None:
            return _OtherSession(*other)
        if isinstance(part := lacking[0], sa.Column):
            return _Change(f"ALTER TABLE {name} ADD {CreateColumn(part).compile(connection)}")
        create = str(CreateIndex(part).compile(connection))
        if not is_postgresql:
            return _Change(create)
        if invalid := connection.scalar(_IS_INVALID, {"table": name, "index": part.name}):
            return _Change(f"DROP INDEX CONCURRENTLY {invalid}", is_concurrent=True)
        return _Change(create.replace("INDEX", "INDEX CONCURRENTLY", 1), is_concurrent=True)


def _apply(connection: sa.Connection, table: str, change: _Change, wait_seconds: int) -> None:
    kind = _kind_of(connection)
    if kind == "mysql":
        with _short_transaction(connection), _lock_wait_of_mysql(connection, wait_seconds):
            connection.exec_driver_sql(change.statement)
    elif kind == "postgresql" and not change.is_concurrent:
        # The first lock holds up no writer, and waits long enough for PostgreSQL to end an autovacuum.
        _run_alone(
            connection,
            f"DO $acemq$ BEGIN SET LOCAL lock_timeout = '3s'; LOCK TABLE {table} IN SHARE UPDATE EXCLUSIVE MODE; "
            f"SET LOCAL lock_timeout = '{wait_seconds}s'; {change.statement}; END $acemq$",
        )
    else:
        _run_alone(connection, change.statement)


def _pause(connection: sa.Connection, least_seconds: float = 1) -> None:
    """Sleep on the server, which serves in a thread and on an event loop. SQLite has waited by itself."""
    seconds = random.uniform(least_seconds, 2 * least_seconds)
    sleeps = {"postgresql": f"SELECT pg_sleep({seconds:.2f})", "mysql": f"DO SLEEP({seconds:.2f})"}
    _run_alone(connection, sleeps.get(_kind_of(connection), "SELECT 1"))


def _run_alone(connection: sa.Connection, statement: str) -> None:
    """Run a statement outside of a transaction, as a concurrent build demands."""
    kind = _kind_of(connection)
    if connection.dialect.driver == "asyncpg":
        # SQLAlchemy would prepare it first, and a pooler can hand the session on between the two.
        driver: Any = connection.connection.driver_connection
        try:
            await_only(driver.execute(statement))
        except Exception as error:
            if _error_kind(connection, error) is ErrorKind.LOST:
                connection.invalidate()
            raise DBAPIError.instance(statement, None, error, Exception) from error
    elif kind == "postgresql" and not is_borrowed(connection.engine):
        with begin_at("AUTOCOMMIT", connection):
            connection.exec_driver_sql(statement)
    else:
        with _short_transaction(connection):
            connection.exec_driver_sql(statement)


@contextmanager
def _lock_wait_of_mysql(connection: sa.Connection, seconds: int) -> Generator[None]:
    connection.exec_driver_sql(f"SET @acemq_lock_wait = @@lock_wait_timeout, lock_wait_timeout = {seconds}")
    try:
        yield
    finally:
        if not connection.invalidated:
            connection.exec_driver_sql("SET lock_wait_timeout = @acemq_lock_wait")


def _short_transaction(connection: sa.Connection) -> AbstractContextManager[object]:
    """Return a short transaction, unless the connection's owner begins and ends them."""
    return nullcontext() if connection.in_transaction() or is_borrowed(connection.engine) else connection.begin()


def _kind_of(connection: sa.Connection) -> DatabaseKind:
    return find_dialect(connection.dialect.name).kind


def _error_kind(connection: sa.Connection, error: Exception) -> ErrorKind:
    return find_dialect(connection.dialect.name).error_kind(error)


class UpgradeWaits:
    """Decides how long a change of one table may wait for the transactions that use it.

    `transaction` returns a short transaction on the connection.

    All later statements wait behind a change. Beside a backup, it must therefore give up soon. But beside handlers that
    overlap, it only gets the table if it waits for the slowest of them. The two differ in that handlers come and go.
    """

    def __init__(
        self, connection: sa.Connection, table: sa.Table, transaction: Callable[[], AbstractContextManager[object]]
    ) -> None:
        self._connection = connection
        self._table = table
        self._transaction = transaction
        self._kind = find_dialect(connection.dialect.name).kind
        self._noted: dict[str, str] = {}
        self._noted_at = 0.0
        self._long_waits_left = MAX_LONG_WAITS
        self._is_denied = False
        self._has_told = False

    # A change that locks the table

    def seconds_for_next_try(self) -> int:
        """Return the short wait, or, once all noted transactions have ended, twice the time that this took."""
        found = self.open_transactions()
        if not found.keys().isdisjoint(self._noted):
            return SHORT_WAIT_SECONDS
        have_changed = bool(found and self._noted)
        now = time.monotonic()
        took = now - self._noted_at
        self._noted = found
        self._noted_at = now
        if not have_changed or not self._long_waits_left:
            return SHORT_WAIT_SECONDS
        seconds = min(ceil(2 * took), LONGEST_WAIT_SECONDS)
        if limit := self.statement_timeout():
            seconds = min(seconds, ceil(limit) - 1)
        if seconds <= SHORT_WAIT_SECONDS:
            return SHORT_WAIT_SECONDS
        text = "the upgrade of %r holds up new transactions for %d s at most, until the running ones have ended"
        log.warning(text, self._table.fullname, seconds)
        return seconds

    def note_failed_try(self, seconds: int) -> None:
        if seconds > SHORT_WAIT_SECONDS:
            self._long_waits_left -= 1
        if not self._has_told:
            self._has_told = True
            sessions = _listed(self.open_transactions().values())
            log.warning("the upgrade of %r waits for the open transactions on it%s", self._table.fullname, sessions)

    def in_use_error(self) -> StoreUnavailableError:
        sessions = _listed(self.open_transactions().values())
        advice = f"End them, or stop its workers for a moment, and {_REPEAT}"
        if self._is_denied:
            advice += ". As a user with the privilege PROCESS, the command can wait for slow handlers"
        return StoreUnavailableError(
            f"the table {self._table.fullname!r} was not upgraded, as open transactions keep it in use{sessions}. "
            + advice
        )

    # A concurrent build on PostgreSQL, which waits for each older snapshot of the database

    def tell_of_older_transactions(self, pause: Callable[[], None]) -> None:
        """Log the transactions that outlast a pause. A busy database always has some that end at once."""
        if before := self.open_transactions(with_snapshots=True):
            pause()
            now = self.open_transactions(with_snapshots=True)
            if lasting := [session for each, session in now.items() if each in before]:
                text = "the new index of %r waits for older transactions%s. The table can be used meanwhile"
                log.warning(text, self._table.fullname, _listed(lasting))

    def timeout_error(self, limit: float) -> StoreUnavailableError:
        advice = f"Raise that limit for this user, and {_REPEAT}"
        if sessions := _listed(self.open_transactions(with_snapshots=True).values()):
            advice = f"It waits for older transactions{sessions}. Let them end or raise that limit, and {_REPEAT}"
        return StoreUnavailableError(
            f"the upgrade of the table {self._table.fullname!r} was cancelled under a statement_timeout of "
            f"{limit:g} s. {advice}"
        )

    # What the server tells

    def statement_timeout(self) -> float:
        """Return PostgreSQL's limit in seconds, or 0. To change it for the session would leak behind a pooler."""
        if self._kind != "postgresql":
            return 0
        with self._transaction():
            milliseconds: int = self._connection.execute(_STATEMENT_TIMEOUT).scalar_one()
        return milliseconds / 1_000

    def open_transactions(self, *, with_snapshots: bool = False) -> dict[str, str]:
        """Return the session of each transaction that may have the table open, the oldest first."""
        if self._kind == "postgresql":
            name = self._connection.dialect.identifier_preparer.format_table(self._table)
            with self._transaction():
                rows = self._connection.execute(_IN_POSTGRESQL, {"table": name, "with_snapshots": with_snapshots}).all()
        else:
            rows = self._transactions_in_mysql() if self._kind == "mysql" else []
        return {decode_text(row[0]): decode_text(row[1]) for row in rows}

    def _transactions_in_mysql(self) -> list[sa.Row[*tuple[Any, ...]]]:
        """InnoDB does not tell their tables. Those of other databases count only if this database has none."""
        try:
            with self._transaction():
                rows = self._connection.execute(_HOLDERS_IN_MYSQL, {"schema": self._table.schema}).all()
        except DBAPIError as error:
            if error_code(error.orig) != _LACKS_PROCESS_PRIVILEGE:
                raise
            self._is_denied = True
            return []
        return [row for row in rows if row[2]] or list(rows)


def _listed(sessions: Collection[str]) -> str:
    """Return the end of a sentence that names these sessions, if there are any."""
    more = len(sessions) - _MAX_NAMED_SESSIONS
    named = ", ".join(islice(sessions, _MAX_NAMED_SESSIONS)) + (f" and {more} more" if more > 0 else "")
    return named and f": {named}"
