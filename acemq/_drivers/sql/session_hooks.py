"""Calls functions of acemq when a SQLAlchemy session begins or ends a transaction, or flushes.

Listeners for each session would cost hundreds of calls for each message, so six listen to the class. Import this
module early: a new listener fails the sessions that are within another listener of that event.
"""

from collections.abc import Callable
from functools import partial
from typing import Literal, get_args

from sqlalchemy import Connection, event
from sqlalchemy.orm import Session

type SessionEvent = Literal[
    "after_begin", "before_flush", "before_commit", "after_commit", "after_rollback", "after_transaction_end"
]
type Hook = Callable[..., object]
"""It gets the arguments of SQLAlchemy's event."""

AFTER_EACH_BEGIN: list[Hook] = []
"""These hooks see all sessions, because a dependency can hide one in any object."""
_HOOKS = "acemq.hooks"


def add_session_hook(session: Session, name: SessionEvent, hook: Hook) -> None:
    """Adding a hook again changes nothing."""
    hooks = vars(session).setdefault(_HOOKS, {})
    if hook not in (earlier := hooks.get(name, ())):
        hooks[name] = (*earlier, hook)


def remove_session_hook(session: Session, name: SessionEvent, hook: Hook) -> None:
    hooks = vars(session)[_HOOKS]
    hooks[name] = [each for each in hooks[name] if each != hook]


def open_connections(session: Session) -> list[Connection]:
    """Return the connections of its transaction. The public `connection()` would open one."""
    if (transaction := session.get_transaction()) is None:
        return []
    return [entry[0] for entry in transaction._connections.copy().values()]  # pyright: ignore[reportPrivateUsage]


def _call_hooks(name: SessionEvent, session: Session, *arguments: object) -> None:
    if name == "after_begin":
        for hook in AFTER_EACH_BEGIN:
            hook(session, *arguments)
    if _HOOKS in session.__dict__:
        for hook in session.__dict__[_HOOKS].get(name, ()):
            hook(session, *arguments)


for _name in get_args(SessionEvent.__value__):
    event.listen(Session, _name, partial(_call_hooks, _name))
