"""One call of `job.step`, as the parts of a workflow share it."""

from collections.abc import Callable
from contextvars import ContextVar
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any

from acemq._guards import STARTED_WORK, StartedWork
from acemq.jobs.stores.port import OpenBlock
from acemq.jobs.values import EncodedResult, Retry
from acemq.jobs.worker.workflow.replay import WorkflowCall
from acemq.jobs.worker.workflow.step_codec import StepCodec

if TYPE_CHECKING:
    from acemq.jobs.worker.guards.snapshots import DependencySnapshot

RUNNING_STEP: ContextVar[Step | None] = ContextVar("acemq_running_step", default=None)


@dataclass(eq=False, kw_only=True)
class Step(WorkflowCall):
    """One call of `job.step`."""

    call: Callable[[], Any]
    """The function and its arguments, as the handler gave them."""
    call_under_once: Callable[[], Any] | None = None
    outer: Step | None = field(default_factory=RUNNING_STEP.get)
    """The handler sees only the outermost step, so the others take no turns."""
    inner: list[str] = field(default_factory=list[str])
    """The names of the steps that the current attempt has called."""
    inner_failures: dict[Step, BaseException] = field(default_factory=dict["Step", BaseException])
    """The failures of those steps that are not final yet."""
    failed_at: datetime | None = None
    """The time of its last failure in this run, if it is to run again."""
    planned_retry: Retry | None = None
    is_running: bool = False
    was_cut_short: bool = False
    """The cancellation of the run has ended it without a result."""
    started: StartedWork = field(default_factory=lambda: StartedWork(STARTED_WORK.get()))
    """It has the step's calls in thread pools, which may outlast a failure."""
    has_siblings: bool = False
    """Whether other code of the handler may run beside it."""
    snapshot: DependencySnapshot | None = None
    """The dependencies before its current attempt, if it may be retried beside other steps."""
    block: OpenBlock | None = None
    """The handler's transaction around it."""
    has_seen_stop: bool = False
    """Its own code has read a reason from `job.cancelled`."""
    entry_in_block: EncodedResult | None = None
    codec: StepCodec = field(init=False)

    @property
    def has_once(self) -> bool:
        return self.call_under_once is not None

    @property
    def attempt(self) -> Callable[[], Any]:
        return self.call_under_once or self.call

    @property
    def outermost(self) -> Step:
        return self if self.outer is None else self.outer.outermost
