"""Tells an operator the size that each table of claims will reach."""

import asyncio
import os
from collections.abc import Iterable
from contextlib import nullcontext, suppress
from datetime import timedelta
from functools import partial

import msgspec

from acemq._drivers.sql.address import endpoint_of
from acemq._drivers.sql.database import drop_idle, run_transaction
from acemq.app.program import Program
from acemq.errors import AcemqError
from acemq.ops.base.wording import counted
from acemq.ops.setup.doctor import DoctorCheck
from acemq.ops.setup.tables import Part, parts_among, parts_at
from acemq.stores.sql import DbIdempotencyStore
from acemq.stores.sql.claims.rows import estimate_growth

LARGE_TABLE_BYTES = 10**10


class ClaimsSize(msgspec.Struct, frozen=True):
    """The size that a table of claims reaches at the rate of the last day."""

    database: str
    table: str
    max_wait: timedelta
    claims_per_day: int | None = None
    """`None`: the count has failed, or has not ended in time."""
    bytes: int | None = None

    @property
    def text(self) -> str:
        if self.claims_per_day is None or self.bytes is None:
            return f"the growth of {self.table} is not known, as its count has failed or has outlasted --timeout"
        size = f"{self.bytes / 10**9:,.1f} GB" if self.bytes >= 10**9 else f"{max(self.bytes / 10**6, 1):,.0f} MB"
        rate = counted(self.claims_per_day, "claim")
        text = f"{self.table} will reach about {size}, at the last day's rate of {rate}"
        if self.bytes <= LARGE_TABLE_BYTES:
            return text
        days = self.max_wait / timedelta(days=1)
        text += f". That is with a max_wait of {days:g} day{'' if days == 1 else 's'}"
        return text if days == 1 else f"{text}; lower max_wait of the inbox for a smaller table"


async def check_claim_sizes(
    program: Program | None, databases: Iterable[object], within: timedelta
) -> list[DoctorCheck]:
    """Read the tables of an `App`, or else the default table at each URL. A large table is no fault, so it is `ok`."""
    parts = [] if program is None else parts_among(program.stores, None)
    for url in dict.fromkeys(databases) if program is None else ():
        if isinstance(url, str):
            with suppress(AcemqError):  # Its driver may be missing.
                parts += parts_at(url, ["idempotency"])
    return [DoctorCheck("claims", "ok", each.text) for each in await claim_sizes(parts, within)]


async def claim_sizes(parts: Iterable[Part], within: timedelta) -> list[ClaimsSize]:
    """Return the size of each table of claims among these parts that can be read, and has claims of the last day."""
    inboxes = [owner for _, owner in parts if isinstance(owner, DbIdempotencyStore)]
    sizes = [await _size_of(inbox, within) for inbox in inboxes]
    return [each for each in sizes if each is not None and each.claims_per_day != 0]


async def _size_of(inbox: DbIdempotencyStore, within: timedelta) -> ClaimsSize | None:
    location = inbox.location
    url, schema, table, engine = location
    is_missing_file = url.get_backend_name() == "sqlite" and not await asyncio.to_thread(
        os.path.exists, url.database or ""
    )
    if engine is None or is_missing_file:  # Connecting would create the file.
        return None
    size = partial(ClaimsSize, endpoint_of(url), ".".join(filter(None, (schema, table))), inbox.max_wait)
    found = None
    # The table may be missing, and a machine that checks the broker may have no access to the database.
    with suppress(Exception):
        try:
            async with asyncio.timeout(within.total_seconds()):
                await inbox.check()
                found = size()
                estimate = partial(estimate_growth, location=location, max_wait=inbox.max_wait)
                found = size(*await run_transaction(engine, nullcontext, estimate))
        finally:
            await inbox.close()
            await drop_idle(engine)
    return found
