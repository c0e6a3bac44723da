"""The port to a job store, and the rules that all job stores share. The values are in `acemq.stores.job_values`."""

from acemq.stores.jobs.port import (
    ActRecorder,
    AddressedJobStore,
    JobStateReader,
    JobStore,
    LiveWorkerReader,
    RenewableJobStore,
    StandbyHeartbeats,
    StartingFetches,
    TransactionalJobWriter,
)

__all__ = [
    "ActRecorder",
    "AddressedJobStore",
    "JobStateReader",
    "JobStore",
    "LiveWorkerReader",
    "RenewableJobStore",
    "StandbyHeartbeats",
    "StartingFetches",
    "TransactionalJobWriter",
]
