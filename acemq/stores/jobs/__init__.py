"""The port to a job store, and the rules that all job stores share. The values are in `acemq.stores.job_values`."""

from acemq.stores.jobs.port import (
    JobStateReader,
    JobStore,
    RenewableJobStore,
    StandbyHeartbeats,
    StartingFetches,
    TransactionalJobWriter,
)

__all__ = [
    "JobStateReader",
    "JobStore",
    "RenewableJobStore",
    "StandbyHeartbeats",
    "StartingFetches",
    "TransactionalJobWriter",
]
