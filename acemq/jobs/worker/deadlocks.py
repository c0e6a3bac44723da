"""Ends the deadlock of a rollback that waits for steps, while those steps wait for its locks.

The database cannot see this deadlock, and at the time limit the steps would be cancelled and repeated. But a lock may
also guard a running step, so a transaction loses its connection only in two cases:

- Each running step is stuck in a statement, and one of these needs a table in which the transaction has locks.
- The time limit is near. This covers the steps whose statements acemq cannot see.
"""

from __future__ import annotations

import asyncio
import logging
import threading
import time
from concurrent.futures import Future
from typing import TYPE_CHECKING, NamedTuple
from weakref import WeakSet

from sqlalchemy import Connection, Engine, event
from sqlalchemy.engine.interfaces import ExceptionContext

from acemq._drivers.sql.write_statements import locked_tables
from acemq.core.clock import Clock
from acemq.jobs.worker.sessions import drop, engines_of, locks_held_by
from acemq.jobs.worker.workflow.steps import RUNNING_STEP, Step, Steps

if TYPE_CHECKING:
    from acemq.jobs.worker.job_run import JobRun

log = logging.getLogger("acemq")

STUCK_SECONDS = 3.0
"""By default, SQLite gives up its wait for a lock after 5 s."""
_LOOK_SECONDS = 0.5
_LAST_PART = 0.1
"""The steps get this part of the time limit to end without the locks."""
_WATCHED: WeakSet[Engine] = WeakSet()


class RunningStatement(NamedTuple):
    text: str
    began_at: float


class DeadlockWatch:
    """Watches a run from its first parallel step until the cleanup of its dependencies."""

    def __init__(self, run: JobRun, steps: Steps, clock: Clock) -> None:
        self._run = run
        self._steps = steps
        self._clock = clock
        self._loop = asyncio.get_running_loop()
        self._lock = threading.Lock()
        self.has_plain_handler_failed = False
        self._is_stopped = False
        self._dropping: Future[None] | None = None
        self._timer = clock.call_later(_LOOK_SECONDS, self._look)
        for engine in engines_of(steps.dependencies.connections):
            _follow_statements(engine)

    def stop(self) -> Future[None] | None:
        """Any thread may call this. The cleanup must wait for the returned future."""
        with self._lock:
            self._is_stopped = True
            return self._dropping

    def close(self) -> None:
        self._timer.cancel()

    def _look(self) -> None:
        with self._lock:
            if self._is_stopped:
                return
            self._timer = self._clock.call_later(_LOOK_SECONDS, self._look)
            is_rollback_waiting = self.has_plain_handler_failed or self._steps.is_rollback_waiting
            if not is_rollback_waiting or (self._dropping and not self._dropping.done()):
                return
            running = [step for step in self._steps.running if step.outer is None]
            if running and (blockers := self._blockers_of(running)):
                log.warning(
                    "job %s closes a connection of its dependencies, as step %r may wait for its locks. "
                    "Let a failed step roll back before it raises",
                    self._run.job.job.id,
                    running[0].name,
                )
                self._dropping = asyncio.run_coroutine_threadsafe(drop(blockers), self._loop)

    def _blockers_of(self, running: list[Step]) -> list[Connection]:
        in_use = {each for step in running for each in step.used_sessions.copy()}
        held = locks_held_by(self._steps.dependencies.yielded_connections(), without=in_use)
        if self._run.time_left <= _LAST_PART * self._run.task.defaults.timeout.total_seconds():
            return list(held)
        if not all(needed := [_tables_awaited_by(step) for step in running]):
            return []
        return [each for each, locked in held.items() if any(_conflict(each, locked, tables) for tables in needed)]


def _conflict(holder: Connection, locked: set[str], needed: set[str]) -> bool:
    return bool(locked if holder.dialect.name == "sqlite" else locked & needed)  # SQLite locks the whole file.


def _tables_awaited_by(step: Step) -> set[str]:
    stuck = (each for each in step.statements.copy().values() if time.monotonic() - each.began_at >= STUCK_SECONDS)
    return {table for each in stuck for table in locked_tables(each.text)}


def _follow_statements(engine: Engine) -> None:
    """A step may take a connection of its own from the engine of a dependency."""
    if engine not in _WATCHED:
        _WATCHED.add(engine)
        event.listen(engine, "handle_error", _after_error)
        event.listen(engine, "after_cursor_execute", _after_statement)
        event.listen(engine, "before_cursor_execute", _before_statement)


def _before_statement(connection: Connection, cursor: object, statement: str, *_: object) -> None:
    if (step := RUNNING_STEP.get()) is not None:
        step.outermost.statements[connection] = RunningStatement(statement, time.monotonic())


def _after_statement(connection: Connection, *_: object) -> None:
    if (step := RUNNING_STEP.get()) is not None:
        step.outermost.statements.pop(connection, None)


def _after_error(context: ExceptionContext) -> None:
    if context.connection is not None:
        _after_statement(context.connection)
