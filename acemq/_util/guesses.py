"""Errors for a method that a user has guessed from a similar object. They name the call that does the work."""

from collections.abc import Callable, Mapping
from typing import NoReturn


def advising(advice: Mapping[tuple[str, ...], str]) -> Callable[[object, str], NoReturn]:
    """Return a `__getattr__` that adds advice to the `AttributeError` for some names.

    Assign it under `if not TYPE_CHECKING:`, because a type checker that sees `__getattr__` accepts every misspelt name.
    """
    by_name = {name: text for names, text in advice.items() for name in names}

    def refuse(owner: object, name: str) -> NoReturn:
        missing = f"{type(owner).__name__!r} object has no attribute {name!r}"
        if name in by_name:
            # `name=None` keeps Python from adding a "Did you mean" that could contradict the advice.
            raise AttributeError(f"{missing}: {by_name[name]}", name=None)
        raise AttributeError(missing, name=name, obj=owner)

    return refuse
