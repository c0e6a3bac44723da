"""One attempt at a claim in one table: what a new row replaces, and what an existing row answers."""

from typing import Any

import msgspec
from msgspec.structs import asdict, replace
from sqlalchemy import Connection, Row
from sqlalchemy.exc import IntegrityError

from acemq._drivers.sql.compiled import execute_compiled
from acemq._drivers.sql.errors import is_duplicate_key
from acemq.codec.opaque import is_opaque
from acemq.core.claims.claim_fingerprints import is_conflict, is_note, is_of_same_body
from acemq.core.claims.idempotency import ClaimRequest, Fingerprint, LateRepeat, OnceClaim, RepeatCheck
from acemq.core.claims.identity import Action, Claimant, Ending, Later, OnceRefusal, Send, action_for, compare
from acemq.core.routes import is_result_of_step
from acemq.errors import IdempotencyConflictError
from acemq.stores.sql.claims.statements import CONFIRMED, REFUSED, IdempotencyStatements, Upsert


def try_lock(connection: Connection, sql: IdempotencyStatements, key: str) -> bool:
    """Return False if another transaction of PostgreSQL is claiming the key. A write would wait for its end."""
    return sql.try_lock is None or bool(connection.execute(sql.try_lock, {"lock": sql.lock_of(key)}).scalar_one())


def try_claim(
    connection: Connection,
    sql: IdempotencyStatements,
    taking: Upsert,
    given: dict[str, Any],
    request: ClaimRequest,
    legacy: str | None,
) -> OnceClaim | None:
    """Claim the key once. `None`: the claim that was in the way is gone; try again."""
    token = _upsert(connection, sql, taking, given)
    is_sent_again = False
    if token is None:
        row = connection.execute(sql.read_claim, given).first()
        if row is None:
            return None
        if request.repeat_check is not None and row.state == CONFIRMED and row.has_ended:
            if _is_repeat(row, given["fingerprint"], request.repeat_check):
                return LateRepeat("duplicate")
            # The id is used again for other work, which replaces the ended claim.
            given = given | {"handled_since": given["sent"]}
            return try_claim(connection, sql, taking, given, replace(request, repeat_check=None), legacy)
        if (existing := _answer_by(row, given["compared"], request)) is not None:
            return existing
        # The row is a refusal that does not hold for this message. A rollback brings it back.
        if not try_lock(connection, sql, request.key):
            return None
        connection.execute(sql.undo, {"key": given["key"], "token": row.token})
        if (token := _upsert(connection, sql, taking, given)) is None:
            return None
        if request.claimant is not None:
            is_sent_again = StoredRefusal.read(bytes(row.fingerprint)).is_sent_again_as(request.claimant)
    if legacy is not None:
        row = connection.execute(sql.read_legacy, {"key": sql.key_parameter(connection, legacy)}).first()
        if row is not None and (earlier := _answer_by(row, _legacy_fingerprint(given["compared"]), request)):
            connection.execute(sql.undo, {"key": given["key"], "token": token})
            return earlier
    return OnceClaim("claimed", token, is_sent_again=is_sent_again)


def _upsert(connection: Connection, sql: IdempotencyStatements, taking: Upsert, given: dict[str, Any]) -> int | None:
    """Return the new token, or `None` if another consumer holds the row."""
    if taking.update is None:
        return _int_or_none(execute_compiled(connection, taking.insert, given).scalar())
    try:
        made = connection.execute(taking.insert, given)
    except IntegrityError as error:
        if not is_duplicate_key(error):
            raise
        # All transactions that met the row now share its lock, and two that want it alone would deadlock. So only a
        # transaction that sees an expired claim asks for that.
        if connection.execute(sql.read_claim, given).first() is not None:
            return None
        made = connection.execute(taking.update, given)
    if made.rowcount != 1:
        return None
    return _int_or_none(connection.execute(sql.read_token, {"key": given["key"]}).scalar())


def _is_repeat(row: Row[Any], fingerprint: bytes | None, check: RepeatCheck) -> bool:
    """Whether the message of a claim may have had the same body. A claim that knows no body cannot tell."""
    if row.fingerprint is None:
        return False
    known = bytes(row.fingerprint)
    if check.note is not None:
        return is_of_same_body(known, check.note, check.plain_hashes)
    # The refusal of a message that could not be decrypted must not replace the claim, or its replay would run.
    return fingerprint is None or fingerprint == known


def _answer_by(row: Row[Any], fingerprint: bytes | None, request: ClaimRequest) -> OnceClaim | None:
    """Return the answer to a claim that has met this row. `None`: the claim may replace the row."""
    claimant = request.claimant
    if row.state == REFUSED:
        stored = StoredRefusal.read(bytes(row.fingerprint))
        if claimant is None or not stored.holds_for(claimant):
            return None
        return OnceClaim("duplicate", refusal=stored.refusal)
    known = None if row.fingerprint is None else bytes(row.fingerprint)
    is_confirmed = row.state == CONFIRMED
    if claimant is not None and is_confirmed and known is not None and is_note(known):
        return OnceClaim("duplicate", note=known)
    if is_conflict(fingerprint, known, is_confirmed=is_confirmed) and known != _legacy_fingerprint(fingerprint):
        raise IdempotencyConflictError(request.key)
    return OnceClaim("duplicate" if is_confirmed else "in_progress")


def _legacy_fingerprint(fingerprint: bytes | None) -> bytes | None:
    if isinstance(fingerprint, Fingerprint):
        return fingerprint.legacy
    # A legacy key counts for all queues, whose messages may have one id and different bodies.
    return None if fingerprint is None or is_note(fingerprint) else fingerprint


def _int_or_none(number: Any) -> int | None:
    return None if number is None else int(number)


class StoredRefusal(msgspec.Struct, frozen=True, array_like=True):
    """Remembers that `once` has refused a message, as a JSON array in the column `fingerprint`.

    A refusal takes the row of the message's claim. So a duplicate meets it in the statement that makes its claim, and a
    good message needs no further one. The row has the state `REFUSED`, and its `expires_at` is the negative of its end.

    Version 0.5 has written the first five fields, and 0.6 the first nine. Readers ignore further ones, so add fields
    only at the end. MySQL has 255 bytes for the array.
    """

    how: str
    returns: int
    queue: str
    id: str
    body: str
    first_seen: int | None = None
    """`None`: version 0.5 has written this record."""
    replayed_at: int = 0
    is_decided: bool = True
    faults: tuple[str, ...] = ()
    content: str = ""

    @staticmethod
    def of(claimant: Claimant, refusal: OnceRefusal) -> StoredRefusal:
        is_decided = refusal.ending is Ending.DECISION
        return StoredRefusal(refusal.how, is_decided=is_decided, faults=refusal.faults, **asdict(Send.of(claimant)))

    @staticmethod
    def read(stored: bytes) -> StoredRefusal:
        return msgspec.json.decode(stored, type=StoredRefusal)

    def __bytes__(self) -> bytes:
        return msgspec.json.encode(self)

    @property
    def refusal(self) -> OnceRefusal:
        return OnceRefusal(self.how, Ending.DECISION if self.is_decided else Ending.LAST_ATTEMPT, self.faults)

    def holds_for(self, claimant: Claimant) -> bool:
        """Whether this message must be refused, too."""
        if self.first_seen is None:
            return self._holds_in_first_format(Send.of(claimant))
        return action_for(self._compare(claimant, self.first_seen), after=self.refusal.ending) is Action.REFUSE

    def is_sent_again_as(self, claimant: Claimant) -> bool:
        """Whether a message that may run is a new send of the refused one. A record of version 0.5 cannot tell."""
        later = Send.of(claimant)
        if self.first_seen is None or (later.queue, later.id) != (self.queue, self.id):
            return False
        return self._compare(claimant, self.first_seen) is not Later.REPLAY

    def _compare(self, claimant: Claimant, first_seen: int) -> Later:
        refused = Send(self.returns, self.queue, self.id, self.body, first_seen, self.replayed_at, self.content)
        return compare(claimant, refused, copies_may_vary=_may_vary(claimant))

    def _holds_in_first_format(self, later: Send) -> bool:
        """Such a record cannot tell a copy from a new send, or a skip from a last attempt."""
        is_same_message = later.id == self.id or later.body == self.body
        return is_same_message and later.queue == self.queue and later.returns <= self.returns


def _may_vary(claimant: Claimant) -> bool:
    """A step that runs a second time keeps the envelope, but encrypts its result anew, or computes another one."""
    return is_opaque(claimant.body) or is_result_of_step(claimant.headers)
