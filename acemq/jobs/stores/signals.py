"""The stored form of waits and signals, and the rule by which every store accepts a signal.

All of them are recorded steps of their job, so they need no table and are deleted with it. A wait has one entry for its
beginning and one for its end. The signals of one name are numbered from 1, and each has a receipt.

A *single* wait has the name of its signal, and is its only reader. Its timeout takes the next number. Only one write
gets a name, so a signal and that timeout never both count. Any other wait lists its signals, and reads them as a
queue: a signal that comes after its timeout stays for the next wait.
"""

from bisect import bisect_left
from collections.abc import Mapping
from datetime import UTC, datetime
from itertools import count
from typing import Any, NamedTuple

import msgspec

from acemq._util.json_schema import find_misfit
from acemq.errors import ChangedArgumentError, JobRefusedError, NotWaitingError
from acemq.jobs.values import DeadReason, EncodedResult, JobState, Signal

type Entries = Mapping[str, EncodedResult]
"""The recorded steps of a job, by name."""

MAX_SIGNALS_PER_JOB = 1_000
PREFIX = "acemq."
"""Begins the name of each entry that is not the result of a step."""

# The name of the wait follows each of these prefixes.
_OF_WAIT = f"{PREFIX}wait"
BEGAN = f"{_OF_WAIT} "
ENDED = f"{_OF_WAIT}ed "
LEFT = f"{_OF_WAIT}-left "
"""The handler has cancelled the wait, as a task group does after an error."""
RESUMED = f"{_OF_WAIT}-resumed "
"""The handler has come back to a wait that it had left."""
RENEWED = f"{_OF_WAIT}-again "
"""A timeout of the wait, or around it, has made the job dead. After a requeue, the wait begins anew."""

VERSION = f"{PREFIX}version "
"""The version of the task whose number follows has run the job."""
GUARDS_PAST = EncodedResult("true", "application/json")
"""The value of that entry. With any other, 0.9 has run the job, which may have passed the changes of that version."""
RESTARTS = f"{VERSION}{10**18}"
"""Has the `Restarts` of a job. Releases up to 0.9 take the name for a version that they lack, and leave the job."""
ALLOW = f"{PREFIX}allow"
"""With this signal, an operator lets a stalled job run the step that its value names."""
SIGNAL = f"{PREFIX}signal "
_RECEIPT = f"{PREFIX}receipt "
ENQUEUED = f"{PREFIX}enqueued "
"""Has the ids of the jobs that a step is about to enqueue."""
FINAL = f"{PREFIX}final "
"""The failure in the note whose number follows is final. This entry gives the next step all attempts of the job."""
NOTES = f"{PREFIX}notes "
"""Begins the name of an entry with a list of notes. The number of the first one follows."""
RENEWING_NOTES = f"{NOTES}renewing "
"""Takes the place of `NOTES` if the notes begin a wait anew, so that a sender finds them without reading the others."""

TIMED_OUT = EncodedResult("", "timeout")
"""The value that is stored in place of a signal when a single wait times out."""
WAKE_TASK = "acemq.wake"
"""The task that wakes a job after the jobs for which it waits. Every worker runs it."""
WAKE_SIGNAL = f"{PREFIX}jobs "
"""Begins the name of its signals."""
CANCEL_TASK = "acemq.cancel"
"""The task that cancels the children of a job after its end. Every worker since 0.9 runs it."""
BUILT_IN_PURPOSES = {
    WAKE_TASK: "wakes a workflow when the jobs that it waits for have ended",
    CANCEL_TASK: "cancels the jobs that a cancelled workflow has left",
}
BUILT_IN_TASKS = frozenset(BUILT_IN_PURPOSES)
_FAILURES = frozenset({
    DeadReason.TRANSIENT, DeadReason.THROTTLED, DeadReason.TIMEOUT, DeadReason.EXHAUSTED, DeadReason.INTERRUPTED,
    DeadReason.ZOMBIE, DeadReason.UNREADABLE,
})  # fmt: skip


class SignalType(msgspec.Struct, frozen=True):
    name: str
    schema: dict[str, Any]
    """The JSON Schema by which a sender checks its value."""


class StoredWait(msgspec.Struct, frozen=True, omit_defaults=True):
    """The entry for the beginning of a wait. It is plain JSON, so that programs without the job's codec can read it."""

    since: datetime
    until: datetime | None
    type: str | None = None
    """Name of the signal's type. `None`: the wait takes no signal."""
    schema: dict[str, Any] = {}
    """JSON Schema of that type, if the wait is single."""
    saga_step: str | None = None
    signals: dict[str, SignalType] = {}
    """The signals that the wait reads as a queue."""
    jobs: int | None = None
    """The number of jobs for which it waits."""
    version: int = 0
    """The version of the task that has begun the wait. Older releases of acemq store none."""
    position: int | None = None
    """The number of entries that the job had before, as in a `Stamp`."""

    @classmethod
    def of(cls, entry: EncodedResult) -> StoredWait:
        return msgspec.json.decode(entry.payload, type=cls)

    @property
    def is_single(self) -> bool:
        return self.type is not None and not self.signals


class SignalReceipt(msgspec.Struct, frozen=True):
    """Orders the signals of all names. A signal without a receipt is from an older version, and has the defaults."""

    at: datetime = datetime.min.replace(tzinfo=UTC)
    position: int = 0
    id: str | None = None
    needs_type: bool = False
    """A part of the value would arrive as text at a wait that does not name the contents."""
    origin: str | None = None


class Restarts(msgspec.Struct, frozen=True):
    count: int = 0
    taken: tuple[str, ...] = ()
    """The entries of the signals that the job has read before its last restart."""

    @classmethod
    def of(cls, steps: Entries) -> Restarts:
        return msgspec.json.decode(steps[RESTARTS].payload, type=cls) if RESTARTS in steps else cls()


class _NotedEntry(msgspec.Struct, frozen=True):
    """The part of a note that names the entry which the next run is to store."""

    entry: str = ""


class AcceptedSignal(NamedTuple):
    """The two entries that a store writes for a signal, together, unless another write has taken `entry`."""

    entry: str
    receipt_entry: str
    receipt: EncodedResult
    counts: bool
    """The result of `signal`."""

    def receipt_at(self, time: datetime) -> EncodedResult:
        return as_entry(msgspec.structs.replace(msgspec.json.decode(self.receipt.payload, type=SignalReceipt), at=time))


def is_progress(name: str) -> bool:
    """Whether an entry gives its job new attempts. Those that each failing run may write must not."""
    return not name.startswith((VERSION, ENQUEUED, RENEWED, NOTES))


def outlasts_restart(name: str) -> bool:
    """Signals keep their numbers, so that no sender races a restart. Those of wake jobs get new names instead."""
    for prefix in (SIGNAL, _RECEIPT):
        if name.startswith(prefix):
            return not name.startswith(prefix + WAKE_SIGNAL)
    return name.startswith(VERSION) and name != RESTARTS


def as_entry(value: object) -> EncodedResult:
    return EncodedResult(msgspec.json.encode(value).decode(), "application/json")


def signal_entry(name: str, number: int | str) -> str:
    """Return the name of a signal's entry. No name of a signal has a line break."""
    return f"{SIGNAL}{name}\n{number}"


def name_and_number(entry: str) -> tuple[str, int]:
    name, _, number = entry.removeprefix(SIGNAL).partition("\n")
    return name, int(number)


def count_signals_for(name: str, steps: Entries) -> int:
    """Count the signals of one name by bisection, since their numbers have no gaps."""
    return bisect_left(range(len(steps)), True, key=lambda number: signal_entry(name, number + 1) not in steps)


def signals_for(name: str, steps: Entries) -> list[EncodedResult]:
    """Return the stored signals of one name, the oldest first."""
    prefix = signal_entry(name, "")
    return [steps[f"{prefix}{number + 1}"] for number in range(count_signals_for(name, steps))]


def permissions(steps: Entries) -> list[str]:
    """Return the entries of the signals `ALLOW` since the last restart."""
    sent = [signal_entry(ALLOW, number + 1) for number in range(count_signals_for(ALLOW, steps))]
    used = Restarts.of(steps).taken
    return [entry for entry in sent if entry not in used]


def receipt_of(entry: str, steps: Entries) -> SignalReceipt:
    found = steps.get(_receipt_entry(entry))
    return SignalReceipt() if found is None else msgspec.json.decode(found.payload, type=SignalReceipt)


def _receipt_entry(entry: str) -> str:
    return _RECEIPT + entry.removeprefix(SIGNAL)


def begun_waits(steps: Entries) -> dict[str, StoredWait]:
    return {name.removeprefix(BEGAN): StoredWait.of(entry) for name, entry in steps.items() if name.startswith(BEGAN)}


def visit_of(wait: str, earlier_calls: int) -> str:
    """Return what follows `LEFT` and `RESUMED`. A loop can leave one wait many times."""
    return f"{wait}\n\n{earlier_calls}" if earlier_calls else wait


def is_open(wait: str, steps: Entries) -> bool:
    last = next(number for number in count() if RESUMED + visit_of(wait, number + 1) not in steps)
    return not any(name in steps for name in (ENDED + wait, RENEWED + wait, LEFT + visit_of(wait, last)))


# The rule


def has_failed(reason: str | None) -> bool:
    """Whether neither the program nor a person has chosen this death, so that a requeue is to be expected."""
    return reason in _FAILURES


def state_for_signal(state: JobState | None, reason: str | None) -> JobState | None:
    """Return the state that `accept` needs. A job that has failed takes signals as it did before its death."""
    return JobState.PENDING if state is JobState.DEAD and has_failed(reason) else state


def prefixes_to_read(signal: Signal) -> tuple[str, ...]:
    """Return how the names begin of the entries whose payloads `accept` needs. It only counts the other signals."""
    own = signal_entry(signal.name, "")
    return _OF_WAIT, RENEWING_NOTES, RESTARTS, own, _receipt_entry(own)


def accept(signal: Signal, state: JobState | None, steps: Entries, now: datetime) -> AcceptedSignal | None:
    """Return what a store is to write for a signal. `None`: the job needs it no more.

    `state` is from `state_for_signal`, and `steps` are its job's. Raises `NotWaitingError` and `JobRefusedError`.
    """
    if (entry := _entry_for(signal, state, steps, now)) is None:
        return None
    receipt = SignalReceipt(now, _count_signals(steps) + 1, signal.id, signal.as_text is not None, signal.origin)
    counts = is_first(signal, entry) or _is_queued(signal, steps)
    return AcceptedSignal(entry, _receipt_entry(entry), as_entry(receipt), counts)


def _entry_for(signal: Signal, state: JobState | None, steps: Entries, now: datetime) -> str | None:
    """Return the name under which a signal is to be kept."""
    name = signal.name
    job_id = signal.job_id
    if state is None:
        raise NotWaitingError(job_id, name, "is not in the store; check its id. Ended jobs are deleted after a time")
    earlier = signals_for(name, steps)
    is_queued = _is_queued(signal, steps)
    if not is_queued and signal.value != TIMED_OUT and _has_timed_out(name, steps, now):
        raise NotWaitingError(job_id, name, "has reached the timeout of that wait")
    if state in (JobState.SUCCEEDED, JobState.DEAD):
        how = "is dead; requeue it first" if state is JobState.DEAD else "has succeeded already"
        is_repeat = _is_repeat(signal, steps) if is_queued else bool(earlier)
        raise NotWaitingError(
            job_id, name, how + (". It has had this signal" if is_repeat else ""), is_repeat=is_repeat
        )
    entry = signal_entry(name, len(earlier) + 1)
    if signal.value == TIMED_OUT:
        return entry if len(earlier) == signal.seen else None
    types = _types_of_queue(name, steps) if is_queued else _types_of_namesake(signal, steps)
    _check_type(signal, types)
    if _is_repeat(signal, steps):
        if is_queued:
            _check_origin(signal, steps)
        return None
    if not is_queued and ENDED + name in steps:
        return None
    # Signals that the job never reads must not keep out the one that it needs.
    is_awaited = (bool(types) or name.startswith(PREFIX)) and not earlier
    if not is_awaited and _count_signals(steps) >= MAX_SIGNALS_PER_JOB:
        rule = f"is one too many: job {job_id} has {MAX_SIGNALS_PER_JOB:,}; send only those that it waits for"
        raise JobRefusedError("signal", name, rule)
    return entry


def is_first(signal: Signal, entry: str) -> bool:
    """Whether the signal with this entry is the one that a single wait takes."""
    return entry == signal_entry(signal.name, signal.seen + 1)


def _is_queued(signal: Signal, steps: Entries) -> bool:
    """Whether the job reads this name as a queue. Before any wait has said so, an id does."""
    name = signal.name
    if RESTARTS in steps or name == ALLOW or (signal.id is not None and BEGAN + name not in steps):
        return True
    waits = map(StoredWait.of, [entry for key, entry in steps.items() if key.startswith(BEGAN)])
    return any(name in wait.signals for wait in waits) or _is_renewed(name, steps)


def _is_renewed(wait: str, steps: Entries) -> bool:
    """Whether the wait begins anew. After an operator's repeat, only a note says so until the job runs."""
    lists = [entry.payload for name, entry in steps.items() if name.startswith(RENEWING_NOTES)]
    noted = (note.entry for each in lists for note in msgspec.json.decode(each, type=list[_NotedEntry]))
    return RENEWED + wait in steps or RENEWED + wait in noted


def _is_repeat(signal: Signal, steps: Entries) -> bool:
    if signal.id is None:
        return bool(_equal_entries(signal, steps))
    prefix, text = _receipt_entry(signal_entry(signal.name, "")), as_entry(signal.id).payload
    receipts = [entry.payload for name, entry in steps.items() if name.startswith(prefix) and text in entry.payload]
    return any(msgspec.json.decode(each, type=SignalReceipt).id == signal.id for each in receipts)


def _equal_entries(signal: Signal, steps: Entries) -> list[str]:
    """Return the entries of the earlier signals that have this name and value."""
    return [
        signal_entry(signal.name, number)
        for number, value in enumerate(signals_for(signal.name, steps), 1)
        if value == signal.value or (value != TIMED_OUT and signal.has_value is not None and signal.has_value(value))
    ]


def _check_origin(signal: Signal, steps: Entries) -> None:
    """Refuse an equal signal of another sender. Only an id could tell whether it is a repeat."""
    if signal.origin is None:
        return
    if all(receipt_of(entry, steps).origin != signal.origin for entry in _equal_entries(signal, steps)):
        rule = (
            f"equals an earlier one of job {signal.job_id}, so it may be a repeat or a new signal; "
            "give each signal the id= of its event or request"
        )
        raise JobRefusedError("signal", signal.name, rule)


def _has_timed_out(name: str, steps: Entries, now: datetime) -> bool:
    """Whether a single wait has timed out, even if no worker has noticed it yet."""
    if earlier := signals_for(name, steps):
        return TIMED_OUT in earlier
    if BEGAN + name not in steps:
        return False
    wait = StoredWait.of(steps[BEGAN + name])
    return wait.is_single and wait.until is not None and now > wait.until


def _count_signals(steps: Entries) -> int:
    return len([each for each in steps if each.startswith(SIGNAL)])


def _types_of_queue(name: str, steps: Entries) -> list[SignalType]:
    if name == ALLOW:
        return [SignalType("str", {"type": "string"})]
    begun = [each.removeprefix(BEGAN) for each in steps if each.startswith(BEGAN)]
    waits = [StoredWait.of(steps[BEGAN + key]) for key in begun if ENDED + key not in steps and is_open(key, steps)]
    return [wait.signals[name] for wait in waits if name in wait.signals]


def _types_of_namesake(signal: Signal, steps: Entries) -> list[SignalType]:
    """Return the type of the wait that has the signal's name, if it has begun. Refuses a wait that is not single."""
    if BEGAN + signal.name not in steps:
        return []
    wait = StoredWait.of(steps[BEGAN + signal.name])
    if wait.signals:
        why = f"waits under that name for other signals; send {' or '.join(map(repr, wait.signals))}"
    elif wait.jobs is not None:
        why = "waits for jobs under that name, and takes no signal there"
    elif wait.type is None:
        why = "sleeps under that name, and only the time ends a sleep"
    else:
        return [SignalType(wait.type, wait.schema)]
    raise NotWaitingError(signal.job_id, signal.name, why)


def is_loose(kind: SignalType) -> bool:
    """Whether it says nothing about the contents. An empty schema does not tell, as a class may have none."""
    return kind.name == "Any" or kind.schema in ({"type": "object"}, {"type": "array"})


def _check_type(signal: Signal, types: list[SignalType]) -> None:
    if signal.as_text is not None and types and all(map(is_loose, types)):
        rule = f"does not fit a wait for {types[0].name}: {signal.as_text}"
        raise ChangedArgumentError("signal", signal.name, rule)
    if signal.plain is msgspec.UNSET:
        return
    misfits = [find_misfit(signal.plain, each.schema) for each in types]
    if misfits and all(misfits):
        rule = f"is not of type {types[0].name}: {misfits[0]}; send a value that fits"
        raise JobRefusedError("signal", signal.name, rule)
