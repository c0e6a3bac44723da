"""Durable jobs: functions that a store remembers until they have succeeded or are dead with a reason."""

from acemq.jobs.admin.dead_jobs import DeadJobs
from acemq.jobs.admin.history import JobEvent
from acemq.jobs.admin.queues import Breakers, Queues
from acemq.jobs.admin.readers import Audit, JobReader, WorkerReader
from acemq.jobs.admin.schedules import Schedules
from acemq.jobs.admin.steps import JobStep
from acemq.jobs.admin.timeline import TimelineEntry
from acemq.jobs.blocking import BlockingJobs
from acemq.jobs.cron import Cron
from acemq.jobs.formats.saga_log import SagaProgress
from acemq.jobs.jobs import Jobs
from acemq.jobs.limits import JobLimits
from acemq.jobs.sagas import SagaOptions
from acemq.jobs.tasks.context import CancelReason, JobContext, Middleware, current_job
from acemq.jobs.tasks.enqueueing import JobHandle
from acemq.jobs.tasks.signals import JobWait
from acemq.jobs.tasks.snooze import JobSnooze
from acemq.jobs.tasks.task import Call, ConfiguredTask, JobIdempotency, Register, Task
from acemq.jobs.tasks.watching import JobUpdate
from acemq.jobs.values import (
    Acted,
    Actor,
    AttemptRecord,
    AuditRecord,
    Breaker,
    BreakerState,
    CancelResult,
    Count,
    Cursor,
    DeadReason,
    Dedupe,
    Fault,
    GroupView,
    JobFilter,
    JobRecord,
    JobState,
    JobView,
    Page,
    Place,
    Point,
    QueueView,
    Rate,
    Retention,
    Until,
    WorkerRecord,
)
from acemq.jobs.values.lag import Lag
from acemq.jobs.values.schedules import Misfire, Occurrence, Overlap, ScheduledCall, ScheduleRecord, Scope
from acemq.jobs.worker.options import WorkerOptions
from acemq.jobs.worker.settling.failures import Failure
from acemq.jobs.worker.worker import Worker, WorkerDrainResult

__all__ = [
    "Acted",
    "Actor",
    "AttemptRecord",
    "Audit",
    "AuditRecord",
    "BlockingJobs",
    "Breaker",
    "BreakerState",
    "Breakers",
    "Call",
    "CancelReason",
    "CancelResult",
    "ConfiguredTask",
    "Count",
    "Cron",
    "Cursor",
    "DeadJobs",
    "DeadReason",
    "Dedupe",
    "Failure",
    "Fault",
    "GroupView",
    "JobContext",
    "JobEvent",
    "JobFilter",
    "JobHandle",
    "JobIdempotency",
    "JobLimits",
    "JobReader",
    "JobRecord",
    "JobSnooze",
    "JobState",
    "JobStep",
    "JobUpdate",
    "JobView",
    "JobWait",
    "Jobs",
    "Lag",
    "Middleware",
    "Misfire",
    "Occurrence",
    "Overlap",
    "Page",
    "Place",
    "Point",
    "QueueView",
    "Queues",
    "Rate",
    "Register",
    "Retention",
    "SagaOptions",
    "SagaProgress",
    "ScheduleRecord",
    "ScheduledCall",
    "Schedules",
    "Scope",
    "Task",
    "TimelineEntry",
    "Until",
    "Worker",
    "WorkerDrainResult",
    "WorkerOptions",
    "WorkerReader",
    "WorkerRecord",
    "current_job",
]
