"""The record of the crashes that one harness has simulated, and of the repeats that have gone wrong."""

import logging
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Mapping
from typing import Any

from acemq.errors import ConfigurationError, JobStoppedError
from acemq.jobs.tasks.context import CancelReason

log = logging.getLogger("acemq.testing")

MAX_CRASHES = 1_000
"""A chain of messages with random ids doubles its work at each link."""
MAX_CRASHES_IN_NOTE = 20

SEND_RULE = "Send through the outbox, and enqueue with enqueue_in, so that both commit with your data"


class SimulatedCrash(BaseException):
    """Ends a handler in a test with `crashes=True`. Like a cancellation, it passes `except Exception`."""


def is_simulated(error: BaseException | None) -> bool:
    """A crash ends all tasks of a run, and the run awaits only the first of them."""
    if isinstance(error, JobStoppedError):
        return error.reason == CancelReason.SHUTDOWN
    return isinstance(error, SimulatedCrash)


class Crashes:
    """Each point of a piece of work has one crash. Any thread may call these methods."""

    def __init__(self) -> None:
        self.is_over = False
        """The test has left its block, so nothing would run a repeat."""
        self.lost_steps: dict[str, set[str]] = {}
        """The ids of the jobs that have met a crash, each with the lost steps that it has not recorded since."""
        self.restarts = Counter[str]()
        """How often each job has restarted."""
        self._places: dict[Hashable, str] = {}
        self._rules: dict[Hashable, str] = {}
        self._problems: dict[Hashable, str] = {}
        if log.level == logging.NOTSET:
            # A fixture that yields never sees the error of its test, but pytest shows the log beside that error.
            log.setLevel(logging.INFO)

    @staticmethod
    def of(option: object) -> Crashes | None:
        if not isinstance(option, bool):
            raise ConfigurationError(f"crashes={option!r} must be True or False")
        return Crashes() if option else None

    def join(self, of_jobs: Crashes | None) -> None:
        """Follow the crashes of a `JobsHarness` that runs the jobs of this harness."""
        if of_jobs is None:
            raise ConfigurationError("the JobsHarness that runs these jobs makes no crashes; give it crashes=True, too")
        self.lost_steps = of_jobs.lost_steps

    def is_due(self, point: Hashable) -> bool:
        return not self.is_over and point not in self._places and len(self._places) < MAX_CRASHES

    def strikes(self, point: Hashable, place: str, rule: str) -> bool:
        """Return whether a crash happens at this point. `rule` says how a program survives it."""
        if not self.is_due(point):
            return False
        self._rules[point] = rule
        self._places[point] = place
        log.info("simulated a crash before %s. %s", place, rule)
        if len(self._places) == MAX_CRASHES:
            log.warning("this test has had %d simulated crashes, and gets no more", MAX_CRASHES)
        return True

    def note_problem(self, point: Hashable, how: str) -> None:
        """Note that the repeat has gone wrong, if this point has had its crash."""
        if point in self._places:
            text = f"after a simulated crash before {self._places[point]}, the repeat {how}. {self._rules[point]}"
            self._problems.setdefault(point, text)

    def report(self, error: BaseException | None) -> None:
        """Explain the error of the test. Without one, raise if work has succeeded and its repeat has not."""
        if error is None:
            if self._problems:
                raise AssertionError("\n".join(self._problems.values()))
        elif self._places:
            lines = [f"simulated a crash before {place}. {self._rules[point]}" for point, place in self._places.items()]
            if len(lines) > MAX_CRASHES_IN_NOTE:
                lines[MAX_CRASHES_IN_NOTE:] = [f"and {len(lines) - MAX_CRASHES_IN_NOTE} more, which are in the log"]
            error.add_note("\n".join((*self._problems.values(), *lines)))


class DirectCalls:
    """A `DirectCallWatcher` that makes a call before each send, enqueue or signal.

    `once` puts its own watcher in place of this one. It refuses such calls, unless they are safe to repeat.
    """

    hops: Any = None
    transaction: Any = None

    def __init__(self, before: Callable[[str], None]) -> None:
        self._before = before

    def before_send(self, options: Iterable[str]) -> None:
        if "transaction" not in options:
            self._before("send")

    def before_send_to(self, queue: str, options: Mapping[str, Any]) -> None: ...

    def before_enqueue(self, task: str, *, has_key: bool) -> None:
        self._before("enqueue")

    def before_signal(self, *, can_join: bool, has_id: bool) -> None:
        self._before("signal")

    def before_change(self, what: str) -> None: ...

    def before_django_enqueue(self, task: str, database: object, *, has_key: bool) -> None:
        self._before("enqueue")
