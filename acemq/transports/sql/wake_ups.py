"""Wakes the consumers of a queue: those of this transport directly, and those of others by a notification.

For messages from other processes, PostgreSQL sends notifications. A SQLite file is checked for changes.
"""

import asyncio
import logging
import time
from collections.abc import Callable, Coroutine
from contextlib import suppress
from hashlib import sha256
from math import inf
from typing import Any, Protocol

import msgspec
import sqlalchemy as sa

from acemq._drivers.sql.errors import error_text
from acemq._drivers.sql.notifications import PostgresListener
from acemq._drivers.sql.notifying import NotifyLater, notify_later_on
from acemq._drivers.sql.sqlite_file import SqliteFile
from acemq._drivers.sql.statements import TableNames
from acemq._util.aio import end_task
from acemq.transports.base.events import TimedEvent

from .database import Database, FileDatabase, ServerDatabase
from .reconnector import Reconnector

log = logging.getLogger("acemq.sql")

LISTENER_RESTART_SECONDS = 0.2
"""Pause before a new listening connection is opened: the server may be closing all of them."""

FILE_CHECK_SECONDS = 0.02
"""Pause between two checks of a SQLite file."""
DEBOUNCE_SECONDS = 0.025
"""Shortest time between two notifications for one queue: notifications make commits wait for each other."""
NOTIFIED_POLL_SECONDS = 5.0
"""Pause between two fetches of an idle consumer that is notified of new messages."""
TOPOLOGY_CHANGED = "t"
"""Payload of a notification that the topology has changed."""


class WakeUps:
    """The waiting consumers of one transport, and the notifications that it sends and receives."""

    def __init__(
        self, reconnector: Reconnector, instance_id: str, probe: Callable[[], Coroutine[Any, Any, None]]
    ) -> None:
        """`probe` checks whether the connection works and whether the topology has changed."""
        database = reconnector.database
        self._reconnector = reconnector
        self._database = database
        self._instance_id = instance_id
        self._probe = probe
        self._waiters: dict[int, set[TimedEvent]] = {}
        self.notifier = make_notifier(
            database,
            self._on_notification,
            self._reconnector.report_loss,
            lambda: self._reconnector.track(self.restart_listener()),
            self._instance_id,
        )
        self.has_lost_listener = False
        """The listening connection has ended. Each cleanup tries to open a new one."""
        self._channel = channel_of(database.tables)
        self._notifies = database.dialect.name == "postgresql" and self._database.options.listen
        self._debounce = Debounce(self._notify_queues)

    @property
    def poll_seconds(self) -> float:
        """The longest time that an idle consumer waits for a wake-up."""
        poll = self._database.options.poll.total_seconds()
        if self._notifies and self.notifier.is_connected:
            return max(NOTIFIED_POLL_SECONDS, poll)
        return poll

    @property
    def is_notified(self) -> bool:
        return self.notifier.is_connected

    # Consumers of this transport

    def add_waiter(self, queue: int, wake_up: TimedEvent) -> None:
        self._waiters.setdefault(queue, set()).add(wake_up)

    def remove_waiter(self, queue: int, wake_up: TimedEvent) -> None:
        waiters = self._waiters.get(queue)
        if waiters is not None:
            waiters.discard(wake_up)
            if not waiters:
                del self._waiters[queue]

    def wake_consumers(self, queue: int) -> None:
        for wake_up in self._waiters.get(queue, ()):
            wake_up.set()

    def wake_all(self) -> None:
        for each in tuple(self._waiters):
            self.wake_consumers(each)

    # Receiving notifications

    def _on_notification(self, queue: int | None) -> None:
        if queue is not None:
            self.wake_consumers(queue)
            return
        self.wake_all()
        if self._notifies and self._reconnector.is_connected:
            self._reconnector.track(self._probe())

    async def restart_listener(self) -> None:
        """Replace the listening connection, and probe whether the main one is lost, too."""
        self.has_lost_listener = True
        await asyncio.sleep(LISTENER_RESTART_SECONDS)
        if self._reconnector.is_connected:
            await self._probe()
        if self._reconnector.is_connected:
            await self.notifier.start()
            self.has_lost_listener = not self.notifier.is_connected

    # Sending notifications

    def announce(self, queue_ids: set[int]) -> None:
        """Wake the consumers of these queues at once, and notify other processes soon."""
        for queue_id in queue_ids:
            self.wake_consumers(queue_id)
        if self._notifies:
            self._debounce.schedule(queue_ids)

    def announce_write(self, queue_ids: set[int], notified: set[int], began: float) -> None:
        """Announce the queues of a write that began at `began`. It has sent the notifications for `notified` itself."""
        for queue_id in queue_ids:
            self.wake_consumers(queue_id)
        if self._notifies:
            self._debounce.sent(notified, began)
            self._debounce.schedule(queue_ids - notified)

    def own_notification(self) -> Notification | None:
        """Return the notification for a write of this transport. It leaves out the queues that have just had one."""
        if not self._notifies:
            return None
        return Notification(self._channel, self._instance_id, self._debounce.recent())

    def caller_notification(self, connection: sa.Connection) -> Notification | None:
        """Return the notification for a caller's transaction. It is for all processes, this one included."""
        return Notification(self._channel, "", later=notify_later_on(connection)) if self._notifies else None

    def notify_topology_changed(self) -> None:
        if self._notifies:
            self._notify(TOPOLOGY_CHANGED)

    def cancel_scheduled_notifications(self) -> None:
        self._debounce.stop()

    def _notify_queues(self, queues: set[int]) -> None:
        for queue in queues:
            self._notify(str(queue))

    def _notify(self, what: str) -> None:
        parameters = {"channel": self._channel, "payload": f"{what}@{self._instance_id}"}
        if self._reconnector.is_connected:
            self._reconnector.run_background(
                lambda connection: connection.execute(self._database.statements["notify"], parameters), autocommit=True
            )


# Notifications from other processes


class Notification(msgspec.Struct, frozen=True):
    """The settings for notifying other processes, where the database can do that."""

    channel: str
    sender: str
    """The process that needs no notification. Empty if it does, because it does not see the commit."""
    recent: frozenset[int] = frozenset()
    """Queues that had a notification a moment ago."""
    later: NotifyLater | None = None
    """For a caller's transaction that can notify after its commit."""


class Notifier(Protocol):
    @property
    def is_connected(self) -> bool: ...
    async def start(self) -> None: ...
    async def stop(self) -> None: ...


def channel_of(tables: TableNames) -> str:
    return f"acemq_{sha256(f'{tables.schema}.{tables.prefix}'.encode()).hexdigest()[:8]}"


def make_notifier(
    database: Database,
    on_notification: Callable[[int | None], None],
    on_replaced: Callable[[str], None],
    on_listener_lost: Callable[[], object],
    instance_id: str,
) -> Notifier:
    """Return the notifier that suits the database.

    `on_notification` gets the id of a queue, or `None` if any queue may have new messages. `on_replaced`: another file
    is in place of the database. `on_listener_lost`: the listening connection has ended and must be started again.
    """
    if isinstance(database, FileDatabase):
        return FileNotifier(database, on_notification, on_replaced)
    if isinstance(database, ServerDatabase) and database.can_listen:
        return PostgresNotifier(database, on_notification, on_listener_lost, instance_id)
    return NoNotifier()


class NoNotifier:
    """Without notifications, consumers poll."""

    is_connected = False

    async def start(self) -> None: ...
    async def stop(self) -> None: ...


class FileNotifier:
    def __init__(
        self, file: FileDatabase, on_notification: Callable[[int | None], None], on_replaced: Callable[[str], None]
    ) -> None:
        self._file = file
        self._on_notification = on_notification
        self._on_replaced = on_replaced
        self._task: asyncio.Task[None] | None = None
        self.is_connected = False

    async def start(self) -> None:
        seen = await self._version()
        if self._task is None:
            self._task = asyncio.create_task(self._watch(seen), name="acemq watches its file")

    async def stop(self) -> None:
        task = self._task
        self._task = None
        if task is not None:
            await end_task(task)
        self.is_connected = False

    async def _watch(self, seen: object) -> None:
        while True:
            await asyncio.sleep(FILE_CHECK_SECONDS)
            before = seen
            seen = await self._version()
            if self.is_connected and seen != before:
                self._on_notification(None)

    async def _version(self) -> object:
        version = None
        if self._file.is_replaced():
            self._on_replaced("another file is in its place")
        else:
            with suppress(Exception):  # the reconnector notices a loss by itself
                version = await self._file.call(SqliteFile.data_version)
        self.is_connected = version is not None
        return version


class PostgresNotifier:
    """Wakes consumers by PostgreSQL's notifications. Without them, consumers poll."""

    def __init__(
        self,
        server: ServerDatabase,
        on_notification: Callable[[int | None], None],
        on_listener_lost: Callable[[], object],
        instance_id: str,
    ) -> None:
        self._server = server
        self._on_notification = on_notification
        self._instance_id = instance_id
        self.listener = PostgresListener(
            lambda: server.listener_engine(), channel_of(server.tables), self._on_payload, on_listener_lost
        )
        self._has_warned = False

    @property
    def is_connected(self) -> bool:
        return self.listener.is_connected

    async def start(self) -> None:
        """Begin to listen. A failure is logged once, and consumers poll instead."""
        try:
            await self.listener.start()
        except Exception as error:
            if not self._has_warned:
                self._has_warned = True
                log.warning(
                    "LISTEN has failed on %s: %s; polling every %s instead. Behind a pooler that assigns a session "
                    "per transaction write listen=false",
                    self._server.address.endpoint,
                    error_text(error),
                    self._server.options.poll,
                )

    async def stop(self) -> None:
        await self.listener.stop()

    def _on_payload(self, payload: str | None) -> None:
        what, _, sender = (payload or "").partition("@")
        if sender != self._instance_id:
            self._on_notification(int(what) if what.isdecimal() else None)


class Debounce:
    """Debounces notifications: at most one for each queue in `DEBOUNCE_SECONDS`."""

    def __init__(self, send: Callable[[set[int]], None]) -> None:
        self._send = send
        self._sent_at: dict[int, float] = {}
        self._scheduled: dict[int, float] = {}
        """Queues with a scheduled notification, and when it was scheduled. Messages committed before that may lack
        one."""
        self._timer: asyncio.TimerHandle | None = None

    def recent(self) -> frozenset[int]:
        now = time.monotonic()
        self._sent_at = {queue: at for queue, at in self._sent_at.items() if now - at < DEBOUNCE_SECONDS}
        return frozenset(self._sent_at)

    def sent(self, queues: set[int], began: float) -> None:
        """Note notifications that a write sent.

        `began`: when that write began. Its answer may arrive after that of a later commit, whose notification is still
        scheduled and must stay so.
        """
        self._sent_at.update(dict.fromkeys(queues, time.monotonic()))
        for queue in queues:
            if self._scheduled.get(queue, inf) < began:
                del self._scheduled[queue]

    def schedule(self, queues: set[int]) -> None:
        self._scheduled.update(dict.fromkeys(queues, time.monotonic()))
        if self._scheduled and self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(DEBOUNCE_SECONDS, self._flush)

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()

    def _flush(self) -> None:
        self._timer = None
        scheduled = set(self._scheduled)
        self._scheduled = {}
        if scheduled:
            self.sent(scheduled, time.monotonic())
            self._send(scheduled)
