"""The port to a job store, the stores, and the rules that they share. The values are in `acemq.jobs.values`."""

from acemq.jobs.stores.port import (
    AddressedJobStore,
    JobStore,
    RenewableJobStore,
    StandbyHeartbeats,
    StartingFetches,
    TransactionalJobWriter,
    TransactionalSignals,
    UncommittedSignals,
)

__all__ = [
    "AddressedJobStore",
    "JobStore",
    "RenewableJobStore",
    "StandbyHeartbeats",
    "StartingFetches",
    "TransactionalJobWriter",
    "TransactionalSignals",
    "UncommittedSignals",
]
