"""The handler that `once` makes of a function. It repeats a run that the database has undone."""

from __future__ import annotations

import asyncio
import pickle
from collections.abc import Awaitable, Callable
from contextlib import suppress
from copy import deepcopy
from functools import partial
from typing import Any, Generic, TypeVar

from sqlalchemy.ext.asyncio import AsyncSession

from acemq._drivers.sql.errors import is_rolled_back
from acemq._util.inspection import is_async
from acemq.core.ack import UNCLAIMED, Ack
from acemq.core.clock import Duration, check_duration
from acemq.core.consuming import in_time, is_accepted
from acemq.core.message import Message, callable_name
from acemq.core.reasons import flatten_errors
from acemq.core.telemetry import text_of
from acemq.errors import ConfigurationError, FatalError, HandlerTypeError
from acemq.patterns.unit_of_work.database import OnceDatabase
from acemq.patterns.unit_of_work.function import OnceFunction
from acemq.patterns.unit_of_work.outages import is_connection_lost
from acemq.patterns.unit_of_work.run import OnceRun
from acemq.stores import check_claim_key

T = TypeVar("T")

_MAX_RUNS = 5
"""Runs in a row if the database rolls back a handler for the sake of other transactions. The handler did not fail."""


class Once(Generic[T]):
    """A handler whose effects in one database happen once for each key."""

    def __init__(
        self,
        handler: Callable[..., Awaitable[Ack | None]],
        database: OnceDatabase,
        *,
        key: Callable[[Message[Any]], str],
        retention: Duration,
    ) -> None:
        if not is_async(handler):
            raise HandlerTypeError(
                f"{callable_name(handler)!r} must be `async def`, and take a payload or message and its transaction"
            )
        self._function = OnceFunction(handler, AsyncSession)
        self.__name__ = self._function.name
        self.__signature__ = self._function.signature
        self.claim_key = key
        self._database = database
        self._retention = check_duration("retention", retention)

    async def __call__(self, message: Message[T]) -> Ack | None:
        try:
            key = check_claim_key(self.claim_key(message))
        except Exception as error:  # a later attempt would fail in the same way
            raise FatalError(f"no idempotency key: {text_of(error)}") from error
        untouched = _snapshot(message.payload)
        has_lost_database = False
        for _ in range(_MAX_RUNS):
            try:
                return await OnceRun(self._function, self._database, message, key, self._retention).run()
            except Exception as error:
                if untouched is not None and not has_lost_database and is_connection_lost(error):
                    # The next claim tells whether the commit was made, and whether the database is still away. Only
                    # once, because the handler may be what ends its connections.
                    has_lost_database = True
                elif not any(is_rolled_back(each) for each in flatten_errors(error)):
                    raise
            if untouched is None:
                break
            try:
                message.fill(untouched())
            except Exception:
                break  # the next delivery is decoded anew
        return UNCLAIMED

    async def check_session(self, within: float) -> None:
        """Raise `ConfigurationError` if no claim could be made in the session of the dependencies.

        Only a call of the dependency shows its database. That is left out if it needs a message, and is rolled back.
        """
        stages = self._function.stages()
        if self._database.is_session_given or not stages.has_fixed_session:
            return
        values: list[Any] = [None, None]
        refusals = list[ConfigurationError]()

        def choose(**_: object) -> Ack:
            try:
                self._database.choose_session(self.__name__, stages, values)
            except ConfigurationError as refusal:
                refusals.append(refusal)
            return Ack.release()

        with suppress(Exception):  # it may need its database, or a context variable that an interceptor sets
            async with asyncio.timeout(within):
                await self._function.injection.run(choose, (), values, in_time(is_accepted), plan=stages.before)
        if refusals:
            raise refusals[0]


def _snapshot(payload: object) -> Callable[[], object] | None:
    """Return a function that gives copies of the payload as it is now. `None`: it cannot be copied.

    Decoding the body again would lose the changes of interceptors. A pickle takes far less time than `deepcopy`.
    """
    with suppress(Exception):
        return partial(pickle.loads, pickle.dumps(payload))
    with suppress(Exception):
        return partial(deepcopy, deepcopy(payload))
    return None
