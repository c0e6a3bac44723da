"""Keeps the cleanup of a handler's session from cutting the work of a step that still runs in two.

The cleanup cannot wait for every step, as one may need the locks that it releases. It waits for the steps that are
known to use the session. After a failure, any other step is refused a session whose objects the cleanup has dropped,
and runs again with the retry.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from concurrent import futures
from typing import TYPE_CHECKING

from sqlalchemy import event
from sqlalchemy.orm import ORMExecuteState, Session

from acemq.errors import JobError, JobStoppedError
from acemq.jobs.context import CancelReason
from acemq.jobs.worker.sessions import sessions_among
from acemq.jobs.worker.step_dependencies import connections_given_to
from acemq.jobs.worker.workflow.steps import RUNNING_STEP, Steps

if TYPE_CHECKING:
    from acemq.jobs.worker.job_run import JobRun


class LateSteps:
    """The steps that still run when their handler has ended."""

    def __init__(self, run: JobRun, steps: Steps, dependencies: Iterable[object]) -> None:
        self._run = run
        self._steps = steps
        self._late = steps.running
        self._sessions = sessions_among(dependencies)

    async def finish(self, *, will_commit: bool) -> None:
        """Return when the sessions may be cleaned up."""
        if self._must_wait():
            if not will_commit:
                await self._release_locks()
            await self._steps.finish_session_users()
            if self._run.cancelled not in (None, CancelReason.SHUTDOWN):
                await self._run.wait_for_threads()
        await self._steps.stop_deadlock_watch()
        if not will_commit:
            self._close_sessions()
        elif self._has_half_step:
            raise asyncio.CancelledError

    def finish_sync(self, *, will_commit: bool) -> None:
        """This frees no locks at once, as the thread of a failed step may still use its connection."""
        if (watch := self._steps.deadlock_watch) is not None:
            watch.has_plain_handler_failed = not will_commit
        while self._must_wait():
            futures.wait(self._steps.session_users)
        if watch is not None and (dropping := watch.stop()):
            futures.wait([dropping])
        if not will_commit:
            self._close_sessions()
        elif self._has_half_step:
            raise JobStoppedError(self._run.cancelled or CancelReason.SHUTDOWN)

    async def _release_locks(self) -> None:
        try:
            await self._steps.dependencies.prepare_rollback(self._late)
        except asyncio.CancelledError:  # The run has the reason, and the sessions must still wait for their steps.
            self._steps.cancel_running()

    def _must_wait(self) -> bool:
        """After `finish_in`, the record of an inner step may wait for the lock that the cleanup releases."""
        self._mark_session_users()
        return bool(self._steps.session_users) and not self._run.is_finishing

    def _mark_session_users(self) -> None:
        """A step that was given a session may change the objects in it, and the session has no event for that."""
        if loaded := {session for session in self._sessions if session.identity_map}:
            for step in self._late:
                if loaded.intersection(sessions_among(connections_given_to(step))):
                    step.mark_as_session_user()

    @property
    def _has_half_step(self) -> bool:
        return any(step.has_used_session and step.was_cut_short for step in self._late)

    def _close_sessions(self) -> None:
        """SQLAlchemy lets a closed session begin anew, and a step would then commit only the rest of its work."""
        if not self._late:
            return
        with_objects = [session for session in self._sessions if session.identity_map or session.new]
        for step in self._steps.running:
            step.closed_sessions = self._sessions if step.has_used_session else with_objects
        for session in self._sessions:
            event.listen(session, "do_orm_execute", _before_execute)
            for name in ("before_attach", "before_flush", "before_commit"):
                event.listen(session, name, _refuse_if_closed)


def _before_execute(state: ORMExecuteState) -> None:
    _refuse_if_closed(state.session)


def _refuse_if_closed(session: Session, *_: object) -> None:
    step = RUNNING_STEP.get()
    while step is not None:
        if session in step.closed_sessions:
            raise JobError(
                f"step {step.name!r} uses the session of a handler that has ended; "
                "let the handler wait for the step, or give the step a session of its own"
            )
        step = step.outer
