"""`App.once`: finds the transactions and the outbox for its arguments, and decorates the function."""

from collections.abc import Callable
from functools import partial
from typing import Any

from sqlalchemy import Engine

from acemq._drivers import django
from acemq._drivers.sql.joining import url_identity
from acemq._util.deferred import is_deferred
from acemq.app.outbox import AppOutbox
from acemq.app.parts import NoticeSender
from acemq.app.program import Program
from acemq.core.clock import Duration
from acemq.core.message import Message, callable_name
from acemq.core.topology import check_name
from acemq.errors import ConfigurationError, HandlerTypeError
from acemq.jobs.worker.once.function import OnceInJobs
from acemq.patterns.once.handler import once_handler
from acemq.patterns.once.run import WorkSource
from acemq.patterns.once.session_work import OnceDatabase
from acemq.patterns.outbox import Outbox
from acemq.stores.sql import DbIdempotencyStore, DbOutboxStore
lazy from acemq.patterns.once.django_work import DjangoWorkSource


def decorate(
    program: Program,
    database: WorkSource,
    function: Callable[..., Any],
    *,
    key: Callable[[Message[Any]], str],
    shared: bool,
    retention: Duration,
) -> Callable[..., Any]:
    """Mark a function for consumers and workers. Raises `HandlerTypeError` if it fits neither."""
    in_jobs = OnceInJobs(function, database)
    if any(each.handler is function for each in program.handlers):
        raise ConfigurationError(
            f"{callable_name(function)!r} is a handler already, and would run without once(); "
            "put @app.once() below the decorator of its queue"
        )
    for_messages = partial(once_handler, database=database, key=key, retention=retention, shared=shared)
    try:
        program.once_handlers.append(for_messages(function))
        program.once_inboxes.append(database.inbox)
    except HandlerTypeError as as_handler:  # If a consumer gets the function all the same, it raises this again.
        if not callable(function):
            raise
        if database.failures_to is not None:
            raise HandlerTypeError(
                f"{as_handler}. A step or task has no failures_to=; give the task on_death="
            ) from None
        try:
            in_jobs.function()
        except HandlerTypeError as in_job:
            if str(in_job) != str(as_handler):
                raise HandlerTypeError(f"{as_handler}. If it is a step or task: {in_job}") from None
            raise as_handler from None
    if database.failures_to is None:
        return in_jobs.marked(for_messages)
    sender = NoticeSender(callable_name(function), database.failures_to, database.outbox)
    program.notice_senders.append(sender)

    def for_consumer(handler: Callable[..., object]) -> object:
        sender.is_handler = True
        return for_messages(handler)

    return in_jobs.marked(for_consumer)


def work_source(
    program: Program,
    inbox: DbIdempotencyStore,
    session: Any,
    outbox: AppOutbox | DbOutboxStore | None,
    failures_to: str | None,
) -> WorkSource:
    """Return the database of a handler. Raises `ConfigurationError` if the arguments name several."""
    if failures_to is not None:
        check_name("failures_to", failures_to)
        if failures_to.endswith((".dlq", ".parked")):
            raise ConfigurationError(
                f"failures_to={failures_to!r} is a queue of failed messages, where a replay would run both the message "
                "and its notice; name another queue"
            )
    named = outbox if outbox is None or isinstance(outbox, AppOutbox) else program.add_outbox(outbox)
    if (alias := _django_alias(program, inbox, session)) is not None:
        return DjangoWorkSource(alias, inbox, partial(_outbox_in_django, program, alias, named), failures_to)
    is_of_app = named is not None and is_deferred(named.store) and is_deferred(inbox)
    if named is not None and not is_of_app and (check_same := getattr(named.store, "check_same", None)) is not None:
        check_same(inbox.engine, "inbox= is on")

    def outbox_in(engine: Engine) -> Outbox | None:
        found = named or _outbox_on(program, engine)
        return None if found is None else found.current()

    return OnceDatabase(inbox, session, outbox_in, failures_to)


def _outbox_on(program: Program, engine: Engine) -> AppOutbox | None:
    """Return the first outbox of an `App` that is in the database of this engine."""
    for outbox in program.outboxes:
        if isinstance(outbox.store, DbOutboxStore):
            url = outbox.store.location.url
            if url is engine.url or url_identity(url) == url_identity(engine.url):
                return outbox
    return None


def _outbox_in_django(program: Program, alias: str, named: AppOutbox | None) -> Outbox | None:
    in_database = (each for each in program.outboxes if getattr(each.store, "alias", None) == alias)
    found = named or next(in_database, None)
    return None if found is None else found.current()


def _django_alias(program: Program, inbox: DbIdempotencyStore, session: object) -> str | None:
    """Return the alias in whose `atomic()` the handler runs. `None`: it has a session of SQLAlchemy."""
    database = program.database
    given: str | None = getattr(django.database_of(session), "alias", None)
    if database is None or database.django_alias is None:
        return given
    if session is None:
        return database.django_alias
    if inbox is database.inbox and given != database.django_alias:
        raise ConfigurationError(
            f"the claims of this App are in Django's database {database.django_alias!r}, and session= is not that "
            "connection; leave it out"
        )
    return given
