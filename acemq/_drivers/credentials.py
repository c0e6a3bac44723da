"""Calls the function that was given as `credentials=`."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from concurrent.futures import Future

from acemq._util.aio import run_in_own_thread
from acemq.core.reasons import no_answer
from acemq.core.security import Credentials, check_answer
from acemq.core.transport import NotConnected
from acemq.errors import SecurityError

ANSWER_SECONDS = 10.0
"""Time limit of one call."""

Answer = Credentials | Awaitable[Credentials]


class Source:
    """Gets credentials at each connect.

    A plain function runs in a thread of its own, as it may read a file or call a server. If it hangs, it blocks neither
    other threads nor the end of the program. It is not called again before it has returned.
    """

    def __init__(self, source: Callable[[], Answer]) -> None:
        self._source = source
        self._called: Future[Answer] | None = None

    async def ask(self) -> Credentials:
        """Return credentials. Raises `SecurityError` if the function does, `NotConnected` if it fails or hangs."""
        limit = asyncio.timeout(ANSWER_SECONDS)
        try:
            async with limit:
                plain = not inspect.iscoroutinefunction(self._source)
                answer = await asyncio.wrap_future(self._call()) if plain else self._source()
                return check_answer(await answer if inspect.isawaitable(answer) else answer)
        except SecurityError:
            raise
        except Exception as error:
            # The text of the exception may contain the secret.
            failure = no_answer(ANSWER_SECONDS) if limit.expired() else f"it raised {type(error).__name__}"
        raise NotConnected(f"the function given as credentials= has failed: {failure}")

    def _call(self) -> Future[Answer]:
        if self._called is None or self._called.done():
            self._called = run_in_own_thread(self._source, "acemq credentials")
        return self._called
