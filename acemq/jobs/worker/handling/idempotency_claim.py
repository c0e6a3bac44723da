"""The claim of a job's idempotency key, which decides whether its handler runs."""

from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from functools import partial
from hashlib import sha256
from typing import Any

import msgspec

from acemq.core.clock import check_duration
from acemq.errors import FatalError, JobRefusedError, NotWaitingError, StoreError
from acemq.jobs.limits import KEY_LIMIT
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import storable
from acemq.jobs.stores.sagas import has_begun
from acemq.jobs.stores.signals import name_and_number, receipt_of, signal_entry, signals_for
from acemq.jobs.tasks.calls import JobIdempotency
from acemq.jobs.tasks.signals import open_waits, unread_signals
from acemq.jobs.tasks.store_calls import try_again
from acemq.jobs.tasks.task import Task
from acemq.jobs.values import CompletedKey, FetchedJob, JobClaim, JobView, KeptResult, Signal, Snooze, Succeed
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.settling.failures import BUSY_DELAY

type ReportUnread = Callable[[Sequence[str]], None]
"""Reports the signals of a duplicate that its original has not taken."""
LONGEST_PAUSE = timedelta(minutes=10)
"""How late the duplicate of a suspended job notices its end, at most. The pause grows with the duplicate's age."""


class ClaimOfJob:
    """Asks the store for the key of one run."""

    answer: str | None = None
    completed: CompletedKey | None = None
    """The key that a success of the job completes."""
    shared_result: KeptResult | None = None
    """The result of the job that has done the work of this one."""
    must_undo = False
    """Another job has done the work, but this one is a saga that has begun."""

    def __init__(self, worker: WorkerContext, job: FetchedJob, task: Task[..., Any]) -> None:
        self._worker = worker
        self._job = job
        self._task = task

    async def make(
        self, idempotency: JobIdempotency, arguments: Mapping[str, object], report_unread: ReportUnread
    ) -> Succeed | Snooze | None:
        """Claim the idempotency key. Returns the outcome if the handler is not to run."""
        job = self._job.job
        given = self._task.arguments.with_defaults(arguments)
        key = _storable_key(idempotency.key(**{name: given[name] for name in self._task.key_parameters}))
        if not key:
            return None
        try:
            claim = await try_again(partial(self._claim_in_store, key), self._worker.clock)
            self.answer = claim.answer
            if claim.answer == "claimed":
                self.completed = CompletedKey(key, check_duration("retention", idempotency.retention))
                return None
            return await self._as_duplicate(claim, report_unread)
        except StoreError:  # A failure of the store is not a failure of the job.
            return Snooze(job=job, delay=BUSY_DELAY)

    async def _as_duplicate(self, claim: JobClaim, report_unread: ReportUnread) -> Succeed | Snooze | None:
        if claim.answer == "duplicate" and await self._is_begun_saga():
            self.must_undo = True
            return None
        duplicate = Duplicate(self._worker.store, self._job, claim.job_id)
        refused = await duplicate.pass_on_signals()
        if claim.answer == "in_progress":
            return await duplicate.wait_for_original()
        if claim.job_id is not None:
            await self._share_result_of(claim.job_id)
        report_unread(refused)
        return Succeed(job=self._job.job, duplicate_of=claim.job_id)

    async def _is_begun_saga(self) -> bool:
        return self._task.defaults.is_saga and has_begun(await self._worker.store.attempts(self._job.job.id))

    async def _claim_in_store(self, key: str) -> JobClaim:
        store = self._worker.store
        job = self._job
        aliases = [name for name in (self._task.name, *self._task.defaults.aliases) if name != job.task]
        if aliases:
            return await store.claim_with_aliases(job.task, aliases, key, job.job)
        return await store.claim(job.task, key, job.job)

    async def _share_result_of(self, other: str) -> None:
        keep = self._task.keep_of(self._job)
        if keep is not None and (found := await self._worker.store.results([other])):
            self.shared_result = KeptResult(found[other].value, keep)


def _storable_key(key: object) -> str:
    """Return the key, or its digest if a database could not keep it."""
    if not isinstance(key, str):
        raise FatalError(f"the idempotency key is {type(key).__name__}; return a text, or '' for no key")
    if len(key) <= KEY_LIMIT and storable(key) == key:
        return key
    return f"sha256:{sha256(key.encode(errors='surrogatepass')).hexdigest()}"


class Duplicate:
    """A job whose idempotency key another job has.

    Its sender may know only this one, and send it the other's signals.
    """

    def __init__(self, store: JobStore, job: FetchedJob, original: str | None) -> None:
        self._store = store
        self._job = job
        self._original = original
        self._has_original = original not in (None, job.job.id)
        self._seen: dict[str, int] = {}

    async def pass_on_signals(self) -> list[str]:
        """Return the entries of the signals that the original has refused. The call is safe to repeat."""
        if not self._has_original:
            return []
        entries = await self._store.steps(self._job.job.id)
        refused: list[str] = []
        for entry in unread_signals(entries):
            name, _ = name_and_number(entry)
            self._seen[name] = len(signals_for(name, entries))
            receipt = receipt_of(entry, entries)
            signal = Signal(
                job_id=str(self._original),
                name=name,
                value=entries[entry],
                plain=msgspec.UNSET,
                as_text="a part of it would arrive as text" if receipt.needs_type else None,
                id=receipt.id,
            )
            try:
                await self._store.signal(signal)
            except (NotWaitingError, JobRefusedError) as error:
                if not (isinstance(error, NotWaitingError) and error.is_repeat):
                    refused.append(entry)
        return refused

    async def wait_for_original(self) -> Snooze:
        """Beside a suspended job, the duplicate is suspended too, so that a signal wakes it."""
        job = self._job
        note = f"job {self._original} has its idempotency key; if that is dead, inspect and requeue or purge it"
        original = await self._store.get(str(self._original)) if self._has_original else None
        if original is None or original.view is not JobView.SUSPENDED:
            return Snooze(job=job.job, delay=BUSY_DELAY, note=note)
        names = {name for wait in open_waits(await self._store.steps(original.id)) for name in wait.signal_names}
        unless = tuple(signal_entry(name, self._seen.get(name, 0) + 1) for name in sorted(names))
        delay = min(max((job.due_at - job.created_at) / 10, BUSY_DELAY), LONGEST_PAUSE)
        return Snooze(job=job.job, delay=delay, note=note, suspends=True, unless=unless)
