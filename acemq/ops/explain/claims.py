"""The part of a history that the claims of `once` and `idempotency=` know."""

import asyncio
from collections.abc import Collection, Mapping
from datetime import timedelta
from typing import TYPE_CHECKING, Any

import msgspec

from acemq.ops.base.sources import Sources, reason_of
from acemq.ops.explain.history import SourceResult
lazy from acemq.app.program import Program
lazy from acemq.stores.sql import DbIdempotencyStore

if TYPE_CHECKING:
    from acemq.stores.sql.claims.rows import StoredClaim


class FoundClaims(msgspec.Struct, frozen=True):
    by_key: Mapping[str, StoredClaim]
    read: tuple[object, ...]
    """The stores that have answered. Only in these does a missing claim mean anything."""
    result: SourceResult


def inboxes_of(program: Program | None) -> list[DbIdempotencyStore]:
    """Return the tables of claims that an `App` has. That of its database need not exist."""
    if program is None:
        return []
    own = [] if program.database is None else [program.database.inbox]
    stores: list[Any] = [*program.inboxes, *program.once_inboxes, *own]
    return [each for each in {id(each): each for each in stores}.values() if hasattr(each, "read_claims")]


def _inbox_beside(outbox: object) -> list[DbIdempotencyStore]:
    """Return the default table in the database of an outbox, if that has one."""
    if (location := getattr(outbox, "location", None)) is None or location.engine is None:
        return []
    return [DbIdempotencyStore(location.engine, schema=location.schema)]


async def read_claims(sources: Sources, keys: Collection[str], within: timedelta) -> FoundClaims:
    seconds = within.total_seconds()
    used = [] if sources.program is None else [*sources.program.inboxes, *sources.program.once_inboxes]
    found = dict[str, "StoredClaim"]()
    read = list["DbIdempotencyStore"]()
    unsearched = list[str]()
    for inbox in inboxes_of(sources.program) or _inbox_beside(sources.outbox):
        try:
            async with asyncio.timeout(seconds):
                found |= await inbox.read_claims(keys)
            read.append(inbox)
        except Exception as error:  # The store raises the errors of its driver.
            if inbox in used:
                unsearched.append(f"The claims in {inbox.name} were not read: {reason_of(error, seconds)}")
    looked = tuple(dict.fromkeys(f"claims in {each.name}" for each in read))
    return FoundClaims(found, tuple(read), SourceResult(source="outbox", looked=looked, unsearched=tuple(unsearched)))
