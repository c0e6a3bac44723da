"""Wraps the methods of one object by giving it a subclass. Unlike attributes, that also works with `__slots__`."""

from collections.abc import Callable, Mapping
from functools import wraps
from typing import Any

from acemq._util.inspection import is_async

type Method = Callable[..., Any]


def wrapping_subclass(base: type, wrappers: Mapping[str, Method], mark: str) -> type:
    """Each wrapper gets the object, its bound method and the arguments. The subclass has the attribute `mark`."""
    methods = {name: _wrapped(base, name, each) for name, each in wrappers.items() if hasattr(base, name)}
    return type(base.__name__, (base,), {"__slots__": (), "__module__": base.__module__, mark: True, **methods})


def _wrapped(base: type, name: str, wrapper: Method) -> Method:
    """The method is looked up at each call, as tracers and tests patch the base class."""

    def call(instance: object, /, *args: Any, **options: Any) -> Any:
        method = getattr(base, name)
        return wrapper(instance, method.__get__(instance) if hasattr(method, "__get__") else method, *args, **options)

    async def call_async(instance: object, /, *args: Any, **options: Any) -> Any:
        return await call(instance, *args, **options)

    return wraps(getattr(base, name))(call_async if is_async(getattr(base, name)) else call)
