"""A decorator for functions that use Django's database outside of requests, handlers and tasks."""

import functools
from collections.abc import Awaitable, Callable
from typing import Any, cast

from asgiref.sync import sync_to_async

from acemq._drivers.django import async_runs
from acemq._util.inspection import is_async


def closing_old_connections[**P, R](handler: Callable[P, R]) -> Callable[P, R]:
    """Decorate a function, `async` or not: before and after each call, broken and old connections are closed.

    Handlers, tasks and steps do not need it, as acemq does this for each of their runs. `async` functions share
    a connection, so one that works stays open until the last of them has ended.
    """
    check = functools.partial(async_runs.check_beside_others, is_async=is_async(handler))
    if is_async(handler):
        close = sync_to_async(check)  # The check must run in the thread that runs the queries of `async` functions.

        @functools.wraps(handler)
        async def handle(*args: P.args, **options: P.kwargs) -> Any:
            with async_runs:
                await close()
                try:
                    return await cast("Awaitable[Any]", handler(*args, **options))
                finally:
                    await close()

        return cast("Callable[P, R]", handle)

    @functools.wraps(handler)
    def handle_in_thread(*args: P.args, **options: P.kwargs) -> R:
        check()
        try:
            return handler(*args, **options)
        finally:
            check()

    return handle_in_thread
