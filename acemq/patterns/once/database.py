"""Chooses the session of a run, and finds the inbox and the outbox in the database of that session."""

from collections.abc import Callable, Sequence
from functools import cached_property
from typing import cast

from sqlalchemy import Engine
from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession, async_scoped_session, async_sessionmaker
from sqlalchemy.orm import Session, scoped_session

from acemq._drivers.sql.address import endpoint_of
from acemq._drivers.sql.joining import database_identity, is_same_database, writing_engine
from acemq._util.deferred import is_deferred
from acemq.errors import ConfigurationError, HandlerTypeError
from acemq.patterns.once.function import MessageFunction, OnceFunction, Stages
from acemq.patterns.once.session_work import SessionWork
from acemq.patterns.once.work import check_inbox
from acemq.patterns.outbox import Outbox
from acemq.stores.sql import DbIdempotencyStore


class OnceDatabase:
    """A `WorkSource` with the sessions and stores of a handler."""

    django_alias: str | None = None

    def __init__(
        self,
        inbox: DbIdempotencyStore,
        sessions: async_sessionmaker[AsyncSession] | None,
        outbox_on: Callable[[Engine], Outbox | None],
        failures_to: str | None = None,
    ) -> None:
        """`sessions`: the argument `session=`. With `None`, the dependencies of the handler decide."""
        check_inbox(inbox)
        self.failures_to = failures_to
        self.is_session_given = sessions is not None
        if sessions is not None and not hasattr(sessions, "kw"):
            raise ConfigurationError(
                "session= must be an async_sessionmaker. For a dependency, leave it out and give the handler a "
                "parameter such as `session: Annotated[AsyncSession, Depends(get_session)]`"
            )
        if sessions is not None and (bind := sessions.kw.get("bind")) is not None:
            inbox.check_same(bind.engine, "session= is on")
        self.inbox, self._given_sessions, self._outbox_on = inbox, sessions, outbox_on
        self._inboxes_of_tenants: dict[object, DbIdempotencyStore] = {}

    @cached_property
    def _sessions(self) -> async_sessionmaker[AsyncSession] | None:
        """`None`: the engine is synchronous."""
        if self._given_sessions is None and isinstance(engine := self.inbox.location.engine, AsyncEngine):
            return async_sessionmaker(engine)
        return self._given_sessions

    def check_function(self, function: OnceFunction) -> None:
        stages = function.stages()
        takes_message = isinstance(function, MessageFunction)
        if not function.is_async:
            if self.is_session_given or stages.takes_unit or not stages.before.calls:
                raise HandlerTypeError(
                    f"{function.name!r} must be `async def` to get a UnitOfWork or the session of session=. A plain "
                    "function takes `session: Annotated[Session, Depends(get_session)]`, and sends with "
                    "outbox.bind_sync(session). In Django, write App(database=connection)"
                )
        elif not is_deferred(self.inbox) and self._sessions is None and (takes_message or stages.takes_unit):
            raise ConfigurationError(
                f"{function.name!r} is `async def`, so once() needs an asynchronous engine; make it with "
                "create_async_engine(url), or write a plain `def`"
            )
        elif not (stages.takes_unit or stages.before.calls):
            needed = "two arguments, the payload or Message and its transaction" if takes_message else "its transaction"
            raise HandlerTypeError(
                f"{function.name!r} must take {needed}. Add a "
                "parameter such as `session: Annotated[AsyncSession, Depends(get_session)]` or `unit: UnitOfWork`: "
                "once() cannot commit the writes of another kind of session or connection"
            )

    def new_work(self, function: OnceFunction, stages: Stages) -> SessionWork:
        return SessionWork(self, function.name, stages)

    def choose_session(self, handler: str, stages: Stages, values: Sequence[object]) -> AsyncSession | Session:
        """Return the session for the claim: one of the values of `stages.before`, or else a new one."""
        kind = stages.session_class
        offered = {at: each for _, at in stages.before.arguments if isinstance(each := unscoped(values[at]), kind)}
        if self.is_session_given:
            # Another engine of the same database may lack the isolation level that `session=` asks for.
            own = self._new_session(handler, stages)
            return next((each for each in offered.values() if engine_of(each) is engine_of(own)), own)
        if chosen := offered.keys() & stages.by_message:
            return offered[max(chosen)]  # an earlier session may have served to look up the tenant
        fitting = {each for each in offered.values() if is_same_database(engine_of(each), self.inbox.engine)}
        if len(fitting) > 1:
            names = " and ".join(repr(name) for name, at in stages.before.arguments if offered.get(at) in fitting)
            raise ConfigurationError(
                f"handler {handler!r} gets separate sessions from {names}, and once() commits one transaction; "
                "let all its dependencies ask for the same session"
            )
        if fitting:
            return fitting.pop()
        if offered and not stages.takes_unit:
            raise ConfigurationError(
                f"the session of handler {handler!r} is on {endpoint_of(engine_of(offered[max(offered)]).url)}, and "
                f"its claims are in {endpoint_of(self.inbox.engine.url)}: one transaction cannot be on both. Make "
                "the session with the engine of database=. If the dependency chooses a tenant, let it take the Message"
            )
        return self._new_session(handler, stages)

    def _new_session(self, handler: str, stages: Stages) -> AsyncSession:
        if self._sessions is None or stages.session_class is Session:
            raise ConfigurationError(f"no dependency of handler {handler!r} has given a Session, which once() needs")
        return self._sessions()

    def inbox_of(self, session: AsyncSession | Session) -> DbIdempotencyStore:
        """Return the inbox in the session's database. That of a tenant has the same table as the main one."""
        inbox = self.inbox
        if self.is_session_given or is_same_database(engine := engine_of(session), inbox.engine):
            return inbox
        identity = database_identity(engine)
        if identity not in self._inboxes_of_tenants:
            source = AsyncEngine(engine) if isinstance(session, AsyncSession) else engine
            made = DbIdempotencyStore(source, inbox.name, schema=inbox.location.schema, max_wait=inbox.max_wait)
            self._inboxes_of_tenants[identity] = made
        return self._inboxes_of_tenants[identity]

    def outbox_of(self, session: AsyncSession | Session) -> Outbox | None:
        return self._outbox_on(engine_of(session))

    def outbox(self) -> Outbox | None:
        return self._outbox_on(self.inbox.engine)


def unscoped(value: object) -> object:
    """Return the current session of a registry of scoped sessions, and any other value as it is."""
    if isinstance(value, async_scoped_session | scoped_session):
        return cast("Callable[[], object]", value)()
    return value


def engine_of(session: AsyncSession | Session) -> Engine:
    return writing_engine(session.sync_session if isinstance(session, AsyncSession) else session)
