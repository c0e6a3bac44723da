"""Outboxes in a `MessageHarness`: which ones its `App` may publish from, and the wait for their relays."""

from __future__ import annotations

import asyncio
import logging
import tempfile
from collections.abc import Sequence
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any

from acemq.core.connection import Runtime
from acemq.patterns.relay import OutboxRelay
from acemq.stores import OutboxStore
from acemq.stores.memory.outbox import MemoryOutboxStore

if TYPE_CHECKING:
    from acemq._drivers.sql.ddl import TableLocation

log = logging.getLogger("acemq")


def may_relay(named: Sequence[OutboxStore], store: object) -> bool:
    """Whether a store is the test's own: in memory, in a temporary SQLite file, or on the table of a `named` one.

    The memory broker would lose the records of any other.
    """
    if isinstance(store, MemoryOutboxStore) or _is_temporary(store) or _table_of(store) in map(_table_of, named):
        return True
    log.warning("nothing is published from an outbox; if it is the test's own, pass it: MessageHarness(app, outbox=…)")
    return False


def relays_of(runtime: Runtime) -> list[OutboxRelay]:
    return [each for each in runtime.attached if isinstance(each, OutboxRelay)]


async def wait_for_relays(runtime: Runtime, patience: timedelta) -> bool:
    """Wait in real time until no relay is busy. `False`: none was, or one still is after `patience`."""
    has_waited = False
    try:
        async with asyncio.timeout(patience.total_seconds()):
            while any(relay.is_busy for relay in relays_of(runtime)):
                has_waited = True
                await asyncio.sleep(0.001)
    except TimeoutError:
        return False
    return has_waited


def _location_of(store: object) -> TableLocation | None:
    found: Any = getattr(store, "location", None)
    return found if hasattr(found, "url") else None  # a store of the program may mean something else by it


def _table_of(store: object) -> object:
    """A service may make its store itself, so that a test can only name another one on the same table."""
    at = _location_of(store)
    return store if at is None else (at.url.host, at.url.port, at.url.database, at.schema, at.table)


def _is_temporary(store: object) -> bool:
    if (at := _location_of(store)) is None or at.url.get_backend_name() != "sqlite":
        return False
    path = (at.url.database or ":memory:").removeprefix("file:")
    is_in_memory = path == ":memory:" or at.url.query.get("mode") == "memory"
    return is_in_memory or Path(path).resolve().is_relative_to(Path(tempfile.gettempdir()).resolve())
