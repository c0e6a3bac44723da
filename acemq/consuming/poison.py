"""Finds messages that may crash the process. They are handled alone, and dead-lettered after too many deliveries.

When a process dies, the broker counts a delivery for every message that was fetched, not only for the one that crashed
it. So only the first message is given up: earlier ones are settled, and later ones were only fetched with it.
"""

from __future__ import annotations

from collections import deque

from acemq import headers as h
from acemq.consuming.options import DEFAULT_MAX_DELIVERIES
from acemq.publishing.delays import early_deliveries
from acemq.transport import Capabilities, Delivery

_MAX_RELEASED_IDS = 100
"""Suspects whose release is remembered. With more at once, one is given up a few deliveries later."""

_DELIVERIES_BEFORE_SUSPICION = 2
"""Deliveries after which a message is a suspect and is handled alone. One lost connection can explain two."""

_DELIVERIES_IN_RESERVE = 3
"""Margin below `max_deliveries`. A stop during start-up can add a delivery that no consumer sees."""


class PoisonDetector:
    """Finds the messages of one consumer that may crash the process."""

    def __init__(self, max_deliveries: int | None, can: Capabilities) -> None:
        """`can`: capabilities of the queue."""
        self.max_deliveries = max_deliveries
        self.set_queue(can)
        self.isolated: Delivery | None = None
        """The suspect that is handled alone at the moment."""
        self._suspect_after = max(min(_DELIVERIES_BEFORE_SUSPICION, (max_deliveries or DEFAULT_MAX_DELIVERIES) - 1), 1)
        self._has_started = False
        """Whether the first delivery of this subscription has started."""
        self._first: Delivery | None = None
        """First delivery of this subscription. Set to `None` by its check, as its body must not stay in memory."""
        self._released: deque[str] = deque(maxlen=_MAX_RELEASED_IDS)
        """Ids of suspects that their handlers have released."""

    def set_queue(self, can: Capabilities, *, in_lanes: bool = False) -> None:
        """Set the capabilities of the queue, before the first delivery.

        `in_lanes`: the queue has priority lanes. Then the first suspect counts as the first delivery, as new messages
        of a higher lane start before it.
        """
        self._capabilities, self._in_lanes = can, in_lanes

    def reset(self) -> None:
        """Start again for a new subscription."""
        self._has_started, self._first = False, None

    def note_start(self, delivery: Delivery) -> None:
        """Note that the checks of a delivery begin."""
        if not self._has_started and not (self._in_lanes and not self.is_suspect(delivery)):
            self._has_started, self._first = True, delivery

    def is_suspect(self, delivery: Delivery) -> bool:
        return (delivery.deliveries or 0) > self._suspect_after and self._unsettled_deliveries(
            delivery
        ) > self._suspect_after

    def is_near_limit(self, delivery: Delivery) -> bool:
        """Whether a few more deliveries would make this suspect a dead letter."""
        return (
            self.max_deliveries is not None
            and self.is_suspect(delivery)
            and self._unsettled_deliveries(delivery) >= self.max_deliveries - _DELIVERIES_IN_RESERVE
        )

    def note_release(self, delivery: Delivery, message_id: str) -> None:
        """Note that a handler has released a suspect, so that did not crash the process. Other messages come first."""
        if self.is_suspect(delivery):
            self._released.append(message_id)

    def is_over_limit(self, delivery: Delivery) -> bool:
        """Whether the message is given up, as it was delivered too often."""
        max_deliveries, is_foremost = self.max_deliveries, delivery is self._first
        if is_foremost:
            self._first = None
        return (
            max_deliveries is not None
            and (delivery.deliveries or 0) > max_deliveries
            and self._unsettled_deliveries(delivery) > max_deliveries
            and (is_foremost or delivery.message_id in self._released)
        )

    def forget_first(self) -> None:
        """Forget the first delivery. For consumers that give up no message."""
        self._first = None

    def _unsettled_deliveries(self, delivery: Delivery) -> int:
        """Return the number of deliveries, with this one, but without retries, postponements and early deliveries."""
        headers, settled = delivery.headers, 0
        if self._capabilities.requeue_rewrites:  # other brokers get a copy, whose count begins anew
            settled = (h.integer(headers.get(h.ATTEMPT)) or 1) - 1 + (h.integer(headers.get(h.POSTPONED)) or 0)
        return (delivery.deliveries or 0) - settled - early_deliveries(headers, self._capabilities)
