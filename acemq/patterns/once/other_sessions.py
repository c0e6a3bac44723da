"""Refuses the writes and sends of a run that are not part of its transaction. Every attempt would make them again."""

import asyncio
import logging
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from typing import Any, NoReturn, Self

from sqlalchemy import Connection, PoolProxiedConnection
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession
from sqlalchemy.orm import Session

from acemq._drivers import django
from acemq._drivers.sql.hooks import add_checkout_hook, add_hook, meet_at_first_statement, remove_hook
from acemq._drivers.sql.joining import is_same_database
from acemq._drivers.sql.session_hooks import AFTER_EACH_BEGIN
from acemq.core.ack import Ack, Verdict
from acemq.core.direct_calls import DIRECT_CALL_WATCHER
from acemq.core.envelope import Envelope
from acemq.core.message import Message
from acemq.core.routes import readable_slip
from acemq.core.run_transaction import RunSync, RunTransaction
from acemq.core.topology.names import ordered_queue_of
from acemq.errors import FatalError

log = logging.getLogger("acemq")

_SAFE_TO_REPEAT = frozenset({"transaction", "message_id", "envelope", "reply_to"})
"""With one of these options, a send is rolled back, can be known as a duplicate, or is a request that cannot wait."""
_SAME_ENGINE = "Keep the jobs at the database address of the session, as app.jobs() does"
_OTHERWISE = "Otherwise send a message through the outbox, and make the call in its handler"

_WRITE = re.compile(
    r"""(?: \s | --[^\n]* | /\*.*?\*/ )*+
    (?: (?: INSERT | UPDATE | DELETE | MERGE | REPLACE ) \b
      | WITH \b .* [()] \s* (?: INSERT | UPDATE | DELETE | MERGE ) \b )""",
    re.IGNORECASE | re.DOTALL | re.VERBOSE,
)


class OtherSessions:
    """Watches the sessions and connections of its block, also those of dependencies and Django. All may read."""

    def __init__(self, handler: str) -> None:
        self._handler = handler
        self.claimed_by_id: Sequence[Message[Any]] = ()
        """The messages of the run, if they have the default key."""
        self.hops: object = None
        self.owner: object = None
        """The session or Django's connection that makes the claim."""
        self.transaction: RunTransaction | None = None
        self._claim: Connection | None = None
        self._of_dependencies: list[Session | Connection] = []
        self._watched: dict[Connection, Session | Connection] = {}
        """The owner of each connection, which is its session if it has one."""
        self._has_handler_ended = False
        self._refused: FatalError | None = None
        self._is_over = False

    def __enter__(self) -> Self:
        self._outer = DIRECT_CALL_WATCHER.get()
        DIRECT_CALL_WATCHER.set(self)
        return self

    def __exit__(self, *_: object) -> None:
        DIRECT_CALL_WATCHER.set(self._outer)
        self.end()

    def begin(self, claim: Connection, run_sync: RunSync, *, is_async: bool) -> None:
        """From now on, only the owner may write, and others on the connection of its claim."""
        self._claim = claim
        loop = asyncio.get_running_loop() if is_async else None
        self.transaction = RunTransaction(self._handler, self.owner, run_sync, loop)
        DJANGO_QUERIES.install()

    def stop_joining(self) -> None:
        """The commit or the rollback begins, so later calls of a job store stand alone."""
        if self.transaction is not None:
            self.transaction.close()

    def add_dependencies(self, values: Iterable[object]) -> None:
        for value in values:
            match value:
                case AsyncSession(sync_session=session) | (Session() as session):
                    self._of_dependencies.append(session)
                case AsyncConnection(sync_connection=Connection() as connection) | (Connection() as connection):
                    self._of_dependencies.append(connection)
                    self.watch(connection, connection)
                case _:
                    pass

    @property
    def watches_new_connections(self) -> bool:
        """Whether a connection that is taken now is the handler's own, and must not write."""
        return self._is_handler_running

    def watch(self, connection: Connection, owner: Session | Connection) -> None:
        if self._is_over:
            return
        if owner is not self.owner:
            add_hook(connection, "before_statement", self._before_statement)
        self._watched[connection] = owner

    def watch_unless_known(self, connection: Connection) -> None:
        self.watch(connection, self._watched.get(connection, connection))

    def check(self) -> None:
        """Raise if the handler has caught a refusal."""
        self._has_handler_ended = True
        if self._refused is not None:
            raise self._refused

    def warn_if_postponed(self, result: object) -> None:
        """A handler that postpones its message may be waiting for a job that the rollback is about to undo."""
        is_postponed = isinstance(result, Ack) and result.verdict not in (Verdict.REJECT, Verdict.PARK)
        if is_postponed and self.transaction is not None and self.transaction.changed_jobs:
            _warn_once(
                f"handler {self._handler!r} enqueues, signals or cancels a job and then postpones its message, so "
                "once() rolls that back. Let the handler succeed, and continue the work in a job"
            )

    def end(self) -> None:
        """Allow all writes again, such as the record of a failure."""
        self._is_over = True
        self.stop_joining()
        while self._watched:
            connection, _ = self._watched.popitem()
            remove_hook(connection, "before_statement", self._before_statement)

    def _before_statement(self, connection: Connection, _: object, statement: str) -> None:
        owner = self._watched.get(connection)
        if self._claim is None or owner is self.owner or connection is self._claim or not _WRITE.match(statement):
            return
        # A library that the handler calls may keep a database of its own.
        if owner in self._of_dependencies or is_same_database(self._claim.engine, connection.engine):
            self._refuse_call(
                f"handler {self._handler!r} writes in a second transaction, which once() cannot commit together with "
                "its claim. Let the handler and its dependencies share one session dependency, annotated with its "
                "class, or write through unit.session"
            )

    def before_django_query(self, database: Any, statement: str) -> None:
        if self._claim is None or self._is_over or database is self.owner or not _WRITE.match(statement):
            return
        self._refuse_call(
            f"handler {self._handler!r} writes to Django's database {database.alias!r} outside of the transaction of "
            "once(), so each attempt would write again. Write a plain `def`, and give the App that connection as "
            "database=. Write to any further database in a task"
        )

    def before_enqueue(self, task: str, *, has_key: bool) -> None:
        if self._is_handler_running and not has_key:
            self._refuse_call(
                f"handler {self._handler!r} enqueues {task!r} outside of the transaction of once(), so each attempt "
                f"would add a job. {_SAME_ENGINE}, or use a dedupe key for a job in Redis or another database"
            )

    def before_signal(self, *, can_join: bool, has_id: bool) -> None:
        if not self._is_handler_running:
            return
        reason = self._outlasts_rollback("signals a job")
        if has_id or not can_join:
            _warn_once(f"{reason}. {_SAME_ENGINE}. {_OTHERWISE}")
        else:
            self._refuse_call(f"{reason}. {_SAME_ENGINE}, or use id= for a job in another database")

    def before_change(self, what: str) -> None:
        if self._is_handler_running:
            _warn_once(f"{self._outlasts_rollback(what)}. {_SAME_ENGINE}. {_OTHERWISE}")

    def _outlasts_rollback(self, what: str) -> str:
        return f"handler {self._handler!r} {what} outside of the transaction of once(), so no rollback undoes that"

    def before_django_enqueue(self, task: str, database: object, *, has_key: bool) -> None:
        if self._is_handler_running and not has_key and database is not self.owner:
            self._refuse_call(
                f"handler {self._handler!r} enqueues {task!r} on another connection than that of once(), so each "
                "attempt would add a job. Use one alias for the App's database= and for 'database' in OPTIONS of "
                "TASKS, or give the job a dedupe key"
            )

    def before_send(self, options: Iterable[str]) -> None:
        if self._is_handler_running and _SAFE_TO_REPEAT.isdisjoint(options):
            self._refuse_call(
                f"handler {self._handler!r} sends outside of the transaction of once(), so each attempt sends again, "
                "also one that is rolled back. Use unit.send(…) or outbox.bind(session).send(…)"
            )

    def before_send_to(self, queue: str, options: Mapping[str, Any]) -> None:
        if self._is_handler_running and (message := _sent_again_among(self.claimed_by_id, queue, options)):
            self._refuse_call(
                f"handler {self._handler!r} sends to {message.declared_queue!r} with the id of the message that it "
                "handles, so once() would take that send for a duplicate. To postpone the message, return "
                "Ack.in_progress(delay). For other work or a longer wait, send it without that envelope and id"
            )

    def refuse_forward(self) -> NoReturn:
        self._refuse_call(
            f"handler {self._handler!r} calls forward() under once() without an outbox of that connection in its "
            "database, so the message would go on even if the work is rolled back. Add app.outbox(), or give once() "
            "outbox=. To reach another broker, forward from a later step without once()"
        )

    def _refuse_call(self, text: str) -> NoReturn:
        self._refused = FatalError(text)
        raise self._refused

    @property
    def _is_handler_running(self) -> bool:
        return self._claim is not None and not (self._has_handler_ended or self._is_over)


def _sent_again_among(handled: Iterable[Message[Any]], queue: str, options: Mapping[str, Any]) -> Message[Any] | None:
    """Return the handled message that this send would return to its own queue, with the same default key.

    A slip can give each visit a key of its own.
    """
    envelope = options.get("envelope")
    if isinstance(envelope, Envelope):
        id = envelope.id if readable_slip(envelope.to_headers()) is None else None
    else:
        id = options.get("message_id")
    if id is None:
        return None
    same = (each for each in handled if each.id == id and _is_queue_of(each, queue))
    return next((each for each in same if readable_slip(each.wire_headers) is None), None)


def _is_queue_of(message: Message[Any], queue: str) -> bool:
    """A plain queue can have a name like that of a partition, so only the message shows that its queue has any."""
    declared = message.declared_queue
    return queue == declared or ordered_queue_of(queue) == ordered_queue_of(message.queue) == declared


def _note_session(session: Session, _: object, connection: Connection) -> None:
    if isinstance(others := DIRECT_CALL_WATCHER.get(), OtherSessions):
        others.watch(connection, session)


def _note_checkout(pooled: PoolProxiedConnection) -> None:
    """A pool does not tell its engine, so the connection is watched from its first statement on."""
    if isinstance(others := DIRECT_CALL_WATCHER.get(), OtherSessions) and others.watches_new_connections:
        meet_at_first_statement(pooled, others.watch_unless_known)


def _check_django_query(execute: Callable[..., object], statement: object, *rest: Any) -> object:
    if isinstance(others := DIRECT_CALL_WATCHER.get(), OtherSessions):
        *_, context = rest
        others.before_django_query(context["connection"], str(statement))
    return execute(statement, *rest)


@cache
def _warn_once(text: str) -> None:
    log.warning("%s", text)


DJANGO_QUERIES = django.QueryWrapper(_check_django_query)
AFTER_EACH_BEGIN.append(_note_session)
add_checkout_hook(_note_checkout)
