"""An outbox in a table beside the application's own, written within the application's transactions."""

import functools
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any

from msgspec.structs import replace
from sqlalchemy import Connection, Engine, MetaData, Table, TextClause
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers import django
from acemq._drivers.sql.address import endpoint_of
from acemq._drivers.sql.commits import CommitNotifier, Committer, wake_after_commit
from acemq._drivers.sql.compiled import execute_compiled, pyformat_text
from acemq._drivers.sql.ddl import TableLocation, creating, script
from acemq._drivers.sql.dialects import find_dialect
from acemq._drivers.sql.errors import is_duplicate_key
from acemq._drivers.sql.home_schema import HomeSchema
from acemq._drivers.sql.install_lock import stable_hash
from acemq._drivers.sql.joining import AsyncTransaction, SyncTransaction, autoflush
from acemq._drivers.sql.notifications import PostgresListener
from acemq._drivers.sql.notifying import UNSENT, NotifyLater, notify_later_in_django, notify_later_on
from acemq._drivers.sql.old_snapshots import SnapshotWatch
from acemq._drivers.sql.upgrades import upgrade
from acemq._drivers.sql.watch.engines import note_worker
from acemq._util.checks import check_switch
from acemq._util.deferred import DeferrableStore
from acemq._util.guesses import advising
from acemq.core.clock import Duration, check_duration
from acemq.core.envelope import from_millis, to_millis
from acemq.core.security import CredentialsSource, Tls
from acemq.core.topology import check_key
from acemq.errors import ConfigurationError
from acemq.stores import (
    MAX_ATTEMPTS,
    RELAY_LEASE,
    OutboxBatch,
    OutboxRecord,
    check_id,
    check_target,
)
from acemq.stores.outbox import UNCONFIRMED, check_max_attempts
from acemq.stores.sql.outbox.leases import Leased, Mark, RowLeases
from acemq.stores.sql.outbox.operator_calls import OutboxOperatorCalls
from acemq.stores.sql.outbox.own_relays import OwnRelay, OwnRelays
from acemq.stores.sql.outbox.rows import read_record
from acemq.stores.sql.outbox.statements import (
    DELAYED,
    MAX_BACKOFF_MILLISECONDS,
    SLOT_RANGES,
    TOKEN_TAGS,
    OutboxStatements,
)
from acemq.stores.sql.outbox.writer import Execute, Notifying, OutboxInserts, Query, RowWriter, missing_slots_error
from acemq.stores.sql.store_engine import (
    EngineSource,
    StoreEngine,
    check_identifier,
    store_metadata,
)
from acemq.stores.sql.tables import outbox_table, slots_table

KEEP_PUBLISHED = timedelta(hours=24)
_FIRST_BACKOFF = timedelta(seconds=1)
_MILLISECOND = timedelta(milliseconds=1)
_COMMITS_BY_TABLE: dict[object, CommitNotifier] = {}
_ADVICE = {
    ("bind", "bind_sync", "send", "publish"): "it only keeps records; call `mq.outbox(store).bind(session).send(…)`",
    ("relay", "start"): "it only keeps records; publish them with `async with mq.outbox(store).relay():`",
    ("create_tables", "create_table"): "call `await store.create()`",
}


class DbOutboxStore(OutboxOperatorCalls, DeferrableStore):
    """An outbox in a table of PostgreSQL, MySQL 8, MariaDB 10.6 or SQLite.

    `add` writes in the caller's transaction and never ends it: the record exists if and only if that transaction
    commits. It refuses sessions in autocommit mode or on another database, and SQLite in memory.

    On PostgreSQL (12 or newer), each key takes two locks from a table that all sessions share. After half of
    `max_locks_per_transaction` times `max_connections` keyed records (default: 3,200), a transaction locks 64 groups of
    keys instead, and other transactions with keys wait for its commit. Such an import must change its rows first and
    add its records last, or it can deadlock. Two imports at once can fail with "out of shared memory": run them in
    turn. If the table is new, or was empty at its last analysis, each fetch reads the whole backlog until autovacuum
    analyses it.

    On MariaDB and MySQL, keys are compared byte by byte, and share the locks in the table `{table}_slots`. A
    transaction with hundreds of keys can deadlock with one that has other keys; repeat it then. That table needs 65,536
    rows, which `create()` adds. If 2,000 records or more wait behind a retired one, each fetch becomes slower. On a
    connection of Django or of a driver, a key is locked for all destinations.

    On SQLite, `add` waits for every other writer. Use an engine from `with_savepoints`, and call `rollback()` after a
    `commit()` that has raised.
    """

    # With values in the class, a mock that has it as its spec is a whole store.
    name = "acemq_outbox"
    max_attempts = MAX_ATTEMPTS

    _refuse = advising(_ADVICE)

    def __init__(
        self,
        engine: AsyncEngine | Engine | str,
        table: str = "acemq_outbox",
        *,
        schema: str | None = None,
        max_attempts: int = MAX_ATTEMPTS,
        lease: Duration = RELAY_LEASE,
        keep: Duration = KEEP_PUBLISHED,
        backoff: Duration | None = None,
        notify: bool = True,
        tls: Tls | None = None,
        credentials: CredentialsSource | None = None,
    ) -> None:
        """`keep`: how long a published record stays; zero deletes it at once.

        `backoff`: pause after the first failure, doubled with each, 5 minutes at most; zero tries again at the next
        pass. Default: 1, 4, 16, 64 and 256 seconds, then 5 minutes each, so that ten attempts span 26 minutes.

        `notify`: on PostgreSQL a commit wakes the relays of all processes, unless one runs in its own. Pass `False`
        behind PgBouncer in transaction mode, and for two-phase commits.

        `tls` and `credentials`: those of `connect()`, if `engine` is the URL of a database.
        """
        check_switch("notify", notify)
        self._source = source = EngineSource(engine, tls, credentials, schema=schema)
        self.name = check_identifier("table", source.table_name(table, "outbox"))
        self._notifies = notify and source.options["listen"]
        self.max_attempts = check_max_attempts(max_attempts)
        self._lease = check_duration("lease", lease)
        self.keep = check_duration("keep", keep, zero=True)
        given = _FIRST_BACKOFF if backoff is None else check_duration("backoff", backoff, zero=True)
        self._backoff = {
            "backoff": min(given // _MILLISECOND, MAX_BACKOFF_MILLISECONDS),
            # The default pause grows fourfold with each failure. A given one doubles.
            "doublings": 2 if backoff is None else 1,
        }
        self.own_relays = OwnRelays()
        """Set by Django's outbox, whose writers and relay have a store each."""
        self._set_up_or_defer(is_engine_deferred=source.is_deferred)

    def _set_up(self) -> None:
        source = self._source
        table = self.name
        schema = source.options["schema"]
        self._engine = database = StoreEngine(source.engine, "outbox", takes_turns=True)
        self._metadata = store_metadata(schema)
        self._table = outbox_table(table, self._metadata, database.kind)
        self.location = TableLocation(source.engine.url, schema, table, source.engine)
        slots = slots_table(table, self._metadata if database.kind == "mysql" else MetaData())
        channel = None
        if self._notifies and database.kind == "postgresql":
            channel = f"acemq_{stable_hash(schema or '', table):x}".replace("-", "_")
        self._channel = channel
        self._home = HomeSchema(self._table, database.kind, source.engine)
        layout = (self._table, slots, database.dialect, database.kind)
        statements_for = functools.partial(OutboxStatements, *layout, channel)
        self._leases = RowLeases(database, self._table, self._home, statements_for, self._lease)
        self._snapshots = SnapshotWatch(endpoint_of(source.engine.url))
        self._inserts_for = functools.partial(OutboxInserts, *layout)
        self._writers: dict[tuple[str | None, Notifying], RowWriter] = {}
        self._rows_beyond_time: list[int] = []
        """Rows whose `created_at` is too large for a time, such as microseconds. The next fetch retires them."""
        self._commits = _COMMITS_BY_TABLE.setdefault((database.identity, self._table.fullname), CommitNotifier())

    # Adding and cancelling records

    async def add(self, record: OutboxRecord, within: AsyncTransaction, /) -> bool:
        """Add the record in the caller's transaction, and begin that if necessary. Returns False if the id exists
        already, and raises `ConfigurationError` if it exists with another exchange, routing key or key. Raises
        `IdempotencyConflictError` if it exists with another body or due time.

        With a key, it first flushes a session that has `autoflush`. It then waits for the end of other transactions
        that have added this key for the same destination, or that have begun with the same key.
        """
        return await self._engine.callers.join(within, functools.partial(self._add, [_check_record(record)])) == 1

    def add_sync(self, record: OutboxRecord, within: SyncTransaction, /) -> bool:
        """Add the record as `add` does, in a synchronous session or connection, or within Django's `atomic()`."""
        return self._add_sync([_check_record(record)], within) == 1

    async def add_many(self, records: Sequence[OutboxRecord], within: AsyncTransaction, /) -> int:
        """Add the records in their order, with a few statements, and return how many were new. See `add`."""
        checked = [_check_record(record) for record in records]
        return await self._engine.callers.join(within, functools.partial(self._add, checked))

    def add_many_sync(self, records: Sequence[OutboxRecord], within: SyncTransaction, /) -> int:
        """Add the records as `add_many` does, in a transaction that `add_sync` takes."""
        return self._add_sync([_check_record(record) for record in records], within)

    def add_on(self, connection: Connection, record: OutboxRecord, /) -> None:
        """Called by `once`. It adds the record in a transaction that the inbox has begun in this database."""
        self._add([_check_record(record)], connection, connection)

    async def add_retired(self, record: OutboxRecord, within: AsyncTransaction, /) -> bool:
        """Called by a send whose id exists with another body or due time."""
        return await self._engine.callers.join(within, lambda connection, _: self._add_retired(record, connection))

    def add_retired_sync(self, record: OutboxRecord, within: SyncTransaction, /) -> bool:
        database = django.database_of(within)
        if database is None:
            return self._engine.callers.join_sync(within, lambda connection, _: self._add_retired(record, connection))
        writer, execute = self._on_django(database)
        return writer.add_retired(record, execute)

    async def body_of(self, id: str, within: AsyncTransaction, /) -> bytes | None:
        """Called by a send whose id exists."""
        return await self._engine.callers.join(within, lambda connection, _: self._body_of(id, connection))

    def body_of_sync(self, id: str, within: SyncTransaction, /) -> bytes | None:
        database = django.database_of(within)
        if database is None:
            return self._engine.callers.join_sync(within, lambda connection, _: self._body_of(id, connection))
        writer, _ = self._on_django(database)
        return writer.body_of(id, self._query_on_django(database))

    async def cancel(self, id: str, within: AsyncTransaction, /) -> bool:
        """Delete a delayed record in the caller's transaction. Returns False if no record with this id still waits."""
        return await self._engine.callers.join(within, lambda connection, _: self._cancel(id, connection))

    def cancel_sync(self, id: str, within: SyncTransaction, /) -> bool:
        """Delete the record as `cancel` does, in a transaction that `add_sync` takes."""
        database = django.database_of(within)
        if database is None:
            return self._engine.callers.join_sync(within, lambda connection, _: self._cancel(id, connection))
        writer, execute = self._on_django(database)
        return writer.cancel(id, execute)

    async def cancel_now(self, id: str, /) -> bool:
        """Delete a delayed record as `cancel` does, in a transaction of its own."""
        return await self._engine.run(functools.partial(self._cancel, id))

    def _add_sync(self, records: Sequence[OutboxRecord], within: SyncTransaction) -> int:
        database = django.database_of(within)
        if database is None:
            return self._engine.callers.join_sync(within, functools.partial(self._add, records))
        writer, execute = self._on_django(database)
        return writer.add(records, execute, self._query_on_django(database))

    def _on_django(self, database: Any) -> tuple[RowWriter, Execute]:
        transaction = django.DjangoTransaction(database)
        if database.vendor != "postgresql":
            # On MySQL, the store's schema is the database of its URL, and a test of Django must not write there.
            return self._writer_for(None, Notifying.NEVER), self._with_text(transaction.execute, database.vendor)
        query = self._with_text(transaction.query, database.vendor)
        notifying, later = self._choose_notifying(
            notify_later_in_django(database), lambda relay: database.on_commit(relay.wake_from_thread)
        )
        writer = self._writer_for(self._home.find_through(query), notifying)
        return writer, lambda statement, given: _count_and_notify(query(statement, given), later)

    def _query_on_django(self, database: Any) -> Query:
        return self._with_text(django.DjangoTransaction(database).query, database.vendor)

    def _with_text[R](
        self, run: Callable[[str, dict[str, Any]], R], kind: str
    ) -> Callable[[TextClause, dict[str, Any]], R]:
        """Let a function of another library run the statements of SQLAlchemy."""
        if kind != self._engine.kind:
            raise ConfigurationError(f"the transaction is on {kind}, and the store on {self._engine.kind}")
        return lambda statement, given: run(pyformat_text(statement, kind), given)

    def _on_connection(self, connection: Connection) -> tuple[RowWriter, Execute]:
        notifying, later = self._choose_notifying(
            notify_later_on(connection), lambda relay: wake_after_commit(connection, relay.loop, relay.wake)
        )

        def execute(statement: TextClause, given: dict[str, Any]) -> int | None:
            with self._engine.translate_errors(self._table):
                try:
                    result = execute_compiled(connection, statement, given)
                except IntegrityError as error:
                    if not is_duplicate_key(error):
                        raise
                    return None
            return _count_and_notify(result.all(), later) if result.returns_rows else result.rowcount

        return self._writer_for(self._home.find(connection), notifying), execute

    def _query(self, connection: Connection, statement: TextClause, given: dict[str, Any]) -> Sequence[Sequence[Any]]:
        with self._engine.translate_errors(self._table):
            return execute_compiled(connection, statement, given).all()

    def _add_retired(self, record: OutboxRecord, connection: Connection) -> bool:
        writer, execute = self._on_connection(connection)
        return writer.add_retired(record, execute)

    def _body_of(self, id: str, connection: Connection) -> bytes | None:
        writer, _ = self._on_connection(connection)
        return writer.body_of(id, functools.partial(self._query, connection))

    def _cancel(self, id: str, connection: Connection) -> bool:
        writer, execute = self._on_connection(connection)
        return writer.cancel(id, execute)

    def _add(self, records: Sequence[OutboxRecord], connection: Connection, committer: Committer) -> int:
        if any(record.key is not None for record in records):
            # The caller's rows must be locked before the key, in the order that its code shows.
            autoflush(committer)
        transaction = None if committer is None else connection.get_transaction()
        writer, execute = self._on_connection(connection)
        added = writer.add(records, execute, functools.partial(self._query, connection), transaction)
        if added:
            self._commits.notify_after_commit(committer)
        return added

    def _choose_notifying(
        self, notify_later: NotifyLater | None, wake_later: Callable[[OwnRelay], object]
    ) -> tuple[Notifying, Callable[[], object] | None]:
        """Return when the insert notifies, and what to call if it has not. Both arguments act after the commit."""
        if self._channel is None:
            return Notifying.NEVER, None
        if notify_later is None:
            return Notifying.AT_ONCE, None
        if relay := self.own_relays.find_running():
            return Notifying.LATER, functools.partial(wake_later, relay)
        return Notifying.IF_ALONE, functools.partial(notify_later, self._channel, "")

    def _writer_for(self, schema: str | None, notifying: Notifying) -> RowWriter:
        if (schema, notifying) not in self._writers:
            inserts = self._inserts_for(schema, notifying, self._channel)
            self._writers[schema, notifying] = RowWriter(self._table.fullname, self._engine.kind, inserts)
        return self._writers[schema, notifying]

    # For the relay

    async def claim(self, most: int, /) -> OutboxBatch:
        """Lease records by the clock of the database. Records that another relay is leasing now are skipped.

        A batch ends at 8 MiB. While more records are due than it takes, those that have failed get one batch in ten.
        """
        return await self._fetch(most, None)

    async def advance(self, most: int, published: Sequence[str], token: int, /) -> OutboxBatch:
        """Mark records and lease the next ones, in one transaction. A running relay calls this in place of `claim`."""
        ids = [self._text_parameter(id) for id in published]
        return await self._fetch(most, Mark(ids, token, deletes=not self.keep))

    async def _fetch(self, most: int, mark: Mark | None) -> OutboxBatch:
        note_worker(self._engine.sync_engine)
        async with self._leases.new_tag() as tag:
            return await self._read_batch(await self._leases.take(most, self.max_attempts, tag, mark))

    async def _read_batch(self, leased: Leased) -> OutboxBatch:
        """Make records of the leased rows, and retire the rows that cannot be read."""
        rows = sorted(leased.rows, key=lambda row: row.seq)
        token = rows[0].lease_token if rows else 0
        records = list[OutboxRecord]()
        following = list[OutboxRecord]()
        unreadable = list[OutboxRecord]()
        behind_unreadable = list[str]()
        is_key_readable: dict[str | None, bool] = {}
        if seqs := self._rows_beyond_time:
            self._rows_beyond_time = []
            read = self._statements.read_leased
            rows += await self._engine.run(lambda connection: connection.execute(read, {"seqs": seqs}).all())
        for row in rows:
            record, faults = read_record(row)
            if faults:
                error = f"{'; '.join(faults)}. Correct the row, then release it"
                given = {"seq": row.seq, "token": row.lease_token, "ceiling": self.max_attempts}
                await self._record_errors({"error": error}, self._statements.retire_unreadable, **given)
                unreadable.append(replace(record, attempts=self.max_attempts, last_error=error))
                is_key_readable[record.key] = False
            elif row.seq in seqs:  # An operator has just corrected it, and a later fetch takes it.
                is_key_readable[record.key] = False
            elif record.key is None or record.key not in is_key_readable:
                records.append(record)
                is_key_readable[record.key] = True
            elif is_key_readable[record.key]:
                following.append(record)
            else:
                behind_unreadable.append(record.id)
        if behind_unreadable:
            await self.give_back(behind_unreadable, token)
        records.sort(key=lambda each: (each.created_at, each.id))
        return OutboxBatch(
            records,
            token,
            self._lease,
            unreadable,
            fetches=token // TOKEN_TAGS,
            following=following,
            marked=leased.marked,
            is_partial=leased.is_partial,
            is_contended=leased.is_contended,
            status=leased.status,
        )

    async def release_due(self, now: datetime, most: int, /) -> int | None:
        note_worker(self._engine.sync_engine)  # The relay of an empty outbox makes no fetch.
        given = {"until": DELAYED + to_millis(now), "most": most, "ceiling": self.max_attempts}
        with self._engine.translate_errors(self._table):
            if self._engine.kind == "postgresql" and self._snapshots.is_due:
                await self._engine.run(self._snapshots.check)
            rows = await self._engine.run(lambda connection: self._leases.find_due(connection, given))
        self._rows_beyond_time = [row.seq for row in rows if row.kind == "beyond"]
        if due := [row for row in rows if row.kind == "due"]:
            with self._engine.translate_errors(self._table):
                released = await self._engine.run(functools.partial(self._release_due, sorted(row.seq for row in due)))
            self._leases.note_released(due)
            return released
        return 0 if rows or self._leases.is_slow else None

    def _release_due(self, seqs: Sequence[int], connection: Connection) -> int:
        if self._engine.kind != "sqlite":
            # An open transaction that has cancelled one of them must not hold up the relay.
            seqs = connection.execute(self._statements.lock_due, {"seqs": seqs}).scalars().all()
        if seqs:
            connection.execute(self._statements.release_due, {"seqs": seqs})
        return len(seqs)

    async def next_due(self) -> datetime | None:
        with self._engine.translate_errors(self._table):
            marked = await self._engine.run(lambda connection: connection.execute(self._statements.next_due).scalar())
        return None if marked is None else from_millis(marked - DELAYED)

    async def published(self, ids: Sequence[str], token: int, /) -> int:
        statement = self._statements.published if self.keep else self._statements.delete_leased
        return await self._execute(statement, ids=[self._text_parameter(id) for id in ids], token=token)

    original_methods: tuple[object, ...] = (claim, published, advance)
    """If a subclass or a wrapper replaces one of these, a relay fetches one record of each key at a time."""

    async def failed(self, id: str, error: str, token: int, /) -> bool:
        return await self._count_failures({id: error}, token) == 1

    async def failed_many(self, errors: Mapping[str, str], token: int, /) -> int:
        if type(self).failed is not DbOutboxStore.failed:  # a subclass wants to see each one
            return sum([await self.failed(id, error, token) for id, error in errors.items()])
        return await self._count_failures(errors, token)

    async def _count_failures(self, errors: Mapping[str, str], token: int) -> int:
        if not errors:
            return 0
        ids = {f"id{number}": self._text_parameter(id) for number, id in enumerate(errors)}
        texts = {f"error{number}": error for number, error in enumerate(errors.values())}
        given = {**ids, "ids": list(ids.values()), "token": token, **self._backoff}
        return await self._record_errors(texts, self._statements.failed(len(errors)), **given)

    async def retire(self, id: str, error: str, token: int, /) -> bool:
        given = {"id": self._text_parameter(id), "token": token, "ceiling": self.max_attempts}
        return await self._record_errors({"error": error}, self._statements.retire, **given) == 1

    async def give_back(self, ids: Sequence[str], token: int, /) -> int:
        return await self._execute(
            self._statements.give_back, ids=[self._text_parameter(id) for id in ids], token=token
        )

    async def postpone(self, ids: Sequence[str], token: int, /, *, by: timedelta) -> int:
        held = [self._text_parameter(id) for id in ids]
        return await self._execute(self._statements.postpone, ids=held, token=token, lease=by // _MILLISECOND)

    async def note_unconfirmed(self, ids: Sequence[str], error: str, token: int, /) -> None:
        given = {"ids": [self._text_parameter(id) for id in ids], "token": token}
        await self._record_errors({"error": f"{UNCONFIRMED}{error}"}, self._statements.note_error, **given)

    async def listen(self, wake: Callable[[], None], /) -> None:
        """Call `wake` after commits: on PostgreSQL those of all processes, through a connection of its own; elsewhere
        those of this process."""
        if self._channel is not None and isinstance(engine := self._engine.engine, AsyncEngine):
            await PostgresListener(lambda: engine, self._channel, lambda _: wake()).listen()
        else:
            await self._commits.listen(wake)

    async def listen_here(self, wake: Callable[[], None], is_running: Callable[[], bool], /) -> None:
        """Called by a relay. While that is running, the writers of this store wake it instead of notifying all."""
        await self.own_relays.listen(wake, is_running)

    # Connections

    def check_same(self, engine: AsyncEngine | Engine, what: str) -> None:
        """Refuse an engine of another database: `ConfigurationError`, beginning with `what`."""
        self._engine.check_same(engine, what)

    def use_own_pool(self) -> None:
        """Until `close`, give relays a pool with the settings of the engine's, which handlers cannot use up."""
        self._engine.use_own_pool()

    async def close(self) -> None:
        """Close the store's own connections, such as those made from a URL. An engine stays the caller's."""
        await self._engine.close_own_pool()
        await self._source.close()

    # The table

    def create_table_sql(self, dialect: str | None = None) -> str:
        """Return the SQL that creates the table and its indexes. `dialect`: postgresql, mysql, mariadb or sqlite.
        Default: that of the engine."""
        kind = dialect or self._engine.dialect.name
        metadata = MetaData(schema=self._metadata.schema)
        outbox_table(self.name, metadata, find_dialect(kind).kind)
        if kind in ("mysql", "mariadb"):
            slots_table(self.name, metadata)
        rows = self._statements.fill_slots if kind in ("mysql", "mariadb") else ()
        return script([*creating(metadata.sorted_tables, kind, if_not_exists=True), *rows])

    def table(self, metadata: MetaData) -> Table:
        """Return the table, for Alembic and for queries. On MySQL and MariaDB it also adds `{table}_slots` to
        `metadata`.

        `create()`, or the last three statements of `create_table_sql()`, insert the rows of that table.
        """
        if self._engine.kind == "mysql":
            slots_table(self.name, metadata, self._metadata.schema)
        return outbox_table(self.name, metadata, self._engine.kind, self._metadata.schema)

    async def create(self) -> None:
        """Create the table if it is missing. Safe when many processes do it at once. Raises `TopologyError` if a table
        of that name has other columns."""

        def fill(connection: Connection) -> None:
            for statement in self._missing_fills(connection):
                connection.exec_driver_sql(statement)

        await self._engine.create_tables(self._metadata, self._table.fullname, fill)
        await self._engine.run_unbegun(self.upgrade_on)
        await self.check()

    def upgrade_on(self, connection: Connection, /) -> bool:
        """Called by `create`, and by Django's `migrate`. It returns whether the table has lacked something."""
        return upgrade(connection, [self._table])

    async def check(self) -> None:
        """Raise `TopologyError` if the table is missing or lacks columns, or if `{table}_slots` lacks rows."""
        await self._engine.check_table(self._table, self._home)
        if self._engine.kind == "mysql":
            await self._engine.check_table(self._metadata.tables[f"{self._table.fullname}_slots"], self._home)
            if await self._engine.run(self._missing_fills):
                raise missing_slots_error(self._table.fullname)

    def _missing_fills(self, connection: Connection) -> list[str]:
        """Return the statements that add the missing rows of `{table}_slots`."""
        sql = self._statements
        fills: list[str] = []
        for slots, statement in zip(SLOT_RANGES, sql.fill_slots, strict=True):
            there = connection.execute(sql.count_slots, {"low": slots.start, "end": slots.stop}).scalar_one()
            if there < len(slots):
                fills.append(statement)
        return fills


def _count_and_notify(rows: Sequence[Sequence[object]], later: Callable[[], object] | None) -> int:
    """Return the number of rows. If they are those of an insert that has not notified, do so after the commit."""
    if later is not None and rows and rows[-1][0] == UNSENT:
        later()
    return len(rows)


def _check_record(record: OutboxRecord) -> OutboxRecord:
    if not isinstance(record, OutboxRecord):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(f"record={record!r} is not an OutboxRecord; make one with OutboxRecord.of()")
    check_id(record.id)
    check_target(record.exchange, record.routing_key)
    if record.key is not None:
        check_key("key", record.key)
        if record.due_at is not None:
            raise ConfigurationError("a delayed record would hold up every later one of its key; leave out one of both")
    if record.content_type is not None:
        check_key("content_type", record.content_type)
    return record
