"""The port to a job store, the stores, and the rules that they share. The values are in `acemq.jobs.values`."""

from acemq.jobs.stores.port import (
    ActRecorder,
    AddressedJobStore,
    AliasClaims,
    GroupControls,
    JobStateReader,
    JobStore,
    LiveWorkerReader,
    QueueCreator,
    RenewableJobStore,
    SignalReceiver,
    StandbyHeartbeats,
    StartingFetches,
    TransactionalJobWriter,
    TransactionalSignals,
    UncommittedSignals,
    WorkflowStore,
)

__all__ = [
    "ActRecorder",
    "AddressedJobStore",
    "AliasClaims",
    "GroupControls",
    "JobStateReader",
    "JobStore",
    "LiveWorkerReader",
    "QueueCreator",
    "RenewableJobStore",
    "SignalReceiver",
    "StandbyHeartbeats",
    "StartingFetches",
    "TransactionalJobWriter",
    "TransactionalSignals",
    "UncommittedSignals",
    "WorkflowStore",
]
