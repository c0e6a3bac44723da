"""The transaction of a run in Django: one `atomic()` block, on the connection of the handler's thread."""

import logging
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, ExitStack, nullcontext, suppress
from datetime import timedelta
from typing import Any, Self

from django.db import DatabaseError, Error, connections, transaction
from msgspec.structs import replace
from sqlalchemy import Connection

from acemq._drivers.django import watches
from acemq._drivers.sql.borrowed_connection import borrow
from acemq._drivers.sql.watch.statements import NO_MARK, ClaimMark
from acemq.core.claims.idempotency import ClaimRequest, OnceClaim
from acemq.errors import AcemqError, HandlerTypeError
from acemq.patterns.once.other_sessions import OtherSessions
from acemq.patterns.once.outages import is_connection_lost
from acemq.patterns.once.run import OnceFunction, Stages, check_inbox, mark_behind_pooler
from acemq.patterns.outbox import Outbox
from acemq.stores import OutboxRecord
from acemq.stores.sql import DbIdempotencyStore

log = logging.getLogger("acemq")


class DjangoWorkSource:
    """A `WorkSource` for an alias of `DATABASES`."""

    def __init__(
        self,
        alias: str,
        inbox: DbIdempotencyStore,
        find_outbox: Callable[[], Outbox | None],
        failures_to: str | None = None,
    ) -> None:
        check_inbox(inbox)
        self.failures_to = failures_to
        self._alias = alias
        self.inbox = inbox
        self._find_outbox = find_outbox
        self.django_alias: str | None = alias

    def check_function(self, function: OnceFunction) -> None:
        if function.is_async:
            raise HandlerTypeError(
                f"{function.name!r} is `async def`, and Django has no transactions for such functions, so once() "
                "cannot cover its queries. Write a plain `def`"
            )
        stages = function.stages()
        if stages.takes_unit or stages.before.calls:
            raise HandlerTypeError(
                f"{function.name!r} runs within Django's atomic(), so it gets no session and no UnitOfWork. Remove "
                "that parameter, write with the ORM, and send with outbox.bind_sync(connection)"
            )

    def outbox(self) -> Outbox | None:
        return self._find_outbox()

    def new_work(self, function: OnceFunction, stages: Stages) -> DjangoWork:
        return DjangoWork(self._alias, self.inbox, self._find_outbox, function.name)


class DjangoWork:
    """A `Work` whose calls block the thread."""

    def __init__(
        self, alias: str, inbox: DbIdempotencyStore, find_outbox: Callable[[], Outbox | None], handler: str
    ) -> None:
        self._alias = alias
        self.inbox = inbox
        self._handler = handler
        self._find_outbox = find_outbox
        self._database: Any = connections[alias]
        self.others = OtherSessions(handler)
        self.is_prepared = False
        self._block = ExitStack()
        self._is_open = False
        self._is_committed = False
        self._savepoint: str | None = None

    async def __aenter__(self) -> Self:
        self.others.__enter__()
        return self

    async def __aexit__(self, *_: object) -> None:
        try:
            await self.roll_back()
        finally:
            self.others.__exit__()

    async def choose(self, values: Sequence[object]) -> DbIdempotencyStore:
        return self.inbox

    async def begin(self, *, may_nest: bool = False) -> None:
        if not may_nest:
            self._check_autocommit()
        watch = watches.get(self._alias)
        mark = NO_MARK if watch is None else watch.mark_of_claim(watch.state_of(self._database.connection))
        self._open_block()
        mark_behind_pooler(borrow(self._database.connection), mark)

    def _check_autocommit(self) -> None:
        """Within a block that other code has left open, the run would succeed without a commit."""
        if not (self._is_open or self._database.get_autocommit()):
            raise AcemqError(
                f"database {self._alias!r} is in a transaction already, which once() cannot commit; "
                "leave AUTOCOMMIT on, and end each atomic() block"
            )

    def _open_block(self) -> None:
        if not self._is_open:
            self._block.enter_context(transaction.atomic(self._alias))
            self._is_open = True

    async def run_sync[T](self, call: Callable[[Any], T]) -> T:
        return call(self._database)

    async def claim(self, request: ClaimRequest, retention: timedelta) -> OnceClaim:
        self._check_autocommit()
        with self._claiming() as mark:
            self._open_block()
            claim = self.inbox.claim_request_sync(replace(request, mark=mark), self._database.connection, retention)
        if claim.answer == "in_progress" and (watch := watches.get(self._alias)) is not None:
            watch.note_held_claim()
        return claim

    async def claim_new(self, requests: Sequence[ClaimRequest], retention: timedelta) -> dict[str, OnceClaim]:
        with self._claiming():
            return self.inbox.claim_new_on(borrow(self._database.connection), requests, retention)

    async def on_connection[T](self, call: Callable[[Connection], T]) -> T:
        with self._claiming():
            return call(borrow(self._database.connection))

    def _claiming(self) -> AbstractContextManager[ClaimMark]:
        """Let the watch of the database, if it has one, limit the time of the statements in the block."""
        if (watch := watches.get(self._alias)) is None:
            return nullcontext(NO_MARK)
        claiming: AbstractContextManager[ClaimMark] = watch.claiming(watch.state_of(self._database.connection))
        return claiming

    async def drop_connection(self) -> None:
        await self.roll_back()
        with suppress(Error):
            self._database.close()

    async def hand_over(self, token: int) -> None:
        transaction.on_commit(self._note_commit, self._alias)
        self._savepoint = self._database.savepoint()
        self.others.owner = self._database
        self.others.begin(borrow(self._database.connection), self.run_sync, is_async=False)

    def _note_commit(self) -> None:
        self._is_committed = True
        if (watch := watches.get(self._alias)) is not None:
            watch.end_call(self._database)  # The `on_commit` functions of the handler follow, and may take any time.

    def _end_block(self) -> None:
        if (watch := watches.get(self._alias)) is None:
            self._block.close()
        else:
            watch.call(self._database, self._block.close)

    def check_open(self) -> None:
        """Django itself refuses a commit or a rollback within `atomic()`."""

    def outbox(self) -> Outbox | None:
        return self._find_outbox()

    async def add_to_outbox(self, record: OutboxRecord) -> None:
        outbox = self.outbox()
        assert outbox is not None
        outbox.writer().add_sync(record, self._database)

    async def load_expired(self, result: object) -> None:
        """Django expires no values."""

    async def flush(self) -> None:
        """Django does not notice each caught error that has ended the transaction. The savepoint is then gone, too."""
        if self._database.needs_rollback:
            raise self._rolled_back_error()
        savepoint, self._savepoint = self._savepoint, None
        if savepoint is None:
            return
        try:
            self._database.savepoint_commit(savepoint)
        except DatabaseError as error:
            if is_connection_lost(error):
                raise
            raise self._rolled_back_error() from error

    async def prepare_commit(self) -> None:
        await self.flush()
        self.is_prepared = True

    async def commit(self) -> None:
        self.others.end()
        self._is_open = False
        try:
            self._end_block()
        except Exception:
            if not self._is_committed:
                raise
            log.exception("handler %r has committed its work, but an on_commit function has failed", self._handler)

    async def roll_back(self) -> None:
        self.others.end()
        if self._is_open:
            self._is_open = False
            transaction.set_rollback(True, self._alias)
            with suppress(Error):  # Django closes a connection that cannot roll back, and connects again at once
                self._end_block()

    def _rolled_back_error(self) -> AcemqError:
        return AcemqError(
            f"nothing of handler {self._handler!r} is committed: it has caught an error of the database, or has called "
            "set_rollback(). Let that error pass, or catch it around an inner atomic()"
        )
