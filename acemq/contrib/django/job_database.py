"""The tables of the jobs, written and read on Django's own connection and in its transaction."""

from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager, nullcontext
from functools import partial
from typing import Any

import sqlalchemy as sa
from django.db import DatabaseError, connections, transaction
from django.db.backends.base.base import BaseDatabaseWrapper
from msgspec.structs import replace
from sqlalchemy.exc import DBAPIError

from acemq._drivers.sql.borrowed_connection import borrow
from acemq._drivers.sql.compiled import pyformat_text
from acemq._drivers.sql.dialects import ErrorKind
from acemq._drivers.sql.notifying import notify_later_in_django
from acemq._drivers.sql.upgrades import upgrade
from acemq._util.write_watches import note_write
from acemq.contrib.django.address import VENDORS, driver_connection
from acemq.contrib.django.environment import is_testing
from acemq.contrib.django.history import History
from acemq.core.clock import SYSTEM, Clock
from acemq.core.direct_calls import DIRECT_CALL_WATCHER
from acemq.errors import ConfigurationError, SchemaMissingError
from acemq.jobs.stores.deaths import Death
from acemq.jobs.stores.rules import check_new_jobs
from acemq.jobs.stores.sql import followups, inserting, reading, schema, settling, signals
from acemq.jobs.stores.sql.notifications import channel_of, notify_workers
from acemq.jobs.stores.sql.postgresql_insert import insert_at_once, with_array_literals
from acemq.jobs.stores.sql.results import NewStep, record_new_step
from acemq.jobs.stores.sql.rows import PENDING, Values, to_microseconds, to_record, to_time
from acemq.jobs.stores.sql.schema import TableLayout
from acemq.jobs.stores.sql.step_runner import kind_of
from acemq.jobs.stores.sql.tables import JobTables, shared_tables
from acemq.jobs.stores.sql.transaction import JobTransaction, latest_rows
from acemq.jobs.values import EncodedResult, FencedId, Inserted, NewJob, Signal, Succeed


class DjangoJobDatabase:
    """Each call uses the connection of the calling thread, and raises Django's errors as a query would."""

    def __init__(self, alias: str, *, prefix: str = "acemq_", schema: str | None = None, listen: bool = True) -> None:
        if alias not in connections:
            raise ConfigurationError(
                f"DATABASES has no alias {alias!r}; set 'database' in OPTIONS of TASKS to one of: "
                + ", ".join(connections)
            )
        self.alias = alias
        self.vendor = connections[alias].vendor
        if self.vendor not in VENDORS:
            raise ConfigurationError(
                f"database {alias!r} is not PostgreSQL, MySQL, MariaDB or SQLite, so it cannot keep jobs; "
                "name another as 'database' in OPTIONS of TASKS, or give a URL as 'store'"
            )
        self.clock: Clock | None = None
        """Replaces the clock of the database, in a test."""
        self._tables = shared_tables(self.vendor, prefix, schema)
        self._channel = channel_of(self._tables) if listen and self.vendor == "postgresql" else None
        self._layout = TableLayout(self._tables)
        self._is_checked = False

    @property
    def is_in_transaction(self) -> bool:
        return not self._database.get_autocommit()

    def insert(self, jobs: Sequence[NewJob], max_payload: int) -> list[Inserted]:
        """Store jobs in the open transaction, or commit them."""
        check_new_jobs(jobs, max_payload)
        note_write(self._database.connection)
        if (watcher := DIRECT_CALL_WATCHER.get()) is not None:
            for job in jobs:
                watcher.before_django_enqueue(job.task, self._database, has_key=job.dedupe is not None)
        if self.vendor == "postgresql" and self.clock is None:
            later = notify_later_in_django(self._database)
            if stored := insert_at_once(self._query, self._found_tables(), jobs, self._now(), self._channel, later):
                return stored
        # A dependency may be refused here. Without a savepoint, Django would then undo the caller's work.
        with self._writing(savepoint=any(job.after for job in jobs)) as tx:
            inserted = inserting.insert_and_wake(tx, jobs)
            return [replace(each, created_at=to_time(tx.now)) if each.was_new else each for each in inserted]

    def _query(self, statement: sa.TextClause, values: Values) -> Sequence[Any]:
        """Django's own cursor needs no `atomic()` around one statement."""
        with self._errors(), transaction.mark_for_rollback_on_error(self.alias), self._database.cursor() as cursor:
            cursor.execute(pyformat_text(statement, self.vendor), with_array_literals(values))
            return cursor.fetchall()

    def write[R](self, work: Callable[[JobTransaction], R]) -> tuple[R, list[Death]]:
        """Run a step in the open transaction, or commit it. A refusal does not undo the caller's work."""
        note_write(self._database.connection)
        with self._writing(savepoint=True, of_latest_rows=True) as tx:
            return work(tx), tx.deaths

    def read[R](self, work: Callable[[JobTransaction], R]) -> R:
        if self.vendor != "postgresql":
            with self._borrowed() as tx:
                return work(tx)
        with transaction.atomic(self.alias):
            with self._borrowed() as tx:
                result = work(tx)
            transaction.set_rollback(True, self.alias)  # a step may change settings of the planner
        return result

    def join[R](self, work: Callable[[JobTransaction], R]) -> R:
        """Run a step in the open transaction, which cannot commit if the step fails."""
        with self._writing() as tx:
            return work(tx)

    def record_step(self, job: FencedId, name: str, result: EncodedResult) -> bool:
        return self.join(partial(record_new_step, step=NewStep(job, name, result)))

    def finish(self, done: Succeed) -> bool:
        """Record a success in the open transaction. `False`: the run has lost its job."""
        return self.join(partial(settling.finish, done=done))

    def signal(self, signal: Signal) -> bool:
        """Store a signal in the open transaction, or commit it."""
        note_write(self._database.connection)
        with self._writing(savepoint=True) as tx:  # With a savepoint, a refusal does not undo the caller's work.
            return signals.send(tx, signal)

    def history(self, job_id: str) -> History | None:
        with self._borrowed() as tx:
            if (found := reading.find(tx, job_id)) is None:
                return None
            place, row, result = found
            attempts = reading.attempts(tx, job_id) if row["has_attempts"] else []
            return History(to_record(place, row), attempts, result, to_time(tx.now))

    def waiting_tasks(self, queues: Sequence[str]) -> set[str]:
        """Return the tasks of the jobs that wait in these queues."""
        s = self._tables.subqueue_rows
        j = self._tables.jobs
        is_in = [j.c[name] == s.c[name] for name in ("queue", "task", "node", "rank_key")]
        has_job = sa.exists().where(j.c.state == sa.literal_column(str(PENDING)), *is_in)
        with self._borrowed() as tx:
            return set(tx.connection.scalars(sa.select(s.c.task).where(s.c.queue.in_(queues), has_job)))

    def create_tables(self) -> bool:
        """Create, complete or upgrade the tables. Returns whether something was missing."""
        with transaction.atomic(self.alias), self._connection() as connection:
            is_created = schema.create(connection, self._tables)
        with self._connection() as connection:
            is_upgraded = upgrade(connection, self._tables.all)
        self._layout = TableLayout(self._tables)
        self._is_checked = False
        return is_created or is_upgraded

    def empty_tables(self) -> None:
        """Delete all rows, also those in the tables of an older release."""
        with transaction.atomic(self.alias, savepoint=False), self._connection() as connection:
            for table in self._tables.all:
                if table is not self._tables.meta:
                    connection.execute(sa.delete(table))

    def not_migrated(self) -> SchemaMissingError:
        option = "" if self.alias == "default" else f" --database {self.alias}"
        return SchemaMissingError(
            f"database {self.alias!r} lacks the tables for jobs, or has those of an older release; "
            f"add 'acemq.contrib.django' to INSTALLED_APPS, and run `manage.py migrate{option}`"
        )

    @property
    def _database(self) -> BaseDatabaseWrapper:
        return connections[self.alias]

    @contextmanager
    def _writing(self, *, savepoint: bool = False, of_latest_rows: bool = False) -> Generator[JobTransaction]:
        with (
            transaction.atomic(self.alias, savepoint=savepoint),
            self._borrowed(writes=True) as tx,
            latest_rows(tx.connection) if of_latest_rows else nullcontext(),
        ):
            yield tx
            if tx.followups:
                followups.conclude(tx)
            if self._channel is not None:
                notify_workers(tx, self._channel, notify_later_in_django(self._database))

    @contextmanager
    def _borrowed(self, *, writes: bool = False) -> Generator[JobTransaction]:
        now = self._now()
        with self._connection() as connection:
            if writes and self.vendor == "sqlite":
                # A write that changes nothing. After a read, SQLite would refuse at once instead of waiting.
                connection.execute(sa.delete(self._tables.meta).where(sa.false()))
            yield JobTransaction(connection, self._checked_tables(connection), now, is_callers=True)

    def _now(self) -> int | None:
        """Return the time, unless that of the database counts."""
        clock = self.clock or (SYSTEM if is_testing() else None)  # time_machine does not move that of a database
        return None if clock is None else to_microseconds(clock.now())

    def _checked_tables(self, connection: sa.Connection) -> JobTables:
        """Return the tables. No store is opened for Django's connections, so the first call checks them."""
        tables = self._layout.tables(connection)
        if not (self._is_checked or schema.is_upgraded(connection, tables)):
            raise self.not_migrated()
        self._is_checked = True
        return tables

    def _found_tables(self) -> JobTables:
        if self._is_checked:
            return self._layout.known()
        with transaction.mark_for_rollback_on_error(self.alias), self._borrowed() as tx:
            return tx.tables

    @contextmanager
    def _connection(self) -> Generator[sa.Connection]:
        connection = borrow(driver_connection(self.alias), vars(self._database).setdefault("acemq_info", {}))
        with self._errors(), self._database.wrap_database_errors:
            try:
                yield connection
            except DBAPIError as error:
                raise error.orig or error from None

    @contextmanager
    def _errors(self) -> Generator[None]:
        try:
            yield
        except DatabaseError as error:
            if kind_of(self.vendor, error.__cause__ or error) is ErrorKind.SCHEMA:
                raise self.not_migrated() from error
            raise
