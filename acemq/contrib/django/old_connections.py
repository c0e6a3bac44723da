"""A decorator for functions that use Django's database outside of requests, handlers and tasks."""

from __future__ import annotations

import functools
from collections.abc import Awaitable, Callable
from typing import Any, ParamSpec, TypeVar, cast

from asgiref.sync import sync_to_async

from acemq._drivers.django import close_old_connections
from acemq._util.inspection import is_async

P = ParamSpec("P")
R = TypeVar("R")


def closing_old_connections(handler: Callable[P, R]) -> Callable[P, R]:
    """Decorate a function, `async` or not: before and after each call, broken and old connections are closed.

    Handlers, tasks and steps do not need it, as acemq does this for each of their runs.
    """
    if is_async(handler):
        close = sync_to_async(close_old_connections)  # in the thread that runs the queries of `async` functions

        @functools.wraps(handler)
        async def handle(*args: P.args, **options: P.kwargs) -> Any:
            await close()
            try:
                return await cast("Awaitable[Any]", handler(*args, **options))
            finally:
                await close()

        return cast("Callable[P, R]", handle)

    @functools.wraps(handler)
    def handle_in_thread(*args: P.args, **options: P.kwargs) -> R:
        close_old_connections()
        try:
            return handler(*args, **options)
        finally:
            close_old_connections()

    return handle_in_thread
