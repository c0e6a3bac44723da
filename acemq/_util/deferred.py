"""Lets a SQL store get its engine at its first use, so that a program can declare its handlers without settings."""

import threading
from collections.abc import Callable
from typing import TYPE_CHECKING

from acemq._util.guesses import advising


class Deferred[T]:
    """A value that a function makes at its first use. If the function raises, the next use calls it again."""

    def __init__(self, make: Callable[[], T]) -> None:
        self._make = make
        self._lock = threading.RLock()
        self.is_made = False

    def get(self) -> T:
        with self._lock:
            if not self.is_made:
                self._value = self._make()
                self.is_made = True
            return self._value


class DeferrableStore:
    """A store whose `_set_up` makes the fields that need the engine: at once, or when one of them is first read."""

    _deferred_set_up: Deferred[None] | None = None
    _refuse = advising({})

    def _set_up(self) -> None:
        raise NotImplementedError

    def _set_up_or_defer(self, *, is_engine_deferred: bool) -> None:
        if is_engine_deferred:
            self._deferred_set_up = Deferred(self._set_up)
        else:
            self._set_up()

    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> object:
            # Tools such as doctest and pytest ask each variable of a module for names with two underscores.
            if self._deferred_set_up is not None and not name.startswith("__"):
                self._deferred_set_up.get()
                if name in vars(self):
                    return vars(self)[name]
            return self._refuse(name)


def is_deferred(store: object) -> bool:
    """Whether the store has no engine yet. A check that needs the engine must then be left to the start."""
    if not isinstance(store, DeferrableStore):
        return False
    set_up = store._deferred_set_up  # pyright: ignore[reportPrivateUsage]
    return set_up is not None and not set_up.is_made
