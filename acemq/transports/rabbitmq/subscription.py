"""A subscription to a queue. It has its own channel, and subscribes again whenever that is lost."""

import asyncio
import logging
import random
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from enum import IntEnum

from msgspec.structs import replace

from acemq._util.aio import shielded, supervise
from acemq.core.clock import Clock
from acemq.core.headers import HeaderValue
from acemq.core.transport import (
    Delivery,
    LostBy,
    NotConnected,
    QueueMissing,
    QueueUnavailable,
    Sink,
    StreamOffset,
    SubscriptionPhase,
    SubscriptionState,
    TimedOut,
    TransportError,
)
from acemq.errors import AcemqError, ClosedError
from acemq.transports.base.events import Condition

from .broker_errors import queue_error
from .connection import AmqpConnection
from .delivery_channel import ConsumerChannel, StreamChannel
from .exclusive import (
    ACQUIRE_RETRY_SECONDS,
    CONSUMER_CHECK_SECONDS,
    REPORT_CONSUMERS_AFTER_SECONDS,
    YIELD_SECONDS,
    ExclusiveLock,
)
from .prefetch_mark import PrefetchMark, take_at_once
from .protocol import CloseReason
from .quorum import after_settlements
from .reconnector import Reconnector
from .subscribe_options import SubscribeOptions, offset_argument
from .topology import DeclaredTopology
from .unseen import UnseenDeliveries, requeue

log = logging.getLogger("acemq.rabbitmq")

_RETRY_SECONDS = (1.0, 5.0)
"""Shortest and longest pause between two attempts on one connection. The first attempt after a longer time is
immediate."""
_MISSING_QUEUE_RETRY_SECONDS = (5.0, 30.0)
"""Shortest and longest pause between two attempts while the queue does not exist."""
_CANCEL_REASONS = "deleted or moved, or from RabbitMQ 4.3 on a message was held for longer than consumer_timeout"


class _Target(IntEnum):
    """The state that the engine wants a subscription to have. STOP and CLOSE are final."""

    DELIVERIES = 0
    PAUSE = 1
    STOP = 2
    CLOSE = 3


class Subscription:
    """Consumes from one queue until it is closed. Each subscription has a task of its own that subscribes again."""

    def __init__(
        self,
        queue: str,
        sink: Sink,
        *,
        prefetch: int,
        name: str,
        options: SubscribeOptions,
        reconnector: Reconnector,
        clock: Clock,
        topology: DeclaredTopology,
        unseen: UnseenDeliveries,
        lock: ExclusiveLock | None,
        on_closed: Callable[[Subscription], None],
    ) -> None:
        """`lock`: only for an exclusive subscription."""
        self.queue = queue
        self.prefetch = prefetch
        self.name = name
        self.options = options
        self.topology = topology
        self._reads_stream = options.offset is not None
        self._sink = sink
        self._reconnector = reconnector
        self._clock = clock
        self._on_closed = on_closed
        self._state = SubscriptionState(phase=SubscriptionPhase.RECOVERING, since=clock.now(), generation=0)
        self._target = _Target.DELIVERIES
        self._lock = lock
        self._unseen = unseen
        self._mark: PrefetchMark | None = None
        if lock is not None and options.prefetch_mark is not None:
            self._mark = PrefetchMark(queue, prefetch, lock.is_held_on, follows=options.prefetch_mark == "follow")
        self._waiting_since: float | None = None
        """The time at which this subscription got the lock while the queue still had other consumers."""
        self._may_deliver = self._resumes_by_itself = False
        self._reopening: asyncio.Task[None] | None = None
        self._closing: asyncio.Task[None] | None = None
        self._channel: ConsumerChannel | None = None
        self._closing_channel: ConsumerChannel | None = None
        self._supervisor: asyncio.Task[None] | None = None
        self._replacing_channel = asyncio.Lock()
        self._unreported: deque[SubscriptionState] = deque()
        self._changed = Condition()
        self._next_try_at = 0.0
        """Earliest time of the next attempt on the same connection, by the monotonic clock."""
        self._is_queue_missing = self._was_queue_deleted = False

    # Methods of the port

    @property
    def state(self) -> SubscriptionState:
        channel = self._channel
        connection = self._reconnector.connection
        return replace(
            self._state,
            held=channel.delivered_count if channel is not None else 0,
            last_contact=connection.protocol.last_received_at if connection is not None else None,
        )

    def pause(self) -> None:
        if self._target is _Target.DELIVERIES:
            self._target = _Target.PAUSE
            if self._channel is not None:
                self._cancel(self._channel)
            if self._state.phase is not SubscriptionPhase.WAITING:
                self._set_phase(SubscriptionPhase.PAUSED, soon=True)

    def _cancel(self, channel: ConsumerChannel) -> None:
        channel.cancel()
        if self._lock is None:
            channel.requeue_buffered()

    async def give_back(self) -> None:
        if self._reopening is None and self._target <= _Target.PAUSE:
            self._target = _Target.PAUSE
            self._resumes_by_itself = True
            self._set_phase(SubscriptionPhase.PAUSED, soon=True)
            self._reopening = self._reconnector.track(self._reopen())
        if self._reopening is not None:
            await shielded(self._reopening)

    def seek(self, offset: StreamOffset, /) -> None:
        self.options = replace(self.options, offset=offset_argument(offset))

    async def _reopen(self) -> None:
        """Close the channel, because only that requeues in place. Open another, which will notice a lost connection."""
        try:
            async with self._replacing_channel:
                before, self._channel = self._channel, None
                if self._lock is not None:
                    self._lock.recheck_consumers()
                if before is not None:
                    await self._close(before)
                    idle = self._make_channel(before.connection)
                    await idle.ensure_open()
                    if idle.is_usable and self._target is not _Target.CLOSE:
                        self._channel = idle
                    else:
                        await idle.close()
        except TransportError, TimeoutError:
            pass  # the connection is closed or being closed
        finally:
            self._reopening = None
            if self._channel is None and self._end_give_back():
                self._set_phase(SubscriptionPhase.RECOVERING)
            self._changed.notify_all()

    def _end_give_back(self) -> bool:
        """End `give_back`. Returns whether deliveries are wanted."""
        if self._resumes_by_itself and self._target is _Target.PAUSE:
            self._target = _Target.DELIVERIES
        self._resumes_by_itself = False
        return self._target is _Target.DELIVERIES

    def resume(self) -> None:
        if self._target is _Target.PAUSE:
            self._target = _Target.DELIVERIES
            self._resumes_by_itself = False
            is_waiting = self._state.phase is SubscriptionPhase.WAITING
            if not is_waiting and not (self._wants_deliveries and self._continue_on_channel()):
                self._set_phase(SubscriptionPhase.RECOVERING, soon=True)
            self.retry_now()

    @property
    def _wants_deliveries(self) -> bool:
        return self._target is _Target.DELIVERIES and self._reopening is None

    @property
    def _is_paused_standby(self) -> bool:
        has_channel = self._reopening is not None or (self._channel is not None and self._channel.is_usable)
        return self._target is _Target.PAUSE and self._state.phase is SubscriptionPhase.WAITING and not has_channel

    def _continue_on_channel(self) -> bool:
        """Deliver if the channel consumes, or has deliveries to hand over first. False: it must be registered."""
        channel = self._channel
        if channel is None or not channel.is_usable or not (channel.is_registered or channel.has_enough):
            return False
        if self._state.phase is not SubscriptionPhase.ACTIVE:
            self._set_phase(SubscriptionPhase.ACTIVE, soon=True)
            # `deliver_buffered` registers the consumer once there is room.
            asyncio.get_running_loop().call_soon(channel.deliver_buffered)
        return True

    async def stop(self) -> None:
        if self._target < _Target.STOP:
            self._target = _Target.STOP
            # A quorum queue puts deliveries on their way to a cancelled consumer at its end (measured with 3.10.8).
            # Where order may matter, the consumer is not cancelled: such deliveries arrive, are not handled, and keep
            # their place when the channel is closed.
            if self._channel is not None and self._lock is None:
                self._cancel(self._channel)
            self._set_phase(SubscriptionPhase.STOPPED)
        if self._supervisor is not None and self._supervisor is not asyncio.current_task():
            self._supervisor.cancel()
            await asyncio.wait({self._supervisor})

    async def close(self) -> None:
        if self._closing is None:
            # Closing has its own task, so that channel and lock are given up even if the caller stops waiting.
            self._closing = self._reconnector.track(self._leave())
            self._closing.add_done_callback(lambda _: self._on_closed(self))
        if not self._closing.done():
            await shielded(self._closing)

    async def _leave(self) -> None:
        await self.stop()
        if self._reopening is not None:  # the lock must outlast the old channel
            await asyncio.wait({self._reopening})
        while self._channel is not None and self._channel.is_returning:
            await self._reconnector.track(self._unseen.wait_until_idle())
        if (channel := self.forget()) is not None:
            await self._close(channel)
        if self._lock is not None:
            await self._release(self._lock)

    async def _close(self, channel: ConsumerChannel) -> None:
        self._closing_channel = channel
        try:
            async with after_settlements(channel):
                await channel.close()
        finally:
            self._closing_channel = None

    @property
    def may_lose_settlements(self) -> bool:
        """Whether the broker may lose settlements if the connection is closed now."""
        return any(each is not None and each.may_lose_settlements for each in (self._channel, self._closing_channel))

    async def _release(self, lock: ExclusiveLock) -> None:
        try:
            await lock.release()
        except AcemqError as error:
            log.warning("%r: %s is deleted only with the connection: %s", self.queue, lock.name, error)

    def forget(self) -> ConsumerChannel | None:
        """Close the subscription, but not its channel, which is returned. Settling has no effect from now on."""
        self._set_phase(SubscriptionPhase.CLOSED)
        self._target = _Target.CLOSE
        if self._closing is None:
            self._on_closed(self)
        if self._supervisor is not None:
            self._supervisor.cancel()
        channel, self._channel = self._channel, None
        if channel is not None:
            channel.flush()
            channel.take_unsettled()
        return channel

    # Subscribing

    async def open(self, within: float) -> None:
        """Subscribe, or raise why that fails. If the node of the queue is down, subscribe when it is back."""
        try:
            try:
                async with asyncio.timeout(within):
                    connection = await self._reconnector.wait_for_connection()
            except TimeoutError:
                raise NotConnected(
                    f"no connection to subscribe to {self.queue!r} on: {self._reconnector.last_error}"
                ) from None
            try:
                if self._lock is not None:
                    await self._lock.count_consumers(connection)
                if await self._may_consume_alone(connection):
                    await self._register(connection)
                else:
                    self._set_phase(SubscriptionPhase.WAITING)
            except QueueUnavailable as error:
                self._failed(error, connection)
            if self._target >= _Target.STOP:
                raise ClosedError(f"the subscription to {self.queue!r} was closed while it was opened")
        except BaseException:
            self.forget()
            if self._lock is not None:
                self._reconnector.track(self._release(self._lock))
            raise
        self._supervisor = supervise(self._run, f"acemq keeps the subscription {self.name}")

    def start_delivering(self) -> None:
        """Begin to deliver in the next turn, so that the caller of `subscribe` has the subscription before its first
        delivery."""
        self._may_deliver = True
        if self._channel is not None:
            asyncio.get_running_loop().call_soon(self._channel.deliver_buffered)

    def abandon(self) -> asyncio.Task[None]:
        """Close it in the background, because the caller of `subscribe` was cancelled."""
        return self._reconnector.track(self._close_after_arrivals())

    async def _close_after_arrivals(self) -> None:
        """Deliveries that are on their way when their consumer is cancelled are counted, and never seen."""
        try:
            if self._channel is not None and self._lock is None:
                await self.topology.exists(self.queue, "queue")
        finally:
            await self.close()

    async def _register(self, connection: AmqpConnection, *, gap: bool = False) -> None:
        if self._channel is None or not self._channel.is_usable:
            await self.topology.require_available(self.queue)
        channel = self._channel
        if channel is None or not channel.is_usable:
            channel = self._make_channel(connection)
        try:
            await self._begin_to_consume(channel)
            if not channel.is_usable:
                raise TransportError(f"closed at once: {channel.close_reason or 'cancelled by the broker'}")
        except BaseException as error:
            if channel is self._channel:
                channel.flush()
                self._report_lost(channel.take_unsettled(), LostBy.CHANNEL)
                self._channel = None
            await channel.close()
            if isinstance(error, TimeoutError):
                raise TimedOut(f"no answer when subscribing to {self.queue!r}") from None
            if isinstance(error, TransportError):
                raise queue_error(self.queue, error) from None
            raise
        if self._target >= _Target.STOP:  # stopped meanwhile, like the pause below
            if channel is not self._channel:
                await channel.close()
            elif self._lock is None:
                # An exclusive consumer is not cancelled, for the reason given in `stop`.
                # The channel stays open, because handlers settle on it until `close`.
                channel.cancel()
            return
        if self._lock is not None and self._is_paused_standby:
            # The channel is closed without a cancel, for the reason given in `stop`.
            await channel.close()
            self._lock.recheck_consumers()
            return
        self._channel = channel
        self._is_queue_missing = False
        self._was_queue_deleted = False
        self._state = replace(self._state, generation=self._state.generation + 1, gap=gap)
        if self._wants_deliveries:
            self._set_phase(SubscriptionPhase.ACTIVE)
            channel.deliver_buffered()
        elif self._reopening is None:
            # A reopening would close the channel anyway.
            self._cancel(channel)

    def _make_channel(self, connection: AmqpConnection) -> ConsumerChannel:
        if self._reads_stream:
            return StreamChannel(connection, self)
        return ConsumerChannel(connection, self, counts_deliveries=self.topology.counts_deliveries(self.queue))

    async def _begin_to_consume(self, channel: ConsumerChannel) -> None:
        at_once = 0 if self._mark is None else await self._mark.prepare(channel)
        if self._target >= _Target.STOP:
            return  # The lock may have been released meanwhile.
        await (take_at_once(channel, at_once) if at_once else channel.register())

    async def _run(self) -> None:
        """Subscribe again whenever that is needed: on a new connection at once, on the same one after a pause."""
        tried: AmqpConnection | None = None
        failures = 0
        while True:
            if self._lock is not None and self._lock.is_held and self._is_paused_standby:
                await self._reconnector.run_shielded(self._release(self._lock))
                continue
            if not self._wants_deliveries or self._continue_on_channel():
                await self._changed.wait()
                continue
            connection = await self._reconnector.wait_for_connection()
            if not await self._may_register(connection) or not self._wants_deliveries:
                continue
            pause = self._next_try_at - self._clock.monotonic()
            if connection is tried and pause > 0:
                await self._changed.wait(within=pause)
                continue
            failures = failures + 1 if connection is tried else 0
            self._next_try_at = self._clock.monotonic() + self._retry_pause(failures)
            tried = connection
            try:
                await self._reconnector.run_shielded(self._register_or_restore(connection))
            except AcemqError as error:
                self._failed(error, connection)
            else:
                log.info("%r: subscribed again as %r", self.queue, self.name)

    async def _may_consume_alone(self, connection: AmqpConnection) -> bool:
        """Take the lock of an exclusive subscription. True if it has the lock and no other consumer is left, or needs
        none."""
        lock = self._lock
        if lock is None or lock.may_consume_on(connection):
            return True
        is_held = lock.is_held_on(connection) or await lock.acquire(connection)
        return is_held and await lock.take_over(connection, self.seek)

    async def _may_register(self, connection: AmqpConnection) -> bool:
        """Wait for the turn of an exclusive subscription. False if the caller must ask again."""
        lock = self._lock
        if lock is None or lock.may_consume_on(connection):
            return True
        if lock.was_lost:
            # A standby consumer works, and this one has just lost its connection.
            self._set_phase(SubscriptionPhase.WAITING)
            await self._changed.wait(within=random.uniform(*YIELD_SECONDS))
            lock.yield_to_standby()
            return False
        try:
            comes_first = await self._reconnector.run_shielded(self._may_consume_alone(connection))
        except QueueMissing:
            return True  # subscribing will declare the queue again
        except AcemqError as error:
            self._failed(error, connection)
            await self._changed.wait(within=random.uniform(*_RETRY_SECONDS))
            return False
        if comes_first:
            self._waiting_since = None
            return True
        self._set_phase(SubscriptionPhase.WAITING)
        if lock.is_held_on(connection):
            self._report_obstacle(lock.obstacle)
            await self._changed.wait(within=CONSUMER_CHECK_SECONDS)
        else:
            self._waiting_since = None
            await self._changed.wait(within=random.uniform(*ACQUIRE_RETRY_SECONDS))
        return False

    def _report_obstacle(self, text: str) -> None:
        now = asyncio.get_running_loop().time()
        if self._waiting_since is None:
            self._waiting_since = now
        if now - self._waiting_since >= REPORT_CONSUMERS_AFTER_SECONDS and self._state.error is None:
            log.warning("%r: %s", self.name, text)
            self._state = replace(self._state, error=text)
            self._report_state()

    async def _register_or_restore(self, connection: AmqpConnection) -> None:
        async with self._replacing_channel:
            before = self._channel
            if before is not None and before.was_cancelled:
                await self._close(before)
            try:
                await self._register(connection)
            except QueueMissing:
                if before is not None and before.connection is connection:
                    self._was_queue_deleted = True  # deleted while connected, not lost by a server without its disk
                if not await self.topology.restore(connection, self.queue, was_deleted=self._was_queue_deleted):
                    raise
                await self._register(connection, gap=True)

    def _retry_pause(self, failures: int) -> float:
        low, high = _MISSING_QUEUE_RETRY_SECONDS if self._is_queue_missing else _RETRY_SECONDS
        return random.uniform(low, min(high, low * 2 ** min(failures + 1, 10)))

    def _failed(self, error: AcemqError, connection: AmqpConnection) -> None:
        was_said = self._state.error == str(error)
        if isinstance(error, QueueMissing) and not self._is_queue_missing:
            self._is_queue_missing = True
            self._next_try_at = self._clock.monotonic() + self._retry_pause(0)
        declared = self.topology.declaration_of("queue", self.queue)
        is_private = declared is not None and declared.exclusive  # a new process would get a new one
        is_unavailable = isinstance(error, QueueUnavailable) and not is_private
        self._state = replace(self._state, error=str(error), is_queue_unavailable=is_unavailable)
        self._set_phase(SubscriptionPhase.RECOVERING)
        if connection.is_alive and not was_said:
            log.warning("%r: cannot subscribe: %s; trying again", self.queue, error)

    def retry_now(self) -> None:
        """Try to subscribe at once."""
        self._next_try_at = 0.0
        self._changed.notify_all()

    # Called by the channel, through `ChannelSubscription`

    @property
    def is_exclusive(self) -> bool:
        return self._lock is not None

    @property
    def requeues_arrivals(self) -> bool:
        """Whether deliveries that still arrive are requeued at once, for other consumers.

        An exclusive subscription keeps them: they keep their place only if their channel is closed.
        """
        return self._target is not _Target.DELIVERIES and self._lock is None

    def consume_arguments(self) -> Mapping[str, HeaderValue]:
        return self.options.consume_arguments()

    def on_requeue(self, channel: ConsumerChannel) -> None:
        """Deliveries are requeued during a pause. Those behind them must not come first afterwards."""
        if self._target is _Target.PAUSE and self._lock is not None:
            channel.requeue_buffered()

    def return_unseen(self, delivery: Delivery, ended: Callable[[bool], None]) -> None:
        if self._lock is None:
            self._unseen.give_back(delivery, ended)
        else:
            requeue(delivery, ended)  # a copy would lose its place

    def on_room(self) -> None:
        self._changed.notify_all()

    def free_prefetch(self, channel: ConsumerChannel) -> int:
        """How many deliveries the engine may get now."""
        if self._state.phase is not SubscriptionPhase.ACTIVE or not self._may_deliver:
            return 0
        if channel is self._channel and channel.is_usable:
            return channel.prefetch - channel.delivered_count
        return 0

    def deliver(self, batch: Sequence[Delivery]) -> None:
        try:
            self._sink.deliver(batch)
        except Exception:
            log.exception("%r: the engine failed to take deliveries; they stay unsettled", self.queue)

    def on_cancelled(self, channel: ConsumerChannel) -> None:
        if channel is self._channel and self._target < _Target.STOP:
            log.warning("%r: the broker has ended the subscription: %s", self.queue, _CANCEL_REASONS)
            channel.flush()
            self._lost(channel, LostBy.QUEUE, f"queue {self.queue!r}: {_CANCEL_REASONS}")

    def on_channel_closed(self, channel: ConsumerChannel, reason: CloseReason) -> None:
        if channel is not self._channel or channel.was_cancelled:
            return
        if reason.by is LostBy.CHANNEL and self._target < _Target.STOP:
            log.warning("%r: the channel of %r was closed: %s; subscribing again", self.queue, self.name, reason)
        self._lost(channel, reason.by, f"queue {self.queue!r}: {reason}")

    def _lost(self, channel: ConsumerChannel, by: LostBy, error: str) -> None:
        self._report_lost(channel.take_unsettled(), by)
        if self._end_give_back():
            self._state = replace(self._state, error=error)
            self._set_phase(SubscriptionPhase.RECOVERING)
        self._changed.notify_all()

    def _report_lost(self, lost: Sequence[Delivery], by: LostBy) -> None:
        if lost:
            try:
                self._sink.lost(lost, by)
            except Exception:
                log.exception("%r: the engine failed to handle the loss of %d deliveries", self.queue, len(lost))

    def _set_phase(self, phase: SubscriptionPhase, *, soon: bool = False) -> None:
        if phase is self._state.phase or self._target is _Target.CLOSE:
            return
        error = self._state.error if phase is SubscriptionPhase.RECOVERING else None
        is_unavailable = error is not None and self._state.is_queue_unavailable
        self._state = replace(
            self._state, phase=phase, since=self._clock.now(), error=error, is_queue_unavailable=is_unavailable
        )
        if not self._state.generation and self._supervisor is None:
            return  # `open` has failed
        self._report_state(soon=soon)

    def _report_state(self, *, soon: bool = False) -> None:
        """`soon`: by the next turn, because `pause` and `resume` may be called from within the sink."""
        self._unreported.append(self.state)
        if soon:
            asyncio.get_running_loop().call_soon(self._report_in_order)
        else:
            self._report_in_order()

    def _report_in_order(self) -> None:
        while self._unreported and self._target is not _Target.CLOSE:
            state = self._unreported.popleft()
            try:
                self._sink.changed(state)
            except Exception:
                log.exception("%r: the engine failed to handle the change to %s", self.queue, state.phase)
