"""Wakes the consumers of a queue: those of this transport directly, and those of others by a notification."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

import sqlalchemy as sa

from acemq._drivers.sql.notifications import notify_later_on
from acemq.transports.base.events import TimedEvent

from .notifications import NOTIFIED_POLL_SECONDS, TOPOLOGY_CHANGED, Debounce, Notification, channel_of, make_notifier
from .reconnector import Reconnector

LISTENER_RESTART_SECONDS = 0.2
"""Pause before a new listening connection is opened: the server may be closing all of them."""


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
