"""Finds the poolers before databases. Behind one, acemq cannot free the locks of a frozen worker."""

import asyncio
from collections.abc import Iterable
from contextlib import nullcontext, suppress
from datetime import timedelta
from functools import partial
from typing import Any, cast

from sqlalchemy import Engine
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.sql.address import endpoint_of
from acemq._drivers.sql.database import drop_idle, run_transaction
from acemq._drivers.sql.isolation import is_behind_pooler
from acemq.ops.setup.doctor import DoctorCheck
from acemq.ops.setup.tables import TableOwner
from acemq.stores.sql.store_engine import EngineSource

type _Database = AsyncEngine | Engine | str | TableOwner


async def check_poolers(databases: Iterable[_Database], within: timedelta) -> list[DoctorCheck]:
    """Return a check for each database that is behind a pooler. It is `ok`, as a client cannot read the setting."""
    found = await asyncio.gather(*(_check(each, within) for each in dict.fromkeys(databases)))
    return [each for each in dict.fromkeys(found) if each is not None]


async def _check(database: _Database, within: timedelta) -> DoctorCheck | None:
    with suppress(Exception):  # A machine that checks the broker may have no access to the database.
        if isinstance(database, AsyncEngine | Engine | str):
            engine = EngineSource(database, None, None, lenient=True, listen=False).engine
            url, ask = engine.url, partial(_has_pooler, engine)
        else:  # These are the tables of a transport, which logs in by itself.
            url, ask = database.location.url, partial(cast("Any", database).read, is_behind_pooler)
        if url.get_backend_name() != "sqlite" and await asyncio.wait_for(ask(), within.total_seconds()):
            is_postgresql = url.get_backend_name() == "postgresql"
            setting = "PgBouncer's `idle_transaction_timeout`" if is_postgresql else "the server's `wait_timeout`"
            detail = (
                f"{endpoint_of(url)} is a pooler, so a frozen worker keeps its locks until {setting}; "
                "set that a little above the longest pause within your transactions"
            )
            if is_postgresql:
                detail += (
                    ". In transaction mode it forwards no notifications, so give a DbOutboxStore notify=False, "
                    "and a DbJobStore listen=False"
                )
            return DoctorCheck("pooler", "ok", detail)
    return None


async def _has_pooler(engine: AsyncEngine | Engine) -> bool:
    try:
        return await run_transaction(engine, nullcontext, is_behind_pooler)
    finally:
        await drop_idle(engine)
