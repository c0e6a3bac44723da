"""The forms in which a workflow records its children. Workers write them, and the timeline reads them too."""

import zlib
from base64 import b85decode, b85encode
from collections import defaultdict
from collections.abc import Sequence
from typing import Any

import msgspec

from acemq.jobs.formats.ids import digest
from acemq.jobs.stores.signals import ENQUEUED, PREFIX, Entries
from acemq.jobs.tasks.enqueueing import JobHandle
from acemq.jobs.tasks.runtime import JobRuntime

CHILD_RESULT = f"{PREFIX}result "
"""Begins the name of the entry for a child or an awaited job that has succeeded. Its id follows."""
CHILD_DEATH = f"{PREFIX}death "
"""Begins the name of the entry for an awaited job that is dead. The `deaths` of a `WaitEnd` and its id follow."""
_HANDLE = "acemq.job"
"""The only key of a recorded handle."""
_HANDLES = "acemq.jobs"
"""The only key of a recorded list of handles. It is compressed, so that the largest batch fits into a result."""


def enqueued_by(step: str) -> str:
    """Return how the names begin of the entries with the calls that a step has enqueued."""
    return f"{ENQUEUED}{digest(step)} "


def enqueued_ids(entries: Entries) -> dict[str, list[str]]:
    """Return the ids of the calls that each step has recorded, by the `enqueued_by` of that step."""
    found: defaultdict[str, list[str]] = defaultdict(list)
    for name in sorted(name for name in entries if name.startswith(ENQUEUED)):
        calls: list[list[Any]] = msgspec.json.decode(entries[name].payload) or []
        found[f"{name.rpartition(' ')[0]} "] += [call[0] for call in calls]
    return found


def with_handles(value: Any, runtime: JobRuntime) -> Any:
    """Replace a framework's objects for enqueued jobs by handles, if the value is one or a list of them."""
    makers = runtime.handle_makers
    if makers and value.__class__ is list:
        return [makers[each.__class__](each) if each.__class__ in makers else each for each in value]
    return makers[value.__class__](value) if value.__class__ in makers else value


def pack_handles(value: JobHandle | Sequence[JobHandle]) -> dict[str, object]:
    if isinstance(value, JobHandle):
        return {_HANDLE: _fields_of(value)}
    columns = list(zip(*map(_fields_of, value), strict=True))
    return {_HANDLES: b85encode(zlib.compress(msgspec.json.encode(columns))).decode()}


def unpack_handles(value: Any, runtime: JobRuntime) -> JobHandle | list[JobHandle] | None:
    """Return the handles that a decoded result stands for, or `None` if it is an ordinary one."""
    if value.__class__ is dict and _HANDLE in value:
        return JobHandle(runtime, *value[_HANDLE])
    if value.__class__ is dict and _HANDLES in value:
        columns: list[list[Any]] = msgspec.json.decode(zlib.decompress(b85decode(value[_HANDLES])))
        return [JobHandle(runtime, *fields) for fields in zip(*columns, strict=True)]
    return None


def _fields_of(handle: JobHandle) -> list[object]:
    return [handle.id, handle.task, handle.queue, handle.was_new]
