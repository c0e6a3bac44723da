"""Follows what the steps of a run do with the dependencies of their handler."""

from __future__ import annotations

import logging
import sys
import threading
from collections.abc import Callable, Container, Generator, Hashable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import cached_property
from typing import TYPE_CHECKING, Any, cast

from acemq._guards.drivers.busy_sqlite import may_be_busy
from acemq._guards.drivers.listeners import listen_to
from acemq._guards.drivers.on_psycopg2 import is_psycopg2, listen_to_cursors
from acemq._guards.drivers.run_writes import DriverWrites
from acemq._guards.drivers.transactions import is_seen_open
from acemq._guards.object_parts import attributes_of
from acemq._guards.resources import (
    is_aiosqlite_connection,
    is_connection,
    is_driver_connection,
    is_in_transaction,
    is_mysql_connection,
    is_sqlite_connection,
    is_stateless_client,
    shows_mysql_transaction,
)
from acemq._guards.steps.snapshots import MAX_PARTS, DependencySnapshot, keeps_no_work
from acemq._guards.steps.step_inputs import inputs_of
from acemq._util.inspection import has_sqlalchemy
from acemq.core.dependencies.overrides import OVERRIDES
from acemq.jobs.stores import JobStore
from acemq.jobs.task import Task

if TYPE_CHECKING:
    from acemq._guards.steps.open_writes import OpenWrites
    from acemq.jobs.worker.job_run import JobRun
    from acemq.jobs.worker.workflow.steps import Step

log = logging.getLogger("acemq")

_ATTRIBUTE_DEPTH = 4
"""This leads from a service through its unit of work and a repository to the session."""
_MAX_ITEMS = 10
"""A longer collection among the arguments of a step is data, and has no connection."""
_WARNED: set[str] = set()
"""Each task gets one warning about a driver's connection."""


class StepDependencies:
    def __init__(self, run: JobRun, recorded: Container[str], store: JobStore) -> None:
        self._run = run
        self._recorded = recorded
        self._store = store
        self.awaits_rollback = False
        self._lock = threading.Lock()
        self._unfinished: set[Step] = set()
        """The steps that have begun beside others, and have neither succeeded nor rolled back."""

    @cached_property
    def connections(self) -> list[object]:
        """The sessions and connections among the dependencies and their attributes."""
        return connections_in(self._run.dependencies)

    def yielded(self) -> list[object]:
        injection = self._run.task.arguments.dependencies
        positions = injection.current_plan().with_cleanup() if injection else ()
        return [each for at, each in enumerate(self._run.dependencies) if at in positions]

    def yielded_connections(self) -> list[object]:
        return connections_in(self.yielded())

    @property
    def failed_steps(self) -> list[Step]:
        return [step for step in self._unfinished.copy() if not step.is_running]

    def sessions_in_use(self, running: Sequence[Step]) -> set[object]:
        """A failed step may have left a thread running, and sqlite3 crashes if it is closed during a statement."""
        users = [*running, *(step for step in self.failed_steps if step.started.calls)]
        return {each for step in users for each in step.used_sessions.copy()}

    def is_given_to(self, step: Step) -> bool:
        """Whether the call of the step leads to something that the cleanup may close."""
        yielded = [each for each in self.yielded() if each is not None]
        within = [each for each in _with_attributes(yielded) if is_connection(each) or is_stateless_client(each)]
        return not {*map(id, yielded + within)}.isdisjoint(map(id, _with_attributes(_inputs_of(step))))

    def may_have_written(self, step: Step) -> bool:
        drivers = filter(is_driver_connection, self.connections)
        return step.has_used_session or any(_may_have_used(step, each) for each in drivers)

    def abandoned_connections(self, running: Sequence[Step]) -> list[object]:
        """Return the sessions and connections that a failed step may have left in a transaction."""
        return [
            each
            for each in self.yielded_connections()
            if any(_may_have_used(step, each) for step in self.failed_steps)
            if not any(_may_have_used(step, each) for step in running)
        ]

    @property
    def has_locks(self) -> bool:
        """Any transaction of a driver counts, as its statements are unknown. SQLite's may be too busy to ask."""
        yielded = self.yielded_connections()
        in_transaction = [each for each in yielded if is_sqlite_connection(each) or is_in_transaction(each)]
        if not in_transaction or any(map(is_driver_connection, in_transaction)):
            return bool(in_transaction)
        from acemq._guards.steps.sessions import connections_of, has_locks

        return any(map(has_locks, connections_of(in_transaction)))

    def watching(self, step: Step) -> AbstractContextManager[None]:
        """Return the context of one attempt."""
        return self._watching(step) if self._run.dependencies else nullcontext()

    @contextmanager
    def _watching(self, step: Step) -> Generator[None]:
        self._pass_sessions_to(step)
        if step.has_siblings:
            self._unfinished.add(step)
        if step.retry is not None and step.has_siblings:
            step.snapshot = DependencySnapshot(self._run.dependencies, self.yielded())
        in_sessions = self._open_writes().watching(step) if has_sqlalchemy() else nullcontext()
        with in_sessions, self._driver_writes().watching(step):
            yield

    def _pass_sessions_to(self, step: Step) -> None:
        """A step that goes on in the transaction of a failed one, as after a savepoint, must keep its connection."""
        if failed := [each for each in self.failed_steps if each.locking_connections]:
            from acemq._guards.steps.sessions import droppable_among, sessions_among

            given = sessions_among(connections_given_to(step))
            self._unfinished -= {each for each in failed if droppable_among(each.locking_connections, given)}

    def _open_writes(self) -> OpenWrites:
        from acemq._guards.steps.open_writes import OpenWrites
        from acemq._guards.steps.sessions import guard_writes, sessions_among

        with self._lock:  # Two threads of a handler may begin steps at once.
            if self._run.open_writes is None:
                guard_writes(self.connections)
                sessions = sessions_among(self.connections)
                self._run.open_writes = OpenWrites(self._run.task.name, sessions, self._recorded, is_test=self._is_test)
            return self._run.open_writes

    def _driver_writes(self) -> DriverWrites:
        with self._lock:
            if self._run.driver_writes is None:
                parts = {id(each): each for each in _with_attributes(self.yielded())}.values()
                drivers = [each for each in parts if is_driver_connection(each) or is_mysql_connection(each)]
                self._run.driver_writes = DriverWrites(drivers, self._recorded, is_test=self._is_test)
            return self._run.driver_writes

    @property
    def _is_test(self) -> bool:
        return any(OVERRIDES) or not (self._store.capabilities.durable or self._store.capabilities.shared)

    def note_success(self, step: Step) -> None:
        self._unfinished.discard(step)
        if self._run.transaction is None:
            self._warn_if_open(step)

    def note_failure(self, step: Step) -> None:
        """If the step has rolled back, a later transaction on its connection is not its own."""
        if step in self._unfinished and not step.started.calls:
            used = [each for each in self.yielded_connections() if _may_have_used(step, each)]
            if all(self._is_idle(each) and not (may_be_busy(each) or is_seen_open(each)) for each in used):
                self._unfinished.discard(step)

    def _warn_if_open(self, step: Step) -> None:
        """Any open transaction of a driver counts, as a function or procedure may have written."""
        if self._run.open_writes is not None:
            self._run.open_writes.warn_if_open(step)
        if not self._run.dependencies or (task := self._run.task.name) in _WARNED:
            return
        given = [each for each in self.connections if is_driver_connection(each) and _is_given(each, step)]
        on_mysql = filter(shows_mysql_transaction, _with_attributes(self.yielded()))
        is_open = any(self._is_idle(each) and not may_be_busy(each) and is_seen_open(each) for each in given)
        has_written = self._run.driver_writes is not None and step.name in self._run.driver_writes.open_steps
        if has_written or is_open or any(_is_given(each, step) for each in on_mysql):
            _WARNED.add(task)
            log.warning(
                "step %r of task %r has ended with an open transaction. If it has written, a later failure or crash "
                "loses that, as no run repeats the step. Commit inside the step",
                step.name,
                task,
            )

    def _is_idle(self, connection: object) -> bool:
        """One without a cleanup may also serve other jobs."""
        is_in_use = any(step.is_running and _may_have_used(step, connection) for step in self._unfinished.copy())
        return not is_in_use and connection in self.yielded_connections()

    async def prepare_rollback(self, running: Sequence[Step]) -> None:
        """The handler has failed, and its cleanup is about to wait for these steps."""
        self.awaits_rollback = True
        for step in self._unfinished.difference(running):
            await self.release_locks(step, running)

    async def release_locks(self, failed: Step, running: Sequence[Step]) -> None:
        """The rollback waits for the other steps, so they must not wait for its locks.

        A session without a cleanup would stay unusable, and a bare connection may be in the transaction of another job.
        """
        if failed.locking_connections:
            from acemq._guards.steps.sessions import drop, droppable_among, sessions_among

            yielded = sessions_among(self.yielded_connections())
            unused = [each for each in yielded if each not in self.sessions_in_use(running)]
            await drop(droppable_among(failed.locking_connections, unused))

    def warn_of_late_retry(self, failed: Step, running: Sequence[Step]) -> None:
        if running:
            log.warning(
                "job %s retries step %r only after step %r has ended, as the handler's dependencies may hold "
                "uncommitted work. If the step takes locks, roll back inside it, and let no step wait for another",
                self._run.job.job.id,
                failed.name,
                running[0].name,
            )


def call_with_listeners(
    task: Task[..., Any], values: list[object], call: Callable[..., object], /, *first: object, **dependencies: object
) -> object:
    """Call a handler. By now, `values` has all of its dependencies, and theirs."""
    if has_sqlalchemy():
        from acemq._guards.steps.sessions import guard_writes

        # Only steps need the sessions of repositories.
        guard_writes(connections_in(values) if task.arguments.takes_context else values)
    if task.arguments.takes_context and "psycopg2" in sys.modules:  # The handler may make the cursors of its steps.
        for connection in filter(is_psycopg2, connections_in(values)):
            listen_to_cursors(connection)
    if task.arguments.takes_context and "aiosqlite" in sys.modules:  # Nothing else shows the handler's transaction.
        for connection in filter(is_aiosqlite_connection, connections_in(values)):
            listen_to(connection)
    return call(*first, **dependencies)


def _inputs_of(step: Step) -> list[object]:
    return list(inputs_of(step.call, most_items=_MAX_ITEMS))


def connections_given_to(step: Step) -> list[object]:
    return connections_in(_inputs_of(step))


def connections_in(values: Sequence[object]) -> list[object]:
    return list({id(each): each for each in _with_attributes(values) if is_connection(each)}.values())


def _with_attributes(level: Sequence[object]) -> Iterator[object]:
    for _ in range(_ATTRIBUTE_DEPTH):
        level = [each for each in level if isinstance(cast("object", type(each)), Hashable)]  # For the caches.
        yield from level
        owners = [each for each in level if not (is_connection(each) or keeps_no_work(each))]
        level = [each for owner in owners for each in attributes_of(owner)][:MAX_PARTS]


def _may_have_used(step: Step, connection: object) -> bool:
    if is_driver_connection(connection):
        return connection in connections_given_to(step)
    from acemq._guards.steps.sessions import has_used

    return has_used(step, connection)


def _is_given(connection: object, step: Step) -> bool:
    return any(each is connection for each in _inputs_of(step))
