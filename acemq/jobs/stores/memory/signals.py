"""Signals in a job store in memory, by the rules of `acemq.jobs.stores.signals`."""

from __future__ import annotations

from acemq.jobs.stores.memory.controls import Controls
from acemq.jobs.stores.signals import BEGAN, entry_for, is_first
from acemq.jobs.values import JobView, Signal


class MemorySignals(Controls):
    async def signal(self, signal: Signal) -> bool:
        return self._signal(signal)

    def _signal(self, signal: Signal) -> bool:
        data = self._data
        now = self._data.now()
        row = data.find(signal.job_id)
        steps = (row.recorded_steps if row else None) or {}
        entry = entry_for(signal, row.state if row else None, steps)
        if row is None or entry is None:
            return False
        row.recorded_steps = steps | {entry: signal.value}
        if signal.actor is not None:
            self._write_audit(signal.actor, "signal", row.id, now, affected=(row.id,), detail=signal.name)
        if row.waiting is JobView.SUSPENDED and BEGAN + signal.name in steps:
            row.eligible_since = now
            data.pend(row, min(row.due_at, now), row.waiting)
            data.changes.notify((row.queue,))
        return is_first(signal, entry)
