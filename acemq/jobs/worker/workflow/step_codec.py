"""The results of steps: those of any function, and the handles of jobs that the step has enqueued."""

from __future__ import annotations

import zlib
from base64 import b85decode, b85encode
from collections.abc import Callable
from typing import Any, cast, get_args, get_origin

import msgspec

from acemq.jobs.enqueueing import JobHandle
from acemq.jobs.results import ResultCodec, result_type
from acemq.jobs.runtime import JobRuntime
from acemq.jobs.values import EncodedResult

_HANDLE = "acemq.job"
"""The only key of a recorded handle."""
_HANDLES = "acemq.jobs"
"""The only key of a recorded list of handles. It is compressed, so that the largest batch fits into a result."""


class StepCodec:
    """Encodes and decodes the result of one step."""

    def __init__(self, name: str, call: Callable[..., object], runtime: JobRuntime) -> None:
        """Raises `HandlerTypeError` if nothing can be decoded by the return annotation."""
        kind = result_type(call, JobHandle)
        self.kind: object = Any if _is_for_handles(kind) else kind
        self._codec = ResultCodec(self.kind, runtime.codecs)
        self._what = f"the result of step {name!r}"
        self._runtime = runtime

    def encode(self, value: object) -> EncodedResult:
        if isinstance(value, JobHandle):
            value = {_HANDLE: [value.id, value.task, value.queue, value.was_new]}
        elif are_handles(value):
            columns = list(zip(*map(_fields_of, cast("list[JobHandle]", value)), strict=True))
            value = {_HANDLES: b85encode(zlib.compress(msgspec.json.encode(columns))).decode()}
        return self._codec.encode(value, self._what)

    def decode(self, encoded: EncodedResult) -> Any:
        value = self._codec.decode(encoded, self._what)
        if value.__class__ is dict and _HANDLE in value:
            return JobHandle(self._runtime, *value[_HANDLE])
        if value.__class__ is dict and _HANDLES in value:
            columns: list[list[Any]] = msgspec.json.decode(zlib.decompress(b85decode(value[_HANDLES])))
            return [JobHandle(self._runtime, *fields) for fields in zip(*columns, strict=True)]
        return value


def are_handles(value: Any) -> bool:
    """Whether a result is a handle, or a list of them."""
    items = value if value.__class__ is list and value else [value]
    return all(isinstance(each, JobHandle) for each in items)


def _is_for_handles(kind: object) -> bool:
    items = get_args(kind) if get_origin(kind) is list else (kind,)
    return any(JobHandle in (each, get_origin(each)) for each in items)


def _fields_of(handle: JobHandle) -> list[object]:
    return [handle.id, handle.task, handle.queue, handle.was_new]
