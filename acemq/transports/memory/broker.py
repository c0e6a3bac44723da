"""The memory broker: routes, stores, delivers, requeues and expires messages."""

import asyncio
import threading
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from typing import cast

from msgspec.structs import replace

from acemq.core.clock import SYSTEM, Clock, Duration, optional_duration
from acemq.core.headers import HeaderValue
from acemq.core.topology import Queue
from acemq.core.transport import (
    ROUTED,
    AccessDenied,
    Capabilities,
    Delivery,
    ExchangeMissing,
    Kind,
    LostBy,
    MessageTooLarge,
    Nacked,
    Outgoing,
    Published,
    PublishResult,
    QueueFull,
    QueueMissing,
    Renewal,
    Settled,
    Settlement,
    TransportError,
    Unroutable,
    Verb,
)
from acemq.errors import CapabilityError, ConfigurationError
from acemq.transports.memory.faults import PlannedFaults
from acemq.transports.memory.headers import check_headers
from acemq.transports.memory.profiles import MAX_MESSAGE_BYTES, Profile
from acemq.transports.memory.queues import (
    DELAYED,
    HELD,
    ClientLink,
    DeliveryHandle,
    DeliveryHolder,
    GroupedQueue,
    MemoryQueue,
    QueuedMessage,
    Subscription,
    log,
)
from acemq.transports.memory.routing import MemoryExchange
from acemq.transports.memory.timers import CLOCK_RESOLUTION_SECONDS, TimerKind, TimerQueue


class Broker:
    """A broker with its queues, exchanges and clients.

    Private methods must be called under `lock`, and so must public ones whose docstring says so.
    """

    def __init__(
        self,
        *,
        clock: Clock = SYSTEM,
        profile: Profile | None = None,
        lease: Duration | None = None,
        max_message: int = MAX_MESSAGE_BYTES,
    ) -> None:
        lease = optional_duration("lease", lease)
        self.clock = clock
        self.profile = profile or Profile.FULL
        self.lease = lease
        self.max_message = min(max_message, self.profile.capabilities.max_message or max_message)
        if lease is not None and not (self.profile.fences or self.profile.capabilities.lease):
            raise ConfigurationError(f"lease={lease}: profile {self.profile.name} has no leases")
        self.name: str | None = None
        self.capabilities: Capabilities = self.profile.with_terms(lease, self.max_message)
        self.of_exchanges: Capabilities = replace(self.capabilities, **self.profile.of_exchanges)
        self.lock = threading.Lock()
        """Held for microseconds, and never during a callback."""
        self.queues: dict[str, MemoryQueue] = {}
        self.exchanges: dict[str, MemoryExchange] = {}
        self.links: list[ClientLink] = []
        self.blocked: str | None = None
        """Why publishing is blocked; `None`: it is not."""
        self.refuses_connections = False
        """New connections are refused."""
        self.stalled: set[str] = set()
        """Operations whose calls get no answer."""
        self.faults = PlannedFaults()
        self.wipes = 0
        """How often all data was deleted."""
        self.expired: Counter[str] = Counter()
        """Number of expired messages by queue."""
        self._timers = TimerQueue(clock, self.links, self._on_timer)
        self._waiting_for_queue: dict[str, list[Subscription]] = {}
        self._position = self._token = 0

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name or 'private'}, {self.profile.name}, {len(self.queues)} queues>"

    @property
    def switched(self) -> bool:
        """Whether a test's control or fault may affect the next publish or settlement."""
        return bool(self.blocked is not None or self.stalled or self.faults.planned)

    # Publishing

    def publish(self, batch: Sequence[Outgoing]) -> list[PublishResult]:
        """Publish the messages and return a result for each, in order. A fan-out reaches all of its queues or none."""
        now = self.clock.now()
        if self._timers.is_overdue:
            self._on_timer()
        return [_publish_one(self, message, now) for message in batch]

    def route(self, exchange: str, key: str) -> Sequence[MemoryQueue]:
        """Return the queues that get a message. Called under the lock."""
        if not exchange:
            queue = self.queues.get(key)
            return (queue,) if queue is not None else ()
        found = self.exchanges.get(exchange)
        if found is None:
            raise ExchangeMissing(f"there is no exchange {exchange!r}", code=404)
        return [self.queues[name] for name in found.route(key)]

    def missing_text(self, queue: str) -> str:
        if self.name:
            alone = ""
        else:
            alone = " here (each memory:// is a broker of its own, those of memory://name share one)"
        return f"there is no queue {queue!r}{alone}"

    def cannot(self, capability: str, option: str) -> CapabilityError:
        return CapabilityError(self.profile.title, capability, option)

    def put(
        self, queue: MemoryQueue, out: Outgoing, headers: dict[str, HeaderValue], flat: bool, now: datetime
    ) -> None:
        """Store a message in a queue. Called under the lock."""
        self._position += 1
        message = QueuedMessage(
            queue,
            self._position,
            out.body,
            headers,
            flat,
            out.message_id,
            out.content_type,
            out.exchange,
            out.routing_key,
            out.reply_to,
            out.ordering_key,
            out.priority,
            now,
        )
        if out.delay is not None or out.expires_in is not None or queue.ttl is not None:
            self._put_with_times(message, out.delay or timedelta(), out.expires_in)
            return
        queue.add(message)
        if queue.turns or queue.pullers:
            self.feed(queue)

    def _put_with_times(self, message: QueuedMessage, delay: timedelta, expires_in: timedelta | None) -> None:
        queue = message.queue
        now = self.clock.monotonic()
        lives = [] if expires_in is None else [expires_in.total_seconds()]
        if queue.ttl is not None:
            # Counted from the end of the delay: a queue whose ttl is shorter than the delay still delivers the message.
            lives.append(max(delay, timedelta()).total_seconds() + queue.ttl.total_seconds())
        if lives:
            message.expires_in = expires_in
            message.expires_at = now + min(lives)
            self._timers.add(message.expires_at, TimerKind.EXPIRY, message)
        if delay > timedelta():
            self._delay(message, delay)
        else:
            queue.add(message)
            self.feed(queue)

    def _delay(self, message: QueuedMessage, delay: timedelta) -> None:
        message.state = DELAYED
        message.until = self.clock.monotonic() + delay.total_seconds()
        message.queue.delayed[message.position] = message
        self._timers.add(message.until, TimerKind.DUE, message)

    # Delivering

    def feed(self, queue: MemoryQueue) -> None:
        """Deliver ready messages to subscriptions in turn while they have room, then to pulls. Called under the
        lock."""
        turns = queue.turns
        while turns and queue.ready and "deliver" not in self.stalled:
            subscription = turns[0]
            message = queue.take(subscription)
            if message is None:
                break
            self._deliver(message, subscription)
            if len(subscription.held) < subscription.prefetch:
                turns.rotate(-1)
            else:
                turns.popleft()
                subscription.in_turn = False
        if queue.pullers and queue.has_available:
            queue.wake_puller()

    def _deliver(self, message: QueuedMessage, holder: DeliveryHolder) -> Delivery:
        self._token = token = self._token + 1
        queue = message.queue
        queue.held[token] = message
        message.state = HELD
        message.token = token
        message.holder = holder
        message.deliveries += 1
        until = None
        hold = holder.lease or queue.hold_seconds
        if hold is not None:
            message.delivered_at = self.clock.monotonic()
            until = message.until = message.delivered_at + hold
            self._timers.add(until, TimerKind.LEASE, message)
        delivery = Delivery(
            queue=queue.name,
            body=message.body,
            headers=message.headers.copy() if message.has_flat_headers else message.copy_headers(),
            message_id=message.message_id,
            content_type=message.content_type,
            exchange=message.exchange,
            routing_key=message.routing_key,
            reply_to=message.reply_to,
            redelivered=message.redelivered,
            deliveries=message.deliveries if queue.counts_deliveries else None,
            fence=token if self.profile.fences else None,
            lease_until=until if self.capabilities.lease is not None else None,
            enqueued_at=message.enqueued_at,
            priority=message.priority,
            expires_in=message.expires_in,
            ordering_key=message.ordering_key,
            receipt=DeliveryHandle(message, token),
        )
        holder.add(token, delivery)
        return delivery

    def pull(self, name: str, most: int, holder: DeliveryHolder, waiter: asyncio.Future[None] | None) -> list[Delivery]:
        """Return ready messages. If there are none, `waiter` is resolved once that may have changed."""
        with self.lock:
            self._catch_up()
            queue = self.queue(name, holder.link)
            taken: list[Delivery] = []
            while len(taken) < most and (message := queue.take(holder)) is not None:
                taken.append(self._deliver(message, holder))
            if not taken and waiter is not None:
                queue.pullers[waiter] = holder.link
            holder.undelivered.clear()
            self.feed(queue)
            return taken

    def stop_waiting(self, name: str, waiter: asyncio.Future[None], *, pass_on: bool = False) -> None:
        with self.lock:
            queue = self.queues.get(name)
            if queue is not None and queue.pullers.pop(waiter, None) is None and pass_on:
                self.feed(queue)  # woken and gone, so the next one may take the message

    def queue(self, name: str, link: ClientLink | None = None) -> MemoryQueue:
        """Return a queue. Raises `QueueMissing`, or `AccessDenied` if it is exclusive to another client. Called under
        the lock."""
        queue = self.queues.get(name)
        if queue is None:
            raise QueueMissing(self.missing_text(name), code=404)
        if queue.owner is not None and queue.owner is not link:
            raise AccessDenied(f"queue {name!r} is exclusive to another connection", code=405)
        return queue

    # Subscriptions and connections

    def withhold(self, subscription: Subscription) -> None:
        """Stop deliveries to a subscription. Those that its sink has not seen are requeued as if they had not been
        taken."""
        with self.lock:
            subscription.leave_turn()
            self._return_all(subscription.undelivered, None)

    def give_back(self, subscription: Subscription) -> None:
        """Requeue all unacknowledged deliveries of a subscription at their old positions."""
        with self.lock:
            self._return_all(subscription.held, None)

    def resume(self, subscription: Subscription) -> None:
        with self.lock:
            self._catch_up()
            subscription.take_turn()
            if subscription.memory_queue is not None:
                self.feed(subscription.memory_queue)

    def subscribe(self, subscription: Subscription) -> None:
        with self.lock:
            self._catch_up()
            self._register(subscription)
            subscription.link.subscriptions.append(subscription)

    def _register(self, subscription: Subscription) -> None:
        queue = self.queue(subscription.queue, subscription.link)
        subscription.memory_queue = queue
        subscription.generation += 1
        subscription.error = ""
        queue.subscriptions.append(subscription)
        queue.activate_next()
        subscription.was_standby = not subscription.active
        self.feed(queue)

    def _recover(self, subscription: Subscription) -> None:
        """Register the subscription again, or let it wait until its queue is declared."""
        try:
            self._register(subscription)
        except TransportError as error:
            subscription.error = str(error)
            self._waiting_for_queue.setdefault(subscription.queue, []).append(subscription)
        subscription.state_changed()

    def end(self, subscription: Subscription) -> None:
        """End a subscription and requeue its unacknowledged deliveries."""
        with self.lock:
            if subscription.closed:
                return
            subscription.closed = True
            self._leave_queue(subscription, None)
            if subscription in subscription.link.subscriptions:
                subscription.link.subscriptions.remove(subscription)
            orphans = self._waiting_for_queue.get(subscription.queue, [])
            if subscription in orphans:
                orphans.remove(subscription)

    def _leave_queue(self, subscription: Subscription, by: LostBy | None) -> None:
        queue = subscription.memory_queue
        if queue is None:
            return
        subscription.leave_turn()
        subscription.memory_queue = None
        subscription.active = False
        queue.subscriptions.remove(subscription)
        if by is None or not self.profile.keeps_leases:
            self._return_all(subscription.held, by)
        if queue.declaration.auto_delete and not queue.subscriptions:
            self.drop_queue(queue.name)
        else:
            queue.activate_next()
            self.feed(queue)

    def link(self, link: ClientLink, subscriptions: Iterable[Subscription]) -> None:
        """Connect a client, with the subscriptions of its lost connection."""
        with self.lock:
            self.links.append(link)
            self._catch_up()
            self._timers.arm()
            for subscription in subscriptions:
                subscription.link = link
                link.subscriptions.append(subscription)
                self._recover(subscription)

    def unlink(self, link: ClientLink, by: LostBy | None) -> None:
        """Disconnect a client: requeue its unacknowledged deliveries, and delete its exclusive queues."""
        with self.lock:
            if not link.alive:
                return
            link.alive = False
            self.links.remove(link)
            for subscription in link.subscriptions:
                # All of them first, so that no requeued message goes to another subscription of the lost connection.
                subscription.leave_turn()
            for subscription in link.subscriptions:
                self._leave_queue(subscription, by)
                if by is not None:
                    subscription.on_link_lost()
            if by is None or not self.profile.keeps_leases:
                self._return_all(link.pulled, None)
            for queue in link.owned:
                if self.queues.get(queue.name) is queue:
                    self.drop_queue(queue.name)
            link.owned.clear()
            self._timers.arm()

    # Settling

    def settle(self, batch: Sequence[Settlement], link: ClientLink | None) -> list[Settled]:
        results: list[Settled] = []
        touched: list[MemoryQueue] = []
        with self.lock:
            for item in batch:
                receipt = item.delivery.receipt
                if not isinstance(receipt, DeliveryHandle) or not receipt.is_valid_for(link):
                    results.append(Settled.STALE)
                    continue
                if link is not None and not link.alive:  # the lease has outlasted the connection
                    results.append(Settled.FAILED)
                    continue
                message = receipt.message
                if not touched or touched[-1] is not message.queue:
                    touched.append(message.queue)
                if item.verb is Verb.REQUEUE:
                    results.append(self._requeue(message, item))
                else:
                    self.discard(message, None)
                    results.append(Settled.DONE)
            self._catch_up()
            for queue in touched:
                if isinstance(queue, GroupedQueue):
                    self._return_overtakers(queue)
                if queue.ready:
                    self.feed(queue)
        return results

    def _return_overtakers(self, queue: GroupedQueue) -> None:
        for message in queue.take_overtakers():
            self.return_held(message, LostBy.QUEUE)

    def _requeue(self, message: QueuedMessage, item: Settlement) -> Settled:
        has = self.capabilities
        try:
            if item.delay > (has.requeue_delay or timedelta()):
                raise self.cannot("requeue_delay", f"delay={item.delay}")
            if item.headers is not None:
                if not has.requeue_rewrites:
                    raise self.cannot("requeue_rewrites", "headers=")
                message.headers, _, message.has_flat_headers = check_headers(item.headers)
        except (TransportError, CapabilityError) as error:
            log.error(
                "a message could not be requeued into %r, and stays unacknowledged: %s", message.queue.name, error
            )
            return Settled.FAILED
        self._release(message, None)
        message.redelivered = True
        if isinstance(message.queue, GroupedQueue):
            message.queue.note_requeue(message)
        if item.delay > timedelta():
            self._delay(message, item.delay)
        else:
            self._return(message, to_tail=message.queue.capabilities.requeue_place == "tail")
        return Settled.DONE

    def _release(self, message: QueuedMessage, by: LostBy | None) -> bool:
        """Take a message from its holder. Returns whether the holder's sink has seen it."""
        holder = message.holder
        token = message.token
        assert holder is not None
        del message.queue.held[token]
        message.holder = message.until = None
        seen = holder.remove(token, by)
        if isinstance(holder, Subscription):
            holder.take_turn()
        return seen

    def _return_all(self, held: Mapping[int, Delivery], by: LostBy | None) -> None:
        """Requeue deliveries at their old positions, and deliver them to consumers with room."""
        queues: dict[str, MemoryQueue] = {}
        for delivery in tuple(held.values()):
            message = cast(DeliveryHandle, delivery.receipt).message
            if self._release(message, by):
                message.redelivered = True
            else:
                message.deliveries -= 1
            self._return(message)
            queues[delivery.queue] = message.queue
        for queue in queues.values():
            self.feed(queue)

    def _return(self, message: QueuedMessage, *, to_tail: bool = False) -> None:
        """Requeue a message. It may have expired meanwhile, or be over the delivery limit."""
        if to_tail or message.queue.loses_places:
            self._position += 1
            message.position = self._position
        message.queue.put_back(message)
        limit = message.queue.capabilities.delivery_limit
        if limit is not None and message.deliveries > limit:
            self._give_up(message)
        elif message.expires_at is not None and message.expires_at <= self.clock.monotonic():
            self._expire(message)

    def renew(self, delivery: Delivery, lease: float, link: ClientLink) -> Renewal:
        receipt = delivery.receipt
        with self.lock:
            if not isinstance(receipt, DeliveryHandle) or not receipt.is_valid_for(link):
                return Renewal("lost")
            message = receipt.message
            until = self.clock.monotonic() + lease
            limit = self.capabilities.hold_limit
            if limit is not None and until > message.delivered_at + limit.total_seconds():
                return Renewal("lost")  # it returns at the end of its last lease
            if until != message.until:
                message.until = until
                self._timers.add(until, TimerKind.LEASE, message)
            return Renewal("renewed", until)

    # Time

    def _on_timer(self) -> None:
        with self.lock:
            self._run_due()

    def _catch_up(self) -> None:
        """Handle what is due before a delivery, because a timer may be late."""
        if self._timers.is_overdue:
            self._run_due()

    def _run_due(self) -> None:
        for rank, message in self._timers.pop_due():
            match rank:
                case TimerKind.LEASE:
                    self._end_lease(message)
                case TimerKind.DUE:
                    self._end_delay(message)
                case TimerKind.EXPIRY:
                    self._expire(message)
        self._timers.arm()

    def _end_delay(self, message: QueuedMessage) -> None:
        del message.queue.delayed[message.position]
        message.until = None
        message.queue.put_back(message)
        if message.expires_at is not None and message.expires_at < self.clock.monotonic() - CLOCK_RESOLUTION_SECONDS:
            self._expire(message)  # the timer came late, after delay and expiry
        else:
            self.feed(message.queue)

    def _end_lease(self, message: QueuedMessage) -> None:
        if self.capabilities.lease is not None:
            self.return_held(message, LostBy.LEASE)
        else:
            # At the hold limit the channel is closed, with all its unacknowledged deliveries.
            self._return_all(cast(DeliveryHolder, message.holder).held, LostBy.CHANNEL)

    def _expire(self, message: QueuedMessage) -> None:
        """Give up a message that has expired. Unacknowledged ones stay."""
        if message.state is not HELD:
            self.expired[message.queue.name] += 1
            self._give_up(message)

    def _give_up(self, message: QueuedMessage) -> None:
        """Dead-letter a message if its queue has a dead-letter queue, else delete it."""
        queue = message.queue
        flat = message.has_flat_headers
        dead_letter = message.queue.dead_letter_of(message)
        queue.remove(message)
        if dead_letter is not None:
            headers = dict(dead_letter.headers)
            with suppress(ExchangeMissing):  # without that exchange, the message is dropped
                for target in self.route(dead_letter.exchange, dead_letter.routing_key):
                    self.put(target, dead_letter, headers, flat, self.clock.now())

    # Topology

    def create_queue(self, described: Queue, link: ClientLink | None) -> None:
        """Create a queue, and continue subscriptions that waited for it, with a gap. Called under the lock."""
        name = described.name
        owner = link if described.exclusive else None
        kind: type[MemoryQueue] = MemoryQueue
        if described.ordered and self.profile.has_groups:
            kind = GroupedQueue
        self.queues[name] = kind(described, self.profile, self.capabilities, owner)
        if owner is not None:
            owner.owned.append(self.queues[name])
        for subscription in self._waiting_for_queue.pop(name, ()):
            subscription.gap = True
            self._recover(subscription)

    def drop_queue(self, name: str) -> None:
        """Delete a queue with its messages and bindings. Its subscriptions wait until it is declared again. Called
        under the lock."""
        queue = self.queues.pop(name)
        for exchange in self.exchanges.values():
            exchange.drop_queue(name)
        for subscription in queue.subscriptions:
            subscription.memory_queue = None
            subscription.active = False
            subscription.in_turn = False
        for message in tuple(queue.held.values()):
            self.discard(message, LostBy.QUEUE)
        for message in (*queue.ready_messages(), *queue.delayed.values()):
            message.discard()
        while queue.pullers:
            queue.wake_puller()
        for subscription in queue.subscriptions:
            self._recover(subscription)

    def delete(self, name: str, kind: Kind, only_if_empty: bool, link: ClientLink) -> bool:
        with self.lock:
            if kind == "exchange":
                exchange = self.exchanges.get(name)
                if exchange is None or (only_if_empty and exchange.bindings):
                    return False
                del self.exchanges[name]
                return True
            if name not in self.queues or (only_if_empty and not self.queue(name, link).is_empty):
                return False
            self.queue(name, link)
            self.drop_queue(name)
            return True

    def purge(self, name: str, link: ClientLink) -> int:
        with self.lock:
            self._catch_up()
            return self.queue(name, link).purge()

    def depth(self, name: str) -> tuple[int, int, int]:
        """Return the numbers of ready, unacknowledged and delayed messages."""
        with self.lock:
            self._catch_up()
            queue = self.queue(name)
            return queue.ready, len(queue.held), len(queue.delayed)

    def return_held(self, message: QueuedMessage, by: LostBy) -> None:
        """Requeue an unacknowledged message at its position. Called under the lock."""
        held = cast(DeliveryHolder, message.holder).held
        self._return_all({message.token: held[message.token]}, by)

    def discard(self, message: QueuedMessage, by: LostBy | None) -> None:
        """Delete an unacknowledged message. Called under the lock."""
        self._release(message, by)
        message.discard()


class BrokerLink(ClientLink):
    """A connection as its client has it, with the broker that it leads to."""

    def __init__(
        self,
        broker: Broker,
        name: str,
        *,
        lost: Callable[[ClientLink, str], None],
        changed: Callable[[], None],
        restore: Callable[[], None],
    ) -> None:
        super().__init__(broker.lock, name, lost=lost, changed=changed, restore=restore)
        self.broker = broker


# Checking a published message, and choosing the queues that store it


def _publish_one(broker: Broker, out: Outgoing, now: datetime) -> PublishResult:
    try:
        headers, size, flat = check_headers(out.headers)
        size += len(out.body)
        limit = broker.max_message
        if out.exchange:
            limit = min(limit, broker.profile.of_exchanges.get("max_message", limit))
        if size > limit and not out.is_copy:
            raise MessageTooLarge(f"the message has {size} bytes; at most {limit}", size=size, limit=limit)
        with broker.lock:
            queues = broker.route(out.exchange, out.routing_key)
            if not queues:
                return _unroutable(broker, out)
            if out.delay is not None or out.expires_in is not None or out.priority is not None or out.ordering_key:
                _check_options(broker, out, queues)
            result = ROUTED
            for queue in queues:
                if queue.limit is not None and queue.is_full:
                    result, queues = _without_full(broker, queues)
                    break
            for queue in queues:
                broker.put(queue, out, headers, flat, now)
    except (TransportError, CapabilityError) as error:
        return PublishResult(Published.REFUSED, error)
    return result


def _unroutable(broker: Broker, out: Outgoing) -> PublishResult:
    if not out.mandatory or broker.capabilities.unroutable == "unknown":
        return ROUTED
    where = f"exchange {out.exchange!r} has no queue for key {out.routing_key!r}"
    text = where if out.exchange else broker.missing_text(out.routing_key)
    return PublishResult(Published.UNROUTABLE, Unroutable(f"{text}; nothing is stored", code=312))


def _check_options(broker: Broker, out: Outgoing, queues: Sequence[MemoryQueue]) -> None:
    has = broker.of_exchanges if out.exchange else queues[0].capabilities
    if out.delay is not None and out.delay > (has.publish_delay or timedelta()):
        raise broker.cannot("publish_delay", f"delay={out.delay}")
    if out.expires_in is not None and not has.expiry:
        raise broker.cannot("expiry", f"expires_in={out.expires_in}")
    if out.is_copy:
        return
    if out.ordering_key and broker.profile.has_groups:
        target = broker.exchanges[out.exchange] if out.exchange else queues[0]
        if not target.declaration.ordered:
            raise broker.cannot(f"order in {target.declaration.name!r} without ordered=True", "ordering_key=")
    for queue in queues:
        if out.priority is not None and not 0 <= out.priority < queue.levels:
            raise broker.cannot(
                f"level {out.priority} on queue {queue.name!r} ({queue.levels} levels)", f"priority={out.priority}"
            )


def _without_full(broker: Broker, queues: Sequence[MemoryQueue]) -> tuple[PublishResult, Sequence[MemoryQueue]]:
    """Return the result of a publish that meets a full queue, and the queues that store the message nevertheless."""
    full = ", ".join(repr(queue.name) for queue in queues if queue.is_full)
    if not broker.profile.nacks:
        return PublishResult(Published.REFUSED, QueueFull(f"queue {full} has its max_length; nothing is stored")), ()
    others = [queue for queue in queues if not queue.is_full]
    return PublishResult(Published.FAILED, Nacked(f"queue {full} has its max_length")), others
