"""Unacknowledged deliveries of a channel, and how their acknowledgements are joined into few frames."""

import asyncio
import logging
from collections.abc import Callable, Sequence

import msgspec

from acemq.core.transport import Delivery, Settled, Settlement, Verb
from acemq.errors import CapabilityError

from . import frames
from .frames import MalformedFrameError
from .protocol import AmqpProtocol

log = logging.getLogger("acemq.rabbitmq")

_UNSUPPORTED_REQUEUES = {"delay": ("delayed requeue", "delay"), "headers": ("requeue with other headers", "headers")}
"""RabbitMQ cannot do these; the engine publishes a copy instead."""


_ACK_DELAY_SECONDS = 0.005
"""How long an out-of-order ack waits, so that one `multiple` ack can cover it."""
_MIN_UNACKED_PER_DELAYED_ACK = 8
"""Unacknowledged deliveries needed per waiting ack. With fewer, the broker would have too few to deliver."""
_MIN_UNACKED_TO_DELAY = 32
"""With fewer unacknowledged deliveries no ack waits. With a small prefetch, the broker needs each to deliver more."""
_MAX_REQUEUES_IN_PLACE = 100
"""For more requeues at once, a channel that is not used otherwise is closed instead."""


class DeliveryHandle(msgspec.Struct, eq=False):
    """Identifies a delivery for its settlement. A tag is valid on one channel only, so it is kept with the deliveries
    of that channel."""

    unacked: UnackedDeliveries
    tag: int
    is_stale: bool = False

    def keep_instead(self, emptied: Delivery, /) -> None:
        if self.tag in self.unacked.deliveries:
            self.unacked.deliveries[self.tag] = emptied


class UnackedDeliveries:
    """Deliveries of one channel that are not settled yet.

    Only tags from here are sent, because the broker closes the channel for an unknown one.
    """

    def __init__(self, protocol: AmqpProtocol, channel: int, *, delays_acks: bool = False) -> None:
        """`delays_acks`: out-of-order acks may wait for others. Then the caller must `flush` before it closes the
        channel."""
        self.deliveries: dict[int, Delivery] = {}
        """Unsettled deliveries, in the order of their tags."""
        self._protocol = protocol
        self._channel = channel
        self._delays_acks = delays_acks
        self.on_settled: Callable[[], None] | None = None
        """Called at the end of a turn with settlements, when there may be room for more deliveries."""
        self.on_requeue: Callable[[], None] | None = None
        """Called before requeues are sent. What it requeues is sent with them."""
        self.requeue_by_closing: Callable[[], bool] | None = None
        """Close the channel instead of requeuing many deliveries. Returns False if the channel is still needed."""
        self.may_requeue = True
        """False on a stream."""
        self._acks: list[int] = []
        self._requeues: list[int] = []
        self._is_turn_scheduled = False
        """`_end_turn` will be called at the end of this turn of the event loop."""
        self._timer: asyncio.TimerHandle | None = None
        self._last_tag = self._lost_count = 0
        self._is_closed = False
        """The channel is closed or being closed. One more frame on it would cost the whole connection."""
        self._redelivered_count = 0
        """Number of redelivered ones in `deliveries`. Each may have killed a process before, and may kill this one."""

    def add(self, tag: int, delivery: Delivery) -> None:
        if tag <= self._last_tag:
            # A `multiple` ack for it would cover deliveries that are not settled.
            raise MalformedFrameError(f"the broker sent delivery {tag} behind delivery {self._last_tag}")
        self.deliveries[tag] = delivery
        self._last_tag = tag
        if delivery.redelivered:
            self._redelivered_count += 1
            if self._timer is not None:
                # The delayed acks are sent before this delivery can be handled.
                self._write()

    def settle(self, tag: int, verb: Verb) -> bool:
        """Settle a delivery at the end of this turn, or 5 ms later. False if the channel no longer has it."""
        delivery = self.deliveries.pop(tag, None)
        if delivery is None:
            return False
        self._redelivered_count -= delivery.redelivered
        if not self._is_turn_scheduled:
            self._is_turn_scheduled = True
            self._protocol.call_before_flush(self._end_turn)
        # A drop is an ack, too: a reject would feed the dead-letter exchange of the queue.
        (self._requeues if verb is Verb.REQUEUE else self._acks).append(tag)
        return True

    def dead_letter(self, tag: int) -> bool:
        """Let the queue dead-letter a delivery. False if the channel no longer has it."""
        if not self.settle(tag, Verb.ACCEPT):
            return False
        self._acks.remove(tag)
        self._protocol.write(frames.reject(self._channel, tag))
        return True

    @property
    def settled_count(self) -> int:
        """Deliveries settled since the channel was opened."""
        return self._last_tag - self._lost_count - len(self.deliveries)

    def flush(self) -> None:
        """Send pending settlements now."""
        self._write()
        self._protocol.flush()

    def _end_turn(self) -> None:
        if self._requeues and self.on_requeue is not None:
            self.on_requeue()
        self._is_turn_scheduled = False
        if not self._may_delay():
            self._write()
        elif self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(_ACK_DELAY_SECONDS, self._write)
        if self.on_settled is not None:
            self.on_settled()

    def _may_delay(self) -> bool:
        """Whether acks can wait. Out-of-order ones need a frame each, unless those before them are acknowledged
        meanwhile."""
        if not self._delays_acks or self._requeues or self._redelivered_count:
            return False
        if len(self.deliveries) < max(_MIN_UNACKED_TO_DELAY, _MIN_UNACKED_PER_DELAYED_ACK * len(self._acks)):
            return False
        return max(self._acks, default=0) > next(iter(self.deliveries))

    def _write(self) -> None:
        """Send pending settlements: one frame for all below the lowest unacknowledged delivery, the others one by
        one."""
        self._cancel_timer()
        accepted = self._acks
        requeued = self._requeues
        self._acks = []
        self._requeues = []
        if self._is_closed:
            return
        lowest_unacked = next(iter(self.deliveries), None)
        if (
            len(requeued) > _MAX_REQUEUES_IN_PLACE
            and lowest_unacked is None
            and self.requeue_by_closing is not None
            and self.requeue_by_closing()
        ):
            lowest_unacked = min(requeued)
            requeued = []
        for frame in settlement_frames(self._channel, accepted, requeued, lowest_unacked):
            self._protocol.write(frame)

    def _cancel_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def take_all(self) -> Sequence[Delivery]:
        """Return all unacknowledged deliveries, because the channel is closed."""
        self._is_closed = True
        lost = list(self.deliveries.values())
        self._lost_count += len(lost)
        self.deliveries.clear()
        self._redelivered_count = 0
        self._acks = []
        self._requeues = []
        self._cancel_timer()
        return lost


def settlement_frames(
    channel: int, accepted: list[int], requeued: list[int], lowest_unacked: int | None
) -> list[bytes]:
    """Encode settlements. A `multiple` covers every tag up to its own, so nothing below that tag may be
    unacknowledged."""
    if requeued:
        # Acks first and one by one: a `multiple` before the requeues would acknowledge those, too.
        out = [frames.ack(channel, tag) for tag in accepted]
        last = max(requeued)
        if lowest_unacked is None or lowest_unacked > last:
            # RabbitMQ sorts each requeue into the queue: ten thousand single ones keep it busy for a minute.
            return [*out, frames.nack(channel, last, multiple=len(requeued) > 1)]
        return [*out, *(frames.nack(channel, tag) for tag in requeued)]
    covered = [tag for tag in accepted if lowest_unacked is None or tag < lowest_unacked]
    single = [tag for tag in accepted if lowest_unacked is not None and tag > lowest_unacked]
    out = [frames.ack(channel, max(covered), multiple=len(covered) > 1)] if covered else []
    out.extend(frames.ack(channel, tag) for tag in single)
    return out


def settle(settlement: Settlement) -> Settled:
    """Settle one item of `Transport.settle`. Never waits, never raises."""
    delivery = settlement.delivery
    handle = delivery.receipt
    if not isinstance(handle, DeliveryHandle):
        return _report_stale(delivery, None)
    if settlement.delay or settlement.headers is not None:
        refusal = CapabilityError("rabbitmq", *_UNSUPPORTED_REQUEUES["delay" if settlement.delay else "headers"])
        log.error("settling %r of %r: %s", delivery.message_id, delivery.queue, refusal)
        return Settled.FAILED
    if settlement.verb is Verb.REQUEUE and not handle.unacked.may_requeue:
        log.error("settling %r of %r: a stream cannot requeue an entry", delivery.message_id, delivery.queue)
        return Settled.FAILED
    if handle.unacked.settle(handle.tag, settlement.verb):
        return Settled.DONE
    return _report_stale(delivery, handle)


def dead_letter(delivery: Delivery) -> Settled:
    """Let the broker dead-letter a delivery. Its queue must be known to have a dead-letter queue."""
    handle = delivery.receipt
    if isinstance(handle, DeliveryHandle) and handle.unacked.dead_letter(handle.tag):
        return Settled.DONE
    return _report_stale(delivery, handle if isinstance(handle, DeliveryHandle) else None)


def _report_stale(delivery: Delivery, handle: DeliveryHandle | None) -> Settled:
    if handle is None or not handle.is_stale:
        log.warning(
            "settling %r of %r: the broker has taken it back; it may be delivered again",
            delivery.message_id,
            delivery.queue,
        )
    if handle is not None:
        handle.is_stale = True
    return Settled.STALE
