"""The subscription of a consumer, and its prefetched deliveries."""

from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from datetime import timedelta
from enum import StrEnum
from typing import Protocol

from msgspec.structs import replace

from acemq._util.aio import run_to_end
from acemq._util.aio.deadline import Deadline
from acemq.core.envelope import choose_types
from acemq.core.transport import (
    Delivery,
    LostBy,
    Sink,
    Subscription,
    SubscriptionPhase,
    SubscriptionState,
)
from acemq.engine.consuming.environment import Environment
from acemq.engine.consuming.receiving.buffer import PrefetchBuffer
from acemq.engine.consuming.receiving.count_resets import CountResets, round_trip
from acemq.engine.consuming.receiving.due import EarlyDeliveries
from acemq.engine.consuming.receiving.extra_prefetch import ExtraPrefetch
from acemq.engine.consuming.receiving.poison import PoisonDetector
from acemq.engine.consuming.receiving.priority_lanes import LaneBuffer, PriorityLanes
from acemq.engine.consuming.settling.settler import Settler
from acemq.engine.consuming.shutdown import CLOSING, ShutdownOnce
from acemq.engine.publishing.public_errors import translate_errors
from acemq.engine.telemetry import CONNECTION_RECOVERED, CONSUMER_LOST, Diagnostic
from acemq.errors import AcemqError, ClosedError

type Subscribe = Callable[[Sink, int, Mapping[str, object]], Awaitable[Subscription]]
"""Subscribes a sink with a prefetch and the options for the transport."""

_ARRIVAL_SECONDS = 1.0
"""Longest time for which a stop waits for deliveries that are on their way."""


class ConsumerState(StrEnum):
    """The current state of a consumer."""

    STARTING = "starting"
    RUNNING = "running"
    PAUSED = "paused"
    RECOVERING = "recovering"
    DRAINING = "draining"
    CLOSED = "closed"


class DeliveryObserver(Protocol):
    """Sees deliveries as they come and go, also while no worker takes them."""

    def note_arrival(self, batch: Sequence[Delivery]) -> None: ...
    def note_loss(self, gone: Collection[Delivery], by: LostBy) -> None: ...


class Subscriber:
    """The `Sink` of one consumer. Workers take the deliveries from `buffer`."""

    def __init__(
        self,
        queue: str,
        env: Environment,
        settler: Settler,
        *,
        name: str,
        prefetch: int,
        stop: ShutdownOnce,
        options: Mapping[str, object] | None = None,
        exclusive: bool = False,
        extends_prefetch: bool = False,
        known_types: Collection[str] = (),
        poison: PoisonDetector | None = None,
        subscribe: Subscribe | None = None,
        on_lost: Callable[[Collection[Delivery], LostBy], None] | None = None,
        on_changed: Callable[[SubscriptionState], None] | None = None,
        in_work: Callable[[], Iterable[Delivery]] = tuple,
    ) -> None:
        """`stop` is the stop of the consumer. `options` are passed to the transport.

        `extends_prefetch`: fetch more while messages wait for a retry.

        `known_types`: the types for which the consumer has a class. See `choose_types`.

        `poison`: gets the capabilities of the queue, and is reset when the subscription is made again.

        `subscribe`: replaces the call of the transport.

        `on_changed`: called when the subscription has started, and whenever its state changes.
        """
        self.queue = queue
        self.name = name
        self.in_work = in_work
        """See `KnowsWork`."""
        self.least_fetch = 1
        """See `FetchesInBatches`."""
        self.observer: DeliveryObserver | None = None
        self.queues: tuple[str, ...] = (queue,)
        """Names of the queues that it consumes. A queue with priority lanes has three."""
        self.state = ConsumerState.STARTING
        self.last_error: str | None = None
        self.fetched_at = env.clock.monotonic()
        """When deliveries last arrived, by the connection's clock."""
        self.newest: dict[str, Delivery] = {}
        """The last delivery from each of `queues` since the lag was sampled, without its body."""
        self.subscription: Subscription | None = None
        """`None`: the consumer has not started."""
        self.buffer = PrefetchBuffer(
            queue,
            settler.settle,
            env.clock,
            keeps_order=exclusive,
            on_return=self._forget,
            return_uncounted=lambda unhandled: self.count_resets.return_uncounted(unhandled),
        )
        self.count_resets: CountResets = CountResets(
            queue, env, settler, self.buffer, poison, keeps_order=exclusive or settler.in_place
        )
        self._subscribe_instead = subscribe
        self._env = env
        self.prefetch = prefetch
        self._stop = stop
        self._counters = settler.recorder.counters
        self._options = {"name": name, **(options or {})}
        self._exclusive = exclusive
        self._extends_prefetch = extends_prefetch
        self._poison = poison
        self._on_lost = on_lost
        self._on_changed = on_changed
        self._early_deliveries = EarlyDeliveries.of(env, settler, queue)
        self._known_types = known_types
        self._starts_paused = False
        self._generation: int = 1
        self.set_lanes(None)

    def set_lanes(self, lanes: PriorityLanes | None) -> None:
        """Set the priority lanes of the queue before the start. `None`: the queue has none."""
        queue = self.queue
        poison = self._poison
        self.queues = (queue,) if lanes is None else lanes.highest_first
        self._lanes = lanes
        shares = {queue: self.prefetch} if lanes is None else lanes.shares()
        subscribe = self._subscribe_extra if self._extends_prefetch else None
        self.extra_prefetch = ExtraPrefetch(shares, self, subscribe, self._counters)
        if poison is not None:
            poison.set_queue(self._env.transport.capabilities_of("queue", queue))
        if lanes is not None:
            self.buffer.ready = LaneBuffer(lanes) if poison is None else LaneBuffer(lanes, is_suspect=poison.is_suspect)

    async def start(self) -> None:
        """Return when the broker has accepted the subscription. Raises `ClosedError` if the consumer is closed."""
        if self._starts_paused:
            self.buffer.pause(None)  # otherwise the first deliveries would be handled
        with translate_errors():
            subscription = await self._subscribe()
        if self._stop.is_asked:
            await run_to_end(self._close_at_once(subscription))
            raise ClosedError(f"{self.name} was closed while it started")
        self.subscription = subscription
        self.state = ConsumerState.RUNNING
        self.buffer.end_pause()
        if self._starts_paused:
            self.pause()
        if self._on_changed is not None:
            self._on_changed(subscription.state)

    async def _close_at_once(self, subscription: Subscription) -> None:
        self.buffer.pause(None)
        await self._wait_for_arrivals(subscription, self._stop.deadline)
        await self._stop.deadline.wait_for(self.count_resets.wait_until_idle(), least=CLOSING)
        self.count_resets.close()
        await self._stop.deadline.wait_for(subscription.close(), least=CLOSING)
        self.buffer.ready.clear()
        self.buffer.end_pause()

    async def _subscribe(self) -> Subscription:
        transport = self._env.transport
        if self._subscribe_instead is not None:
            return await self._subscribe_instead(self, self.prefetch, self._options)
        if self._lanes is not None:
            return await self._lanes.subscribe(transport, self, self._options)
        return await transport.subscribe(
            self.queue, self, prefetch=self.prefetch, exclusive=self._exclusive, options=self._options
        )

    async def _subscribe_extra(self, queue: str, sink: Sink, prefetch: int) -> Subscription:
        options = {**self._options, "name": f"{self.name} {prefetch}"}
        return await self._env.transport.subscribe(queue, sink, prefetch=prefetch, options=options)

    def report_failed_start(self, error: AcemqError) -> None:
        """Report that the start has failed. The caller starts the consumer again."""
        self.state = ConsumerState.STARTING
        self.last_error = str(error)
        self._env.report(Diagnostic(CONSUMER_LOST, "warning", f"cannot start yet: {error}", self.queue))

    def pause(self) -> None:
        """Start nothing more. Before the start, this holds from the start on. No effect while paused or stopping."""
        if self.state in (ConsumerState.RUNNING, ConsumerState.RECOVERING):
            self.state = ConsumerState.PAUSED
            self.buffer.pause(self.subscription)
            self.extra_prefetch.pause()
        elif self.state is ConsumerState.STARTING:
            self._starts_paused = True

    def resume(self) -> None:
        """Continue after `pause`."""
        self._starts_paused = False
        if self.state is ConsumerState.PAUSED and self.subscription is not None:
            self.fetched_at = self._env.clock.monotonic()
            self.buffer.resume()
            self.extra_prefetch.resume()
            self.state = _state_in(self.subscription.state.phase)

    # The methods of `Sink`, which the transport calls

    def deliver(self, batch: Sequence[Delivery], /) -> None:
        self.fetched_at = self._env.clock.monotonic()
        if self._known_types:
            choose_types(batch, self._known_types)
        if self._early_deliveries is not None:
            batch = self._early_deliveries.requeue_early(batch)
        if self._env.leases is not None:
            self._env.leases.track(batch, self.lost)
        if batch:
            last = replace(batch[-1], body=b"", receipt=None)
            self.newest[self.queue if self._lanes is None else last.queue] = last
        if self.observer is not None:
            self.observer.note_arrival(batch)
        self.count_resets.add(batch)

    def lost(self, batch: Sequence[Delivery], by: LostBy, /) -> None:
        gone = set(batch)
        if self._env.leases is not None:
            self._env.leases.mark_lost(batch, by)
        self._excuse(each for each in self.buffer.ready if each in gone)
        self.buffer.remove(gone)
        self.count_resets.lose(gone)
        if self.observer is not None:
            self.observer.note_loss(gone, by)
        if self._on_lost is not None:
            self._on_lost(gone, by)

    def _forget(self, unstarted: Sequence[Delivery]) -> None:
        self._excuse(unstarted)
        if self._env.leases is not None:
            for delivery in unstarted:
                self._env.leases.release(delivery)

    def _excuse(self, unstarted: Iterable[Delivery]) -> None:
        if self._poison is not None:
            for delivery in unstarted:
                self._poison.excuse(delivery)

    def changed(self, state: SubscriptionState, /) -> None:
        if state.error is not None and state.error != self.last_error:
            self._env.report(Diagnostic(CONSUMER_LOST, "warning", state.error, self.queue))
        self.last_error = state.error
        self.buffer.suspend(self._exclusive and state.phase is SubscriptionPhase.RECOVERING)
        if state.generation != self._generation:
            self._generation = state.generation
            if self._poison is not None:
                self._poison.reset()
            if state.gap:
                text = "subscribed again to a queue that had to be created again; messages may have been missed"
                self._env.report(Diagnostic(CONNECTION_RECOVERED, "info", text, self.queue))
        if self.state in (ConsumerState.RUNNING, ConsumerState.RECOVERING):
            self.state = _state_in(state.phase)
        if self._on_changed is not None:
            self._on_changed(state)

    # Stopping

    async def stop(self, deadline: Deadline) -> None:
        """Return when no further deliveries arrive."""
        if self.subscription is None:
            return
        self.buffer.pause(None)  # no handler starts meanwhile
        try:
            await self._wait_for_arrivals(self.subscription, deadline)
            await deadline.wait_for(self.subscription.stop())
            await deadline.wait_for(self.extra_prefetch.stop())
        finally:
            self.buffer.end_pause()

    async def _wait_for_arrivals(self, subscription: Subscription, deadline: Deadline) -> None:
        """Let deliveries arrive that are on their way. Short runs would otherwise use up the delivery limit unseen."""
        transport = self._env.transport
        state = subscription.state
        has_limit = transport.capabilities_of("queue", self.queue).delivery_limit is not None
        if has_limit and state.phase is SubscriptionPhase.ACTIVE and state.held < self.prefetch:
            await deadline.wait_for(round_trip(transport, self.queue, _ARRIVAL_SECONDS), least=CLOSING / 2)

    async def close(self, deadline: Deadline) -> int:
        """Close the subscription. Return the number of unsettled deliveries, which the broker delivers again."""
        await Deadline(timedelta()).wait_for(self.buffer.wait_until_idle(), least=CLOSING)
        await deadline.wait_for(self.count_resets.wait_until_idle(), least=CLOSING)
        self.count_resets.close()
        if self._env.leases is not None:
            self._env.leases.release_all_of(self.lost)
        if self._early_deliveries is not None:
            await deadline.wait_for(self._early_deliveries.wait_until_idle())
        if self.subscription is None:
            return 0
        unsettled = self.subscription.state.held
        await deadline.wait_for(self.extra_prefetch.close(), least=CLOSING)
        await deadline.wait_for(self.subscription.close(), least=CLOSING)
        return unsettled


def _state_in(phase: SubscriptionPhase) -> ConsumerState:
    active = phase in (SubscriptionPhase.ACTIVE, SubscriptionPhase.WAITING, SubscriptionPhase.PAUSED)
    return ConsumerState.RUNNING if active else ConsumerState.RECOVERING
