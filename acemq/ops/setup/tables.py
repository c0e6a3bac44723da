"""The tables that a program uses for its messages and stores: finds, creates, prints and checks them."""

import asyncio
import os
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import nullcontext, suppress
from datetime import timedelta
from functools import partial
from typing import Any, Literal, Protocol, cast

import msgspec
import sqlalchemy as sa
from sqlalchemy import MetaData
from sqlalchemy.exc import SQLAlchemyError

from acemq._drivers.sql.address import endpoint_of
from acemq._drivers.sql.database import Work, drop_idle, run_transaction
from acemq._drivers.sql.ddl import TableLocation, creating_schema, script
from acemq._drivers.sql.upgrades import NEEDS_UPGRADE
from acemq.app import App, program_of
from acemq.app.tables import add_tables, message_tables
from acemq.core.clock import Duration, check_duration
from acemq.core.transport import SchemaMissing
from acemq.core.transport_registry import transport_for
from acemq.errors import AcemqError, SchemaMissingError, TopologyError
from acemq.jobs import Jobs
from acemq.jobs.stores.sql import DbJobStore
from acemq.ops.setup.databases import reaching
from acemq.stores.sql import DbIdempotencyStore, DbOffsetStore, DbOutboxStore, DbSchemaRegistry
from acemq.stores.sql.held import DbHeldStore

_STORES: dict[str, type[Any]] = {
    "jobs": DbJobStore,
    "outbox": DbOutboxStore,
    "idempotency": DbIdempotencyStore,
    "schemas": DbSchemaRegistry,
    "offsets": DbOffsetStore,
    "held": DbHeldStore,
}

_SEQUENCES = sa.text(
    "SELECT attname::text, sequence "
    "FROM pg_attribute, pg_get_serial_sequence(attrelid::regclass::text, attname::text) AS sequence "
    "WHERE attrelid = to_regclass(:table) AND attnum > 0 AND NOT attisdropped "
    "AND has_sequence_privilege(sequence, 'SELECT') AND has_table_privilege(attrelid, 'SELECT')"
)


class TableOwner(Protocol):
    """The transport or a store."""

    location: TableLocation

    def create_table_sql(self) -> str: ...

    async def create(self) -> bool | None: ...

    async def check(self) -> None: ...

    async def close(self) -> None: ...


type Part = tuple[str, TableOwner]
"""`messages`, `jobs`, `outbox`, `idempotency`, `schemas`, `offsets` or `held`, and the owner of its tables."""
type _State = Literal["ready", "created", "upgraded", "missing", "outdated", "behind"]


class TablesReport(msgspec.Struct, frozen=True):
    """State of the tables of one part."""

    part: str
    database: str
    table: str
    state: _State
    """`missing` also stands for tables that this version cannot upgrade. `behind`: a sequence would repeat numbers."""
    detail: str


def parts_at(url: str, names: Iterable[str]) -> list[Part]:
    """Return these parts, with the names of tables that the URL gives them."""
    return [(name, _owner_at(url, name)) for name in names]


def _owner_at(url: str, name: str) -> TableOwner:
    if name == "offsets":
        return DbOffsetStore(url, "any")  # all readers share the table
    return _STORES[name](url) if name in _STORES else _message_tables(transport_for(url))


def parts_among(objects: Iterable[object], default_url: str | None) -> list[Part]:
    """Return the parts of the apps, `Jobs` and stores among a program's objects. `default_url`: of an `App` without."""
    found: list[Part] = []
    for each in objects:
        kind = type(each)  # `isinstance` would wake lazy proxies
        if issubclass(kind, App):
            program = program_of(cast("App", each))
            if (of_broker := message_tables(program, default_url)) is not None:
                found.append(("messages", of_broker))
            found += parts_among(program.stores, None)
        elif issubclass(kind, Jobs):
            found += parts_among([cast("Jobs", each).store], None)
        elif hasattr(kind, "table_owner"):  # a store of Django, which has another one behind it
            found += parts_among([cast("Any", each).table_owner], None)
        found += [(name, cast("TableOwner", each)) for name, store in _STORES.items() if issubclass(kind, store)]
    # Several stores may have the same tables. For a table of claims, the shortest `max_wait` counts.
    by_table = dict[tuple[str, str], Part]()
    for name, owner in found:
        place = _database_of(owner), _table_of(owner)
        if place not in by_table or _max_wait_of(owner) <= _max_wait_of(by_table[place][1]):
            by_table[place] = name, owner
    return list(by_table.values())


def _max_wait_of(owner: TableOwner) -> timedelta:
    return owner.max_wait if isinstance(owner, DbIdempotencyStore) else timedelta()


def sql_of(part: Part) -> str:
    """Return the SQL that creates the tables of a part. Connects nowhere."""
    url, schema, *_ = part[1].location
    text = part[1].create_table_sql()
    first = script(creating_schema(schema, url.get_backend_name()))
    return text if schema is None or text.startswith(first) else f"{first}\n{text}"


async def examine(part: Part, *, within: Duration, create: bool) -> TablesReport:
    """Check the tables of a part, `create` or upgrade them, and close its connections. Safe to repeat.

    Raises `ConnectionFailedError` if the database does not answer in time, or refuses.
    """
    name, owner = part
    database = _database_of(owner)
    table = _table_of(owner)
    seconds = check_duration("within", within).total_seconds()
    try:
        with reaching(database, seconds):
            async with asyncio.timeout(seconds):
                problem = await _problem_of(owner)
                if not (create or problem) and (behind := await _behind_in(owner)):
                    return TablesReport(name, database, table, "behind", behind)
            is_missing = bool(problem) and NEEDS_UPGRADE not in problem
            if not create:
                found: _State = "missing" if is_missing else "outdated" if problem else "ready"
                return TablesReport(name, database, table, found, problem)
            # `create` runs even without a problem, because tables from a migration lack some rows.
            is_changed = await owner.create() or problem
            state: _State = "created" if is_missing else "upgraded" if is_changed else "ready"
            return TablesReport(name, database, table, state, "")
    finally:
        await owner.close()
        if owner.location.engine is not None:
            await drop_idle(owner.location.engine)


async def _problem_of(owner: TableOwner) -> str:
    url = owner.location.url
    if url.get_backend_name() == "sqlite" and not await asyncio.to_thread(os.path.exists, url.database or ""):
        return f"there is no file {url.database!r}"  # Connecting would create the file.
    try:
        await owner.check()
    except (SchemaMissing, SchemaMissingError, TopologyError) as error:
        return str(error)
    return ""


async def _behind_in(owner: TableOwner) -> str:
    if owner.location.url.get_backend_name() != "postgresql":
        return ""
    engine = owner.location.engine
    # Only the transport has no engine. Its URL alone would lack `tls=` and `credentials=`.
    read = cast("Any", owner).read if engine is None else partial(run_transaction, engine, nullcontext)
    return await _sequences_behind(read, add_tables([owner], MetaData()))


def _database_of(owner: TableOwner) -> str:
    return endpoint_of(owner.location.url)


def _table_of(owner: TableOwner) -> str:
    return ".".join(filter(None, (owner.location.schema, owner.location.table)))


def _message_tables(transport: Any) -> TableOwner:
    return cast("TableOwner", transport.message_tables)


# Sequences


async def _sequences_behind(read: Callable[[Work[list[str]]], Awaitable[list[str]]], tables: Sequence[sa.Table]) -> str:
    """Find the sequences of PostgreSQL that are behind their tables, as after a move by logical replication.

    That copies rows, but no sequences. New rows then get lower numbers than waiting ones, and so pass them.

    Return a sentence with the statements that move them on. It is empty if none is behind, or may be read.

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
