"""Reads claims for an operator, without taking or locking them."""

from collections.abc import Collection
from datetime import datetime
from typing import Any, Literal

import msgspec
from sqlalchemy import Connection, Row

from acemq.core.claims.claim_fingerprints import BODY, kind_of
from acemq.core.envelope import from_millis
from acemq.stores.sql.claims.refusals import StoredRefusal
from acemq.stores.sql.claims.statements import CLAIMED, REFUSED, IdempotencyStatements

KEYS_PER_STATEMENT = 500


class StoredClaim(msgspec.Struct, frozen=True):
    """What the row of one key says."""

    state: Literal["running", "handled", "refused", "expired"]
    """An expired row proves nothing: it is a lease that has run out, or a claim that was undone."""
    at: datetime
    """When the key was claimed, by the clock of the database. For `once`, that is the beginning of the run."""
    note: bytes | None = None
    """The `note_of` the body that was handled."""
    refusal: StoredRefusal | None = None
    ended_at: datetime | None = None
    """The end of its retention, if that has passed. The row says nothing about a message that was sent since."""


def read_claims(connection: Connection, sql: IdempotencyStatements, keys: Collection[str]) -> dict[str, StoredClaim]:
    """Return the claims of those keys that have a row."""
    by_stored = {sql.key_parameter(connection, key): key for key in keys}
    stored = list(by_stored)
    found = dict[str, StoredClaim]()
    for start in range(0, len(stored), KEYS_PER_STATEMENT):
        for row in connection.execute(sql.read_many, {"wanted": stored[start : start + KEYS_PER_STATEMENT]}):
            key = row.message_id if isinstance(row.message_id, str) else bytes(row.message_id)
            found[by_stored[key]] = _claim_in(row)
    return found


def _claim_in(row: Row[Any]) -> StoredClaim:
    at = from_millis(row.recorded_at)
    fingerprint = b"" if row.fingerprint is None else bytes(row.fingerprint)
    if row.state == CLAIMED or not row.expires_at:
        return StoredClaim("running" if row.is_live else "expired", at)
    ended_at = None if row.is_live else from_millis(abs(row.expires_at))
    if row.state == REFUSED:
        return StoredClaim("refused", at, refusal=StoredRefusal.read(fingerprint), ended_at=ended_at)
    return StoredClaim("handled", at, note=fingerprint if kind_of(fingerprint) == BODY else None, ended_at=ended_at)
