"""The results of steps: those of any function, and the handle of a job that the step has enqueued."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, get_origin

from acemq.jobs.enqueueing import JobHandle
from acemq.jobs.results import ResultCodec, result_type
from acemq.jobs.runtime import JobRuntime
from acemq.jobs.values import EncodedResult

_HANDLE = "acemq.job"
"""The only key of a recorded handle."""


class StepCodec:
    """Encodes and decodes the result of one step."""

    def __init__(self, name: str, call: Callable[..., object], runtime: JobRuntime) -> None:
        """Raises `HandlerTypeError` if nothing can be decoded by the return annotation."""
        kind = result_type(call, JobHandle)
        self.kind: object = Any if JobHandle in (kind, get_origin(kind)) else kind
        self._codec = ResultCodec(self.kind, runtime.codecs)
        self._what = f"the result of step {name!r}"
        self._runtime = runtime

    def encode(self, value: object) -> EncodedResult:
        if isinstance(value, JobHandle):
            value = {_HANDLE: [value.id, value.task, value.queue, value.was_new]}
        return self._codec.encode(value, self._what)

    def decode(self, encoded: EncodedResult) -> Any:
        value = self._codec.decode(encoded, self._what)
        if value.__class__ is dict and _HANDLE in value:
            return JobHandle(self._runtime, *value[_HANDLE])
        return value
