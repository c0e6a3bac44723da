"""A pool of acemq's own, with the settings of a program's engine."""

import copy
from typing import Any, overload

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine


@overload
def with_own_pool(engine: AsyncEngine) -> AsyncEngine: ...
@overload
def with_own_pool(engine: sa.Engine) -> sa.Engine: ...
def with_own_pool(engine: AsyncEngine | sa.Engine) -> AsyncEngine | sa.Engine:
    """Return an engine with the same options and event listeners, and an empty pool. The caller disposes of it."""
    if isinstance(engine, AsyncEngine):
        return AsyncEngine(_copy(engine.sync_engine))
    return _copy(engine)


def _copy(engine: sa.Engine) -> sa.Engine:
    own: Any = copy.copy(engine)
    if "_proxied" in vars(own):  # the result of `execution_options()` has its pool in another engine
        own._proxied = _copy(own._proxied)
    else:
        own.pool = engine.pool.recreate()
    copied: sa.Engine = own
    return copied
