"""The stored form of waits and signals, and the rule by which every store accepts a signal.

All of them are recorded steps of their job, so they need no table and are deleted with it. A wait has one entry for its
beginning and one for its end. Its signals are numbered from 1, and the worker takes the first that it can decode.
A timeout takes the next number too. Only one write gets a name, so a signal and a timeout never both count.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from itertools import count, takewhile
from typing import Any

import msgspec

from acemq._util.json_schema import find_misfit
from acemq.errors import JobRefusedError, NotWaitingError
from acemq.jobs.values import EncodedResult, JobState, Signal

MAX_SIGNALS_PER_JOB = 1_000
PREFIX = "acemq."
"""Begins the name of each entry."""

# The name of the wait follows each of these prefixes.
BEGAN = f"{PREFIX}wait "
ENDED = f"{PREFIX}waited "
_SIGNAL = f"{PREFIX}signal "

TIMED_OUT = EncodedResult("", "timeout")
"""The value that is stored in place of a signal when a wait times out."""


class StoredWait(msgspec.Struct, frozen=True):
    """The entry for the beginning of a wait. It is plain JSON, so that programs without the job's codec can read it."""

    since: datetime
    until: datetime | None
    type: str | None = None
    """Name of the signal's type. `None`: the job sleeps."""
    schema: dict[str, Any] = {}
    """JSON Schema of that type."""
    saga_step: str | None = None

    @classmethod
    def of(cls, entry: EncodedResult) -> StoredWait:
        return msgspec.json.decode(entry.payload, type=cls)


def is_step_or_wait(name: str) -> bool:
    """Whether a recorded step counts toward the limit of steps."""
    return not name.startswith((ENDED, _SIGNAL))


def as_entry(value: object) -> EncodedResult:
    return EncodedResult(msgspec.json.encode(value).decode(), "application/json")


def signal_entry(name: str, number: int | str) -> str:
    """Return the name of a signal's entry. No name of a wait has a line break."""
    return f"{_SIGNAL}{name}\n{number}"


def name_and_number(entry: str) -> tuple[str, int]:
    name, _, number = entry.removeprefix(_SIGNAL).partition("\n")
    return name, int(number)


def signals_for(name: str, steps: Mapping[str, EncodedResult]) -> list[EncodedResult]:
    """Return the stored signals of one name, the oldest first."""
    return [steps[each] for each in takewhile(steps.__contains__, (signal_entry(name, number) for number in count(1)))]


def entry_for(signal: Signal, state: JobState | None, steps: Mapping[str, EncodedResult]) -> str | None:
    """Return the name under which a store is to keep a signal. `None`: the job needs it no more.

    `state` and `steps` are those of its job. Only the entries of the signal's wait need their payloads.
    Raises `NotWaitingError` and `JobRefusedError`.
    """
    name = signal.name
    job_id = signal.job_id
    if state is None:
        raise NotWaitingError(job_id, name, "is not in the store; check its id. Ended jobs are deleted after a time")
    earlier = signals_for(name, steps)
    if TIMED_OUT in earlier and signal.value != TIMED_OUT:
        raise NotWaitingError(job_id, name, "has reached the timeout of that wait, which no requeue undoes")
    if state in (JobState.SUCCEEDED, JobState.DEAD):
        how = "is dead; requeue it first" if state is JobState.DEAD else "has succeeded already"
        is_repeat = bool(earlier)
        raise NotWaitingError(
            job_id, name, how + (". It has had this signal" if is_repeat else ""), is_repeat=is_repeat
        )
    entry = signal_entry(name, len(earlier) + 1)
    if signal.value == TIMED_OUT:
        return entry if len(earlier) == signal.seen else None
    if BEGAN + name in steps:
        _check_type(signal, StoredWait.of(steps[BEGAN + name]))
    if ENDED + name in steps or signal.value in earlier:
        return None
    is_awaited = BEGAN + name in steps and not earlier  # signals that the job never reads must not keep this one out
    if not is_awaited and sum(each.startswith(_SIGNAL) for each in steps) >= MAX_SIGNALS_PER_JOB:
        rule = f"is one too many: job {job_id} has {MAX_SIGNALS_PER_JOB:,}; send only those that it waits for"
        raise JobRefusedError("signal", name, rule)
    return entry


def is_first(signal: Signal, entry: str) -> bool:
    """Return the result of `signal` for a store that has written this entry."""
    return entry == signal_entry(signal.name, signal.seen + 1)


def _check_type(signal: Signal, wait: StoredWait) -> None:
    if wait.type is None:
        raise NotWaitingError(signal.job_id, signal.name, "sleeps under that name, and only the time ends a sleep")
    if signal.plain is not msgspec.UNSET and (misfit := find_misfit(signal.plain, wait.schema)):
        raise JobRefusedError("signal", signal.name, f"is not of type {wait.type}: {misfit}; send a value that fits")
