"""Announces the jobs that a store has buried. Many have no run that could report them: lost jobs, and dependants."""

from collections.abc import Container, Iterable
from typing import Protocol
from weakref import ref

import msgspec

from acemq.jobs.values import DeadReason, FencedId


class Death(msgspec.Struct, frozen=True, gc=False):
    """A job that has become dead."""

    job: FencedId
    task: str
    queue: str
    attempt: int
    reason: DeadReason
    error: str = ""


class DeathListener(Protocol):
    @property
    def tasks(self) -> Container[str]: ...
    def report(self, death: Death) -> None: ...


class Deaths:
    """Passes each death that a call of this process has committed to one listener."""

    def __init__(self) -> None:
        self._listeners: list[ref[DeathListener]] = []
        self._expected: dict[FencedId, Death | None] = {}

    def listen(self, listener: DeathListener) -> None:
        """Add a listener. The call is safe to repeat.

        Of the programs that share a store, the newest one that knows the task hears of a death.
        """
        self._listeners = [ref(listener), *(each for each in self._listeners if each() not in (None, listener))]

    def announce(self, deaths: Iterable[Death]) -> None:
        for death in deaths:
            if death.job in self._expected:
                self._expected[death.job] = death
            elif listeners := [listener for each in self._listeners if (listener := each()) is not None]:
                next((each for each in listeners if death.task in each.tasks), listeners[0]).report(death)

    def expect(self, run: FencedId) -> None:
        """Keep the death of a run for `take`. Its worker reports it, as only that has the exception."""
        self._expected[run] = None

    def take(self, run: FencedId) -> Death | None:
        return self._expected.pop(run, None)


def deaths_of(store: object) -> Deaths:
    """Return the deaths of a store. The port does not require them, so those of other stores stay empty."""
    deaths = getattr(store, "deaths", None)
    return deaths if isinstance(deaths, Deaths) else Deaths()
