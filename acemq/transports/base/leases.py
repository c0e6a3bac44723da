"""The lease of a delivery, and its holder: a subscription, or all pulls of a transport."""

import logging
from collections.abc import Awaitable, Callable, Collection, Sequence
from typing import Any, Protocol

import msgspec

from acemq.core.transport import Delivery, Settled, Settlement


class DeliveryLease(msgspec.Struct, eq=False, kw_only=True):
    """The receipt of a delivery. A transport adds the fields by which its broker finds the message."""

    holder: LeaseHolder
    until: float
    """End of the lease, by the transport's clock."""
    is_released: bool = False
    """The delivery is lost, settled, or being settled."""
    is_unanswered: bool = False
    """A settlement had no answer. It may have taken effect, and can be repeated."""
    has_logged_stale: bool = False

    def keep_instead(self, emptied: Delivery, /) -> None:
        if self in self.holder.held:
            self.holder.held[self] = emptied


class LeaseHolder(Protocol):
    held: dict[Any, Delivery]

    def release(self, lease: Any, *, has_failed: bool = False) -> None:
        """Forget a delivery. `has_failed`: its settlement had no answer."""

    def extend(self, lease: Any, until: float) -> None:
        """Note the new end of a lease, which may be earlier than before."""


class PulledDeliveries[L: DeliveryLease]:
    """The `LeaseHolder` of all pulls of a transport."""

    def __init__(self) -> None:
        self.held: dict[L, Delivery] = {}
        self._prune_at = 0

    def release(self, lease: L, *, has_failed: bool = False) -> None:
        self.held.pop(lease, None)

    def extend(self, lease: L, until: float) -> None:
        lease.until = until

    def prune(self, now: float) -> None:
        """Forget the deliveries whose lease has ended. To stay cheap, it looks only when their number has doubled."""
        if len(self.held) >= self._prune_at:
            for lease in [each for each in self.held if each.until <= now]:
                del self.held[lease]
            self._prune_at = 2 * len(self.held)


async def renew_held[L: DeliveryLease](
    batch: Sequence[Delivery], kind: type[L], until: float, write: Callable[[list[L]], Awaitable[Collection[L]]]
) -> list[Delivery]:
    """Do `renew_apart` with `write`, which returns the leases that it has renewed.

    The holders belong to another thread. Their timers read the new end when they fire.
    """
    held = {lease: each for each in batch if isinstance(lease := each.receipt, kind) and not lease.is_released}
    renewed = await write(list(held)) if held else ()
    for lease in renewed:
        lease.until = until
    return [held[lease] for lease in renewed]


def report_stale(item: Settlement, log: logging.Logger) -> Settled:
    """Log that a settlement came too late, once for each delivery."""
    delivery = item.delivery
    if isinstance(lease := delivery.receipt, DeliveryLease):
        if lease.has_logged_stale:
            return Settled.STALE
        lease.has_logged_stale = True
    text = "%s of message %r from %r came too late: it is not held for this delivery any more"
    log.warning(text, item.verb, delivery.message_id, delivery.queue)
    return Settled.STALE
