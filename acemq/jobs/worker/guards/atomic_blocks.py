"""Sees what code leaves in the open `atomic()` blocks of its thread. This module imports nothing of Django."""

import sys
from collections.abc import Callable, Generator
from contextlib import ExitStack, contextmanager
from typing import Any, NoReturn, Self

from acemq._drivers.django import is_block_of_test
from acemq._drivers.django_read_only import ReadOnlySavepoint
from acemq._guards import is_read, takes_locks
from acemq._util.write_watches import OPEN_WATCHES
from acemq.core.reasons import error_chain
from acemq.errors import FatalError

_READ_ONLY_TRANSACTION = "25006"
_ABORTED_TRANSACTION = "25P02"


class AtomicWatch:
    """A `WriteWatch`. It sees statements on Django's cursors, acemq's own writes, and `on_commit` functions."""

    def __init__(self, database: Any) -> None:
        self.has_written = False
        self._database = database
        self._hooks = len(database.run_on_commit)
        self._wrapper = database.execute_wrapper(self)

    def __enter__(self) -> Self:
        self._wrapper.__enter__()
        OPEN_WATCHES.add(self)
        return self

    def __exit__(self, *_: object) -> None:
        OPEN_WATCHES.discard(self)
        self._wrapper.__exit__(None, None, None)
        self.has_written |= len(self._database.run_on_commit) > self._hooks

    def __call__(self, execute: Callable[..., object], sql: object, *rest: object) -> object:
        self.has_written = self.has_written or not is_read(_text_of(sql, self._database))
        return execute(sql, *rest)

    def note_write(self, driver_connection: object) -> None:
        self.has_written |= driver_connection is self._database.connection


@contextmanager
def reading_only(
    step: str, refuse: Callable[[Exception], NoReturn], *, alias_of_jobs: str | None, has_once: bool
) -> Generator[None]:
    """Surround a step in its thread. With `once`, it may write in a block on the database of the jobs."""
    with ExitStack() as guards:
        for database in sys.modules["django.db"].connections.all(initialized_only=True):
            has_jobs = database.alias == alias_of_jobs
            if not (all(map(is_block_of_test, database.atomic_blocks)) or (has_jobs and has_once)):
                guard = _StepInBlock(database, step, refuse, may_have_once=has_jobs)
                guards.enter_context(guard.in_force())
        yield


class _StepInBlock:
    def __init__(
        self, database: Any, step: str, refuse: Callable[[Exception], NoReturn], *, may_have_once: bool
    ) -> None:
        self._database = database
        self._step = step
        self._refuse = refuse
        self._may_have_once = may_have_once
        self._is_refused = False
        self._has_failed_read = False

    @contextmanager
    def in_force(self) -> Generator[None]:
        """The step may catch a refusal, so its end raises that again."""
        # Only the database sees a write by `copy`, by a stored function or on a cursor of the driver.
        read_only = ReadOnlySavepoint(self._database)
        watch = AtomicWatch(self._database)
        has_failed = False
        try:
            with read_only.in_force(), watch, self._database.execute_wrapper(self._execute):
                yield
        except BaseException as error:
            has_failed = True
            self._is_refused |= _has_state(error, _READ_ONLY_TRANSACTION)
            raise
        finally:
            if read_only.end_error is not None and not (has_failed or self._has_failed_read):
                # The step has caught an error that no wrapper has seen. That may be the refusal of a write.
                self._is_refused |= _has_state(read_only.end_error, _ABORTED_TRANSACTION)
            if self._is_refused or watch.has_written:
                self._refuse_step()

    def _execute(self, execute: Callable[..., object], sql: object, *rest: object) -> object:
        statement = _text_of(sql, self._database)
        if not is_read(statement) or takes_locks(statement):
            self._refuse_step()
        try:
            return execute(sql, *rest)
        except Exception as error:
            if _has_state(error, _READ_ONLY_TRANSACTION):
                self._refuse_step()
            self._has_failed_read = True
            raise

    def _refuse_step(self) -> NoReturn:
        self._is_refused = True
        self._refuse(left_write_error(self._step, may_have_once=self._may_have_once))


def _text_of(sql: Any, database: Any) -> str:
    """psycopg also takes a statement that is composed of objects."""
    text = sql.as_string(database.connection) if hasattr(sql, "as_string") else sql
    return text.decode(errors="replace") if isinstance(text, bytes) else str(text)


def _has_state(error: BaseException, sqlstate: str) -> bool:
    """psycopg2 calls it `pgcode`."""
    return any(getattr(each, name, None) == sqlstate for each in error_chain(error) for name in ("sqlstate", "pgcode"))


def left_write_error(step: str, *, may_have_once: bool, has_once: bool = False, or_else: str = "") -> FatalError:
    """Return the error for a step that leaves a write or a lock in the transaction of its task.

    `may_have_once`: whether the step's record can join that transaction. `or_else` is a second remedy.
    """
    remedy = "give the step a transaction of its own, outside of that one"
    if has_once:
        remedy = "write through the session that once() gives the step, and do not pass it that of the task"
    elif may_have_once:
        remedy = "give the step once(), and call other services in another step"
    return FatalError(
        f"step {step!r} leaves a write or a lock in the transaction of its task, so a rollback could lose it; "
        f"{remedy}{or_else and f', or {or_else}'}; then requeue the job"
    )
