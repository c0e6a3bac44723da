"""Idempotency claims in a table: with a lease beside the work, or within the transaction of the work."""

from collections.abc import Awaitable, Callable, Collection, Sequence
from contextlib import suppress
from datetime import timedelta
from hashlib import sha256
from typing import Any

from sqlalchemy import Connection, Engine, Row, TextClause
from sqlalchemy.engine.interfaces import IsolationLevel
from sqlalchemy.exc import DBAPIError, IntegrityError, OperationalError
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.sql.compiled import execute_compiled
from acemq._drivers.sql.database import Work, retry_transaction
from acemq._drivers.sql.errors import is_duplicate_key, is_lock_timeout, is_rolled_back
from acemq._drivers.sql.home_schema import HomeSchema, visible_schema
from acemq._drivers.sql.install_lock import stable_hash
from acemq._drivers.sql.joining import AsyncTransaction, SyncTransaction
from acemq._drivers.sql.upgrades import upgrade_copies
from acemq._drivers.sql.watch.engines import note_worker
from acemq._drivers.sql.watch.statements import CLAIM_MARK
from acemq._util.checks import check_range
from acemq.core.claims.claim_fingerprints import is_conflict, is_note
from acemq.core.claims.idempotency import RefusalAnswer
from acemq.core.claims.identity import Action, Claimant, Ending, OnceRefusal, action_after_success
from acemq.core.clock import Duration, check_duration
from acemq.core.security import CredentialsSource, Tls
from acemq.errors import IdempotencyConflictError
from acemq.stores import RETENTION, ClaimKey, Fingerprint, IdempotencyClaim, check_claim_key
from acemq.stores.sql.claims.horizons import CLAIMS_PER_PURGE, GRACE_SHARE, SENT_NOW, SourcePurge
from acemq.stores.sql.claims.legacy import LegacyClaims
from acemq.stores.sql.claims.refusals import OnceClaim, StoredRefusal, arrival_in, claimant_of
from acemq.stores.sql.claims.rows import StoredClaim, read_claims
from acemq.stores.sql.claims.statements import (
    CLAIMED,
    CONFIRMED,
    REFUSED,
    IdempotencyStatements,
    Purge,
    Upsert,
    short_lock_waits,
)
from acemq.stores.sql.claims.tenants import TenantClaims
from acemq.stores.sql.source import EngineSource
from acemq.stores.sql.table_store import TableStore
from acemq.stores.sql.tables import claims_table

_MILLISECOND = timedelta(milliseconds=1)
_PURGE_BATCH_SIZE = 1_000
_CLAIMS_PER_FULL_PURGE = 20
"""Claims until the next purge, if the last one has left expired claims."""
_MYSQL_FINGERPRINT_BYTES = 255
"""Width of the column. The other databases have no limit, and may hold longer fingerprints already."""
_MAX_TRIES = 5
"""How often a claim is tried when the claim in its way is gone before it can be read."""


class DbIdempotencyStore(TableStore):
    """Idempotency claims in a table of PostgreSQL, MySQL 8, MariaDB or SQLite, by the clock of that database.

    It deletes expired keys by itself. If you use only `claim_within`, call `purge` regularly. Do not delete the rows
    that begin with `acemq: claims by`, which belong to acemq.
    """

    finds_legacy_claims = True
    """Tells the library that a claim here also looks under the key that an earlier format used."""

    def __init__(
        self,
        engine: AsyncEngine | Engine | str,
        table: str = "acemq_idempotency",
        *,
        schema: str | None = None,
        tls: Tls | None = None,
        credentials: CredentialsSource | None = None,
    ) -> None:
        """`tls` and `credentials`: those of `connect()`, if `engine` is the URL of a database."""
        source = EngineSource(engine, tls, credentials, schema=schema)
        super().__init__(source, source.table_name(table, "idempotency"), claims_table, part="idempotency")
        self._has_noted_age = False
        self._claims_until_purge = 0

    def _set_up(self) -> None:
        super()._set_up()
        self._home = HomeSchema(self._table, self._engine.kind, self._source.engine)
        self._statements = IdempotencyStatements(self._table, self._engine)
        self._tenants = TenantClaims(self._table, self._engine)
        self._legacy_claims = LegacyClaims(self._statements)

    async def check(self) -> None:
        """Raise `TopologyError` if the table is missing or needs an upgrade."""
        await self._engine.check_table(self._table, self._home)

    def upgrade_on(self, connection: Connection, /) -> bool:
        """Called by `create`, and by Django's `migrate`. It also upgrades the copies in tenants' schemas."""
        is_upgraded = super().upgrade_on(connection)
        return (self._table.schema is None and upgrade_copies(connection, self._table)) or is_upgraded

    async def read_claims(self, keys: Collection[str], /) -> dict[str, StoredClaim]:
        """Called by `acemq explain`. It returns the rows of these keys, without the copies in tenants' schemas."""

        def read(connection: Connection) -> dict[str, StoredClaim]:
            self._use_home_schema(connection)
            return read_claims(connection, self._statements, keys)

        with self._engine.translate_errors(self._table):
            return await self._engine.run_urgently(read)

    # Claims with a lease

    async def claim(self, key: str, /, *, lease: timedelta, fingerprint: bytes | None = None) -> IdempotencyClaim:
        """Claim the key for `lease`, in a transaction of its own."""
        key = check_claim_key(key)
        if self._needs_age(key):
            await retry_transaction(self._note_age, _is_blocked)
        await self.purge_periodically()
        given = self._parameters(key, CLAIMED, check_duration("lease", lease), fingerprint)

        def attempt(connection: Connection) -> IdempotencyClaim | None:
            with self._engine.translate_errors(self._table):
                self._use_home_schema(connection)
                keyed = {**given, "key": self._statements.key_parameter(connection, key)}
                legacy = self._legacy_claims.legacy_key(connection, key)
                return self._try_claim(connection, self._statements, self._statements.claim, keyed, key, legacy)

        for _ in range(_MAX_TRIES):
            made = await retry_transaction(lambda: self._engine.run(attempt), _is_blocked)
            if made is not None:
                return made
        return IdempotencyClaim("in_progress")

    async def renew(self, key: str, token: int, /, *, lease: timedelta) -> bool:
        length = check_duration("lease", lease)
        return await self._update_held(self._statements.renew, key, token, length, self._engine.run_urgently)

    async def renew_apart(self, key: str, token: int, /, *, lease: timedelta) -> bool:
        """Renew on a new connection. A thread of the consumer calls this while the event loop is blocked."""
        return await self._update_held(self._statements.renew, key, token, lease, self._engine.run_apart)

    async def confirm(self, key: str, token: int, /, *, retention: timedelta) -> bool:
        return await self._update_held(self._statements.confirm, key, token, check_duration("retention", retention))

    async def release(self, key: str, token: int, /) -> bool:
        return await self._update_held(self._statements.release, key, token, timedelta())

    def count_unless_purge_is_due(self, claims: int, /) -> bool:
        """Called by `once`. It counts these claims, or returns False if they need `purge_periodically`."""
        if self._claims_until_purge <= claims:
            return False
        self._claims_until_purge -= claims
        return True

    async def purge_periodically(self) -> None:
        """Purge at the first call and at every 500th. Call it for each claim, outside of the caller's transaction."""
        self._claims_until_purge -= 1
        if self._claims_until_purge > 0:
            return
        self._claims_until_purge = CLAIMS_PER_PURGE
        note_worker(self._engine.sync_engine)  # A process that claims messages consumes them.
        with suppress(DBAPIError):  # the next purge deletes them
            if await self.purge() == _PURGE_BATCH_SIZE:
                self._claims_until_purge = _CLAIMS_PER_FULL_PURGE

    async def purge(self, *, batch: int = _PURGE_BATCH_SIZE) -> int:
        """Delete at most `batch` claims that are no longer needed, and return their number.

        It only saves room. A claim of `once` is deleted here 30 days after its end, and usually sooner by its queue.
        """
        check_range("batch", batch, 1)

        def find_tables(connection: Connection) -> list[tuple[str | None, IdempotencyStatements]]:
            self._use_home_schema(connection)
            return [(None, self._statements), *self._tenants.take_used(connection).items()]

        deleted = 0
        for schema, sql in await self._engine.run_urgently(find_tables):
            for purge in sql.purges_by_clock:
                deleted += await self._run_purge(purge, {"most": batch - deleted})
            if schema is not None and deleted == batch:
                self._tenants.to_purge.add(schema)
        return deleted

    async def purge_source(self, due: SourcePurge, retention: timedelta, /) -> bool:
        """Called by `once`. It deletes the claims that a queue has left behind, and returns whether more are left."""
        length = retention // _MILLISECOND
        given = {"source": due.source, "length": length, "grace": int(length * GRACE_SHARE), "most": _PURGE_BATCH_SIZE}

        def find_limits(connection: Connection) -> list[tuple[Purge, int | None]]:
            if due.is_waiting is not None and due.is_waiting(connection):
                return []
            self._use_home_schema(connection)
            tables = [(self._copy_in(connection, each) or self._legacy_claims).statements for each in due.schemas]
            return [(sql.purge_of_source, connection.scalar(sql.last_claim_before_grace, given)) for sql in tables]

        deleted = [0]
        with suppress(DBAPIError):  # the next purge deletes them
            for purge, worked_at in await self._engine.run_urgently(find_limits):
                if worked_at is not None:
                    deleted.append(await self._run_purge(purge, {**given, "sent": min(due.oldest, int(worked_at))}))
        return max(deleted) == _PURGE_BATCH_SIZE

    async def _run_purge(self, purge: Purge, given: dict[str, int]) -> int:
        run = self._engine.run_urgently
        if not given["most"] or await run(lambda connection: connection.execute(purge.find, given).first()) is None:
            return 0
        return await run(lambda connection: connection.execute(purge.delete, given).rowcount)

    # Claims in the caller's transaction

    async def claim_within(
        self,
        key: str,
        within: AsyncTransaction,
        /,
        *,
        retention: Duration = RETENTION,
        fingerprint: bytes | None = None,
    ) -> IdempotencyClaim:
        """Claim and confirm the key in the caller's transaction: the claim exists once that commits, and never if it
        rolls back.

        "in_progress": another transaction holds the key. This method does not wait for it on PostgreSQL, waits one
        second on MySQL and MariaDB, and waits for the end of that transaction on SQLite, which has one writer. A
        deadlock raises the driver's error: the database has then rolled back the caller's whole transaction.
        """
        key = check_claim_key(key)
        given = self._parameters(key, CONFIRMED, check_duration("retention", retention), fingerprint)
        # On SQLite, a second transaction could wait for the caller's. There, the claim itself writes the note.
        if self._engine.kind != "sqlite" and self._needs_age(key):
            await self._note_age()
        return await self._engine.callers.join(
            within, lambda connection, _: self._claim_in_transaction(connection, given, key)
        )

    def claim_within_sync(
        self,
        key: str,
        within: SyncTransaction,
        /,
        *,
        retention: Duration = RETENTION,
        fingerprint: bytes | None = None,
    ) -> IdempotencyClaim:
        """Claim as `claim_within` does, in a synchronous session or connection."""
        key = check_claim_key(key)
        given = self._parameters(key, CONFIRMED, check_duration("retention", retention), fingerprint)
        return self._engine.callers.join_sync(
            within, lambda connection, _: self._claim_in_transaction(connection, given, key)
        )

    def claim_new_on(
        self, connection: Connection, keys: Sequence[str], retention: timedelta, /
    ) -> dict[str, IdempotencyClaim]:
        """Called by `once` after the first claim of a batch. It claims the keys for which one statement is enough."""
        sql = self._statements
        if sql.claim_new is None or self._home.has_copies:
            return {}
        with self._engine.translate_errors(self._table):
            plain = [key for key in keys if self._legacy_claims.legacy_key(connection, key) is None]
            stored = {sql.key_parameter(connection, key): key for key in plain}
            locks = [stable_hash(self._table.fullname, key) for key in stored.values()]
            notes = [_note_of(key) for key in stored.values()]
            sources = [arrival and arrival.source for arrival in map(arrival_in, stored.values())]
            given: dict[str, Any] = {"keys": list(stored), "locks": locks, "notes": notes, "sources": sources}
            given["length"] = retention // _MILLISECOND
            rows = connection.execute(sql.claim_new, given | sql.table_names).all() if stored else ()
        return {stored[key]: IdempotencyClaim("claimed", token) for key, token in rows}

    async def refuse(
        self,
        key: str,
        how: OnceRefusal | str,
        retention: timedelta,
        undone: IdempotencyClaim | None = None,
        also: Work[None] | None = None,
        /,
    ) -> RefusalAnswer:
        """Called by `once` before a message is dead-lettered or parked. It uses a transaction of its own."""
        isolation: IsolationLevel | None = "READ COMMITTED" if self._engine.kind == "postgresql" else None
        return await self._engine.run(lambda own: self.refuse_on(own, key, how, retention, undone, also), isolation)

    def refuse_on(
        self,
        connection: Connection,
        key: str,
        how: OnceRefusal | str,
        retention: timedelta,
        undone: IdempotencyClaim | None = None,
        also: Work[None] | None = None,
        /,
    ) -> RefusalAnswer:
        """Called by `once`. It claims the key in this transaction, and turns that claim into a refusal.

        `how`: a text stands for a decision. `undone`: the claim of the run that has failed, if the message had one.
        `also`: further writes, which are made only if the refusal is new.
        """
        refusal = OnceRefusal(how, Ending.DECISION, ()) if isinstance(how, str) else how
        schema = undone.schema if isinstance(undone, OnceClaim) else None
        claimant = claimant_of(key)
        assert claimant is not None
        self._use_home_schema(connection)
        with self._engine.translate_errors(self._table), short_lock_waits(connection, self._engine.kind):
            claims = self._copy_in(connection, schema) or self._legacy_claims
            claims.legacy_key(connection, key)  # A new table must be noted as new before its first row.
            sql = claims.statements
            if not self._try_lock(connection, sql, key):
                return "later"
            given = {**self._parameters(key, CLAIMED, retention, None), "key": sql.key_parameter(connection, key)}
            claim = self._try_claim(connection, sql, sql.claim, given, key, None)
            if claim is None or claim.answer == "in_progress":
                return "later"
            if claim.answer == "duplicate":
                row = {"key": given["key"]}
                is_done = _is_plain_duplicate(claim, claimant)
                # A run can fail after its own commit, and that failure must stay visible.
                if is_done and undone is not None and connection.scalar(sql.read_token, row) != undone.token:
                    return "handled"
                connection.execute(sql.clear_source, row)  # The dead letter waits while its queue goes on.
                return "remembered"
            stored = bytes(StoredRefusal.of(claimant, refusal))
            connection.execute(sql.refuse, {"key": given["key"], "token": claim.token, "fingerprint": stored})
        if also is not None:
            also(connection)
        return "remembered"

    @property
    def engine(self) -> Engine:
        """The synchronous side of the engine that the store was made with."""
        return self._engine.sync_engine

    def check_same(self, engine: AsyncEngine | Engine, what: str) -> None:
        """Refuse an engine of another database: `ConfigurationError`, beginning with `what`."""
        self._engine.check_same(engine, what)

    # How a claim is made

    def _use_home_schema(self, connection: Connection) -> None:
        """Name the schema in all statements from now on, as a caller may switch to that of a tenant."""
        if (schema := self._home.find(connection)) != self._statements.schema:
            self._statements = IdempotencyStatements(self._table, self._engine, schema)
            self._legacy_claims.statements = self._statements

    def _needs_age(self, key: str) -> bool:
        return not self._has_noted_age and isinstance(key, ClaimKey) and bool(key.legacy)

    async def _note_age(self) -> None:
        def note(connection: Connection) -> None:
            self._use_home_schema(connection)
            self._legacy_claims.note_age(connection)

        with self._engine.translate_errors(self._table):
            await self._engine.run_urgently(note)
        self._has_noted_age = True

    def _parameters(self, key: str, state: str, length: timedelta, fingerprint: bytes | None) -> dict[str, Any]:
        if fingerprint is not None and self._engine.kind == "mysql":
            fingerprint = _shortened(fingerprint)
        arrival = arrival_in(key)
        return {
            "state": state,
            "length": length // _MILLISECOND,
            "fingerprint": fingerprint,
            "source": None if arrival is None else arrival.source,
            "sent": SENT_NOW if arrival is None else arrival.sent_at,
        }

    def _claim_in_transaction(self, connection: Connection, given: dict[str, Any], key: str) -> IdempotencyClaim:
        self._use_home_schema(connection)
        kind = self._engine.kind
        with self._engine.translate_errors(self._table), short_lock_waits(connection, kind) as session:
            try:
                schema = visible_schema(connection, self.name) if self._home.has_copies else session.database
                claims = self._copy_in(connection, schema) or self._legacy_claims
                claim = self._claim_among(claims, connection, given, key)
                may_have_new_copy = claim is None and kind == "postgresql" and schema is None
                if may_have_new_copy and (copy := self._copy_in(connection, visible_schema(connection, self.name))):
                    self._home.has_copies = True
                    claim = self._claim_among(copy, connection, given, key)
                return claim or IdempotencyClaim("in_progress")
            except OperationalError as error:
                # If the caller's transaction was rolled back, too, the caller must know.
                if session.undoes_all or not is_lock_timeout(error):
                    raise
                return IdempotencyClaim("in_progress")

    def _copy_in(self, connection: Connection, schema: str | None) -> LegacyClaims | None:
        if schema is None or schema == self._home.name or self._table.schema is not None:
            return None
        return self._tenants.use(connection, schema)

    def _claim_among(
        self, claims: LegacyClaims, connection: Connection, given: dict[str, Any], key: str
    ) -> IdempotencyClaim | None:
        sql = claims.statements
        given = {**given, **sql.table_names, "key": sql.key_parameter(connection, key)}
        if given["fingerprint"] is None:
            given["fingerprint"] = _note_of(key)
        legacy = claims.legacy_key(connection, key)
        if sql.try_lock is not None:
            given["lock"] = stable_hash(self._table.fullname, key)
            given["watch"], given["client"] = CLAIM_MARK.get()
        is_of_tenant = claims is not self._legacy_claims
        is_one_statement = legacy is None and not is_of_tenant and sql.claim_within.update is None
        if is_one_statement and type(key) is ClaimKey and key.lookup is not None and (lookup := key.lookup(connection)):
            statement = sql.claim_with_lookup(lookup.sql)
            made: Any = execute_compiled(connection, statement, given | lookup.parameters).first()
            if made is not None:  # Otherwise the statements below find the reason.
                return OnceClaim("claimed", int(made[0]), has_found_nothing=made[1] is None)
        claim = self._try_claim(connection, sql, sql.claim_within, given, key, legacy)
        if is_of_tenant and claim is not None and claim.answer == "claimed" and claimant_of(key) is not None:
            is_sent_again = isinstance(claim, OnceClaim) and claim.is_sent_again
            return OnceClaim("claimed", claim.token, schema=sql.schema, is_sent_again=is_sent_again)
        return claim

    def _try_lock(self, connection: Connection, sql: IdempotencyStatements, key: str) -> bool:
        """Return False if another transaction of PostgreSQL is claiming the key. A write would wait for its end."""
        if sql.try_lock is None:
            return True
        return bool(connection.execute(sql.try_lock, {"lock": stable_hash(self._table.fullname, key)}).scalar_one())

    def _try_claim(
        self,
        connection: Connection,
        sql: IdempotencyStatements,
        taking: Upsert,
        given: dict[str, Any],
        key: str,
        legacy: str | None,
    ) -> IdempotencyClaim | None:
        """Claim the key once. `None`: the claim that was in the way is gone; try again."""
        token = self._upsert(connection, sql, taking, given)
        is_sent_again = False
        if token is None:
            row = connection.execute(sql.read_claim, given).first()
            if row is None:
                return None
            if (existing := _answer_by(row, given["fingerprint"], key)) is not None:
                return existing
            # The row is a refusal that does not hold for this message. A rollback brings it back.
            if not self._try_lock(connection, sql, key):
                return None
            connection.execute(sql.undo, {"key": given["key"], "token": row.token})
            if (token := self._upsert(connection, sql, taking, given)) is None:
                return None
            if (claimant := claimant_of(key)) is not None:
                is_sent_again = StoredRefusal.read(bytes(row.fingerprint)).is_sent_again_as(claimant)
        if legacy is not None and (earlier := self._legacy_claim(connection, sql, legacy, given, key)):
            connection.execute(sql.undo, {"key": given["key"], "token": token})
            return earlier
        return OnceClaim("claimed", token, is_sent_again=True) if is_sent_again else IdempotencyClaim("claimed", token)

    def _legacy_claim(
        self, connection: Connection, sql: IdempotencyStatements, legacy: str, given: dict[str, Any], key: str
    ) -> IdempotencyClaim | None:
        """Return the answer of the claim under the legacy key, or `None` if there is none."""
        row = connection.execute(sql.read_legacy, {"key": sql.key_parameter(connection, legacy)}).first()
        return None if row is None else _answer_by(row, _legacy_fingerprint(given["fingerprint"]), key)

    def _upsert(
        self, connection: Connection, sql: IdempotencyStatements, taking: Upsert, given: dict[str, Any]
    ) -> int | None:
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

    async def _update_held(
        self,
        statement: TextClause,
        key: str,
        token: int,
        length: timedelta,
        run: Callable[[Work[bool]], Awaitable[bool]] | None = None,
    ) -> bool:
        given: dict[str, Any] = {"length": length // _MILLISECOND} if ":length" in statement.text else {}
        key = check_claim_key(key)

        def work(connection: Connection) -> bool:
            held = {**given, "key": self._statements.key_parameter(connection, key), "token": token}
            return connection.execute(statement, held).rowcount == 1

        with self._engine.translate_errors(self._table):
            return await (run or self._engine.run)(work)


def _answer_by(row: Row[Any], fingerprint: bytes | None, key: str) -> IdempotencyClaim | None:
    """Return the answer to a claim that has met this row. `None`: the claim may replace the row."""
    claimant = claimant_of(key)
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
        raise IdempotencyConflictError(key)
    return IdempotencyClaim("duplicate" if is_confirmed else "in_progress")


def _note_of(key: str) -> bytes | None:
    claimant = claimant_of(key)
    return None if claimant is None else claimant.note


def _is_plain_duplicate(claim: IdempotencyClaim, claimant: Claimant) -> bool:
    """Whether the work of this very message is done. Otherwise it needs its dead letter."""
    if not isinstance(claim, OnceClaim):
        return True
    return claim.refusal is None and action_after_success(claimant, claim.note) is Action.SKIP


def _is_blocked(error: Exception) -> bool:
    """Whether other claims have locked the same row. After each try one of them has finished."""
    return is_lock_timeout(error) or is_rolled_back(error)


def _shortened(fingerprint: bytes) -> bytes:
    """Replace a fingerprint that is too long for MySQL by its hash."""
    if isinstance(fingerprint, Fingerprint):
        return Fingerprint(_shortened(bytes(fingerprint)), _shortened(fingerprint.legacy))
    if len(fingerprint) <= _MYSQL_FINGERPRINT_BYTES:
        return fingerprint
    return sha256(fingerprint).digest()


def _legacy_fingerprint(fingerprint: bytes | None) -> bytes | None:
    if isinstance(fingerprint, Fingerprint):
        return fingerprint.legacy
    # A legacy key counts for all queues, whose messages may have one id and different bodies.
    return None if fingerprint is None or is_note(fingerprint) else fingerprint


def _int_or_none(number: Any) -> int | None:
    return None if number is None else int(number)
