"""Decides whether a failed step runs again when its handler has failed, too.

A failure is final once the code that could see it calls another step or wait, since that may be a refund. A branch
that was already running beside the failed one cannot see it, so the other branches of `gather` take no retry away.

A cleanup in `finally` looks just like a refund. So a call that comes while the error may still leave the handler does
not begin until the retries of the task are used up.
"""

from collections.abc import Iterable
from typing import NamedTuple

from acemq.core.reasons import flatten_errors
from acemq.jobs.formats.notes import Note, plan_repetition
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.replay import WorkflowCall


class StepFailure(NamedTuple):
    """The error of a step, or its cancellation by the handler."""

    call: WorkflowCall
    note: Note
    error: BaseException
    last_branch: int
    """The number of the newest branch at that time."""

    def is_visible_to(self, later: WorkflowCall) -> bool:
        if stems_from(later.handled, self.error):
            return True
        if later.branch is None or self.call.branch is None:
            return not later.is_from_pool
        origin = next(each for each in later.branch.lineage() if each.number <= self.last_branch)
        return origin in self.call.branch.lineage()

    def has_ended_its_branch(self, escaped: BaseException) -> bool:
        if (branch := self.call.branch) is None or not branch.task.done():
            return self.call.is_from_pool or stems_from(escaped, self.error)
        return branch.task.cancelled() or branch.task.exception() is not None


class OpenFailures:
    """The failures of one call of a handler that are not final yet."""

    def __init__(self, journal: Journal) -> None:
        self._journal = journal
        self._failures: list[StepFailure] = []

    def __bool__(self) -> bool:
        return bool(self._failures)

    def add(self, failure: StepFailure) -> None:
        self._failures.append(failure)

    def clear(self) -> None:
        """The traceback of an error leads back here, so it would keep the variables of its step in memory."""
        self._failures.clear()

    def add_call(self, call: WorkflowCall) -> None:
        for failure in [each for each in self._failures if each.is_visible_to(call)]:
            self._failures.remove(failure)
            self._journal.renew_attempts(failure.note)

    def errors_under_way(self, later: WorkflowCall) -> list[Exception]:
        visible = [(each.call, each.error) for each in self._failures if each.is_visible_to(later)]
        return errors_under_way(visible, later)

    async def withdraw(self, escaped: BaseException) -> None:
        """Let the steps run again whose failures are stored only because another branch has gone on."""
        notes = self._journal.notes_of_handler()
        uncaught = {each.note for each in self._failures if each.has_ended_its_branch(escaped)}
        if not (stored := [note for note in notes if note in uncaught]):
            return
        excused, withdrawn = plan_repetition(notes, stored)
        for name in sorted(excused):
            self._journal.note("excused", name)
        for note in withdrawn:
            self._journal.withdraw(note)
        await self._journal.flush()


def errors_under_way(failures: Iterable[tuple[WorkflowCall, BaseException]], later: WorkflowCall) -> list[Exception]:
    """Return the errors that may still leave the handler after a later call. A step's own retries are used up."""
    errors = (_under_way(failed, error, later) for failed, error in failures if failed.retry is None)
    return [each for each in errors if isinstance(each, Exception)]


def _under_way(failed: WorkflowCall, error: BaseException, later: WorkflowCall) -> BaseException | None:
    """An error is under way while a block handles it, or while another task or thread holds it."""
    branches = list(later.branch.lineage()) if later.branch else []
    for handled in (later.handled, *(each.handled for each in branches)):
        if stems_from(handled, error):
            return handled
    if (task := failed.task) is None:
        return error if failed.is_from_pool else None
    if task.done():
        return None if task.cancelled() else task.exception()
    return None if task in (later.task, *(each.task for each in branches)) else error


def stems_from(error: BaseException | None, origin: BaseException) -> bool:
    """Whether an error is the other one, wraps it, or has it in its group."""
    errors = () if error is None else (error, *flatten_errors(error))
    return any(origin is link for each in errors for link in (each, each.__cause__, each.__context__))
