"""Keeps the cleanup of a handler's session from cutting the work of a step that still runs in two.

The cleanup cannot wait for every step, as one may need the locks that it releases. It waits for the steps that are
known to use the session. Any other step fails if it turns to a session whose state the cleanup has dropped.
"""

from __future__ import annotations

import inspect
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import partial
from typing import cast

from sqlalchemy import event
from sqlalchemy.orm import Session

from acemq.errors import JobError
from acemq.jobs.worker.sessions import session_of
from acemq.jobs.worker.workflow.steps import RUNNING_STEP, Step

_SEARCH_DEPTH = 3
"""This leads from the call of a step through its function and a repository to the session."""


def mark_session_users(steps: Iterable[Step], dependencies: Iterable[object]) -> None:
    """A step that was given a session may change the objects in it, and the session has no event for that."""
    loaded = [session for session in _sessions_among(dependencies) if session.identity_map]
    for step in steps:
        if any(session in loaded for session in _sessions_among(_values_within(step.call, _SEARCH_DEPTH))):
            step.mark_as_session_user()


def close_sessions_to(steps: Iterable[Step], dependencies: Iterable[object]) -> None:
    """SQLAlchemy lets a closed session begin anew, and a step would then commit only the rest of its work."""
    sessions = _sessions_among(dependencies)
    for step in steps:
        step.closed_sessions = [each for each in sessions if each.identity_map or each.new or step.has_used_session]
    for session in sessions:
        if not event.contains(session, "before_commit", _refuse_if_closed):
            event.listen(session, "before_commit", _refuse_if_closed)
            event.listen(session, "before_flush", _refuse_if_closed)
            event.listen(session, "do_orm_execute", lambda state: _refuse_if_closed(state.session))


def _refuse_if_closed(session: Session, *_: object) -> None:
    step = RUNNING_STEP.get()
    while step is not None:
        if session in step.closed_sessions:
            raise JobError(
                f"step {step.name!r} uses the session of a handler that has ended; "
                "let the handler wait for the step, or give the step a session of its own"
            )
        step = step.outer


def _sessions_among(values: Iterable[object]) -> list[Session]:
    return [session for each in values if (session := session_of(each)) is not None]


def _values_within(value: object, depth: int) -> Iterator[object]:
    yield value
    if depth:
        with suppress(Exception):  # An object may have slots, or be a proxy without a target.
            for part in _parts_of(value):
                yield from _values_within(part, depth - 1)


def _parts_of(value: object) -> list[object]:
    """Return the arguments, enclosed variables or attributes."""
    if isinstance(value, partial):
        call = cast("partial[object]", value)
        return [call.func, *call.args, *call.keywords.values()]
    if inspect.ismethod(value):
        return [value.__self__]
    named = inspect.getclosurevars(value).nonlocals if inspect.isfunction(value) else vars(value)
    return list(named.values())
