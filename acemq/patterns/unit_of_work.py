"""Unit of work: the claim on a message, the writes of its handler and the messages it publishes, in one commit."""

from __future__ import annotations

import asyncio
import functools
from collections.abc import Awaitable, Callable
from datetime import timedelta
from inspect import Parameter, Signature
from typing import (
    TYPE_CHECKING,
    Any,
    Generic,
    ParamSpec,
    Protocol,
    TypeVar,
    Union,
    Unpack,
    cast,
    overload,
    runtime_checkable,
)

from acemq._util.annotations import Annotations, Unresolved
from acemq._util.inspection import check_plain_function, implements, is_async
from acemq.core.ack import DUPLICATE, UNCLAIMED, Ack
from acemq.core.clock import Duration, check_duration
from acemq.core.consuming import (
    CURRENT_CLAIM_FAILURES,
    MAX_STORE_CALL_SECONDS,
    WRAPPER_ATTRIBUTE,
    HandlerTimeLimit,
    in_time,
    is_accepted,
    split_parameters,
    takes_payload,
)
from acemq.core.dependencies import Injection
from acemq.core.message import Message, callable_name
from acemq.core.publishing import PublishOptions
from acemq.core.reasons import flatten_errors
from acemq.core.telemetry import text_of
from acemq.errors import ConfigurationError, FatalError, HandlerTypeError
from acemq.patterns.outbox import BoundOutbox, Target
from acemq.stores import IdempotencyClaim, OutboxRecord, check_claim_key

if TYPE_CHECKING:
    from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker

T = TypeVar("T")
T_contra = TypeVar("T_contra", contravariant=True)
P = ParamSpec("P")
A_co = TypeVar("A_co", bound=Awaitable[Ack | None], covariant=True)


class Inbox(Protocol):
    """An idempotency store that makes claims in the caller's transaction."""

    async def claim_within(
        self, key: str, within: Any, /, *, retention: timedelta = ..., fingerprint: bytes | None = ...
    ) -> IdempotencyClaim: ...

    def check_same(self, engine: Any, what: str) -> None:
        """Refuse an engine of another database."""
        ...


@runtime_checkable
class PurgingInbox(Protocol):
    """An inbox that also deletes expired claims from time to time."""

    async def purge_periodically(self) -> None: ...


_MAX_RUNS = 5
"""Runs in a row if the database rolls back a handler for the sake of other transactions. The handler did not fail."""


class UnitOfWork:
    """The transaction of a handler. It is committed when the handler has accepted its message."""

    def __init__(self, session: AsyncSession, token: int, outbox: BoundOutbox | None) -> None:
        self.session, self.token, self._outbox = session, token, outbox
        """`token`: fencing token of the claim, for a store that checks it at each write."""

    async def publish(
        self,
        exchange: str,
        routing_key: str,
        payload: object,
        *,
        key: str | None = None,
        **options: Unpack[PublishOptions],
    ) -> OutboxRecord:
        """Write a message in this transaction. A relay publishes it after the commit. See `BoundOutbox.publish`."""
        return await self._bound().publish(exchange, routing_key, payload, key=key, **options)

    async def send(
        self, queue: Target[T], payload: T, *, key: str | None = None, **options: Unpack[PublishOptions]
    ) -> OutboxRecord:
        """Write a message for a queue or a pattern in this transaction. See `BoundOutbox.send`."""
        return await self._bound().send(queue, payload, key=key, **options)

    def _bound(self) -> BoundOutbox:
        if self._outbox is None:
            raise ConfigurationError(
                "once() was given no outbox; give it outbox=, the store that a relay publishes from"
            )
        return self._outbox


class TakesUnit(Protocol[T_contra, P, A_co]):  # pyright: ignore[reportInvalidTypeVarUse]
    """A function with the parameters `P`, whose first two take a `T` and a `UnitOfWork`."""

    @overload
    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> A_co: ...
    @overload
    def __call__(self, first: T_contra, unit: UnitOfWork, /, *args: Any, **kwargs: Any) -> Any: ...


class OnceDecorator(Protocol):
    """The decorator that `App.once` returns. The function keeps its type."""

    def __call__(self, handler: TakesUnit[Any, P, A_co], /) -> Callable[P, A_co]: ...


class Once(Generic[T]):
    """A handler whose effects in one database happen once for each key."""

    def __init__(
        self,
        handler: Callable[..., Awaitable[Ack | None]],
        *,
        session: async_sessionmaker[AsyncSession],
        inbox: Inbox,
        bind_outbox: Callable[[AsyncSession], BoundOutbox] | None,
        key: Callable[[Message[Any]], str],
        retention: Duration,
    ) -> None:
        if not is_async(handler):
            raise HandlerTypeError(
                f"{callable_name(handler)!r} must be `async def`, and take a payload or message and a UnitOfWork"
            )
        check_plain_function("key", key, "returns the key of a message")
        if not hasattr(inbox, "claim_within"):
            raise ConfigurationError(
                f"inbox={type(inbox).__name__} cannot claim in a transaction; pass a DbIdempotencyStore"
            )
        (first, _), further = split_parameters(handler, 2, "two arguments, the payload or Message and the UnitOfWork")
        self.__name__ = callable_name(handler)
        self._annotations = Annotations(handler)
        self._injection = Injection(handler, further, (Message, UnitOfWork)) if further else None
        self._annotation = first.annotation
        kinds = self._annotations.members(first.annotation)
        self._takes_payload: bool | None = None
        """`None`: the annotation is known by its name only, which the first message is needed for."""
        annotated: Any = Message
        if not any(isinstance(kind, Unresolved) for kind in kinds):
            self._takes_payload = takes_payload(self.__name__, first.annotation, self._annotations, Any)
            annotated = Union[tuple(kinds)]  # noqa: UP007 - made at run time
            annotated = cast("Any", Message)[annotated] if self._takes_payload else annotated
        # `consume` compares the annotation with the payload class.
        self.__signature__ = Signature([Parameter("message", Parameter.POSITIONAL_OR_KEYWORD, annotation=annotated)])
        self._handler: Callable[..., Awaitable[Ack | None]] = handler
        self._session, self._inbox, self._bind_outbox = session, inbox, bind_outbox
        self._key = key
        self._retention = check_duration("retention", retention)
        bind = session.kw.get("bind")
        if bind is not None:
            inbox.check_same(getattr(bind, "engine", bind), "session= is on")

    async def __call__(self, message: Message[T]) -> Ack | None:
        try:
            key = check_claim_key(self._key(message))
        except Exception as error:  # a later attempt would fail in the same way
            raise FatalError(f"no idempotency key: {text_of(error)}") from error
        has_lost_database = False
        for _ in range(_MAX_RUNS):
            try:
                async with self._session() as session:
                    return await self._run(message, key, session)
            except Exception as error:
                from acemq._drivers.sql.errors import is_rolled_back

                if not has_lost_database and _is_database_away(error):
                    # The next claim tells whether the commit was made, and whether the database is still away. Only
                    # once, because the handler may be what ends its connections.
                    has_lost_database = True
                elif not any(is_rolled_back(each) for each in flatten_errors(error)):
                    raise
        return UNCLAIMED

    async def _run(self, message: Message[T], key: str, session: AsyncSession) -> Ack | None:
        failures = CURRENT_CLAIM_FAILURES.get()
        with HandlerTimeLimit.paused():
            try:
                claim = await self._claim(key, session)
            except Exception as error:
                from acemq._drivers.sql.errors import is_lock_timeout, is_rolled_back

                if is_lock_timeout(error):  # the transaction that was rolled back had only the claim
                    if failures is not None:
                        failures.add_wait(message, key)
                    return UNCLAIMED
                if failures is None or is_rolled_back(error):
                    raise
                failures.add(message, "claim", error)
                if _is_database_away(error):
                    await session.invalidate()  # after a failover, the connection may lead to a read-only server
                return UNCLAIMED
        if failures is not None:
            failures.clear()
            if claim.answer == "in_progress":
                failures.add_wait(message, key)
            else:
                failures.end_wait(key)
        match claim.answer:
            case "duplicate":
                return DUPLICATE
            case "in_progress":
                return UNCLAIMED
            case "claimed":
                return await self._work(message, session, claim.token)

    async def _claim(self, key: str, session: AsyncSession) -> IdempotencyClaim:
        async with asyncio.timeout(MAX_STORE_CALL_SECONDS):
            if implements(self._inbox, PurgingInbox):
                await self._inbox.purge_periodically()
            return await self._inbox.claim_within(key, session, retention=self._retention)

    async def _work(self, message: Message[T], session: AsyncSession, token: int) -> Ack | None:
        from acemq._drivers.sql.caught_errors import refuse_commit_after_rollback

        await session.run_sync(lambda own: refuse_commit_after_rollback(own.connection()))
        transaction = session.sync_session.get_transaction()
        outbox = None if self._bind_outbox is None else self._bind_outbox(session)
        with _CommitGuard(session) as attempts:
            answer = await self._call(message, UnitOfWork(session, token, outbox))
        if attempts or session.sync_session.get_transaction() is not transaction:
            # What the handler has written after that is not in the transaction of the claim.
            raise FatalError(f"handler {self.__name__!r} {_ENDED_TEXT}")
        if not is_accepted(answer):
            await session.rollback()
            if not isinstance(answer, Ack):  # a responder would send it as the reply, for work that is undone
                raise FatalError(f"{self.__name__!r} returned {type(answer).__name__}, expected Ack or None")
            return answer
        # A crash before this leaves nothing. After it, or if the answer is lost, the redelivery finds the claim.
        try:
            await session.commit()
        except Exception:
            await session.rollback()  # SQLite keeps the transaction open, and the next attempt would find its claim
            raise
        return answer

    def _call(self, message: Message[T], unit: UnitOfWork) -> Awaitable[Ack | None]:
        """Dependencies are cleaned up before the commit of the unit, so a failure there rolls it back."""
        if self._takes_payload is None:
            kind = type(message.payload)
            self._takes_payload = takes_payload(self.__name__, self._annotation, self._annotations, kind)
        first = message.payload if self._takes_payload else message
        if self._injection is None:
            return self._handler(first, unit)
        return self._injection.run(self._handler, (first, unit), [message, unit], in_time(is_accepted))


def _is_database_away(error: Exception) -> bool:
    """Whether a statement has failed because the connection is lost or the server is read-only."""
    from sqlalchemy.exc import DBAPIError

    from acemq._drivers.sql.dialects import DIALECTS, ErrorKind

    failed = [each for each in flatten_errors(error) if isinstance(each, DBAPIError)]
    kinds = (dialect.error_kind(each) for each in failed for dialect in DIALECTS.values())
    return any(each.connection_invalidated for each in failed) or ErrorKind.READ_ONLY in kinds


def marked_as_once(handler: Callable[..., Any], once: Callable[[Any], Once[Any]]) -> Callable[..., Any]:
    """Return a function that a test can call like `handler`, and that a consumer wraps with `once`."""

    @functools.wraps(handler)
    async def marked(*args: Any, **kwargs: Any) -> Any:
        return await handler(*args, **kwargs)

    vars(marked)[WRAPPER_ATTRIBUTE] = once
    return marked


_ENDED_TEXT = "ended the transaction of its unit by itself; leave commit and rollback to once(), and return or raise"


class _CommitGuard:
    """Refuses a commit by the handler. Savepoints are allowed."""

    def __init__(self, session: AsyncSession) -> None:
        self._session = session.sync_session
        self._attempts = list[str]()

    def __enter__(self) -> list[str]:
        from sqlalchemy import event

        event.listen(self._session, "before_commit", self._refuse)
        return self._attempts

    def __exit__(self, *_: object) -> None:
        from sqlalchemy import event

        event.remove(self._session, "before_commit", self._refuse)

    def _refuse(self, session: Any) -> None:
        if not session.in_nested_transaction():
            self._attempts.append("commit")
            raise FatalError(f"a handler {_ENDED_TEXT}")
