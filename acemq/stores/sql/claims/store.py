"""Idempotency claims in a table: with a lease beside the work, or within the transaction of the work."""

from collections.abc import Awaitable, Callable, Collection, Sequence
from contextlib import suppress
from datetime import timedelta
from functools import partial
from hashlib import sha256
from typing import Any

from msgspec.structs import replace
from sqlalchemy import Connection, Engine, TextClause
from sqlalchemy.engine.interfaces import IsolationLevel
from sqlalchemy.exc import DBAPIError, OperationalError
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.sql.compiled import execute_compiled
from acemq._drivers.sql.database import Work, retry_transaction
from acemq._drivers.sql.errors import is_lock_timeout, is_rolled_back
from acemq._drivers.sql.home_schema import HomeSchema, visible_schema
from acemq._drivers.sql.joining import AsyncTransaction, SyncTransaction
from acemq._drivers.sql.lock_waits import short_lock_waits
from acemq._drivers.sql.upgrades import upgrade_copies
from acemq._drivers.sql.watch.engines import note_worker
from acemq._util.checks import check_range
from acemq.core.claims.arrivals import MAX_WAIT, SENT_NOW, MessageArrival, check_max_wait
from acemq.core.claims.idempotency import (
    RETENTION,
    ClaimRequest,
    Fingerprint,
    IdempotencyClaim,
    LateRepeat,
    OnceClaim,
    RefusalAnswer,
    TooOld,
)
from acemq.core.claims.identity import Action, OnceRefusal, action_after_success
from acemq.core.claims.keys import check_claim_key, forms_of
from acemq.core.clock import Duration, check_duration
from acemq.core.security import CredentialsSource, Tls
from acemq.stores.sql.claims.claiming import StoredRefusal, try_claim, try_lock
from acemq.stores.sql.claims.horizons import delete_old_claims, is_behind_horizon
from acemq.stores.sql.claims.legacy import LegacyClaims
from acemq.stores.sql.claims.rows import StoredClaim, read_claims
from acemq.stores.sql.claims.statements import CLAIMED, CONFIRMED, IdempotencyStatements
from acemq.stores.sql.claims.tenants import TenantClaims
from acemq.stores.sql.store_engine import EngineSource
from acemq.stores.sql.table_store import TableStore
from acemq.stores.sql.tables import claims_table

_MILLISECOND = timedelta(milliseconds=1)
_PURGE_BATCH_SIZE = 1_000
CLAIMS_PER_PURGE = 500
"""Fewer than a purge deletes, so that the table does not grow."""
_CLAIMS_PER_FULL_PURGE = 20
"""Claims until the next purge, if the last one has left expired claims."""
_MYSQL_FINGERPRINT_BYTES = 255
"""Width of the column. The other databases have no limit, and may hold longer fingerprints already."""
_MAX_TRIES = 5
"""How often a claim is tried when the claim in its way is gone before it can be read."""
_IN_PROGRESS = OnceClaim("in_progress")


class DbIdempotencyStore(TableStore):
    """Idempotency claims in a table of PostgreSQL, MySQL 8, MariaDB or SQLite, by the clock of that database.

    It deletes each claim `max_wait` after its end. If you use only `claim_within`, call `purge` regularly. Do not
    delete rows yourself: only the store's own purge notes which messages it can no longer check.
    """

    def __init__(
        self,
        engine: AsyncEngine | Engine | str,
        table: str = "acemq_idempotency",
        *,
        schema: str | None = None,
        max_wait: Duration = MAX_WAIT,
        tls: Tls | None = None,
        credentials: CredentialsSource | None = None,
    ) -> None:
        """`max_wait`: how long a message may wait and still be checked; an older one is parked. Default: 30 days, and
        at least one. The table has the claims of that time. If several services share it, the shortest counts.

        `tls` and `credentials`: those of `connect()`, if `engine` is the URL of a database.
        """
        self.max_wait = check_max_wait(max_wait)
        source = EngineSource(engine, tls, credentials, schema=schema)
        super().__init__(source, source.table_name(table, "idempotency"), claims_table, part="idempotency")
        self._has_noted_age = False
        self._claims_until_purge = 1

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
        """Called by `create`, and by Django's `migrate`. On PostgreSQL, it also upgrades the copies of tenants."""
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
        return await self.claim_message(ClaimRequest(*forms_of(key)), lease=lease, fingerprint=fingerprint)

    original_methods: tuple[object, ...] = (claim,)

    async def claim_message(
        self, request: ClaimRequest, /, *, lease: timedelta, fingerprint: bytes | None
    ) -> IdempotencyClaim:
        """Called by `idempotency=`. A confirmed claim counts for each message that was sent before its end."""
        given = self._parameters(request, CLAIMED, check_duration("lease", lease), fingerprint)
        if self._needs_age(request):
            await retry_transaction(self._note_age, _is_blocked)
        if self.purges_due_after(1):
            await self.purge_routinely()

        def attempt(connection: Connection) -> IdempotencyClaim | None:
            with self._engine.translate_errors(self._table):
                self._use_home_schema(connection)
                sql = self._statements
                key = sql.key_parameter(connection, request.key)
                legacy = self._legacy_claims.legacy_key(connection, request.legacy)
                claim = try_claim(connection, sql, sql.claim, {**given, "key": key}, request, legacy)
                if claim is None or isinstance(claim, LateRepeat):
                    return claim
                if claim.answer == "claimed" and _is_too_old(connection, sql, request, claim.token):
                    connection.execute(sql.undo, {"key": key, "token": claim.token})
                    return TooOld("duplicate")
                return IdempotencyClaim(claim.answer, claim.token)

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

    # The purge

    def purges_due_after(self, claims: int, /) -> int:
        """Count these claims, and return how often `purge_routinely` is due: at the first, and at each 500th."""
        due = range(self._claims_until_purge, claims + 1, CLAIMS_PER_PURGE)
        self._claims_until_purge += len(due) * CLAIMS_PER_PURGE - claims
        return len(due)

    async def purge_routinely(self) -> None:
        """Called outside of the caller's transaction. If the database refuses the purge, the next one catches up."""
        note_worker(self._engine.sync_engine)  # A process that claims messages consumes them.
        with suppress(DBAPIError):
            if await self.purge() == _PURGE_BATCH_SIZE:
                self._claims_until_purge = _CLAIMS_PER_FULL_PURGE

    async def purge(self, *, batch: int = _PURGE_BATCH_SIZE) -> int:
        """Delete at most `batch` claims that have ended more than `max_wait` ago, and return their number."""
        check_range("batch", batch, 1)

        def find_tables(connection: Connection) -> list[tuple[str | None, IdempotencyStatements]]:
            self._use_home_schema(connection)
            return [(None, self._statements), *self._tenants.take_used(connection).items()]

        deleted = 0
        for schema, sql in await self._engine.run_urgently(find_tables):
            if deleted < batch:
                deleted += await self._purge_table(sql, batch - deleted)
            if schema is not None and deleted == batch:
                self._tenants.to_purge.add(schema)
        return deleted

    async def _purge_table(self, sql: IdempotencyStatements, limit: int) -> int:
        run = self._engine.run_urgently
        given = {"most": limit, "max_wait": self.max_wait // _MILLISECOND}
        # On SQLite, even a purge that deletes nothing would wait for all handlers.
        if await run(lambda connection: connection.execute(sql.find_old, given).first()) is None:
            return 0
        return await run(lambda connection: delete_old_claims(connection, sql, given), self._real_transaction)

    @property
    def sees_purges_in_transaction(self) -> bool:
        """Whether the transaction of a claim can read the horizon itself. A snapshot of MySQL could miss a purge.

        A second connection is the last resort, as the handlers may hold all that a pooler has.
        """
        return self._engine.kind != "mysql"

    async def is_too_old(self, arrival: MessageArrival, schema: str | None, /) -> bool:
        """Called by `once` after its claim. It reads the horizon in a transaction of its own."""
        return await self._engine.run_beside(partial(self.is_too_old_on, arrival, (), schema))

    def is_too_old_on(
        self, arrival: MessageArrival, keys: Sequence[str], schema: str | None, connection: Connection, /
    ) -> bool:
        claims = self._copy_in(connection, schema) or self._legacy_claims
        return is_behind_horizon(connection, claims.statements, arrival, keys)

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
        length = check_duration("retention", retention)
        claim = await self.claim_request(ClaimRequest(*forms_of(key)), within, length, fingerprint)
        return IdempotencyClaim(claim.answer, claim.token)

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
        length = check_duration("retention", retention)
        claim = self.claim_request_sync(ClaimRequest(*forms_of(key)), within, length, fingerprint)
        return IdempotencyClaim(claim.answer, claim.token)

    async def claim_request(
        self, request: ClaimRequest, within: AsyncTransaction, retention: timedelta, fingerprint: bytes | None = None, /
    ) -> OnceClaim:
        """Called by `once`. It claims as `claim_within` does, and respects the refusal and the age of a message."""
        given = self._parameters(request, CONFIRMED, retention, fingerprint)
        # On SQLite, a second transaction could wait for the caller's. There, the claim itself writes the note.
        if self._engine.kind != "sqlite" and self._needs_age(request):
            await self._note_age()
        return await self._engine.callers.join(within, lambda on, _: self._claim_in_transaction(on, given, request))

    def claim_request_sync(
        self, request: ClaimRequest, within: SyncTransaction, retention: timedelta, fingerprint: bytes | None = None, /
    ) -> OnceClaim:
        given = self._parameters(request, CONFIRMED, retention, fingerprint)
        return self._engine.callers.join_sync(within, lambda on, _: self._claim_in_transaction(on, given, request))

    def claim_new_on(
        self, connection: Connection, requests: Sequence[ClaimRequest], retention: timedelta, /
    ) -> dict[str, OnceClaim]:
        """Called by `once` after the first claim of a batch. It claims the keys for which one statement is enough."""
        sql = self._statements
        if sql.claim_new is None or self._home.has_copies:
            return {}
        with self._engine.translate_errors(self._table):
            plain = [each for each in requests if self._legacy_claims.legacy_key(connection, each.legacy) is None]
            stored = {sql.key_parameter(connection, each.key): each for each in plain}
            given: dict[str, Any] = {
                "keys": list(stored),
                "locks": [sql.lock_of(each.key) for each in stored.values()],
                "notes": [_note_of(each) for each in stored.values()],
                "sources": [each.arrival and each.arrival.source for each in stored.values()],
                "length": retention // _MILLISECOND,
            }
            rows = connection.execute(sql.claim_new, given | sql.table_names).all() if stored else ()
        return {stored[key].key: OnceClaim("claimed", token) for key, token in rows}

    async def refuse(
        self,
        request: ClaimRequest,
        refusal: OnceRefusal,
        retention: timedelta,
        undone: OnceClaim | None = None,
        also: Work[None] | None = None,
        /,
    ) -> RefusalAnswer:
        """Called by `once` before a message is dead-lettered or parked. It uses a transaction of its own."""
        return await self._engine.run(
            lambda own: self.refuse_on(own, request, refusal, retention, undone, also), self._real_transaction
        )

    def refuse_on(
        self,
        connection: Connection,
        request: ClaimRequest,
        refusal: OnceRefusal,
        retention: timedelta,
        undone: OnceClaim | None = None,
        also: Work[None] | None = None,
        /,
    ) -> RefusalAnswer:
        """Called by `once`. It claims the key in this transaction, and turns that claim into a refusal.

        `undone`: the claim of the run that has failed, if the message had one.
        `also`: further writes, which are made only if the refusal is new.
        """
        claimant = request.claimant
        assert claimant is not None
        self._use_home_schema(connection)
        with self._engine.translate_errors(self._table), short_lock_waits(connection, self._engine.kind):
            claims = self._copy_in(connection, undone.schema if undone else None) or self._legacy_claims
            claims.legacy_key(connection, request.legacy)  # A new table must be noted as new before its first row.
            sql = claims.statements
            if not try_lock(connection, sql, request.key):
                return "later"
            row = {"key": sql.key_parameter(connection, request.key)}
            given = self._parameters(request, CLAIMED, retention, None) | row
            claim = try_claim(connection, sql, sql.claim, given, request, None)
            if claim is None or claim.answer == "in_progress":
                return "later"
            if claim.answer == "duplicate":
                is_done = claim.refusal is None and action_after_success(claimant, claim.note) is Action.SKIP
                # A run can fail after its own commit, and that failure must stay visible.
                if is_done and undone is not None and connection.scalar(sql.read_token, row) != undone.token:
                    return "handled"
                return "remembered"
            stored = bytes(StoredRefusal.of(claimant, refusal))
            connection.execute(sql.refuse, {**row, "token": claim.token, "fingerprint": stored})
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

    @property
    def _real_transaction(self) -> IsolationLevel | None:
        """On PostgreSQL, each statement of a store is otherwise a transaction of its own."""
        return "READ COMMITTED" if self._engine.kind == "postgresql" else None

    def _needs_age(self, request: ClaimRequest) -> bool:
        return not self._has_noted_age and request.legacy is not None

    async def _note_age(self) -> None:
        def note(connection: Connection) -> None:
            self._use_home_schema(connection)
            self._legacy_claims.note_age(connection)

        with self._engine.translate_errors(self._table):
            await self._engine.run_urgently(note)
        self._has_noted_age = True

    def _parameters(
        self, request: ClaimRequest, state: str, length: timedelta, fingerprint: bytes | None
    ) -> dict[str, Any]:
        if fingerprint is None and state == CONFIRMED:
            fingerprint = _note_of(request)
        elif fingerprint is not None and self._engine.kind == "mysql":
            fingerprint = _shortened(fingerprint)
        arrival, check = request.arrival, request.repeat_check
        sent_at = SENT_NOW if arrival is None else arrival.sent_at
        return {
            "state": state,
            "length": length // _MILLISECOND,
            "compared": fingerprint,
            # The result of a step is compared with no live claim, but its late repeat is known by its body.
            "fingerprint": check.note if fingerprint is None and check is not None else fingerprint,
            "source": None if arrival is None else arrival.source,
            "sent": sent_at,
            "handled_since": sent_at if arrival is None or check is None else min(sent_at, arrival.repeat_forced_at),
        }

    def _claim_in_transaction(self, connection: Connection, given: dict[str, Any], request: ClaimRequest) -> OnceClaim:
        self._use_home_schema(connection)
        kind = self._engine.kind
        with self._engine.translate_errors(self._table), short_lock_waits(connection, kind) as session:
            try:
                schema = visible_schema(connection, self.name) if self._home.has_copies else session.database
                claims = self._copy_in(connection, schema) or self._legacy_claims
                claim = self._claim_among(claims, connection, given, request)
                may_have_new_copy = claim is None and kind == "postgresql" and schema is None
                if may_have_new_copy and (copy := self._copy_in(connection, visible_schema(connection, self.name))):
                    self._home.has_copies = True
                    claim = self._claim_among(copy, connection, given, request)
                return claim or _IN_PROGRESS
            except OperationalError as error:
                # If the caller's transaction was rolled back, too, the caller must know.
                if session.undoes_all or not is_lock_timeout(error):
                    raise
                return _IN_PROGRESS

    def _copy_in(self, connection: Connection, schema: str | None) -> LegacyClaims | None:
        if schema is None or schema == self._home.name or self._table.schema is not None:
            return None
        return self._tenants.use(connection, schema)

    def _claim_among(
        self, claims: LegacyClaims, connection: Connection, given: dict[str, Any], request: ClaimRequest
    ) -> OnceClaim | None:
        sql = claims.statements
        given = {**given, **sql.table_names, "key": sql.key_parameter(connection, request.key)}
        legacy = claims.legacy_key(connection, request.legacy)
        if sql.try_lock is not None:
            given["lock"] = sql.lock_of(request.key)
            given["watch"], given["client"] = request.mark
        is_of_tenant = claims is not self._legacy_claims
        is_one_statement = legacy is None and not is_of_tenant and sql.claim_within.update is None
        if is_one_statement and request.lookup is not None and (lookup := request.lookup(connection)):
            statement = sql.claim_with_lookup(lookup.sql)
            made: Any = execute_compiled(connection, statement, given | lookup.parameters).first()
            if made is not None:  # Otherwise the statements below find the reason.
                return OnceClaim("claimed", int(made[0]), has_found_nothing=made[1] is None)
        claim = try_claim(connection, sql, sql.claim_within, given, request, legacy)
        return replace(claim, schema=sql.schema) if is_of_tenant and claim is not None else claim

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


def _is_too_old(connection: Connection, sql: IdempotencyStatements, request: ClaimRequest, token: int) -> bool:
    arrival = request.arrival
    if arrival is None or not arrival.may_be_behind_horizon(token):
        return False
    return is_behind_horizon(connection, sql, arrival, [request.key])


def _note_of(request: ClaimRequest) -> bytes | None:
    return None if request.claimant is None else request.claimant.note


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
