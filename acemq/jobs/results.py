"""Return values of tasks and steps: encoded by the codec, and decoded by the function's return annotation."""

from __future__ import annotations

import inspect
import typing
from collections.abc import Awaitable, Callable, Coroutine
from functools import lru_cache, partial, reduce
from typing import Any

import msgspec

from acemq._inspection import is_union, return_annotation, without_alias
from acemq.ack import Ack
from acemq.codec import Codecs, Reader
from acemq.errors import DecodeError, EncodeError, FatalError, HandlerTypeError, UnreadableResultError
from acemq.jobs.arguments import from_stored, to_stored
from acemq.stores.job_values import MAX_RESULT_BYTES, EncodedResult

_READER_CACHE_SIZE = 512


class ResultCodec:
    """Encodes and decodes what one function returns. `what` names the result in errors."""

    def __init__(self, function: Callable[..., object], codecs: Codecs) -> None:
        """Raises `HandlerTypeError` if nothing can be decoded by the annotation."""
        self._codecs = codecs
        kind = _value_type(_return_annotation(function))
        self._is_typed = kind not in (Any, object)
        try:
            hash(kind)
        except TypeError:  # `Annotated` may hold anything
            self._reader = _reader_of.__wrapped__(kind, codecs)
        else:
            self._reader = _reader_of(kind, codecs)

    def encode(self, value: object, what: str) -> EncodedResult:
        """Raises `FatalError`: a retry would repeat the work, and fail in the same way."""
        try:
            body, content_type = self._codecs.write({"result": value})  # not every codec writes a bare value
        except EncodeError as error:
            raise FatalError(f"{what} cannot be encoded: {error}") from error
        if len(body) > MAX_RESULT_BYTES:
            raise FatalError(
                f"{what} has {len(body):,} bytes, and may have {MAX_RESULT_BYTES:,}; "
                "store the data elsewhere, and return its key"
            )
        return EncodedResult(*to_stored(body, content_type))

    def decode(self, encoded: EncodedResult, what: str) -> Any:
        """Raises `UnreadableResultError`."""
        try:
            return self._reader.read(*from_stored(encoded.payload, encoded.content_type)).result
        except DecodeError as error:
            raise UnreadableResultError(
                f"{what} does not fit the return annotation: {error}; use an annotation and a codec that read it"
            ) from error

    def read_back(self, value: object, encoded: EncodedResult, what: str) -> Any:
        """Decode a value that was just encoded, so that a wrong annotation shows now, and not after a crash."""
        decoded = self.decode(encoded, what)
        if not self._is_typed and decoded != value:
            raise UnreadableResultError(
                f"{what} is a {type(value).__name__} that changes when it is decoded without a type; "
                "give the function a return annotation"
            )
        return decoded


def _return_annotation(function: Callable[..., object]) -> Any:
    while isinstance(function, partial):
        function = function.func
    if inspect.isclass(function):
        return function
    target = inspect.unwrap(function)
    if not inspect.isroutine(target):
        target = inspect.unwrap(target.__call__)
    try:
        return return_annotation(target)
    except Exception as error:  # an annotation is any expression
        raise HandlerTypeError(
            f"its return annotation cannot be resolved: {error}; import what it names at run time"
        ) from error


def _value_type(annotation: Any) -> Any:
    """Return the type of the value after `await`. An `Ack` is an outcome, and never kept."""
    annotation = without_alias(annotation)
    origin, parts = typing.get_origin(annotation), typing.get_args(annotation)
    if origin in (Awaitable, Coroutine) and parts:
        return _value_type(parts[-1])
    if is_union(annotation):
        return reduce(lambda one, other: one | other, [_value_type(each) for each in parts if each is not Ack])
    return Any if isinstance(annotation, typing.TypeVar) else annotation


@lru_cache(maxsize=_READER_CACHE_SIZE)
def _reader_of(kind: Any, codecs: Codecs) -> Reader[Any]:
    return Reader(codecs, msgspec.defstruct("Result", [("result", kind)], module=__name__))
