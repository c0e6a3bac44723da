"""Return values of tasks and steps: encoded by the codec, and decoded by the function's return annotation."""

import inspect
import sys
import typing
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Iterator
from contextlib import suppress
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from functools import lru_cache, partial, reduce
from typing import Any
from uuid import UUID

import msgspec

from acemq._util.inspection import is_union, members_of, return_annotation, without_alias, without_misread_aliases
from acemq.codec import Codecs, Reader
from acemq.codec.changes import CONVERSION_ADVICE, Change, find_changes, warn_of_changes, warn_of_lost_zone
from acemq.codec.class_parts import is_model, is_record
from acemq.codec.defaults import candidates_of
from acemq.codec.foreign_classes import writing_paths
from acemq.codec.loose_places import are_alike, places_for, restored, with_texts
from acemq.core.ack import Ack
from acemq.errors import DecodeError, EncodeError, FatalError, HandlerTypeError, UnreadableResultError
from acemq.jobs.formats.notes import Stamp
from acemq.jobs.tasks.arguments import from_stored, to_stored
from acemq.jobs.tasks.snooze import JobRestart, JobSnooze
from acemq.jobs.values import MAX_ENTRY_BYTES, EncodedResult

_READER_CACHE_SIZE = 512
_STANDARD_TYPES = {kind.__name__: kind for kind in (UUID, datetime, date, time, timedelta, Decimal, bytes)}
"""Types that need no annotation, as the stored result names them. Functions such as `uuid4` have none."""
_NO_DATA = (Awaitable, Coroutine, Ack, JobSnooze, JobRestart)
_NO_LIMIT = sys.maxsize

type _Write = Callable[[dict[str, object]], EncodedResult]


class ResultCodec:
    """Encodes and decodes the results of one type. `what` names the result in errors.

    A result is stored as `{"result": …}`, as not every codec writes a bare value. It may have further fields:

    - `type` is one of the standard types.
    - `subclass` is the annotation and the name of the class that extends it.
    - `unfit` is an annotation that would change the value, with the reason.
    - `places` brings such a value back, and comes with `unfit`.
    - `converted` is the change by a class that converts its own output again, and then the keys of its fields.
    - `stamp` belongs to the result of a step.
    """

    def __init__(self, kind: Any, codecs: Codecs) -> None:
        """Raises `HandlerTypeError` if nothing can be decoded into `kind`."""
        self._codecs = codecs
        self._kind = Any if kind is object else kind
        try:
            hash(kind)
        except TypeError:  # `Annotated` may hold anything
            self._reader = _reader_of.__wrapped__(kind, codecs)
        else:
            self._reader = _reader_of(kind, codecs)

    def encode(
        self, value: object, what: str, stamp: Stamp | None = None, *, most: int = MAX_ENTRY_BYTES
    ) -> EncodedResult:
        """Encode a value, also one that does not fit. `decode` restores it, or refuses it until a correction.

        Raises `FatalError`, also above `most` bytes: a retry would repeat the work, and fail in the same way.
        """
        write = partial(self._write, what=what, stamp=stamp, most=most)
        if self._kind is Any and type(value) in _STANDARD_TYPES.values():
            warn_of_lost_zone(what, value, None, (datetime, "result"))
            return write({"result": value, "type": type(value).__name__})
        encoded = write({"result": value})
        try:
            decoded = self.decode(encoded, what)
        except UnreadableResultError:
            return encoded
        changes = self._changes(value, decoded, what)
        if not changes:
            return encoded
        if (named := self._as_subclass(value, decoded, what, write)) is not None:
            return named
        unfit: dict[str, object] = {"result": value, "unfit": [repr(self._kind), changes[0].text]}
        if conversions := [change for change in changes if change.kind == "converted"]:
            unfit["converted"] = [conversions[0].text, *map(_written_key, conversions)]
        return self._with_places(unfit, decoded, what, write) or write(unfit)

    def decode(self, encoded: EncodedResult, what: str) -> Any:
        """Return the value of a stored result, or raise `UnreadableResultError`."""
        read = self._read(encoded, what)
        if read.unfit is not None:
            return self._read_unfit(encoded, read, what)
        if read.subclass is not None:
            try:
                return self._read_subclass(encoded, read.result.__class__, read.subclass[1], what)
            except UnreadableResultError:
                if read.subclass[0] == repr(self._kind):  # otherwise the annotation has been corrected
                    raise
        return read.result

    def check(self, encoded: EncodedResult, what: str) -> None:
        """Raise as `decode` does, but leave a value that the annotation changes to the reader. The work is done."""
        self._read(encoded, what)

    def _read(self, encoded: EncodedResult, what: str) -> Any:
        try:
            stored = from_stored(encoded.payload, encoded.content_type)
            read = self._reader.read(*stored)
            if self._kind is Any and read.type in _STANDARD_TYPES:
                read = _reader_of(_STANDARD_TYPES[read.type], self._codecs).read(*stored)
        except DecodeError as error:
            raise UnreadableResultError(
                f"{what} does not fit the return annotation: {error}; use an annotation and a codec that read it"
            ) from error
        return read

    def _with_places(self, unfit: dict[str, object], decoded: object, what: str, write: _Write) -> EncodedResult | None:
        """Encode a result with the places of its values that became text. `None`: no places bring it back."""
        value = unfit["result"]
        with suppress(Exception):  # A class may raise anything when it is rebuilt, and the work is done by now.
            for places in places_for(value, decoded, self._kind):
                with suppress(FatalError):  # With these places, the result may be too large.
                    encoded = write({**unfit, "places": places})
                    read = restored(self._read(encoded, what).result, places, self._kind)
                    if all(change.kind == "converted" for change in self._changes(value, read, what)):
                        return encoded
        return None

    def _read_unfit(self, encoded: EncodedResult, read: Any, what: str) -> Any:
        value = read.result
        annotation, change = read.unfit
        if read.places:
            try:
                value = restored(value, read.places, self._kind)
            except ValueError:
                raise UnreadableResultError(f"{what} cannot be restored: {change}; upgrade this worker") from None
        elif annotation == repr(self._kind):
            raise UnreadableResultError(
                f"{what} changes when it is decoded: {change}; give the function a return annotation that fits"
            )
        if read.converted and not self._is_as_stored(value, encoded, read.converted[1:], what):
            raise UnreadableResultError(f"{what} changes when it is decoded: {read.converted[0]}; {CONVERSION_ADVICE}")
        return value

    def _is_as_stored(self, value: object, encoded: EncodedResult, keys: Iterable[str], what: str) -> bool:
        """Whether these fields, encoded again, are what is stored. The annotation does not show a corrected class."""
        plain = ResultCodec(Any, self._codecs)
        stored = plain._read(encoded, what).result
        again = plain._read(self._write({"result": value}, what), what).result
        for key in keys:
            # Some classes write no keys, such as a `RootModel`. Then the whole result counts.
            old, new = (found, [*_under(key, again)]) if (found := [*_under(key, stored)]) else (stored, again)
            if not all(change.is_slight for change in find_changes(key, old, new, ResultCodec, Any)):
                return False
        return True

    def _copy_of(self, value: object, what: str) -> Any:
        return self._read(self._write({"result": value}, what), what).result

    def _as_subclass(self, value: object, decoded: object, what: str, write: _Write) -> EncodedResult | None:
        """Encode an object of a subclass with the name of its class. `None`: that does not bring it back.

        A refusal would come after the work is done, so the result keeps its class if it can.
        """
        if type(value) is type(decoded) or not isinstance(value, type(decoded)):
            return None
        named = write({"result": value, "subclass": [repr(self._kind), class_name(type(value))]})
        try:
            read = self.decode(named, what)
        except UnreadableResultError:
            return None
        if type(read) is type(value) and not self._changes(value, read, what):
            return named
        return None

    def _read_subclass(self, encoded: EncodedResult, base: type, name: str, what: str) -> Any:
        # Only loaded subclasses count: a stored name must not import code.
        kinds = [kind for kind in subclasses_of(base) if kind.__qualname__ == name.partition(":")[2]]
        # The module may be `__main__` in one process only. `slots=True` leaves an earlier class of the same name.
        kinds = [kind for kind in kinds if class_name(kind) == name][-1:] or kinds
        if len({*map(class_name, kinds)}) != 1:
            raise UnreadableResultError(
                f"{what} is of class {name}, which is no loaded subclass of {base.__name__}; import it, or give the "
                "function a return annotation that fits"
            )
        try:
            return _reader_of(kinds[-1], self._codecs).read(*from_stored(encoded.payload, encoded.content_type)).result
        except (DecodeError, HandlerTypeError) as error:
            raise UnreadableResultError(f"{what} does not fit its class {name}: {error}") from error

    def _changes(self, value: object, decoded: object, what: str) -> list[Change]:
        """Return the changes that make a result unfit. Smaller ones are only warned of."""
        if self._kind is Any:
            if are_alike(value, decoded):
                return []
            return [Change("unreadable", f"it is a {type(value).__name__}, and no type is given", None)]
        warn_of_lost_zone(what, value, decoded, (type(value), "result"))  # Many steps return the same class.
        changes = find_changes("result", value, decoded, type(value), self._kind, partial(self._copy_of, what=what))
        if not changes:
            return changes
        severe = [change for change in changes if change.kind != "changed"]
        if not severe:
            warn_of_changes(what, changes)
        return severe

    def _write(
        self, fields: dict[str, object], what: str, stamp: Stamp | None = None, most: int = _NO_LIMIT
    ) -> EncodedResult:
        """A refusal would come after the work is done, so a loose place gets text for what the codec refuses."""
        try:
            return self._write_stamped(fields, what, stamp, most)
        except FatalError as error:
            value = fields["result"]
            if isinstance(error.__cause__, EncodeError):
                with suppress(Exception):  # The value may contain itself, or a class that cannot be copied.
                    value = with_texts(value, candidates_of(self._kind))
            if value is fields["result"]:
                raise
        return self._write_stamped({**fields, "result": value}, what, stamp, most)

    @writing_paths()
    def _write_stamped(self, fields: dict[str, object], what: str, stamp: Stamp | None, most: int) -> EncodedResult:
        if stamp is not None and _passes_over_stamps(self._codecs):
            with suppress(FatalError):  # A result of nearly the largest size goes without its stamp.
                return write_fields({**fields, "stamp": msgspec.json.encode(stamp).decode()}, self._codecs, what, most)
        return write_fields(fields, self._codecs, what, most)


def _written_key(change: Change) -> str:
    field: Any = change.field
    kind, name = field
    alias = getattr(kind.model_fields.get(name), "serialization_alias", None) if is_model(kind) else None
    return str(alias or name)


def _under(key: str, data: Any) -> Iterator[object]:
    """Yield the values of this key, at any depth of plain data."""
    if data.__class__ is list:
        for item in data:
            yield from _under(key, item)
    elif data.__class__ is dict:
        for name, item in data.items():
            yield from [item] if name == key else _under(key, item)


@lru_cache(maxsize=_READER_CACHE_SIZE)
def _passes_over_stamps(codecs: Codecs) -> bool:
    """Whether a reader that does not know the field ignores it. A program's own codec may refuse it."""
    try:
        _reader_of(str, codecs).read(*codecs.write({"result": "a", "stamp": "b"}))
    except EncodeError, DecodeError:
        return False
    return True


def write_fields(
    fields: dict[str, object], codecs: Codecs, what: str, most: int, verb: str = "return"
) -> EncodedResult:
    """Encode the fields of a result. Raises `FatalError` if they cannot be encoded, or are too large."""
    try:
        body, content_type = codecs.write(fields)
    except EncodeError as error:
        raise FatalError(f"{what} cannot be encoded: {error}") from error
    if len(body) > most:
        raise FatalError(
            f"{what} has {len(body):,} bytes, and may have {most:,}; store the data elsewhere, and {verb} its key"
        )
    return EncodedResult(*to_stored(body, content_type))


def with_class(value: object) -> dict[str, object]:
    """Return the fields of a value whose reader is not known yet. If that expects a base class, it gets this one."""
    is_own = is_record(kind := type(value))
    return {"result": value, "subclass": ["", class_name(kind)]} if is_own else {"result": value}


def class_name(kind: type) -> str:
    return f"{kind.__module__}:{kind.__qualname__}"


def subclasses_of(base: type[object]) -> list[type]:
    return [each for kind in type.__subclasses__(base) for each in (kind, *subclasses_of(kind))]


def result_type(function: Callable[..., object], *classes: type) -> Any:
    """Return the type of a function's result. Its annotation may name `classes` that its module has not imported.

    Raises `HandlerTypeError`.
    """
    try:
        return _value_type(_annotation_of(function, *classes))
    except Exception as error:  # an annotation is any expression
        raise HandlerTypeError(
            f"its return annotation cannot be resolved: {error}; import what it names at run time"
        ) from error


def declares_restart(function: Callable[..., Any]) -> bool:
    """Whether the return annotation of a task names `JobRestart`."""
    with suppress(Exception):  # Only a task with `keep_result` must have an annotation that can be resolved.
        return JobRestart in members_of(_annotation_of(function, JobRestart))
    return False


def _annotation_of(function: Callable[..., Any], *classes: type) -> Any:
    while isinstance(function, partial):
        function = function.func
    if inspect.isclass(function):
        return function
    target = inspect.unwrap(function)
    if not inspect.isroutine(target):
        target = inspect.unwrap(target.__call__)
    return return_annotation(target, *classes)


def _value_type(annotation: Any) -> Any:
    """Return the type of the value after `await`. An `Ack` is an outcome, and never kept."""
    annotation = _followed(annotation)
    origin = typing.get_origin(annotation)
    parts = typing.get_args(annotation)
    if origin in (Awaitable, Coroutine) and parts:
        return _value_type(parts[-1])
    if is_union(annotation):
        values = [_value_type(each) for each in parts if each not in (Ack, JobSnooze, JobRestart)]
        return reduce(lambda one, other: one | other, values) if values else annotation
    return Any if isinstance(annotation, typing.TypeVar) else annotation


def _followed(annotation: Any) -> Any:
    """Follow an alias. One such as `Page[int]` stays if it stands for data alone, as stored results name it so."""
    while isinstance(annotation, typing.TypeAliasType):
        annotation = annotation.__value__
    if not isinstance(typing.get_origin(annotation), typing.TypeAliasType):
        return annotation
    outer = (typing.get_origin(each) or each for each in members_of(annotation))
    return without_alias(annotation) if any(each in _NO_DATA for each in outer) else annotation


@lru_cache(maxsize=_READER_CACHE_SIZE)
def _reader_of(kind: Any, codecs: Codecs) -> Reader[Any]:
    fields: list[Any] = [("result", without_misread_aliases(kind))]
    fields += [("type", str, ""), ("places", str, ""), ("converted", tuple[str, ...], ())]
    fields += [(name, tuple[str, str] | None, None) for name in ("subclass", "unfit")]
    return Reader(codecs, msgspec.defstruct("Result", fields, module=__name__))


class _Result(msgspec.Struct):
    result: Any = None
    stamp: str = ""


class RecordReader:
    """Reads a step's record into JSON types, without its annotation. The reader may lack the program's classes."""

    def __init__(self, codecs: Codecs) -> None:
        self._reader: Reader[_Result] = Reader(codecs, _Result)

    def read(self, entry: EncodedResult) -> tuple[Any, Stamp | None]:
        """Return the value and its stamp. Both are `None` if the codec cannot read the record."""
        try:
            record = self._reader.read(*from_stored(entry.payload, entry.content_type))
        except DecodeError:
            return None, None
        return record.result, msgspec.json.decode(record.stamp, type=Stamp) if record.stamp else None
