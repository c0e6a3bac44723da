"""Signals in a job store in memory, by the rules of `acemq.jobs.stores.signals`."""

from acemq.jobs.stores.memory.controls import Controls
from acemq.jobs.stores.signals import accept, state_for_signal
from acemq.jobs.values import JobState, JobView, Signal


class MemorySignals(Controls):
    async def signal(self, signal: Signal) -> bool:
        return self._signal(signal)

    def _signal(self, signal: Signal) -> bool:
        data = self._data
        now = self._data.now()
        row = data.find(signal.job_id)
        steps = (row.recorded_steps if row else None) or {}
        accepted = accept(signal, state_for_signal(row.state, row.reason) if row else None, steps, now)
        if row is None or accepted is None:
            return False
        row.recorded_steps = steps | {accepted.entry: signal.value, accepted.receipt_entry: accepted.receipt}
        if signal.actor is not None:
            self._write_audit(signal.actor, "signal", row.id, now, affected=(row.id,), detail=signal.name)
        if row.state is JobState.PENDING and row.waiting is JobView.SUSPENDED:
            row.eligible_since = now
            data.pend(row, min(row.due_at, now), row.waiting)
            data.changes.notify((row.queue,))
        return accepted.counts

    async def key_holder(self, task: str, key: str) -> str | None:
        return self._data.holder_of_dedupe_key(task, key, self._data.now())
