"""A job whose idempotency key another job has. Its sender may know only this one, and send it the other's signals."""

from datetime import timedelta

import msgspec

from acemq.errors import JobRefusedError, NotWaitingError
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.signals import name_and_number, receipt_of, signal_entry, signals_for
from acemq.jobs.tasks.signals import open_waits, unread_signals
from acemq.jobs.values import FetchedJob, JobView, Signal, Snooze
from acemq.jobs.worker.settling.failures import BUSY_DELAY

LONGEST_PAUSE = timedelta(minutes=10)
"""How late the duplicate of a suspended job notices its end, at most. The pause grows with the duplicate's age."""


class Duplicate:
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
