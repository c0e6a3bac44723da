"""The job store in memory."""

from acemq.jobs.stores.memory.store import MemoryJobStore as MemoryJobStore
