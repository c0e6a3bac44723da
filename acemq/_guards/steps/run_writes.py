"""The writes that the steps of one run have left open, in sessions and on the connections of drivers."""

from __future__ import annotations

import logging
from collections.abc import Container, Generator
from contextlib import contextmanager, nullcontext
from typing import TYPE_CHECKING

from acemq._util.inspection import has_sqlalchemy
from acemq.core.dependencies.overrides import OVERRIDES

if TYPE_CHECKING:
    from acemq._guards.drivers.run_writes import DriverWrites
    from acemq._guards.steps.open_writes import OpenWrites
    from acemq._guards.steps.step_dependencies import StepDependencies
    from acemq.jobs.stores import JobStore
    from acemq.jobs.worker.workflow.steps import Step

log = logging.getLogger("acemq")

_WARNED: set[str] = set()
"""Each task gets one warning about a driver's connection."""


class RunWrites:
    in_sessions: OpenWrites | None = None
    on_drivers: DriverWrites | None = None

    def __init__(self, task: str, dependencies: StepDependencies, recorded: Container[str], store: JobStore) -> None:
        self._task = task
        is_test = any(OVERRIDES) or not (store.capabilities.durable or store.capabilities.shared)
        if has_sqlalchemy():
            from acemq._guards.steps.open_writes import OpenWrites
            from acemq._guards.steps.sessions import guard_writes, sessions_among

            guard_writes(dependencies.connections)
            self.in_sessions = OpenWrites(task, sessions_among(dependencies.connections), recorded, is_test=is_test)
        if dependencies.yielded_drivers:
            from acemq._guards.drivers.run_writes import DriverWrites

            self.on_drivers = DriverWrites(dependencies.yielded_drivers, recorded, is_test=is_test)

    @contextmanager
    def watching(self, step: Step) -> Generator[None]:
        with (
            self.in_sessions.watching(step) if self.in_sessions else nullcontext(),
            self.on_drivers.watching(step) if self.on_drivers else nullcontext(),
        ):
            yield

    def warn_if_open(self, step: Step, dependencies: StepDependencies) -> None:
        if self.in_sessions:
            self.in_sessions.warn_if_open(step)
        has_written = self.on_drivers and step.name in self.on_drivers.open_steps
        if self._task not in _WARNED and (has_written or dependencies.has_left_transaction_open(step)):
            _WARNED.add(self._task)
            log.warning(
                "step %r of task %r has ended with an open transaction. If it has written, a later failure or crash "
                "loses that, as no run repeats the step. Commit inside the step",
                step.name,
                self._task,
            )

    @property
    def lost_steps(self) -> list[str]:
        """After the run, the recorded steps whose writes were not committed."""
        return [name for each in (self.in_sessions, self.on_drivers) if each for name in each.lost_steps]
