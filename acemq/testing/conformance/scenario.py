"""Scenarios: their ids, and the capabilities that they need."""

from collections.abc import Callable, Coroutine
from typing import Any

import msgspec

from _acemq_pytest import KEY
from acemq.core.transport import Capabilities
lazy from acemq.testing.conformance.runner import ScenarioResult, run_scenario
lazy from acemq.testing.conformance.workbench import Workbench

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


_LAST_OF_GROUP = {
    "C": {
        **{"A": 10, "B": 25, "C": 36, "D": 44, "E": 51, "F": 67, "G": 78, "H": 88, "I": 98},
        **{"J": 108, "K": 111, "L": 114, "M": 119, "N": 121, "O": 127},
        **{"P": 129, "Q": 135, "R": 138},
    },
    "J": {"A": 14, "B": 30, "C": 42, "D": 53, "E": 61, "F": 68, "G": 78, "H": 94, "I": 102, "J": 118, "K": 999},
}
"""The last scenario number of each group, for transports (C) and job stores (J)."""

type Body = Callable[[Any, Workbench], Coroutine[Any, Any, None]]
type Test = Callable[[Any, Callable[[str, object], None]], None]


def scenario(id: str, title: str, *needs: str, small: bool = False) -> Callable[[Body], Test]:
    """Turn a coroutine function into a test function, which runs it in an event loop of its own."""
    for need in needs:
        IS_DECLARED[need]  # a KeyError here is a misspelt capability

    def run(suite: Any, this: Scenario, body: Body) -> ScenarioResult:
        return run_scenario(suite, this, body)

    return lambda body: as_test(Scenario(id, title, needs, small), body, run)


def as_test(this: Scenario, body: Any, run: Callable[[Any, Scenario, Any], ScenarioResult]) -> Test:
    """Make a test function of a scenario."""

    def test(self: Any, record_property: Callable[[str, object], None]) -> None:
        result = run(self, this, body)
        record_property(KEY, result.as_dict())
        result.raise_outcome()

    test.__name__ = body.__name__
    test.__qualname__ = body.__qualname__
    test.__module__ = body.__module__
    test.__doc__ = f"{this.id}: {this.title}"
    test.scenario = this  # type: ignore[attr-defined]  # pyright: ignore[reportFunctionMemberAccess]
    test.body = body  # type: ignore[attr-defined]  # pyright: ignore[reportFunctionMemberAccess]
    return test


def scenarios_of(suite: type) -> dict[str, tuple[Scenario, Body]]:
    """Return the scenarios of a suite by id."""
    found: dict[str, tuple[Scenario, Body]] = {}
    for name in dir(suite):
        test: Any = getattr(suite, name)
        this: object = getattr(test, "scenario", None)
        if isinstance(this, Scenario):
            found[this.id] = this, test.body
    return dict(sorted(found.items()))
