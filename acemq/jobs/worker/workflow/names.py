"""The names of the steps and waits that a run has come to."""

from collections import Counter

from acemq.errors import FatalError
from acemq.jobs.formats.notes import name_of_wait
from acemq.jobs.stores.signals import BEGAN, PREFIX, Entries

MAX_STEPS_PER_JOB = 1_000


class Names:
    """The names that are taken. That of a wait begins with `BEGAN`, so a step and a wait may share a name."""

    def __init__(self, entries: Entries) -> None:
        self._entries = entries
        self._calls = Counter[str]()
        self._taken: set[str] = set()
        self.changes: set[str] = set()
        """The steps of `job.changed`, also those without a record."""
        self._not_reached: list[str] | None = None
        """The last answer. Each record that the run adds is of a name to which it has come."""

    def take(self, name: str, what: str) -> int:
        """Return the number of earlier calls with this name. They have failed, or the name would not be free."""
        if name in self._taken:
            advice = ", and name the signal with signal=" if name.startswith(BEGAN) else ""
            raise FatalError(f"{what} occurs twice in this run; in a loop, add the item's id to the name{advice}")
        self._taken.add(name)
        self._calls[name] += 1
        return self._calls[name] - 1

    def take_change(self, step: str) -> None:
        if step in self.changes:
            advice = "in a loop, give each round its own name; elsewhere, keep its answer"
            raise FatalError(f"{step!r} occurs twice in this run; {advice}")
        self.changes.add(step)

    def free(self, name: str) -> None:
        self._taken.discard(name)

    def reached(self) -> set[str]:
        return set(self._calls)

    def go_back_to(self, reached: set[str]) -> None:
        """Forget the later names, for a function that may run again in this run."""
        self._taken &= reached
        self._not_reached = None
        self._calls = Counter({name: self._calls[name] for name in reached})

    def not_reached(self) -> list[str]:
        """Return the entries of the recorded steps and waits that this run has not come to."""
        if self._not_reached is None:
            self._not_reached = [
                name for name in self._entries if name.startswith(BEGAN) or not name.startswith(PREFIX)
            ]
        self._not_reached = [
            name
            for name in self._not_reached
            if name not in self._calls and not (name.startswith(BEGAN) and name_of_wait(name) in self._calls)
        ]
        return self._not_reached

    def check_room(self, what: str) -> None:
        room = MAX_STEPS_PER_JOB - len(self._calls)
        if len(self._entries) > room and len(self.not_reached()) > room:
            raise FatalError(
                f"{what}: a job has at most {MAX_STEPS_PER_JOB:,} steps and waits; "
                "let a loop return JobRestart(task.call(…)), or poll by returning JobSnooze"
            )
