"""Refuses a job store that lacks a part of the port."""

from typing import cast

from acemq._util.deferred import is_deferred
from acemq._util.inspection import implements, missing_members
from acemq.errors import ConfigurationError
from acemq.jobs.stores.port import (
    FrameworkJobStore,
    JobStore,
    StartingFetches,
    TransactionalJobWriter,
    TransactionalSignals,
)


def check_job_store(store: object) -> None:
    """Raise `ConfigurationError` unless the store has all of `JobStore`, and the methods of its capabilities."""
    if is_deferred(store) or implements(store, FrameworkJobStore):
        return  # These are acemq's own, and a look at their members would need the program's settings.
    # No error shows the value, which may be a URL with a password.
    kind = type(store).__name__
    missing = missing_members(store, JobStore)
    if "insert" in missing and "capabilities" in missing:
        if JobStore in type(store).__mro__:
            raise ConfigurationError(
                f"the job store {kind} has only the empty methods that it inherits from JobStore, "
                "and they hide any `__getattr__`; define the methods, or remove that base class"
            )
        raise ConfigurationError(f"store must be a job store, not {kind}: Jobs(DbJobStore(engine))")
    if "capabilities" not in missing:
        capabilities = cast("JobStore", store).capabilities
        if capabilities.transactional is True:  # A mock has a mock here.
            missing += missing_members(store, TransactionalJobWriter)
            missing += missing_members(store, TransactionalSignals)
        if capabilities.starts_at_fetch is True:
            missing += missing_members(store, StartingFetches)
    if missing:
        raise ConfigurationError(
            f"the job store {kind} lacks {', '.join(missing)}; "
            "add each, as the protocols of acemq.stores.jobs describe it"
        )
