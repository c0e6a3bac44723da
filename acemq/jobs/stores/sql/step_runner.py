"""Runs the steps of a job store on its database, which it opens."""

from collections.abc import Awaitable, Callable, Generator, Sequence
from contextlib import contextmanager
from datetime import timedelta
from functools import partial
from weakref import WeakSet

import sqlalchemy as sa
from sqlalchemy import exc
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.sql.commit_calls import follow_commit
from acemq._drivers.sql.commits import Committer
from acemq._drivers.sql.database import retry_transaction
from acemq._drivers.sql.dialects import DIALECTS, PASSING, SQLITE, ErrorKind
from acemq._drivers.sql.errors import advice_for, error_code, error_text
from acemq._drivers.sql.joining import GIVEN, AsyncTransaction, CallerTransactions, SyncTransaction, is_same_database
from acemq._drivers.sql.sqlite_file import Durability, SqliteFile
from acemq._util.aio import run_in_driver_loop
from acemq._util.checks import check_switch
from acemq.core.clock import SYSTEM, Clock
from acemq.core.security.tls import handshake_error
from acemq.errors import AcemqError, JobRefusedError, SchemaMissingError, StoreUnavailableError, WrongDatabaseError
from acemq.jobs.stores.deaths import Deaths
from acemq.jobs.stores.sql import followups, schema
from acemq.jobs.stores.sql.database import JobDatabase, check_server
from acemq.jobs.stores.sql.notifications import Notifications
from acemq.jobs.stores.sql.postgresql import FastSteps, can_use
from acemq.jobs.stores.sql.rows import to_microseconds
from acemq.jobs.stores.sql.schema import TableLayout, create_advice
from acemq.jobs.stores.sql.tables import shared_tables
from acemq.jobs.stores.sql.transaction import JobTransaction
from acemq.jobs.stores.sql.turns import Turns

_TEXTS = {
    ErrorKind.TRANSIENT: "the database is busy with another transaction",
    ErrorKind.INTERRUPTED: "the database has interrupted a statement",
    ErrorKind.LOST: "the database does not respond",
    ErrorKind.READ_ONLY: "the database is read-only, perhaps since a failover",
    ErrorKind.DENIED: "the database denies access",
    ErrorKind.DATABASE: "there is no such database",
}


class Runner:
    def __init__(
        self,
        engine: AsyncEngine | sa.Engine,
        *,
        is_own: bool,
        schema: str | None,
        prefix: str,
        create_schema: bool | None,
        durability: Durability,
        listen: bool,
        clock: Clock | None,
        deaths: Deaths,
    ) -> None:
        check_switch("create_schema", create_schema)
        check_switch("listen", listen)
        self.database = JobDatabase(engine, durability, is_own=is_own)
        self.dialect = self.database.dialect
        self.tables = shared_tables(self.dialect, prefix, schema)
        self._layout = TableLayout(self.tables, engine)
        self.notifications = Notifications(self.database, self.tables, clock, listen=listen)
        self.turns = Turns(clock or SYSTEM)
        self.fast: FastSteps | None = None
        """The frequent steps, where there is a faster way for them."""
        if can_use(self.database.engine):
            self.fast = FastSteps(self.database, self._layout, self.turns, self.notifications, is_own=is_own)
        self._creates = self.dialect == "sqlite" if create_schema is None else create_schema
        self._deaths = deaths
        self._callers = CallerTransactions()
        self._caller_check = CallerCheck(self.database.sync_engine, self._layout, creates=self._creates)
        self._clock = clock
        self._is_open = self._is_closed = False

    # Opening

    async def open(self) -> None:
        if self._is_open:
            return
        self._is_closed = False
        await self._transact(lambda tx: check_server(tx.connection), read_only=True)
        found = await self._find()
        if not self._creates:
            found.check(self.dialect)
        if (writer := self.database.writer) is not None:
            await self._retry(lambda: writer.call(SqliteFile.use_write_ahead_log))
        if not found.is_complete:
            await self._transact(lambda tx: self._layout.create(tx.connection))
        if found.outdated:
            await self._upgrade_at_opening(found)
        if found.outdated or not found.is_complete:
            found = await self._find()
        self._layout.note(found)
        if self.fast is not None:
            self.fast.name_tables()
        self._caller_check.identity = found.identity
        self._is_open = not self._is_closed

    async def close(self) -> None:
        self._is_open = False
        is_closed = self._is_closed
        self._is_closed = True
        if not is_closed:
            await self.notifications.close()
            await self.database.close()
            if self.fast is not None:
                await self.fast.close()

    async def create(self) -> bool:
        is_created = await self._transact(lambda tx: self._layout.create(tx.connection))
        is_upgraded = await self._upgrade()
        return is_upgraded or is_created

    async def _upgrade(self) -> bool:
        return await self._retry(lambda: self.database.run_without_limit(self._layout.upgrade))

    async def _upgrade_at_opening(self, found: schema.Found) -> None:
        try:
            await self._upgrade()
        except StoreUnavailableError as error:
            if error.transient:
                raise
            raise found.outdated_error(error) from error  # The service's user may not own the tables.

    async def check(self) -> None:
        (await self._find()).check(self.dialect)

    async def _find(self) -> schema.Found:
        return await self._transact(lambda tx: self._layout.find(tx.connection), read_only=True)

    # Steps

    async def run[R](self, work: Callable[[JobTransaction], R]) -> R:
        """Run `work` in a transaction."""
        await self._ensure_open()
        return await self._transact(work)

    async def read[R](self, work: Callable[[JobTransaction], R]) -> R:
        """Run `work`, which changes and locks nothing."""
        await self._ensure_open()
        return await self._transact(work, read_only=True)

    async def look[R](self, work: Callable[[JobTransaction], R]) -> R:
        """Like `read`, for work that makes no settings either. It may run without a transaction."""
        await self._ensure_open()
        result, _ = await self._retry(lambda: self.database.look(partial(self._work, work)))
        return result

    def run_apart[R](self, work: Callable[[JobTransaction], R]) -> R:
        """Run `work` once on a new connection, in a thread without an event loop."""
        self._check_not_closed()
        try:
            return run_in_driver_loop(self.database.run_apart(partial(self._work, work)))[0]
        except (DBAPIError, OSError) as error:
            raise translate(self.dialect, error) from error

    async def wait(self, queues: Sequence[str], timeout: timedelta, since: int | None) -> bool:
        await self._ensure_open()
        self._check_not_closed()
        return await self.notifications.wait(queues, timeout, since)

    async def run_fast[R](self, step: Callable[[int | None], Awaitable[R]]) -> R:
        """Run a step of `fast`. It gets the time, if that is not the database's."""
        await self._ensure_open()
        return await self._retry(lambda: step(self.given_now()))

    async def _ensure_open(self) -> None:
        if not self._is_open and not self._is_closed:
            await self.open()

    def _check_not_closed(self) -> None:
        if self._is_closed:
            raise StoreUnavailableError("the job store is closed; open it again", transient=False)

    async def _transact[R](self, work: Callable[[JobTransaction], R], *, read_only: bool = False) -> R:
        step = partial(self._work, work, has_own_settings=not read_only)
        result, tx = await self._retry(lambda: self.database.run(step, read_only=read_only))
        self.notifications.changes.notify(tx.wakes)
        self._deaths.announce(tx.deaths)
        return result

    def _work[R](
        self,
        work: Callable[[JobTransaction], R],
        connection: sa.Connection,
        *,
        is_callers: bool = False,
        has_own_settings: bool = False,
    ) -> tuple[R, JobTransaction]:
        is_opening = not (self._is_open or is_callers)
        tables = self._layout.known() if is_opening else self._layout.tables(connection)
        tx = JobTransaction(
            connection, tables, self.given_now(), is_callers=is_callers, has_own_settings=has_own_settings
        )
        result = work(tx)
        if tx.followups:
            followups.conclude(tx)
        self.notifications.send(tx)
        return result, tx

    async def _retry[R](self, step: Callable[[], Awaitable[R]]) -> R:
        """Run a step, and again if the database has undone it for the sake of another. Raises errors of the port."""

        def attempt() -> Awaitable[R]:
            self._check_not_closed()
            return step()

        try:
            return await retry_transaction(attempt, self._is_transient, self.database.engine)
        except AcemqError:
            raise
        except Exception as error:
            if isinstance(error, TimeoutError):
                self.database.end_idle()
            raise translate(self.dialect, error) from error

    def _is_transient(self, error: Exception) -> bool:
        return kind_of(self.dialect, error) is ErrorKind.TRANSIENT

    def given_now(self) -> int | None:
        """Return the time of the clock that replaces the database's, if there is one."""
        return None if self._clock is None else to_microseconds(self._clock.now())

    # Steps in the caller's transaction

    async def join[R](self, within: AsyncTransaction, work: Callable[[JobTransaction], R]) -> R:
        join = partial(self._callers.join, within, partial(self._work_for_caller, work))
        with passing_driver_errors(self.dialect):
            try:
                return await join()
            except WrongDatabaseError:
                if not await self._learn_identity():
                    raise
            return await join()

    def join_sync[R](self, within: SyncTransaction, work: Callable[[JobTransaction], R]) -> R:
        with passing_driver_errors(self.dialect):
            return self._callers.join_sync(within, partial(self._work_for_caller, work))

    async def _learn_identity(self) -> bool:
        """Ask the server which tables the store has: two addresses may lead to one database."""
        if self.dialect == "sqlite":
            return False
        try:
            await self._ensure_open()
        except StoreUnavailableError as error:
            if error.transient:
                raise
            return False
        return True

    def _work_for_caller[R](
        self, work: Callable[[JobTransaction], R], connection: sa.Connection, committer: Committer
    ) -> R:
        self._caller_check.prepare(connection)
        result, tx = self._work(work, connection, is_callers=True)
        if tx.wakes:
            self.notifications.commits.notify_after_commit(committer)
        if tx.deaths and committer is not None:
            follow_commit(connection).writes[partial(self._deaths.announce, tx.deaths)] = None
        return result


class CallerCheck:
    """Uses the caller's connection alone: a second one could wait for the caller's locks, or for room in the pool."""

    def __init__(self, engine: sa.Engine, layout: TableLayout, *, creates: bool) -> None:
        self._engine = engine
        self._layout = layout
        self._tables = layout.given
        self._creates = creates
        self._checked: WeakSet[sa.Pool] = WeakSet()
        """Pools that lead to the store's database."""
        self.identity: tuple[str, str] | None = None
        """The identity of the store's tables, once the store was open.

        Until then, the addresses of the engines are compared.
        """

    def prepare(self, connection: sa.Connection) -> None:
        """Raise `WrongDatabaseError` or `SchemaMissingError` if the store cannot write through this connection."""
        is_file = connection.dialect.name == "sqlite"
        if is_file:
            self._lock_file(connection)
        if connection.engine.pool in self._checked:
            return
        if not is_file and is_same_database(connection.engine, self._engine):
            named = self._layout.tables(connection)
        else:
            named = self._tables
        found = schema.find(connection, named)
        if not self._is_same_database(connection.engine, found):
            raise WrongDatabaseError(
                f"{GIVEN} is on another database than that of the job store; one transaction cannot be on "
                "both. Create the store with the engine of the session"
            )
        if is_file and self._creates and self.identity is None:
            # Neither change is remembered, as the caller may roll back.
            if not found.is_complete:
                schema.create(connection, self._tables)
            if found.outdated:
                self._layout.upgrade(connection)
        else:
            found.check(connection.dialect.name)
            self._checked.add(connection.engine.pool)

    def _is_same_database(self, engine: sa.Engine, found: schema.Found) -> bool:
        if self.identity is None or engine.dialect.name == "sqlite":  # the copy of a file has the same id
            return is_same_database(engine, self._engine)
        return engine.pool is self._engine.pool or found.identity == self.identity

    def _lock_file(self, connection: sa.Connection) -> None:
        """Begin with a write that changes nothing. After a read, SQLite would refuse at once instead of waiting."""
        try:
            connection.execute(sa.delete(self._tables.meta).where(sa.false()))
        except DBAPIError as error:
            if SQLITE.error_kind(error) is not ErrorKind.SCHEMA:
                raise


# Errors of a driver. They leave the store only from a transaction of the caller.


def kind_of(dialect: str, error: BaseException) -> ErrorKind:
    if isinstance(error, exc.TimeoutError):  # The wait for a connection of the pool has timed out.
        return ErrorKind.LOST
    if type(error).__name__ in ("InterfaceError", "InternalClientError") and "asyncpg" in type(error).__module__:
        return ErrorKind.LOST  # its connection was closed, and these have no code
    is_operational = type(error).__name__ == "OperationalError"  # SQLAlchemy's class, or psycopg's own
    if dialect == "postgresql" and is_operational and error_code(getattr(error, "orig", error)) is None:
        return ErrorKind.LOST  # psycopg could not connect or has lost its connection, and gives only a text
    return DIALECTS[dialect].error_kind(error)


def translate(dialect: str, error: Exception) -> AcemqError:
    """Return the error of the port that says the same."""
    kind = kind_of(dialect, error)
    text = error_text(error)
    match kind:
        case ErrorKind.SCHEMA:
            return SchemaMissingError(
                f"a table or column of the job store is missing: {text}. {create_advice(dialect)}"
            )
        case ErrorKind.VALUE:
            return JobRefusedError("value", None, f"cannot be stored in this database: {text}")
        case _ if refusal := handshake_error("the database", error):
            return StoreUnavailableError(str(refusal), transient=False)
        case ErrorKind.FULL:
            return StoreUnavailableError(f"the database has no room: {text}. Free space on its disk")
        case _:
            reason = _TEXTS.get(kind, "the database has refused a statement")
            return StoreUnavailableError(f"{reason}: {text}{advice_for(error)}", transient=kind in PASSING)


@contextmanager
def passing_driver_errors(dialect: str) -> Generator[None]:
    """Surround work in a caller's transaction.

    An error may have ended that, so the call alone must not be tried again.
    """
    try:
        yield
    except exc.DBAPIError as error:
        if kind_of(dialect, error) in (ErrorKind.SCHEMA, ErrorKind.VALUE):
            raise translate(dialect, error) from error
        raise
