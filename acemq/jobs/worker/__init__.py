"""The worker and its parts: it fetches jobs, runs them, and records their outcomes."""

from acemq.jobs.worker.worker import Worker, WorkerDrainResult

__all__ = ["Worker", "WorkerDrainResult"]
