"""Planned faults: how the next calls of an operation end."""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Literal, get_args

from acemq._util.checks import check_range
from acemq.core.clock import Duration, check_duration
from acemq.errors import ConfigurationError

type Stallable = Literal[
    "publish", "settle", "renew", "subscribe", "pull", "apply", "depth", "exists", "delete", "purge", "deliver"
]
VERBS: tuple[str, ...] = get_args(Stallable.__value__)


@dataclass(frozen=True)
class Delay:
    by: timedelta


@dataclass(frozen=True)
class Raises:
    error: BaseException


type Effect = Literal["refuse", "fail", "lose_answer"] | Delay | Raises
"""`refuse` and `fail`: not done. `lose_answer`: done, and reported as failed. `delay(d)`: done after d, by the broker's
clock. `raises(error)`: the call raises. Only a publish distinguishes `refuse` from `fail`."""


def delay(by: Duration) -> Delay:
    return Delay(check_duration("by", by))


def raises(error: BaseException) -> Raises:
    return Raises(error)


@dataclass
class _PlannedFault:
    verb: str
    effect: Effect
    times: int
    match: Callable[[Any], bool] | None


class PlannedFaults:
    def __init__(self) -> None:
        self.planned: list[_PlannedFault] = []

    def next(
        self, verb: Stallable, effect: Effect, *, times: int = 1, match: Callable[[Any], bool] | None = None
    ) -> None:
        """Let the next `times` calls of an operation end with this effect.

        `match` selects them: it gets the `Outgoing`, `Settlement`, `Delivery` or `Topology`, or else a name.
        """
        check_verb(verb)
        if verb == "deliver":
            raise ConfigurationError("verb='deliver' can be stalled, not failed")
        check_range("times", times, 1)
        self.planned.append(_PlannedFault(verb, effect, times, match))

    def take(self, verb: str, subject: object) -> Effect | None:
        """Return the effect for this call, and use it up."""
        for planned in self.planned:
            if planned.verb == verb and (planned.match is None or planned.match(subject)):
                planned.times -= 1
                if not planned.times:
                    self.planned.remove(planned)
                return planned.effect
        return None


def check_verb(verb: str) -> str:
    if verb not in VERBS:
        raise ConfigurationError(f"verb={verb!r} must be one of {', '.join(VERBS)}")
    return verb
