"""A scenario as data: its id, the capabilities that it needs, and its result."""

from collections.abc import Callable
from typing import Any, Literal

import msgspec
import pytest

from acemq.core.transport import Capabilities

IS_DECLARED: dict[str, Callable[[Capabilities], object]] = {
    "durable": lambda can: can.durable,
    "ordering": lambda can: can.ordering == "fifo",
    "ordered_queues": lambda can: can.ordered_queues,
    "unroutable": lambda can: can.unroutable != "unknown",
    "publish_delay": lambda can: can.publish_delay,
    "requeue_delay": lambda can: can.requeue_delay,
    "requeue_rewrites": lambda can: can.requeue_rewrites,
    "dead_letter_routes": lambda can: can.dead_letter_routes,
    "expiry": lambda can: can.expiry,
    "priorities": lambda can: can.priorities,
    "lease": lambda can: can.lease,
    "hold_limit": lambda can: can.hold_limit,
    "fenced": lambda can: can.fenced,
    "counts_deliveries": lambda can: can.counts_deliveries,
    "delivery_limit": lambda can: can.delivery_limit,
    "exclusive": lambda can: can.exclusive,
    "consumer_priority": lambda can: can.consumer_priority,
    "consumer_arguments": lambda can: can.consumer_arguments,
    "transactions": lambda can: can.transactions,
    "max_length": lambda can: can.max_length,
    "streams": lambda can: can.streams,
    "topic_patterns": lambda can: can.topic_patterns != "none",
    "max_message": lambda can: can.max_message,
    "max_batch": lambda can: can.max_batch,
    "max_batch_bytes": lambda can: can.max_batch_bytes,
    "depth": lambda can: can.depth != "none",
    "shares_messages": lambda can: can.shares_messages,
    "free_names": lambda can: can.free_names,
}
"""Field of `Capabilities`, and the function that says whether it is declared."""

_LAST_OF_GROUP = {
    "C": {
        **{"A": 10, "B": 25, "C": 36, "D": 44, "E": 51, "F": 67, "G": 78, "H": 88, "I": 98},
        **{"J": 108, "K": 111, "L": 114, "M": 119, "N": 121, "O": 127},
        **{"P": 129, "Q": 135, "R": 138},
    },
    "J": {"A": 14, "B": 30, "C": 42, "D": 53, "E": 61, "F": 68, "G": 78, "H": 94, "I": 102, "J": 118, "K": 999},
}
"""The last scenario number of each group, for transports (C) and job stores (J)."""

_REPORTED = ("id", "title", "label", "version", "server", "outcome", "reason", "seconds", "measured", "capabilities")

type Outcome = Literal["passed", "failed", "skipped", "gap"]


class Scenario(msgspec.Struct, frozen=True):
    id: str
    """It never changes: a scenario with a new meaning gets a new id, and the suites a new version (`KIT`)."""
    title: str
    needs: tuple[str, ...] = ()
    """Capabilities that must be declared. Missing hooks show when the scenario calls them."""
    small: bool = False
    """Part of `SmallConformance`."""

    @property
    def group(self) -> str:
        kind = self.id[0]
        number = int(self.id[2:5])
        return next(group for group, last in _LAST_OF_GROUP[kind].items() if number <= last)

    def undeclared(self, can: Capabilities) -> list[str]:
        return [need for need in self.needs if not IS_DECLARED[need](can)]


class ScenarioResult(msgspec.Struct, kw_only=True):
    """Result of a scenario."""

    id: str
    title: str
    label: str = ""
    version: str = ""
    server: str = ""
    outcome: Outcome = "passed"
    reason: str = ""
    seconds: float = 0.0
    measured: dict[str, float | int | str] = msgspec.field(default_factory=dict[str, float | int | str])
    capabilities: dict[str, Any] = msgspec.field(default_factory=dict[str, Any])
    required: bool = False
    """True if a hook is missing that `ACEMQ_REQUIRE_SERVICES=1` requires."""
    error: BaseException | None = None

    def as_dict(self) -> dict[str, Any]:
        """Return the fields for the test report, which pytest-xdist sends to another process."""
        return {field: getattr(self, field) for field in _REPORTED}

    def raise_outcome(self) -> None:
        """Skip, fail or pass the test, as the outcome says."""
        __tracebackhide__ = True
        match self.outcome:
            case "skipped":
                pytest.skip(self.reason)
            case "gap":
                pytest.xfail(f"known gap {self.id}: {self.reason}")
            case "failed":
                raise self.error or AssertionError(self.reason)
            case "passed":
                pass
