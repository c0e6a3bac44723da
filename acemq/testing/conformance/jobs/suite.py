"""The conformance suite for job stores.

    class TestMine(JobStoreConformance):
        async def make(self, clock: MovableClock | None) -> JobStore:
            return MyJobStore(self.url, clock=clock)

It calls the port alone, and so tests the store and no worker. Its clock stands until a scenario moves it. After each
scenario a census checks that every accepted job is in exactly one place. A scenario for a capability that the store
does not declare is skipped.
"""

from acemq.testing.conformance.jobs.breakers_and_claims import KeyScenarios
from acemq.testing.conformance.jobs.call_options import CallOptionScenarios
from acemq.testing.conformance.jobs.controls import ControlScenarios
from acemq.testing.conformance.jobs.dead import DeadJobScenarios
from acemq.testing.conformance.jobs.dependencies import DependencyScenarios
from acemq.testing.conformance.jobs.enqueueing import EnqueueScenarios
from acemq.testing.conformance.jobs.fencing import FencingScenarios
from acemq.testing.conformance.jobs.fetching import FetchScenarios
from acemq.testing.conformance.jobs.group_rates import GroupRateScenarios
from acemq.testing.conformance.jobs.groups import GroupScenarios
from acemq.testing.conformance.jobs.interruptions import FailureScenarios
from acemq.testing.conformance.jobs.locks import JobLockScenarios
from acemq.testing.conformance.jobs.lost_workers import LostWorkerScenarios
from acemq.testing.conformance.jobs.random_steps import RandomScenarios
from acemq.testing.conformance.jobs.rates import RateScenarios
from acemq.testing.conformance.jobs.reading import ReadingScenarios
from acemq.testing.conformance.jobs.results import ResultScenarios
from acemq.testing.conformance.jobs.retention import RetentionScenarios
from acemq.testing.conformance.jobs.schedules import ScheduleScenarios
from acemq.testing.conformance.jobs.settling import OutcomeScenarios
from acemq.testing.conformance.jobs.signals import SignalScenarios
from acemq.testing.conformance.jobs.ticks import TickScenarios
from acemq.testing.conformance.jobs.workflows import RepairScenarios, RestartScenarios


class JobStoreConformance(
    EnqueueScenarios,
    FetchScenarios,
    FencingScenarios,
    OutcomeScenarios,
    LostWorkerScenarios,
    ControlScenarios,
    DeadJobScenarios,
    ScheduleScenarios,
    TickScenarios,
    KeyScenarios,
    ResultScenarios,
    RateScenarios,
    JobLockScenarios,
    DependencyScenarios,
    CallOptionScenarios,
    SignalScenarios,
    RepairScenarios,
    RestartScenarios,
    GroupScenarios,
    GroupRateScenarios,
    ReadingScenarios,
    RetentionScenarios,
    RandomScenarios,
    FailureScenarios,
):
    """All scenarios for a job store. Inherit it, define `make`, and run pytest."""
