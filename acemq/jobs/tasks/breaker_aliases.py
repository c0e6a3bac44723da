"""Keeps the circuit breakers of a renamed task alike. A store has one for each name that jobs are stored under."""

from collections.abc import Iterable, Sequence

from acemq.jobs.limits import CREATED_BY_LIMIT
from acemq.jobs.stores import JobStore
from acemq.jobs.values import Actor

_FOLLOWS = "the breaker of "
"""Begins `forced_by` of a breaker that is open because an operator has opened that of another name."""


def follower_of(task: str) -> str:
    """Return `forced_by` of the breakers that follow that of this name."""
    return f"{_FOLLOWS}{task}"[:CREATED_BY_LIMIT]


async def follow_operators(store: JobStore, names_of_tasks: Iterable[Sequence[str]]) -> None:
    """Hold all names of a task while an operator keeps the breaker of one open, and release them after that."""
    opened_by = {each.task: each.forced_by for each in await store.breakers()}
    for names in names_of_tasks:
        forced = {name: by for name in names if (by := opened_by.get(name))}
        if leader := next((name for name, by in forced.items() if not by.startswith(_FOLLOWS)), None):
            for name in names:
                if name not in forced:
                    await store.force_breaker(name, True, Actor(by=follower_of(leader)))
        else:
            for name, by in forced.items():
                await store.force_breaker(name, False, Actor(by=by))
