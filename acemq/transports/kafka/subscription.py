"""Delivers the records of a reader to one sink, up to its prefetch."""

from collections.abc import Awaitable, Callable, Collection, Container

from acemq._util.aio import end_task, supervise
from acemq._util.inspection import implements
from acemq.core.clock import Clock
from acemq.core.optional_parts import KnowsWork
from acemq.core.transport import Delivery, LostBy, Sink, SubscriptionPhase
from acemq.transports.base.subscription import PolledSubscription

from .clients import log
from .cluster import Cluster
from .feed import Feed, RecordReceipt
from .reader import QueueReader


class KafkaSubscription(PolledSubscription):
    def __init__(
        self,
        reader: QueueReader,
        queue: str,
        sink: Sink,
        *,
        prefetch: int,
        exclusive: bool,
        clock: Clock,
        cluster: Cluster,
        close_if_unused: Callable[[QueueReader], Awaitable[None]],
    ) -> None:
        super().__init__(queue, sink, prefetch, clock, log)
        self.held: dict[RecordReceipt, Delivery] = {}
        self._reader = reader
        self._cluster = cluster
        self._close_if_unused = close_if_unused
        self._is_exclusive = exclusive
        reader.subscriptions[queue].append(self)
        if self._is_on_standby:
            self._phase = SubscriptionPhase.WAITING
        self._task = supervise(self._run, f"acemq delivers {queue}")

    async def stop(self) -> None:
        self.stop_fetching()
        await end_task(self._task)

    async def close(self) -> None:
        if not self._is_closed:
            self._reader.put_back(self.held, is_counted=False)
            self.detach()
            await self._close_if_unused(self._reader)
        await end_task(self._task)

    def detach(self) -> None:
        """Call the sink no more."""
        self._mark_closed()
        self._task.cancel()
        self._reader.subscriptions[self.queue].remove(self)
        self._reader.update()

    # The methods of `LeaseHolder`

    def release(self, lease: RecordReceipt, *, has_failed: bool = False) -> None:
        self.held.pop(lease, None)
        if not self.wake_up.is_set:
            self.wake_up.set()

    def extend(self, lease: RecordReceipt, until: float) -> None:
        """A delivery has no time limit."""

    # Calls of the reader, through `ReaderSubscription`

    def update(self) -> None:
        self._last_contact = self._cluster.last_contact
        if (problem := self._reader.problem_of(self.queue)) is not None:
            self._enter_phase(SubscriptionPhase.RECOVERING, problem)
        elif self._is_on_standby:
            self._enter_phase(SubscriptionPhase.WAITING)
        elif self._phase is not SubscriptionPhase.ACTIVE:
            self._generation += 1
            self._enter_phase(SubscriptionPhase.ACTIVE)
        self.wake_up.set()

    def take_back(self, feeds: Collection[Feed], by: LostBy, *, but: Container[Delivery] = ()) -> None:
        """Report the deliveries of these feeds as lost. They do not count, because no crash has ended them."""
        lost = {receipt: each for receipt, each in self.held.items() if receipt.feed in feeds and each not in but}
        if lost:
            self._reader.put_back(lost, is_counted=False)
            self._notify_sink(self._sink.lost, list(lost.values()), by)

    def work_in(self, feeds: Collection[Feed]) -> list[Delivery]:
        """Return the deliveries of these feeds whose handlers run."""
        running = self._sink.in_work() if implements(self._sink, KnowsWork) else ()
        return [each for each in running if isinstance(each.receipt, RecordReceipt) and each.receipt.feed in feeds]

    # Delivering

    @property
    def _is_on_standby(self) -> bool:
        reader = self._reader
        if not reader.serves(self.queue):
            return self._is_exclusive or reader.is_settled
        return self._is_exclusive and reader.subscriptions[self.queue][0] is not self

    def _count_unacknowledged(self) -> int:
        return len(self.held)

    async def _run(self) -> None:
        while not self._is_stopped:
            self.wake_up.clear()
            room = self._prefetch - len(self.held)
            if room > 0 and not self._is_paused and not self._is_on_standby:
                self._deliver(await self._reader.take(self.queue, room, self))
            await self.wake_up.wait()

    def _deliver(self, taken: list[RecordReceipt]) -> None:
        if self._is_paused or self._is_stopped:
            self._reader.put_back(taken, is_counted=False)
        elif taken:
            self._notify_sink(self._sink.deliver, [each.deliver() for each in taken])
