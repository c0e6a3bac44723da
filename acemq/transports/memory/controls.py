"""The memory broker with controls for tests: they block publishing, cut connections, and let single calls fail."""

import threading
from dataclasses import dataclass
from functools import partial
from typing import Literal, cast
from weakref import WeakValueDictionary

from msgspec import UNSET, UnsetType

from acemq.core.clock import SYSTEM, Clock, Duration, optional_duration
from acemq.core.headers import Headers
from acemq.core.transport import LostBy
from acemq.errors import ConfigurationError
from acemq.transports.memory.broker import Broker
from acemq.transports.memory.faults import Stallable, check_verb
from acemq.transports.memory.profiles import MAX_MESSAGE_BYTES, Profile

_brokers_by_name: WeakValueDictionary[str, MemoryBroker] = WeakValueDictionary()
_brokers_lock = threading.Lock()


@dataclass(frozen=True, kw_only=True)
class StoredMessage:
    """A message in a `snapshot`."""

    queue: str
    state: Literal["ready", "held", "delayed"]
    message_id: str | None
    body: bytes
    content_type: str | None
    headers: Headers
    exchange: str
    routing_key: str
    priority: int | None
    deliveries: int
    """How often it was delivered."""
    until: float | None
    """End of the lease or of the delay, by the broker's clock."""


class MemoryBroker(Broker):
    """A broker for any number of clients, on any loops and threads. It lives as long as one of them or this object.

    `lease=None`: a delivery stays unacknowledged until it is settled or its connection is lost, as on RabbitMQ.
    `faults.next` plans how single operations end. `expired` counts expired messages by queue.
    """

    @staticmethod
    def named(
        name: str,
        *,
        clock: Clock | None = None,
        profile: Profile | None = None,
        lease: Duration | UnsetType | None = UNSET,
        max_message: int | None = None,
    ) -> MemoryBroker:
        """Return the broker of this name in this process, and make it with these options if necessary. An existing one
        must have them."""
        if not isinstance(lease, UnsetType):
            lease = optional_duration("lease", lease)
        options: dict[str, object] = {"clock": clock, "profile": profile, "lease": lease, "max_message": max_message}
        with _brokers_lock:
            broker = _brokers_by_name.get(name)
            if broker is None:
                broker = _brokers_by_name[name] = MemoryBroker(
                    clock=clock or SYSTEM,
                    profile=profile,
                    lease=None if isinstance(lease, UnsetType) else lease,
                    max_message=max_message or MAX_MESSAGE_BYTES,
                )
                broker.name = name
        for option, wanted in options.items():
            found: object = getattr(broker, option)
            omitted = UNSET if option == "lease" else None
            if wanted is not omitted and found != wanted:
                raise ConfigurationError(
                    f"memory broker {name!r} exists with {option}={found!r}, not {wanted!r}; leave it out to share it"
                )
        return broker

    def block(self, reason: str) -> None:
        """Refuse each publish at once, with this reason."""
        self.blocked = reason
        self._notify_clients()

    def unblock(self) -> None:
        self.blocked = None
        self._notify_clients()

    def refuse_dials(self, on: bool = True) -> None:
        """Refuse new connections."""
        self.refuses_connections = on

    def stall(self, verb: Stallable) -> None:
        """Answer no call of this operation until `release`; each fails at its own time limit. `deliver`: deliver
        nothing."""
        self.stalled.add(check_verb(verb))

    def release(self, verb: Stallable) -> None:
        self.stalled.discard(check_verb(verb))
        with self.lock:
            for queue in self.queues.values():
                self.feed(queue)
        self._notify_clients()

    def disconnect(self, reason: str, *, client: str | None = None) -> None:
        """Disconnect all clients, or those that connected with `name=client`. Their unacknowledged deliveries are
        requeued, and the transports reconnect."""
        for link in tuple(self.links):
            if client in (None, link.name.partition("@")[0]):  # a connection appends its host
                self.unlink(link, LostBy.CONNECTION)
                link.call(partial(link.lost, link, reason))

    def remove(self, queue: str, count: int) -> int:
        """Delete up to `count` unacknowledged messages, those delivered first, as an operator might. Returns their
        number."""
        with self.lock:
            memory_queue = self.queue(queue)
            taken = tuple(memory_queue.held.values())[:count]
            for message in taken:
                self.discard(message, LostBy.QUEUE)
            self.feed(memory_queue)
            return len(taken)

    def wipe(self) -> None:
        """Delete everything, the topology included. Clients stay connected, notice it, and declare their topology
        again."""
        with self.lock:
            for name in tuple(self.queues):
                self.drop_queue(name)
            self.exchanges.clear()
            self.wipes += 1
        for link in tuple(self.links):
            link.call(link.restore)

    def snapshot(self) -> list[StoredMessage]:
        """Return every message with its state: by queue, and there ready, unacknowledged and delayed ones, each in
        order."""
        with self.lock:
            self._catch_up()
            return [
                StoredMessage(
                    queue=queue.name,
                    state=cast(Literal["ready", "held", "delayed"], message.state),
                    message_id=message.message_id,
                    body=message.body,
                    content_type=message.content_type,
                    headers=message.copy_headers(),
                    exchange=message.exchange,
                    routing_key=message.routing_key,
                    priority=message.priority,
                    deliveries=message.deliveries,
                    until=message.until,
                )
                for queue in self.queues.values()
                for message in (*queue.ready_messages(), *queue.held.values(), *queue.delayed.values())
            ]

    def _notify_clients(self) -> None:
        for link in tuple(self.links):
            link.call(link.changed)
