"""Programs that a release runs to write its data, and that the tests run again to continue the work.

They use only the documented names of the last release. Each `leave_…` function writes data.
"""

import asyncio
from datetime import timedelta

from sqlalchemy.ext.asyncio import create_async_engine

CENTURY = timedelta(days=36_500)
"""For each lease, retention and delay that must not end."""
_DRIVERS = {"sqlite": "aiosqlite", "postgresql": "asyncpg", "mariadb": "asyncmy", "mysql": "asyncmy"}


def engine_for(url):
    scheme, _, rest = url.partition("://")
    return create_async_engine(f"{scheme}+{_DRIVERS[scheme]}://{rest}")


def broker_at(url):
    return url if url.startswith("redis") else f"{url}?create_schema=true"


async def emptied(mq, queue):
    """Wait until consumers have settled all messages that are due."""
    while (depth := await mq.depth(queue)).ready or depth.held:
        await asyncio.sleep(0.01)
