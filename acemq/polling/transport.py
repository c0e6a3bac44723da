"""Base class for transports that poll. Seven abstract methods give access to the broker."""

import asyncio
import logging
from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine, Iterable, Iterator, Mapping, Sequence
from datetime import timedelta
from typing import Any, NoReturn
from weakref import WeakSet

from acemq._util.aio import Pauses, TaskSet, shielded
from acemq.core.clock import SYSTEM
from acemq.core.optional_parts import Unbinding
from acemq.core.reasons import failure_text
from acemq.core.topology import Binding, Finding, Topology, check_drift, without, without_binding
from acemq.core.transport import (
    ROUTED,
    ApplyMode,
    Capabilities,
    Delivery,
    Depth,
    ExchangeMissing,
    Kind,
    NotConnected,
    Outgoing,
    Published,
    PublishResult,
    QueueMissing,
    Renewal,
    Settled,
    Settlement,
    Sink,
    TimedOut,
    TransportState,
    Unroutable,
    Verb,
)
from acemq.errors import AcemqError, CapabilityError
from acemq.polling.life_cycle import PollingLifeCycle
from acemq.polling.subscription import MAX_RETRY_SECONDS, PollingSubscription
from acemq.transports.base.topology import as_created, binding_finding, check_bindings, compare, with_dead_letter_queues

log = logging.getLogger("acemq.polling")

ANSWER_TIMEOUT = timedelta(seconds=30)
"""Time limit of operations that get none from their caller."""
DISCONNECT_TIMEOUT_SECONDS = 1.0
"""Time limit of `disconnect` when `close` is already out of time."""


class PollingTransport(ABC):
    """A `Transport` for anything that stores messages and can be polled.

    It provides the life cycle, routing by exchange and key, subscriptions, prefetch, pause and stop, requeuing, and the
    refusal of options that `capabilities` lacks. Subscriptions poll every `poll`, and at once after an operation of
    this transport. A method may raise anything: an `AcemqError` reaches the caller unchanged, other errors as
    `NotConnected`. Methods are not interrupted when their caller is cancelled or out of time, except for `connect`, and
    at the end of `close`.

    If `put` raises or is late, the publish fails, and the message may be there. If `take` raises, the subscription is
    recovering, and tries again within 30 s. If `remove` raises, the acknowledgement fails, and `put_back` is repeated
    until it succeeds or the transport closes. Messages that arrive after a pause, a stop or a cancelled pull are put
    back.

    It has no leases, delays, priorities, expiry or exclusive consumers. Messages that a crashed process has taken stay
    taken until the broker frees them. So the broker must notice that, or end with the process. For a broker that can do
    more, implement the port itself.
    """

    poll = timedelta(milliseconds=50)
    """Pause between two polls of an idle subscription."""

    def __init__(self, capabilities: Capabilities, *, endpoint: str) -> None:
        """`endpoint`: address of the broker for logs and errors, without secrets."""
        self.capabilities = capabilities
        self.endpoint = endpoint
        # A member and not a base class, so that none of its attributes collides with those of a subclass.
        self.__life_cycle = PollingLifeCycle(self, self._close)
        self.__last_read = Topology()
        self._subscriptions: list[PollingSubscription] = []
        self._holders: dict[Delivery, set[Delivery]] = {}
        """Unacknowledged deliveries, each with the set of its subscription or of the pulls."""
        self._pulled: set[Delivery] = set()
        self._logged_stale: WeakSet[Delivery] = WeakSet()
        self._under_way = TaskSet(lambda name, error: None)  # the caller gets the error, unless it is gone

    # The methods of a broker. Each happens completely or not at all

    @abstractmethod
    async def declared(self, change: Callable[[Topology], Topology]) -> Topology:
        """Change the declared topology atomically, and return the new one. Deleted queues lose their messages."""

    @abstractmethod
    async def put(self, copies: Sequence[tuple[str, Outgoing]]) -> None:
        """Add each message to the end of its queue, all or none. They are stored safely on return."""

    @abstractmethod
    async def take(self, queue: str, most: int) -> Sequence[Delivery]:
        """Take up to `most` of the first messages that are not taken yet. Return none if there is no such queue.

        `remove` and `put_back` recognise them by their `receipt`.
        """

    @abstractmethod
    async def remove(self, deliveries: Sequence[Delivery]) -> None:
        """Delete taken messages. One that is already gone is not an error."""

    @abstractmethod
    async def put_back(self, deliveries: Sequence[Delivery]) -> None:
        """Make taken messages available again, marked as redelivered. One that is already gone is not an error."""

    @abstractmethod
    async def count(self, queue: str) -> tuple[int, int]:
        """Return how many messages are available, and how many are taken."""

    @abstractmethod
    async def clear(self, queue: str) -> int:
        """Delete all available messages and return their number."""

    async def connect(self) -> None:  # noqa: B027  nothing to do for a broker without connections
        """Connect; called once for each `open`. Its error should tell a newcomer why the broker cannot be reached."""

    async def disconnect(self) -> None:  # noqa: B027
        """Disconnect; called once for each successful `open`."""

    # The port: opening and closing

    def capabilities_of(self, kind: Kind, name: str, /) -> Capabilities:
        return self.capabilities

    @property
    def state(self) -> TransportState:
        return self.__life_cycle.state

    async def open(self, *, within: timedelta) -> None:
        try:
            await self.__life_cycle.open(within=within)
        except Exception as error:
            self._raise(error)

    async def close(self, grace: timedelta = timedelta(seconds=5)) -> None:
        await self.__life_cycle.close(grace)

    async def _close(self, grace: float) -> None:
        try:
            async with asyncio.timeout(grace):
                for subscription in list(self._subscriptions):
                    await subscription.close()
                while self._under_way:
                    await asyncio.wait(self._under_way)
                await asyncio.wait({self.give_back(list(self._pulled))})
        except TimeoutError:
            log.warning("%s: closed with %d calls still under way", self.endpoint, len(self._under_way))
        left = [*self._under_way, *(subscription.task for subscription in self._subscriptions)]
        for task in left:
            task.cancel()
        for forgotten in (self._subscriptions, self._holders, self._pulled):
            forgotten.clear()
        try:
            async with asyncio.timeout(DISCONNECT_TIMEOUT_SECONDS):
                await self.disconnect()
        except Exception as error:
            log.warning("%s: disconnecting failed: %s", self.endpoint, failure_text(error))

    # Topology

    async def apply(self, topology: Topology, mode: ApplyMode) -> Sequence[Finding]:
        self.__life_cycle.check_open()
        self.capabilities.check(topology)
        for queue in topology.queues:
            for option in (option for option in ("exclusive", "auto_delete") if getattr(queue, option)):
                raise self._missing(f"{option} queues", f"{option}=True of queue {queue.name!r}")
        for binding in topology.bindings:
            if {"*", "#"} & set(binding.key.split(".")):
                raise self._missing("topic patterns", f"the binding on {binding.key!r}")
        wanted = with_dead_letter_queues(topology)
        found = list(find_differences(wanted, await self._declared()))
        if mode is not ApplyMode.REPORT:
            check_drift(found, nor_missing=mode is not ApplyMode.CREATE)
        if mode is not ApplyMode.CREATE:
            return found
        await self._run(self.declared(lambda now: now | missing_parts(wanted, now)))
        return as_created(found)

    async def exists(self, name: str, kind: Kind = "queue") -> bool:
        return contains(await self._declared(), name, kind)

    async def delete(self, name: str, kind: Kind = "queue", *, only_if_empty: bool = False) -> bool:
        """`only_if_empty` checks first: messages that arrive in between are deleted with the queue."""
        if not await self.exists(name, kind):
            return False
        if kind == "queue" and only_if_empty and any(await self._run(self.count(name))):
            return False
        await self._run(self.declared(lambda now: without(now, kind, name)))
        return True

    def stored_bindings_of(self, queue: str, /) -> Sequence[Binding]:
        return [each for each in self.__last_read.bindings if each.queue == queue]

    async def unbind(self, request: Unbinding, /) -> bool:
        if request.binding not in (await self._declared()).bindings:
            return False
        self.__last_read = await self._run(self.declared(lambda now: without_binding(now, request.binding)))
        return True

    async def depth(self, queue: str) -> Depth:
        await self._find(queue)
        ready, held = await self._run(self.count(queue))
        return Depth(ready=ready, held=held, delayed=0, exact=self.capabilities.depth == "exact", at=SYSTEM.now())

    async def purge(self, queue: str) -> int | None:
        await self._find(queue)
        return await self._run(self.clear(queue))

    # Publishing

    async def publish(
        self, batch: Sequence[Outgoing], *, within: timedelta, transaction: object | None = None
    ) -> Sequence[PublishResult]:
        self.__life_cycle.check_open()
        if transaction is not None:
            return [PublishResult(Published.REFUSED, self._missing("transactions", "transaction="))] * len(batch)
        try:
            return await self._run(self._publish(batch), within)
        except AcemqError as error:
            return [PublishResult(Published.FAILED, error)] * len(batch)

    async def wait_for_late_publishes(self) -> None:
        await self._under_way.wait()

    async def _publish(self, batch: Sequence[Outgoing]) -> Sequence[PublishResult]:
        there = await self.declared(unchanged)
        results: list[PublishResult] = []
        copies: list[tuple[str, Outgoing]] = []
        for out in batch:
            result, queues = self._routed(out, there)
            results.append(result)
            copies.extend((queue, out) for queue in queues)
        if copies:
            await self.put(copies)
            self._poll_soon()
        return results

    def _routed(self, out: Outgoing, there: Topology) -> tuple[PublishResult, Sequence[str]]:
        for option in (option for option in ("delay", "expires_in", "priority") if getattr(out, option)):
            return PublishResult(Published.REFUSED, self._missing(option, f"{option}=")), ()
        try:
            queues = target_queues(out, there)
        except ExchangeMissing as missing:
            return PublishResult(Published.REFUSED, missing), ()
        if queues or not out.mandatory:
            return ROUTED, queues
        return PublishResult(Published.UNROUTABLE, Unroutable(f"no queue takes {out.routing_key!r}")), ()

    # Receiving

    async def subscribe(
        self,
        queue: str,
        sink: Sink,
        *,
        prefetch: int,
        exclusive: bool = False,
        lease: timedelta | None = None,
        options: Mapping[str, object] | None = None,
    ) -> PollingSubscription:
        requested = {"exclusive": exclusive, "lease": lease, **(options or {}), "name": None}
        for option in (option for option, value in requested.items() if value):
            raise self._missing(option, f"{option}=")
        await self._find(queue)
        subscription = PollingSubscription(self, queue, sink, prefetch)
        self._subscriptions.append(subscription)
        return subscription

    async def pull(
        self, queue: str, *, most: int, wait: timedelta, lease: timedelta | None = None
    ) -> Sequence[Delivery]:
        if lease is not None:
            raise self._missing("leases", "lease=")
        clock = asyncio.get_running_loop().time
        until = clock() + wait.total_seconds()
        while True:
            await self._find(queue)
            taking = self._under_way.start(self.taken(queue, most, self._pulled))
            try:
                taken = await self._wait_for(taking, ANSWER_TIMEOUT)
            except BaseException:
                taking.add_done_callback(self._return_unreceived)  # the caller is gone, so the messages are returned
                raise
            left = until - clock()
            if taken or left <= 0:
                return taken
            await asyncio.sleep(min(self.poll.total_seconds(), left))

    def _return_unreceived(self, taking: asyncio.Task[Sequence[Delivery]]) -> None:
        if not taking.cancelled() and taking.exception() is None:
            self.give_back(taking.result())

    async def taken(self, queue: str, most: int, holder: set[Delivery]) -> Sequence[Delivery]:
        """Take messages, and remember the holder of each."""
        taken = await self.take(queue, most)
        holder.update(taken)
        self._holders.update(dict.fromkeys(taken, holder))
        return taken

    def forget(self, subscription: PollingSubscription) -> None:
        if subscription in self._subscriptions:
            self._subscriptions.remove(subscription)

    def _poll_soon(self) -> None:
        """Let all subscriptions poll now."""
        for subscription in self._subscriptions:
            subscription.poll_soon()

    # Settling

    async def settle(self, batch: Sequence[Settlement]) -> Sequence[Settled]:
        self.__life_cycle.check_loop()
        answers: dict[int, Settled] = {}
        orders: dict[bool, list[Delivery]] = {}
        for number, each in enumerate(batch):
            if each.delivery not in self._holders:
                answers[number] = self._stale(each)
            elif each.delay or each.headers is not None:
                log.error(
                    "%s: requeuing takes no delay and no headers here; the delivery stays unacknowledged", self.endpoint
                )
                answers[number] = Settled.FAILED
            else:
                orders.setdefault(each.verb is Verb.REQUEUE, []).append(each.delivery)
                self._release(each.delivery)
        # Everything begins now, so that a caller who stops waiting leaves no message unsettled.
        settling = {
            returns: self._under_way.start(self._settled(self.put_back if returns else self.remove, deliveries))
            for returns, deliveries in orders.items()
        }
        if settling:
            await asyncio.wait(settling.values(), timeout=ANSWER_TIMEOUT.total_seconds())
            self._poll_soon()
        for number, each in enumerate(batch):
            if number not in answers:
                task = settling[each.verb is Verb.REQUEUE]
                answers[number] = task.result() if task.done() else Settled.FAILED
        return [answers[number] for number in range(len(batch))]

    async def _settled(
        self, verb: Callable[[Sequence[Delivery]], Coroutine[Any, Any, None]], deliveries: Sequence[Delivery]
    ) -> Settled:
        try:
            await verb(deliveries)
        except Exception as error:
            log.warning(
                "%s: %d settlements failed (%s); these messages are requeued",
                self.endpoint,
                len(deliveries),
                failure_text(error),
            )
            self._under_way.start(self._put_back(deliveries))
            return Settled.FAILED
        return Settled.DONE

    def _stale(self, each: Settlement) -> Settled:
        if each.delivery not in self._logged_stale:
            self._logged_stale.add(each.delivery)
            log.warning("%s: %s of message %r came too late", self.endpoint, each.verb, each.delivery.message_id)
        return Settled.STALE

    async def renew(self, batch: Sequence[Delivery], lease: timedelta) -> Sequence[Renewal]:
        self.__life_cycle.check_open()
        return [Renewal("failed")] * len(batch)

    def give_back(self, deliveries: Iterable[Delivery]) -> asyncio.Task[None]:
        """Requeue deliveries. This begins at once, and is tried until it succeeds or the transport is closed."""
        return self._under_way.start(self._put_back([delivery for delivery in deliveries if self._release(delivery)]))

    async def _put_back(self, deliveries: Sequence[Delivery]) -> None:
        pauses = Pauses(self.poll.total_seconds(), MAX_RETRY_SECONDS)
        while deliveries:
            try:
                await self.put_back(deliveries)
                break
            except Exception as error:
                log.warning(
                    "%s: %d deliveries could not be requeued yet: %s",
                    self.endpoint,
                    len(deliveries),
                    failure_text(error),
                )
            await asyncio.sleep(pauses.next())
        self._poll_soon()

    def _release(self, delivery: Delivery) -> bool:
        """Forget a delivery. Returns whether it was still unacknowledged."""
        holder = self._holders.pop(delivery, None)
        if holder is not None:
            holder.discard(delivery)
        return holder is not None

    # Calling the broker

    def _missing(self, what: str, option: str) -> CapabilityError:
        return CapabilityError(self.capabilities.transport, what, option)

    async def _declared(self) -> Topology:
        self.__life_cycle.check_open()
        self.__last_read = await self._run(self.declared(unchanged))
        return self.__last_read

    async def _find(self, queue: str) -> None:
        if not await self.exists(queue):
            raise QueueMissing(f"there is no queue {queue!r}")
        self.__life_cycle.check_open()  # it may be closing by now

    async def _run[T](self, work: Coroutine[Any, Any, T], within: timedelta = ANSWER_TIMEOUT) -> T:
        return await self._wait_for(self._under_way.start(work), within)

    async def _wait_for[T](self, task: asyncio.Task[T], within: timedelta) -> T:
        """Wait for a task without ever cancelling it. Raises an `AcemqError`."""
        try:
            async with asyncio.timeout(within.total_seconds()):
                return await shielded(task, expected=Exception)
        except Exception as error:
            self._raise(error)

    def _raise(self, error: Exception) -> NoReturn:
        if isinstance(error, AcemqError):
            raise error
        kind = TimedOut if isinstance(error, TimeoutError) else NotConnected
        raise kind(f"{self.endpoint}: {failure_text(error)}") from error


# Questions to the declared topology


def unchanged(now: Topology) -> Topology:
    return now


def contains(there: Topology, name: str, kind: Kind) -> bool:
    return any(each.name == name for each in (there.queues if kind == "queue" else there.exchanges))


def find_differences(wanted: Topology, there: Topology) -> Iterator[Finding]:
    """Compare a topology with the declared one. Queues are compared by their names only."""
    exchanges = {exchange.name: {"kind": exchange.kind} for exchange in there.exchanges}
    for exchange in wanted.exchanges:
        yield from compare("exchange", exchange.name, {"kind": exchange.kind}, exchanges.get(exchange.name))
    for queue in wanted.queues:
        yield from compare("queue", queue.name, {}, {} if contains(there, queue.name, "queue") else None)
    for binding in wanted.bindings:
        yield binding_finding(binding, is_present=binding in there.bindings)


def missing_parts(wanted: Topology, there: Topology) -> Topology:
    """Return the parts to add. Raises `QueueMissing` or `ExchangeMissing` for a binding whose end is not declared."""
    check_bindings(wanted, {each.name for each in there.queues}, {each.name for each in there.exchanges})
    return Topology(
        tuple(exchange for exchange in wanted.exchanges if not contains(there, exchange.name, "exchange")),
        tuple(queue for queue in wanted.queues if not contains(there, queue.name, "queue")),
        wanted.bindings,
    )


def target_queues(out: Outgoing, there: Topology) -> Sequence[str]:
    """Return the queues that a message goes to, each once. Raises `ExchangeMissing`."""
    if not out.exchange:
        return [out.routing_key] if contains(there, out.routing_key, "queue") else []
    kind = next((exchange.kind for exchange in there.exchanges if exchange.name == out.exchange), None)
    if kind is None:
        raise ExchangeMissing(f"there is no exchange {out.exchange!r}")
    bound = (binding for binding in there.bindings if binding.exchange == out.exchange)
    return list(dict.fromkeys(each.queue for each in bound if kind == "fanout" or each.key == out.routing_key))
