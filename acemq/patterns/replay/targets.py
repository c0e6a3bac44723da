"""Chooses the queue for each message of a replay (fixtures/wire/CONTRACT.md section 7)."""

from __future__ import annotations

from acemq import headers as h
from acemq.connection import Runtime
from acemq.errors import ConfigurationError, RouteError
from acemq.topology import check_name
from acemq.transport import Delivery


class ReplayTargets:
    """The targets of one run. Several queues can share a dead-letter queue, so each message names its own."""

    def __init__(self, runtime: Runtime, default: str, *, is_fixed: bool) -> None:
        """`is_fixed`: the caller has chosen `default` for all messages."""
        self._runtime, self._is_fixed = runtime, is_fixed
        self.default = default
        self._is_available = {default: True}
        """The default is not checked: a copy that it does not take ends the run with an error."""

    def of(self, delivery: Delivery) -> str:
        failed_in = None if self._is_fixed else h.text(delivery.headers.get(h.FAILED_QUEUE))
        # A message that has failed in a consumer of the source must not return to the source.
        return failed_in if failed_in and failed_in != delivery.queue else self.default

    async def is_available(self, queue: str) -> bool:
        """Whether the queue exists, and a message may name it. The broker is asked once for each queue."""
        if queue not in self._is_available:
            self._is_available[queue] = self._is_allowed(queue) and await self._runtime.topology.exists(queue, "queue")
        return self._is_available[queue]

    def _is_allowed(self, queue: str) -> bool:
        try:
            self._runtime.allowed_targets.check("", check_name("queue", queue))
        except (ConfigurationError, RouteError):
            return False
        return True
