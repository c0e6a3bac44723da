"""Tells whether a step leaves a write or a lock in a session or connection of SQLAlchemy."""

from collections.abc import Awaitable, Callable, Container, Generator, Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from types import coroutine
from typing import Any

from sqlalchemy import ClauseElement, Connection, inspect
from sqlalchemy.orm import InstanceState, PassiveFlag, Session

from acemq._drivers.sql.caller_transaction import is_autocommit
from acemq._drivers.sql.commit_calls import CommitCalls, commit_calls_of, follow_commit
from acemq._drivers.sql.session_hooks import add_session_hook, open_connections, remove_session_hook
from acemq._guards import STARTED_WORK, StartedWork, takes_locks
from acemq.codec.changes import field_values
from acemq.codec.class_parts import COLLECTIONS, DICTS, is_record

type Changes = dict[InstanceState[Any], list[object]]
"""The objects that await a flush, each with its new values and their parts, which are compared by identity."""

_WITH_UNLOADED_COLLECTIONS = PassiveFlag.PASSIVE_NO_INITIALIZE | PassiveFlag.INCLUDE_PENDING_MUTATIONS
"""Otherwise a step that loads a collection would seem to make the task's earlier changes of it."""
_END, _OPAQUE = object(), object()
"""These follow the parts of a value, and a value that may change in place unseen."""
_RUNNING: dict[StartedWork, SessionStep] = {}


class SessionStep:
    """One attempt of a step. The writes of its task do not count, as a retry makes them again."""

    def __init__(self, guard_sessions: Callable[[], list[Session]], *, is_test: bool) -> None:
        self.guard_sessions = guard_sessions
        """Returns the sessions that the step shares with its task by now, and has their statements reported."""
        self._is_test = is_test
        self._first = guard_sessions()
        self._earlier = {each: changes for each in self._first if (changes := _changes_in(each)) is not None}
        self._marks: dict[CommitCalls, Callable[[], None]] = {}
        """For each transaction, a call that stays among its calls for as long as it has a write of the step."""
        self._flushing_for_task: set[Session] = set()
        """The sessions whose running flush has only changes of the task."""

    @contextmanager
    def running(self, work: StartedWork) -> Generator[None]:
        _RUNNING[work] = self
        try:
            yield
        finally:
            del _RUNNING[work]

    def begin_flush(self, session: Session, others: Iterable[SessionStep]) -> None:
        """Excuse the flush if it has changes, and neither this step nor a parallel one has made any of them."""
        changes = _changes_in(session) if session in self._sessions() else None
        if not changes or any(each is _OPAQUE for values in changes.values() for each in values):
            return
        is_of_task = not self._own_changes(session)
        if is_of_task and not any(session in each._earlier and each._own_changes(session) for each in others):
            self._flushing_for_task.add(session)
            # A flush has a transaction of its own, which also ends after an error.
            add_session_hook(session, "after_transaction_end", self._end_flush)

    def _end_flush(self, session: Session, transaction: object) -> None:
        remove_session_hook(session, "after_transaction_end", self._end_flush)
        self._flushing_for_task.discard(session)
        self._earlier[session] = _changes_in(session) or {}

    def note_write(self, connection: Connection) -> None:
        if any(connection in open_connections(each) for each in self._flushing_for_task.copy()):
            return
        calls = follow_commit(connection)
        if self._marks.get(calls) not in calls.writes:
            self._marks[calls] = lambda: None
            calls.writes[self._marks[calls]] = None

    def note_commit_into(self, outer: Connection) -> None:
        """A test keeps its outer transaction open for the retry. Elsewhere, nothing says that this will commit."""
        if self._is_test and (calls := commit_calls_of(outer)) is not None:
            self._marks.pop(calls, None)

    @property
    def has_open_statement(self) -> bool:
        return any(calls.transaction.is_active and mark in calls.writes for calls, mark in self._marks.copy().items())

    def has_unflushed_change(self, given: Container[int] | None = None) -> bool:
        """`given` has the ids of the step's inputs, if another branch may have changed any other object."""
        return any(
            given is None or id(session) in given or id(state.object) in given
            for session in self._sessions()
            for state in self._own_changes(session)
        )

    def _sessions(self) -> list[Session]:
        """Return those to compare. A scoped or lazy one may be newer than the step, and then had no changes before."""
        new = (each for each in self.guard_sessions() if each not in self._first)
        self._earlier = {each: {} for each in new} | self._earlier
        return list(self._earlier)

    def _own_changes(self, session: Session) -> list[InstanceState[Any]]:
        earlier = self._earlier[session]
        return [
            state
            for state, values in (_changes_in(session) or {}).items()
            if state not in earlier or list(map(id, values)) != list(map(id, earlier[state]))
        ]

    @coroutine
    def beside_others(self, call: Awaitable[object]) -> Generator[Any, Any, object]:
        """Await the step. What changes while it is suspended is the work of another branch."""
        step = call.__await__()
        resume: Callable[[], Any] = partial(step.send, None)
        while True:
            try:
                awaited = resume()
            except StopIteration as end:
                return end.value
            with self._excusing_changes():
                try:
                    resume = partial(step.send, (yield awaited))
                except BaseException as error:
                    resume = partial(step.throw, error)

    @contextmanager
    def _excusing_changes(self) -> Generator[None]:
        own = {session: set(self._own_changes(session)) for session in self._sessions()}
        yield
        for session in self._sessions():
            changes = _changes_in(session) or {}
            states = own.get(session, ())
            self._earlier[session] = {state: values for state, values in changes.items() if state not in states}


def note_unguarded_session() -> None:
    """It may be one that the caller's step has just opened for its task."""
    if _RUNNING:
        for step in _steps_of_caller():
            step.guard_sessions()


def note_flush(session: Session, *_: object) -> None:
    """A query of a step flushes the changes of its task, because autoflush is SQLAlchemy's default."""
    if _RUNNING:
        own = [*_steps_of_caller()]
        others = [each for each in _RUNNING.copy().values() if each not in own]
        for step in own:
            step.begin_flush(session, others)


def note_statement(connection: Connection, statement: str) -> None:
    if _RUNNING and any(_steps_of_caller()) and takes_locks(statement):
        note_own_write(connection)


def note_own_write(connection: Connection) -> None:
    """The connection has written or locked for the caller."""
    for step in _steps_of_caller():
        if not _commits_each_statement(connection):
            step.note_write(connection)


def note_commit(session: Session) -> None:
    if _RUNNING and isinstance(session.bind, Connection) and not session.in_nested_transaction():
        for step in _steps_of_caller():
            step.note_commit_into(session.bind)


def _steps_of_caller() -> Iterator[SessionStep]:
    """Unlike the running step, the started work is also known in the threads of `run_in_executor`."""
    if (work := STARTED_WORK.get()) is not None:
        yield from filter(None, map(_RUNNING.get, work.with_outer()))


def _commits_each_statement(connection: Connection) -> bool:
    with suppress(NotImplementedError):  # The dialect of another package cannot tell.
        return is_autocommit(connection)
    return False


def _changes_in(session: Session) -> Changes | None:
    """Returns `None` if a step in another thread changes the session meanwhile."""
    with suppress(RuntimeError):
        dirty: Changes = {state: values for state in map(inspect, session.dirty) if (values := _new_values(state))}
        new: Changes = {state: _new_values(state) for state in map(inspect, session.new)}
        return dirty | new | {inspect(each): [] for each in session.deleted}
    return None


def _new_values(state: InstanceState[Any]) -> list[object]:
    """The history of a composite would load its columns."""

    def changed(key: str) -> list[object]:
        history = state.get_history(key, _WITH_UNLOADED_COLLECTIONS)
        return sorted((*history.added, *history.deleted), key=id)

    columns = [value for each in state.mapper.column_attrs for value in changed(each.key)]
    return [*_with_parts(columns), *(value for each in state.mapper.relationships for value in changed(each.key))]


def _with_parts(values: Iterable[object]) -> Iterator[object]:
    """A value that is changed in place, such as the dict of a JSON column, keeps its identity."""
    left: list[Any] = [*values]
    seen = {id(_END)}
    while left:
        yield (value := left.pop())
        if id(value) in seen:
            continue
        seen.add(id(value))
        kind: Any = value.__class__
        if issubclass(value.__class__, COLLECTIONS):
            left += (_END, *value)
        elif issubclass(value.__class__, DICTS) or is_record(kind):
            fields = field_values(value)
            left += (_END, *fields, *fields.values())
        elif not _is_immutable(kind):
            yield _OPAQUE


def _is_immutable(kind: Any) -> bool:
    """A class that hashes its value does not change it. Nor does an expression of SQL, such as `func.now()`."""
    return kind.__hash__ not in (None, object.__hash__) or issubclass(kind, ClauseElement)
