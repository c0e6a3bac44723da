"""Converts values for the script and back. In Lua, times and durations are microseconds, and `None` is no field."""

from collections.abc import Callable, Mapping
from datetime import UTC, datetime, timedelta
from functools import cache, partial
from typing import Any, cast

import msgspec
from msgspec import inspect

from acemq.jobs.stores.rules import storable

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
MICROSECOND = timedelta(microseconds=1)
MAX_MICROSECONDS = 2**53
"""The numbers of Lua are exact up to here: 285 years, or the year 2255."""
STAMP_LENGTH = 16


def to_microseconds(value: datetime | timedelta) -> int:
    return min((value - EPOCH if isinstance(value, datetime) else value) // MICROSECOND, MAX_MICROSECONDS)


def to_datetime(microseconds: int) -> datetime:
    return EPOCH + MICROSECOND * microseconds


def stamp(moment: datetime) -> str:
    """Return a time as the entries of an index begin with it."""
    return f"{max(0, to_microseconds(moment)):0{STAMP_LENGTH}}"


def for_lua(value: object) -> Any:
    match value:
        case str():
            return storable(value)
        case int() | float() | None:
            return value
        case datetime() | timedelta():
            return to_microseconds(value)
        case msgspec.Struct():
            return for_lua(msgspec.structs.asdict(value))
        case Mapping():
            fields = cast("Mapping[str, object]", value)
            return {name: for_lua(field) for name, field in fields.items() if field is not None}
        case _:
            return [for_lua(item) for item in cast("list[object]", value)]


def from_lua[T](kind: type[T], fields: Mapping[str, Any]) -> T:
    """Return a struct from a table of the script. Other fields of the table are ignored."""
    converters = _converters(cast("type", kind))
    return kind(**{name: convert(fields[name]) for name, convert in converters.items() if name in fields})


@cache
def _converters(kind: type) -> dict[str, Callable[[Any], object]]:
    described = cast("inspect.StructType", inspect.type_info(kind))
    return {field.name: _converter(field.type) for field in described.fields}


def _converter(kind: inspect.Type) -> Callable[[Any], object]:
    match kind:
        case inspect.UnionType():  # The other member of the union is `None`.
            return _converter(kind.types[0])
        case inspect.DateTimeType():
            return to_datetime
        case inspect.TimeDeltaType():
            return MICROSECOND.__mul__
        case inspect.EnumType():
            return kind.cls
        case inspect.VarTupleType():
            return tuple
        case inspect.StructType():
            return partial(from_lua, kind.cls)
        case _:
            return lambda value: value
