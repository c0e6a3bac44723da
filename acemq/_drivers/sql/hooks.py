"""Calls functions of acemq around the statements, savepoints and commits of a SQLAlchemy connection.

SQLAlchemy's own events cost too much. Adding a listener to a connection takes about fifty calls, and one listener on an
engine slows all its transactions by a sixth. So acemq wraps the methods by which one dialect calls its driver, once for
each engine. The listeners of the program have run by then, so the watch never takes them for a wait.
"""

import operator
import threading
from collections.abc import Callable, Mapping
from functools import cache, partial
from typing import Any, Literal
from weakref import ref

from sqlalchemy import Connection, Dialect, Pool, PoolProxiedConnection, event

type Moment = Literal[
    "before_statement",
    "after_statement",
    "before_join",
    "before_commit",
    "after_commit",
    "after_savepoint",
    "after_release",
    "before_rollback_to_savepoint",
]
type Hook = Callable[..., object]
"""It gets the connection. The hooks of a statement also get the cursor and the text."""

CALL = "acemq.call"
"""Key in the attributes of a pool's connection: the function through which its watch calls the driver.

The first connection of an engine has no attributes while its dialect examines it."""
IS_WRAPPED = "acemq.is_wrapped"
"""Key in the `info` of a pool's connection whose dialect is known to be wrapped. A pool does not tell its engine."""
_MEETINGS = "acemq.meetings"
_HOOKS = "acemq.hooks"
_OWNER = "acemq.owner"
_NOTHING: Mapping[Any, Any] = {}
_STATEMENT_METHODS = ("do_execute", "do_executemany", "do_execute_no_params")
_checkout_hooks: list[Callable[[PoolProxiedConnection], None]] = []
_wrapping = threading.Lock()


def add_hook(connection: Connection, moment: Moment, hook: Hook) -> None:
    """Call the hook for the rest of the connection's life. Adding it again changes nothing.

    Add a hook of commits in each transaction, because a connection that was lost forgets it.
    """
    if _HOOKS not in vars(connection):
        wrap_dialect(connection.dialect)
    hooks = vars(connection).setdefault(_HOOKS, {})
    if hook not in (earlier := hooks.get(moment, ())):
        hooks[moment] = (*earlier, hook)
    if moment in ("before_commit", "after_commit"):
        vars(connection.connection)[_OWNER] = ref(connection)  # A dialect commits the pool's connection.


def remove_hook(connection: Connection, moment: Moment, hook: Hook) -> None:
    if hooks := vars(connection).get(_HOOKS):
        hooks[moment] = tuple(each for each in hooks.get(moment, ()) if each != hook)


def add_checkout_hook(hook: Callable[[PoolProxiedConnection], None]) -> None:
    """Call the hook whenever a connection leaves any pool. Call this on import."""
    _checkout_hooks.append(hook)
    if _checkout_hooks[0] is hook:
        event.listen(Pool, "checkout", _after_checkout)


def _after_checkout(of_driver: object, entry: object, pooled: PoolProxiedConnection) -> None:
    for hook in _checkout_hooks:
        hook(pooled)


def meet_at_first_statement(pooled: PoolProxiedConnection, meet: Hook) -> None:
    """Call `meet` so that it can add hooks. Only an engine without a watch needs the listeners of all dialects."""
    vars(pooled).setdefault(_MEETINGS, []).append(meet)
    if IS_WRAPPED not in pooled.info:
        _listen_to_all_dialects()


@cache
def _listen_to_all_dialects() -> None:
    def before_statement(*arguments: Any) -> None:
        if (context := arguments[-1]) is not None:
            _meet(context.root_connection)

    for name in _STATEMENT_METHODS:
        event.listen(Dialect, name, before_statement)


def _meet(connection: Connection) -> None:
    for meet in getattr(connection.connection, "__dict__", {}).pop(_MEETINGS, ()):
        meet(connection)


def announce_statement(connection: Connection, cursor: object, statement: str) -> None:
    """Call the hooks before a statement early, as acemq is about to wait for a lock for it. They will run again."""
    _meet(connection)
    for hook in vars(connection).get(_HOOKS, _NOTHING).get("before_statement", ()):
        hook(connection, cursor, statement)


def announce_join(connection: Connection) -> None:
    """A store is about to write in a caller's transaction. It may do so past the dialect, or in memory for a test."""
    for hook in vars(connection).get(_HOOKS, _NOTHING).get("before_join", ()):
        hook(connection)


def wrap_dialect(dialect: Dialect) -> None:
    with _wrapping:
        if _HOOKS not in vars(dialect):
            vars(dialect)[_HOOKS] = True
            for name, wrapper in _WRAPPERS.items():
                setattr(dialect, name, partial(wrapper, getattr(dialect, name)))


def _execute(method: Hook, cursor: object, statement: str, *rest: Any, **named: Any) -> None:
    # A listener of the program may call the dialect without a context.
    context = named.get("context", rest[-1] if rest else None)
    connection: Connection | None = getattr(context, "root_connection", None)
    if connection is None:
        method(cursor, statement, *rest, **named)
        return
    attributes = getattr(connection.connection, "__dict__", _NOTHING)
    if _MEETINGS in attributes:
        _meet(connection)
    hooks = vars(connection).get(_HOOKS, _NOTHING)
    for hook in hooks.get("before_statement", ()):
        hook(connection, cursor, statement)
    call = attributes.get(CALL, operator.call)
    call(partial(method, cursor, statement, *rest, **named))
    for hook in hooks.get("after_statement", ()):
        hook(connection, cursor, statement)


def _commit(method: Hook, pooled: object) -> None:
    attributes = getattr(pooled, "__dict__", _NOTHING)
    call = attributes.get(CALL, operator.call)
    owner = attributes.get(_OWNER)
    connection = None if owner is None else owner()
    if connection is None:
        call(method, pooled)
        return
    _call_hooks(connection, "before_commit")
    call(method, pooled)
    _call_hooks(connection, "after_commit")


def _roll_back(method: Hook, pooled: object) -> None:
    call = getattr(pooled, "__dict__", _NOTHING).get(CALL, operator.call)
    call(method, pooled)


def _between(
    before: Moment | None, after: Moment | None, method: Hook, connection: Connection, *rest: Any, **named: Any
) -> None:
    _call_hooks(connection, before)
    method(connection, *rest, **named)
    _call_hooks(connection, after)


def _call_hooks(connection: Connection, moment: Moment | None) -> None:
    for hook in vars(connection).get(_HOOKS, _NOTHING).get(moment, ()):
        hook(connection)


_WRAPPERS: dict[str, Hook] = {
    **dict.fromkeys(_STATEMENT_METHODS, _execute),
    "do_commit": _commit,
    "do_rollback": _roll_back,
    "do_commit_twophase": partial(_between, "before_commit", "after_commit"),
    "do_savepoint": partial(_between, None, "after_savepoint"),
    "do_release_savepoint": partial(_between, None, "after_release"),
    "do_rollback_to_savepoint": partial(_between, "before_rollback_to_savepoint", None),
}
