"""Wakes workers when there may be work for them. A notification that is lost costs one poll interval, and no job."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from datetime import timedelta
from typing import cast

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.sql.commits import CommitNotifier
from acemq._drivers.sql.install_lock import stable_hash
from acemq._drivers.sql.notifications import PostgresListener
from acemq._drivers.sql.notifying import UNSENT, NotifyLater, notify_later_on, notifying
from acemq._drivers.sql.sqlite_file import FileThread, SqliteFile
from acemq._util.aio import end_task
from acemq.core.clock import SYSTEM, Clock
from acemq.jobs.stores.changes import ANY_QUEUE, Changes
from acemq.jobs.stores.sql.database import JobDatabase
from acemq.jobs.stores.sql.tables import JobTables
from acemq.jobs.stores.sql.transaction import JobTransaction

FILE_CHECK_SECONDS = 0.1
_NOTIFY = {
    can_wait: sa.text(f"SELECT {notifying(':channel', ':queue', can_wait=can_wait)}") for can_wait in (False, True)
}


def channel_of(tables: JobTables) -> str:
    # Without the schema: one process may name it, and another find it by its search path.
    return f"acemq_jobs_{abs(stable_hash(tables.jobs.name)):x}"


def notify_workers(tx: JobTransaction, channel: str, later: NotifyLater | None) -> None:
    """Wake the workers of all processes, at the commit or just after it."""
    for queue in tx.wakes - tx.notified:
        answer = tx.connection.scalar(_NOTIFY[later is not None], {"channel": channel, "queue": queue})
        if later is not None and answer == UNSENT:
            later(channel, queue)


class Notifications:
    def __init__(self, database: JobDatabase, tables: JobTables, clock: Clock | None, *, listen: bool) -> None:
        self.changes = Changes(clock or SYSTEM)
        self.commits = CommitNotifier()
        """Reports the commits of callers in this process, where the database does not."""
        self.channel: str | None = None
        """PostgreSQL's channel. The payload of a notification is the name of a queue."""
        self._database = database
        self._listener: PostgresListener | None = None
        self._task: asyncio.Task[None] | None = None
        if listen and database.dialect == "postgresql":
            self.channel = channel_of(tables)
            if isinstance(database.engine, AsyncEngine):
                self._listener = PostgresListener(lambda: cast("AsyncEngine", database.engine), self.channel, self.wake)
        self.hears_other_processes = self._listener is not None or database.writer is not None

    def send(self, tx: JobTransaction) -> None:
        """Notify other processes of the commit."""
        if self.channel is not None and tx.wakes:
            notify_workers(tx, self.channel, notify_later_on(tx.connection) if tx.is_callers else None)

    def wake(self, queue: str | None = None) -> None:
        """Wake the workers of this process."""
        self.changes.notify((queue or ANY_QUEUE,))

    async def wait(self, queues: Sequence[str], timeout: timedelta, since: int | None) -> bool:
        if self._task is None:  # a program that only enqueues never listens
            self._task = asyncio.create_task(self._listen(), name="acemq listens for jobs")
        return await self.changes.wait(queues, timeout, since)

    async def close(self) -> None:
        self.changes.end()
        task, self._task = self._task, None
        if task is not None:
            await end_task(task)

    async def _listen(self) -> None:
        if self._listener is not None:
            await self._listener.keep_listening()
        elif self._database.writer is not None:
            await self._watch(self._database.writer)
        else:
            await self.commits.listen(self.wake)

    async def _watch(self, writer: FileThread) -> None:
        seen: object = None
        while True:
            with suppress(Exception):  # the next fetch reports it
                # The writer's version leaves out its own commits, such as heartbeats.
                before, seen = seen, await writer.call(SqliteFile.data_version)
                if seen != before:
                    self.wake()
            await asyncio.sleep(FILE_CHECK_SECONDS)
