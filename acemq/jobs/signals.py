"""Signals on their way to a job, and the waits of a job as operators read them."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import cast

import msgspec

from acemq.core.codec import Codecs
from acemq.errors import CapabilityError, EncodeError, FatalError, JobRefusedError
from acemq.jobs.context import check_wait_name
from acemq.jobs.limits import actor_of, check_id
from acemq.jobs.results import with_class, write_fields
from acemq.jobs.runtime import JobRuntime
from acemq.jobs.stores import JobStore, TransactionalSignals
from acemq.jobs.stores.signals import BEGAN, ENDED, StoredWait
from acemq.jobs.values import Actor, EncodedResult, Signal


class JobWait(msgspec.Struct, frozen=True):
    """A wait of a job that has begun, and not ended."""

    name: str
    type: str | None
    """Name of the signal's type. `None`: the job sleeps."""
    since: datetime
    until: datetime | None
    """The end of the sleep, or the timeout."""


def open_waits(steps: Mapping[str, EncodedResult]) -> list[JobWait]:
    begun = {name.removeprefix(BEGAN): StoredWait.of(entry) for name, entry in steps.items() if name.startswith(BEGAN)}
    waits = (JobWait(name, each.type, each.since, each.until) for name, each in begun.items())
    return sorted((each for each in waits if ENDED + each.name not in steps), key=lambda each: (each.since, each.name))


def transactional(store: JobStore, call: str) -> TransactionalSignals:
    if not store.capabilities.transactional:
        raise CapabilityError(f"the {store.name} job store", "transactions of the caller", call, "Use signal()")
    return cast("TransactionalSignals", store)


def new_signal(runtime: JobRuntime, job_id: str, name: str, value: object, by: str | Actor | None = None) -> Signal:
    """Raises `JobRefusedError`, and `CapabilityError` for a store without signals."""
    job_id = check_id(job_id)
    name = check_wait_name("signal name", name)
    if not runtime.store.capabilities.signals:
        raise CapabilityError(f"the {runtime.store.name} job store", "signals", "signal()")
    try:
        encoded = write_fields(with_class(value), runtime.codecs, "has a value that", "send")
    except FatalError as error:
        raise JobRefusedError("signal", name, str(error)) from error
    actor = None if by is None else actor_of(by)
    return Signal(job_id=job_id, name=name, value=encoded, plain=_in_json_types(value), actor=actor)


def _in_json_types(value: object) -> object:
    try:
        return msgspec.json.decode(Codecs.default().encode({"result": value}))["result"]
    except (EncodeError, msgspec.DecodeError):  # Only the program's own codec can write the value.
        return msgspec.UNSET
