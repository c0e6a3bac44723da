"""Runs a plain dependency of an `async` function in a thread, as FastAPI does, because it may block."""

import asyncio
from collections.abc import AsyncGenerator, Callable, Generator
from contextlib import ExitStack, closing, contextmanager
from contextvars import ContextVar, Token, copy_context
from functools import partial
from inspect import iscoroutine
from typing import Any

from acemq._util.aio import wait_until_done
from acemq._util.aio.threads import SingleThreadExecutor, call_for_future


class _DependencyThread:
    """The thread of one dependency. In a pool, set-ups that wait for a connection could shut out the clean-ups."""

    def __init__(self) -> None:
        self._thread = SingleThreadExecutor("acemq dependency")
        self._context = copy_context()
        self._tokens: dict[ContextVar[Any], Token[Any]] = {}

    async def call(self, function: Callable[[], object]) -> Any:
        """A thread cannot be cancelled, so a cancelled caller waits for it."""
        before = self._context.copy()
        outcome = asyncio.wrap_future(self._thread.submit(self._context.run, call_for_future, function))
        await wait_until_done(outcome)
        for variable, value in self._context.items():
            if before.get(variable, before) is not value:
                # The handler must see these values too, such as the tenant.
                self._tokens.setdefault(variable, variable.set(value))
        for variable in self._tokens.keys() - self._context.keys():
            variable.reset(self._tokens.pop(variable))
        return outcome.result()

    def close(self) -> None:
        self._thread.shutdown()


async def call_in_thread(function: Callable[..., object], /, **arguments: object) -> object:
    with closing(_DependencyThread()) as thread:
        value = await thread.call(partial(function, **arguments))
    return await value if iscoroutine(value) else value


async def generate_in_thread(
    function: Callable[..., Generator[object]], /, **arguments: object
) -> AsyncGenerator[object]:
    entered = ExitStack()
    with closing(_DependencyThread()) as thread:
        try:
            yield await thread.call(lambda: entered.enter_context(contextmanager(function)(**arguments)))
        except GeneratorExit:
            raise
        except BaseException as error:
            await thread.call(partial(entered.__exit__, type(error), error, error.__traceback__))
            raise
        await thread.call(entered.close)
