"""Durable jobs: functions that a store remembers until they have succeeded or are dead with a reason."""

lazy from acemq.jobs.admin.dead_jobs import DeadJobs
lazy from acemq.jobs.admin.queues import Breakers, Queues
lazy from acemq.jobs.admin.readers import Audit, JobEvent, JobReader, WorkerReader
lazy from acemq.jobs.admin.schedules import Schedules
lazy from acemq.jobs.admin.timeline import JobStep, TimelineEntry
lazy from acemq.jobs.blocking import BlockingJobs
lazy from acemq.jobs.cron import Cron
lazy from acemq.jobs.formats.saga_log import SagaProgress
lazy from acemq.jobs.jobs import Jobs
lazy from acemq.jobs.limits import JobLimits
lazy from acemq.jobs.sagas import SagaOptions
lazy from acemq.jobs.tasks.calls import Call, JobIdempotency
lazy from acemq.jobs.tasks.context import CancelReason, JobContext, Middleware, current_job
lazy from acemq.jobs.tasks.enqueueing import JobHandle
lazy from acemq.jobs.tasks.signals import JobWait
lazy from acemq.jobs.tasks.snooze import JobRestart, JobSnooze
lazy from acemq.jobs.tasks.task import ConfiguredTask, Register, Task
lazy from acemq.jobs.tasks.watching import JobUpdate
lazy from acemq.jobs.values import (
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
lazy from acemq.jobs.values.lag import Lag
lazy from acemq.jobs.values.schedules import Misfire, Occurrence, Overlap, ScheduledCall, ScheduleRecord, Scope
lazy from acemq.jobs.worker.options import WorkerOptions
lazy from acemq.jobs.worker.settling.failures import Failure
lazy from acemq.jobs.worker.worker import Worker, WorkerDrainResult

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
    "JobRestart",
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
