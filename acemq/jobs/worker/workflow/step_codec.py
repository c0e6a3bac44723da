"""The results of steps: those of any function, and the handles of jobs that the step has enqueued."""

from collections.abc import Callable
from functools import partial
from types import MethodType
from typing import Any, get_args, get_origin

from acemq._util.inspection import remembered, without_alias
from acemq.errors import EncodeError, FatalError
from acemq.jobs.formats.notes import Stamp
from acemq.jobs.tasks.children import RecordedHandle, pack_handles, unpack_handles
from acemq.jobs.tasks.enqueueing import JobHandle
from acemq.jobs.tasks.results import ResultCodec, result_type
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.values import EncodedResult


class StepCodec:
    """Encodes and decodes the result of one step."""

    def __init__(self, name: str, call: Callable[..., object], runtime: JobRuntime) -> None:
        """Raises `HandlerTypeError` if nothing can be decoded by the return annotation."""
        self.kind = remembered(_kind_of, _function_of(call), JobHandle, *runtime.handle_makers)
        self._codec = ResultCodec(self.kind, runtime.codecs)
        self._what = f"the result of step {name!r}"
        self._runtime = runtime

    def encode(self, value: Any, stamp: Stamp | None = None) -> EncodedResult:
        value = with_handles(value, self._runtime)
        if _hides_handle(value):
            raise FatalError(f"{self._what} has handles of jobs in a {type(value).__name__}; return one, or a list")
        if not are_handles(value):
            return self._codec.encode(value, self._what, stamp, most=self._runtime.max_result)
        # The size of this record is not the program's choice, so only the store limits it.
        most = self._runtime.store.capabilities.max_result
        try:
            return self._codec.encode(_packed(value), self._what, stamp, most=most)
        except FatalError as error:
            if error.__cause__ is not None:  # The codec has refused it.
                raise
            raise FatalError(
                f"{self._what} has more handles than fit into {most:,} bytes; divide the jobs among several steps"
            ) from None

    def encode_after_effect(self, value: Any, stamp: Stamp) -> EncodedResult:
        """Encode the result of a step without `once`, whose work no refusal can roll back."""
        try:
            return self.encode(value, stamp)
        except FatalError as error:
            raise EncodeError(f"{error}; the step has run, and a requeue runs it again") from error.__cause__

    def decode(self, encoded: EncodedResult) -> Any:
        value = self._codec.decode(encoded, self._what)
        return handles_in(value, self._runtime) or value


def _function_of(call: Callable[..., object]) -> Callable[..., object]:
    """Each step has a `partial` or a bound method of its own, but their function stays the same."""
    while isinstance(call, partial):
        call = call.func
    return call.__func__ if isinstance(call, MethodType) else call


def _kind_of(function: Callable[..., object], *classes: type) -> object:
    kind = result_type(function, *classes)
    return Any if _is_for_handles(kind, classes) else kind


def with_handles(value: Any, runtime: JobRuntime) -> Any:
    """Replace a framework's objects for enqueued jobs by handles, if the value is one or a list of them."""
    makers = runtime.handle_makers
    if makers and value.__class__ is list:
        return [makers[each.__class__](each) if each.__class__ in makers else each for each in value]
    return makers[value.__class__](value) if value.__class__ in makers else value


def handles_in(result: object, runtime: JobRuntime) -> JobHandle | list[JobHandle] | None:
    """Return the handles that a decoded result stands for, or `None` if it is an ordinary one."""
    recorded = unpack_handles(result)
    if isinstance(recorded, list):
        return [JobHandle(runtime, *each) for each in recorded]
    return None if recorded is None else JobHandle(runtime, *recorded)


def _packed(value: JobHandle | list[JobHandle]) -> dict[str, object]:
    if isinstance(value, JobHandle):
        return pack_handles(_recorded(value))
    return pack_handles([_recorded(each) for each in value])


def _recorded(handle: JobHandle) -> RecordedHandle:
    return RecordedHandle(handle.id, handle.task, handle.queue, handle.was_new)


def are_handles(value: Any) -> bool:
    """Whether a result is a handle, or a list of them."""
    items = value if value.__class__ is list and value else [value]
    return all(isinstance(each, JobHandle) for each in items)


def _hides_handle(value: Any) -> bool:
    items = value.values() if value.__class__ is dict else value if value.__class__ is tuple else ()
    return any(isinstance(each, JobHandle) for each in items)


def _is_for_handles(kind: object, classes: tuple[type, ...]) -> bool:
    kind = without_alias(kind)
    items = map(without_alias, get_args(kind) if get_origin(kind) is list else (kind,))
    return any((get_origin(each) or each) in classes for each in items)
