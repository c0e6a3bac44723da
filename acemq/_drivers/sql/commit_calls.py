"""Follows a transaction of SQLAlchemy through its savepoints to its commit."""

from collections.abc import Callable

from sqlalchemy import Connection, RootTransaction

from .hooks import add_hook

_CALLS = "acemq.commit_calls"
"""Key in the attributes of a connection. A global table would keep a forgotten transaction and its locks alive."""


class CommitCalls:
    """The calls to make after one commit. A rollback to a savepoint drops those that were added since."""

    def __init__(self, transaction: RootTransaction) -> None:
        self.transaction = transaction
        self.is_committed = False
        self.writes: dict[Callable[[], object], object] = {}
        """Each call with the write that it stands for, in their order."""
        self.savepoints: list[int] = []
        """The number of calls before each open savepoint. One that is older than this object is missing."""


def follow_commit(connection: Connection) -> CommitCalls:
    """Return the calls of the connection's transaction, and begin that if necessary."""
    if (calls := commit_calls_of(connection)) is None:
        calls = vars(connection)[_CALLS] = CommitCalls(connection.get_transaction() or connection.begin())
        add_hook(connection, "after_savepoint", _begin_savepoint)
        add_hook(connection, "after_release", _release_savepoint)
        add_hook(connection, "before_rollback_to_savepoint", _roll_back_savepoint)
        add_hook(connection, "after_commit", _make_calls)
    return calls


def commit_calls_of(connection: Connection) -> CommitCalls | None:
    """Returns `None` if nothing follows the current transaction."""
    calls: CommitCalls | None = vars(connection).get(_CALLS)
    return calls if calls is not None and calls.transaction is connection.get_transaction() else None


def _begin_savepoint(connection: Connection) -> None:
    if calls := commit_calls_of(connection):
        calls.savepoints.append(len(calls.writes))


def _release_savepoint(connection: Connection) -> None:
    if calls := commit_calls_of(connection):
        del calls.savepoints[-1:]


def _roll_back_savepoint(connection: Connection) -> None:
    if calls := commit_calls_of(connection):
        kept = calls.savepoints.pop() if calls.savepoints else 0
        while len(calls.writes) > kept:
            calls.writes.popitem()


def _make_calls(connection: Connection) -> None:
    if calls := commit_calls_of(connection):
        del vars(connection)[_CALLS]
        calls.is_committed = True
        for call in calls.writes:
            call()
