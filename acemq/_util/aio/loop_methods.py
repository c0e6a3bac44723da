"""Wraps a method of the program's event loop, and puts the method back when its last user has ended."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any


class _Wrapper(partial[Any]):
    """Stands in for a method of one loop. Its only bound argument is that method."""

    users = 0


def wrap_method(loop: asyncio.AbstractEventLoop, name: str, through: Callable[..., object]) -> Callable[[], None]:
    """Make each call of the method a call of `through`, with the original as first argument.

    Returns a function that ends this use; call it once. Overlapping users of a method share the first one's `through`.
    """
    wrapper = getattr(loop, name)
    if not isinstance(wrapper, _Wrapper):
        wrapper = _Wrapper(through, wrapper)
        with suppress(AttributeError):  # A loop that is written in C may accept no attributes.
            setattr(loop, name, wrapper)
    wrapper.users += 1
    return partial(_end_use, loop, name, wrapper)


def unwrapped(method: object) -> object:
    """Return a method of a loop as it is without `wrap_method`."""
    return method.args[0] if isinstance(method, _Wrapper) else method


def _end_use(loop: asyncio.AbstractEventLoop, name: str, wrapper: _Wrapper) -> None:
    wrapper.users -= 1
    # If another library has replaced the method meanwhile, its replacement must stay.
    if wrapper.users or getattr(loop, name) is not wrapper:
        return
    (original,) = wrapper.args
    delattr(loop, name)
    if getattr(loop, name) != original:  # The program had set its own function on this loop.
        setattr(loop, name, original)
