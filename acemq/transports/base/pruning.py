"""Bounds the memory of pulled deliveries that are never settled."""

from __future__ import annotations

from collections.abc import Callable
from typing import Generic, TypeVar

from acemq.transport import Delivery

Receipt = TypeVar("Receipt")


class DeliveryPruner(Generic[Receipt]):
    def __init__(self, held: dict[Receipt, Delivery], lease_end: Callable[[Receipt], float]) -> None:
        self._held, self._lease_end = held, lease_end
        self._prune_at = 0

    def prune(self, now: float) -> None:
        """Forget the deliveries whose lease has ended. To stay cheap, it looks only when their number has doubled."""
        if len(self._held) >= self._prune_at:
            for receipt in [each for each in self._held if self._lease_end(each) <= now]:
                del self._held[receipt]
            self._prune_at = 2 * len(self._held)
