"""The event loops that acemq starts. The variable `ACEMQ_LOOP` chooses those in which a program's code runs."""

import asyncio
import sys
from collections.abc import Callable, Coroutine
from contextlib import closing
from importlib import import_module
from typing import Any, cast

from acemq._util.urls import read_variable
from acemq.errors import ConfigurationError, MissingExtraError

type _LoopFactory = Callable[[], asyncio.AbstractEventLoop]

LOOP_VARIABLE = "ACEMQ_LOOP"


def chosen_loop() -> _LoopFactory | None:
    """Return the factory that the variable names. `None` leaves the choice to Python, and to a program's policy."""
    given = read_variable(LOOP_VARIABLE)
    match given.strip().lower():
        case "" | "default":
            return None
        case "selector":
            return asyncio.SelectorEventLoop
        case "uvloop":
            return _uvloop()
        case _:
            raise ConfigurationError(f"{LOOP_VARIABLE}={given!r} must be one of default, selector, uvloop")


def _uvloop() -> _LoopFactory:
    if sys.platform == "win32":
        raise ConfigurationError(f"uvloop does not run on Windows; leave out {LOOP_VARIABLE}, or set it to selector")
    try:
        return cast(_LoopFactory, import_module("uvloop").new_event_loop)
    except ModuleNotFoundError:
        raise MissingExtraError(f"{LOOP_VARIABLE}=uvloop", "uvloop") from None


def run_in_chosen_loop[T](work: Coroutine[Any, Any, T]) -> T:
    """Do what `asyncio.run` does, in a loop of the chosen kind."""
    with closing(work):  # After a wrong setting, Python would also warn that it was never awaited.
        return asyncio.run(work, loop_factory=chosen_loop())


def run_in_driver_loop[T](work: Coroutine[Any, Any, T]) -> T:
    """Do what `asyncio.run` does, for acemq's own calls to a server. Each driver accepts this loop."""
    return asyncio.run(work, loop_factory=asyncio.SelectorEventLoop if sys.platform == "win32" else None)


def is_running_on(loop: asyncio.AbstractEventLoop | None) -> bool:
    """Whether the caller runs on this event loop."""
    try:
        return asyncio.get_running_loop() is loop
    except RuntimeError:
        return False
