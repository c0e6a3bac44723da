"""Returns deliveries that the engine has never got, by the rule of `acemq.core.delivery_limit`."""

import asyncio
import logging
from collections.abc import Callable

from acemq.core.clock import Clock
from acemq.core.delivery_limit import equal_copy, needs_copy
from acemq.core.transport import Capabilities, Delivery, Settlement, Verb
from acemq.errors import AcemqError

from .publisher import AmqpPublisher
from .reconnector import Reconnector
from .unacked import settle

log = logging.getLogger("acemq.rabbitmq")

_CONFIRM_TIMEOUT_SECONDS = 5.0


def requeue(delivery: Delivery, ended: Callable[[bool], None] | None) -> None:
    settle(Settlement(delivery, Verb.REQUEUE))
    if ended is not None:
        ended(True)


class UnseenDeliveries:
    """Deliveries that arrived for a cancelled pull, or for a subscription that was paused or stopped."""

    def __init__(
        self,
        publisher: AmqpPublisher,
        reconnector: Reconnector,
        clock: Clock,
        capabilities_of: Callable[[str], Capabilities],
    ) -> None:
        self._publisher = publisher
        self._reconnector = reconnector
        self._clock = clock
        self._capabilities_of = capabilities_of
        self._copies: set[asyncio.Task[None]] = set()

    def give_back(self, delivery: Delivery, ended: Callable[[bool], None] | None = None) -> None:
        """Requeue a delivery, or replace it by a copy.

        `ended`: is told whether the delivery is settled. Without it, a delivery whose copy fails is requeued.
        """
        if needs_copy(delivery, self._capabilities_of(delivery.queue)):
            copying = self._reconnector.track(self._replace(delivery, ended))
            self._copies.add(copying)
            copying.add_done_callback(self._copies.discard)
        else:
            requeue(delivery, ended)

    async def _replace(self, delivery: Delivery, ended: Callable[[bool], None] | None) -> None:
        try:
            (result,) = await self._publisher.publish([equal_copy(delivery, self._clock)], _CONFIRM_TIMEOUT_SECONDS)
            error = result.error
        except AcemqError as closed:
            error = closed
        if error is not None:
            text = "%r: message %s was delivered %d times, and cannot be replaced by a copy: %s"
            log.warning(text, delivery.queue, delivery.message_id, delivery.deliveries, error)
        if error is None or ended is None:
            settle(Settlement(delivery, Verb.ACCEPT if error is None else Verb.REQUEUE))
        if ended is not None:
            ended(error is None)

    async def wait_until_idle(self) -> None:
        """Return when the channels of these deliveries may be closed."""
        while self._copies:
            await asyncio.wait(self._copies)
