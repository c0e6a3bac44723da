"""Guards for programs that leave threads, tasks or uncommitted writes behind.

A program that keeps the three rules of the manual needs none of them. Programs of 0.4.0 may rely on them, so they keep
their results, and get no further case. The rest of acemq uses only the names of this module.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

from acemq._guards.handlers.interrupts import has_closed_connection
from acemq._guards.handlers.left_work import prepare_for_left_work, with_left_work
from acemq._guards.handlers.session_search import YIELDED
from acemq._guards.started_work import STARTED_WORK, PoolCall, StartedWork, follow_started_work
from acemq._guards.steps.guarded_step import GuardedStep

if TYPE_CHECKING:
    from acemq._guards.steps.run_writes import RunWrites
    from acemq._guards.steps.sessions import FinishInSession
    from acemq._guards.steps.step_guards import StepGuards, call_task

__all__ = [
    "STARTED_WORK",
    "YIELDED",
    "FinishInSession",
    "GuardedStep",
    "PoolCall",
    "RunWrites",
    "StartedWork",
    "StepGuards",
    "call_task",
    "follow_started_work",
    "has_closed_connection",
    "prepare_for_left_work",
    "with_left_work",
]

_OF_JOBS = {
    "FinishInSession": "sessions",
    "RunWrites": "run_writes",
    "StepGuards": "step_guards",
    "call_task": "step_guards",
}
"""Each of these names is loaded from its module in `steps` at its first use. A task without dependencies uses none."""

if not TYPE_CHECKING:

    def __getattr__(name: str) -> Any:
        if name not in _OF_JOBS:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        found = globals()[name] = getattr(import_module(f"{__name__}.steps.{_OF_JOBS[name]}"), name)
        return found
