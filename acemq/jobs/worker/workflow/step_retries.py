"""The retries of a step that has a policy of its own. The notes of the job keep them across runs."""

import copy
from datetime import datetime, timedelta

import msgspec
from msgspec.structs import replace

from acemq.core.retry import RetryPolicy
from acemq.core.unknown_outcomes import leaves_doubt
from acemq.errors import (
    FatalError,
)
from acemq.jobs.formats.notes import StepRetry
from acemq.jobs.formats.step_failures import as_retried
from acemq.jobs.limits import cut
from acemq.jobs.stores.signals import as_entry
from acemq.jobs.values import Retry
from acemq.jobs.worker.handling.run_state import RunState
from acemq.jobs.worker.settling.failures import GivenUp, decide
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.step_call import Step
from acemq.jobs.worker.workflow.turns import BranchTurns

MAX_EQUAL_RETRY_NOTES = 20
"""Each run reads all notes, so endless retries get only so many once their pause has stopped growing."""
MAX_RETRY_TEXT_CHARACTERS = 200


class StepRetries:
    def __init__(self, run: RunState, journal: Journal, turns: BranchTurns) -> None:
        self._run = run
        self._journal = journal
        self._turns = turns

    async def of(self, step: Step) -> list[StepRetry]:
        """Return the failed attempts of this call. A requeue counts them anew."""
        retries: list[StepRetry] = []
        for note in self._journal.notes(step.name, "retry", "failed", "cancelled"):
            if note.kind == "retry":
                retries.append(msgspec.json.decode(note.data.payload, type=StepRetry))
            else:
                retries.clear()
        if not (retries and self._run.job.is_requeued):
            return retries
        with self._turns.working():
            death = await self._journal.last_death()
        return [each for each in retries if each.fence > death]

    async def next_attempt(self, step: Step, retry: StepRetry) -> datetime:
        """Among retries without notes, the previous run has made those that were due before its end."""
        if retry.period is None or step.failed_at is not None:
            return retry.next_after(step.failed_at or retry.failed_at)
        with self._turns.working():
            runs = await self._journal.earlier_runs()
        return retry.next_after(runs[-1].ended_at if runs else retry.failed_at)

    async def plan(self, step: Step, policy: RetryPolicy, error: Exception) -> bool:
        earlier = await self.of(step)
        rules = copy.copy(self._run.task)
        rules.defaults = replace(rules.defaults, retry=policy)
        rules.fatal = (FatalError, *policy.never_for)
        on_throttled = self._run.findings.note_throttled
        clock = self._run.worker_context.clock
        retry = decide(self._journal.job, error, rules, len(earlier) + 1, None, clock, on_throttled=on_throttled)
        if isinstance(retry, Retry):
            now = await self._journal.now()
            overdue = await self._time_overdue(earlier[-1]) if earlier and policy.max_age else timedelta()
            if policy.max_age is None or not earlier or now - earlier[0].failed_at - overdue < policy.max_age:
                step.failed_at = now
                step.planned_retry = replace(retry, failure=as_retried(retry.failure, step.name))
                text = cut(retry.failure.text, MAX_RETRY_TEXT_CHARACTERS)
                period = _period_of(policy, len(earlier) + 1, retry.delay)
                planned = StepRetry(
                    self._journal.job.fence, now, now + retry.delay, leaves_doubt(error), period, overdue, text
                )
                if not _only_repeats(planned, earlier):
                    self._journal.note("retry", step.name, as_entry(planned), error_type=type(error).__qualname__)
                self._run.report_step_retry(step.name, retry.delay, error)
                return True
        self._run.findings.given_up += (GivenUp(error, any(each.is_timeout for each in earlier)),)
        return False

    async def _time_overdue(self, retry: StepRetry) -> timedelta:
        """Return how long this and the earlier retries were due, while other steps kept their runs from ending."""
        if not self._run.dependencies or retry.period is not None:
            return retry.overdue
        late = (run.ended_at - retry.until for run in await self._journal.earlier_runs() if run.fence == retry.fence)
        return retry.overdue + max([timedelta(), *late])


def _period_of(policy: RetryPolicy, attempt: int, delay: timedelta) -> timedelta | None:
    """Return the steady pause of endless retries, unless the error has asked for a longer `delay`."""
    if policy.max_attempts is not None or attempt <= MAX_EQUAL_RETRY_NOTES:
        return None
    period = policy.wait_after(attempt)
    is_steady = period == policy.wait_after(attempt - MAX_EQUAL_RETRY_NOTES)
    return period if is_steady and delay <= period * (1 + policy.jitter) else None


def _only_repeats(retry: StepRetry, earlier: list[StepRetry]) -> bool:
    is_first_timeout = retry.is_timeout and not any(each.is_timeout for each in earlier)
    return retry.period is not None and retry.period == earlier[-1].period and not is_first_timeout
