"""Buffer of prefetched deliveries that no handler has started."""

import asyncio
import logging
from collections import deque
from collections.abc import Awaitable, Callable, Collection, Coroutine, Iterable, Iterator, Sequence
from contextlib import suppress
from datetime import timedelta
from typing import Any, Protocol

from acemq._util.aio import TaskSet
from acemq._util.inspection import implements
from acemq.core.clock import Clock, Timer
from acemq.core.optional_parts import GivesBack
from acemq.core.transport import Delivery, Settled, Settlement, Subscription, SubscriptionPhase, Verb

log = logging.getLogger("acemq")

type Settle = Callable[[Sequence[Settlement]], Awaitable[Sequence[Settled]]]

MAX_PAUSED_BUFFER_TIME = timedelta(seconds=60)
"""Longest time that a pause keeps prefetched deliveries. A longer one would withhold them from other consumers."""


class DeliveryQueue(Protocol):
    """Prefetched deliveries in the order in which they are started: a deque, or the buffer of three priority lanes."""

    def __len__(self) -> int: ...
    def __iter__(self) -> Iterator[Delivery]: ...
    def __getitem__(self, index: int, /) -> Delivery: ...
    def popleft(self) -> Delivery: ...
    def appendleft(self, delivery: Delivery, /) -> None: ...
    def extendleft(self, batch: Iterable[Delivery], /) -> None: ...
    def extend(self, batch: Iterable[Delivery], /) -> None: ...
    def clear(self) -> None: ...


class PrefetchBuffer:
    """Buffer of prefetched deliveries that no handler has started. Workers wait here for the next one."""

    def __init__(
        self,
        queue: str,
        settle: Settle,
        clock: Clock,
        *,
        keeps_order: bool,
        on_return: Callable[[Sequence[Delivery]], None],
        return_uncounted: Callable[[Sequence[Delivery]], Sequence[Delivery]],
    ) -> None:
        """`keeps_order`: the consumer is exclusive. `on_return`: called with unstarted deliveries that are returned.

        `return_uncounted`: see `CountResets.return_uncounted`.
        """
        self.ready: DeliveryQueue = deque[Delivery]()
        """The deliveries. This object is not replaced after the first delivery."""
        self.paused = False
        self.is_suspended = False
        """No delivery may start, because another consumer may have taken over the exclusive queue."""
        self._queue = queue
        self._settle = settle
        self._clock = clock
        self._keeps_order = keeps_order
        self._on_return = on_return
        self._return_uncounted = return_uncounted
        self._subscription: Subscription | None = None
        self._has_paused_subscription = False
        self._timer: Timer | None = None
        self._requeuing = TaskSet()
        self._waiters: deque[asyncio.Future[None]] = deque()

    async def wait(self) -> None:
        """Return when there may be a delivery. The caller must check, because another worker may have taken it."""
        waiter: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiters.append(waiter)
        try:
            await waiter
        except asyncio.CancelledError:
            if waiter.cancelled():
                with suppress(ValueError):  # `wake` may have removed it
                    self._waiters.remove(waiter)
            else:
                self.wake(1)  # this worker was woken and cancelled: wake the next one
            raise

    def wake(self, wanted: int) -> None:
        while wanted and self._waiters:
            waiter = self._waiters.popleft()
            if not waiter.done():
                waiter.set_result(None)
                wanted -= 1

    def add(self, batch: Collection[Delivery]) -> None:
        self.ready.extend(batch)
        self.wake(len(batch))
        if self.paused and self._timer is None:
            self._start_timer()

    def put_back(self, batch: Sequence[Delivery]) -> None:
        """Put deliveries back at the front, as a pause, a suspension or an expiry has come before their handler."""
        self.ready.extendleft(reversed(batch))
        if self.paused and self._timer is None:
            self._start_timer()

    def remove(self, gone: Collection[Delivery]) -> None:
        """Remove deliveries that the broker has taken back."""
        left = [delivery for delivery in self.ready if delivery not in gone]
        self.ready.clear()
        self.ready.extend(left)

    def suspend(self, is_suspended: bool) -> None:
        if self.is_suspended and not is_suspended:
            self.wake(len(self._waiters))
        self.is_suspended = is_suspended

    def pause(self, subscription: Subscription | None) -> None:
        """Start nothing more. After `MAX_PAUSED_BUFFER_TIME`, return the buffer with attempts unchanged.

        Where the order is kept, the subscription goes on until its prefetch is full. A broker may put a delivery that
        is on its way to a paused subscription at the end of the queue. None is on its way to a standby.
        """
        if self.paused:
            return
        self.paused = True
        self._subscription = subscription
        if subscription is not None and (
            not self._keeps_order or subscription.state.phase is SubscriptionPhase.WAITING
        ):
            self._has_paused_subscription = True
            subscription.pause()
        self._start_timer()

    def resume(self) -> None:
        if not self.paused:
            return
        self.end_pause()
        if self._subscription is not None and self._has_paused_subscription:
            self._has_paused_subscription = False
            self._subscription.resume()

    def end_pause(self) -> None:
        """End the pause without changing the subscription, and wake all waiting workers."""
        self.wake(len(self._waiters))
        self.paused = False
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _start_timer(self) -> None:
        self._timer = self._clock.call_later(MAX_PAUSED_BUFFER_TIME.total_seconds(), self._return_all)

    def _return_all(self) -> None:
        self._timer = None
        if not self.paused or not self.ready:
            return
        if not self._keeps_order:
            self.requeue(self._take_all())
        elif self._subscription is not None:
            self._start_return(self._give_back(self._subscription))

    def _take_all(self) -> list[Delivery]:
        batch = list(self.ready)
        self.ready.clear()
        return batch

    async def _give_back(self, subscription: Subscription) -> None:
        """Return the buffer to its place, if the broker limits the time for which a delivery is unacknowledged."""
        if not self.paused or not implements(subscription, GivesBack):
            return
        if subscription.state.held > len(self.ready):  # it would also return a message whose handler runs
            if self._timer is None:
                self._start_timer()
            return
        self._on_return(self._take_all())
        try:
            await subscription.give_back()
        finally:
            if self.paused:
                self._has_paused_subscription = True
            else:
                subscription.resume()

    def requeue(self, batch: Sequence[Delivery]) -> None:
        """Start to return deliveries that no handler has settled."""
        if left := self._return_uncounted(batch):
            self._on_return(left)
            self._start_return(self._settle_requeues([Settlement(delivery, Verb.REQUEUE) for delivery in left]))

    def _start_return(self, returning: Coroutine[Any, Any, None]) -> None:
        self._requeuing.start(returning, f"returns prefetched deliveries of {self._queue}")

    async def wait_until_idle(self) -> None:
        await self._requeuing.wait()

    async def _settle_requeues(self, batch: list[Settlement]) -> None:
        try:
            answers = await self._settle(batch)
        except Exception:
            log.exception("prefetched deliveries of %s could not be requeued", self._queue)
            return
        if failed := sum(answer is Settled.FAILED for answer in answers):
            log.warning("%d deliveries of %s could not be requeued; the broker still has them", failed, self._queue)
