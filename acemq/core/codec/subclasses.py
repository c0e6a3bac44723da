"""Finds objects of a subclass in a payload. A body names no class, so they would arrive as their base class."""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache
from typing import Any, TypeVar

from acemq.core.codec.class_parts import (
    COLLECTIONS,
    MAX_CACHED_CLASSES,
    field_types,
    is_record,
    parts_of,
    without_parameters,
)
from acemq.core.codec.codecs import Codecs, is_async
from acemq.core.codec.formats import AnyCodec
from acemq.core.codec.reader import PayloadType
from acemq.errors import DecodeError, EncodeError

_Classes = frozenset[Any]
_DEFAULT_CODECS = Codecs.default()


def check_not_subclass(payload: object, into: Any, codec: AnyCodec | Codecs) -> None:
    """Raise `EncodeError` if the payload, or an object in it, would arrive as a base class of its own class.

    It is for senders that know the class `into` of their consumers. A payload of any other class passes.
    """
    kind: Any = payload.__class__
    if kind is into and not _record_fields(kind):
        return
    if isinstance(into, PayloadType):
        into = into.into
    declared = _declared_in(into)
    if not declared or not (found := _subclasses_in(payload, declared)):
        return
    # A validator or a codec of the user may keep subclasses. An awaited codec has a store, and is not tried.
    trial = _DEFAULT_CODECS if is_async(codec) else Codecs.of(codec)
    try:
        kept = _subclasses_in(trial.decode(trial.encode(payload), into), declared)
    except (DecodeError, TypeError):
        kept = {}
    for given, base in found.items():
        if given not in kept:
            raise EncodeError(
                f"an object of class {given.__name__} would arrive as {base.__name__}, the class that is declared; "
                f"send a {base.__name__}, or declare a union of tagged classes"
            )


def _subclasses_in(value: Any, declared: _Classes) -> dict[type, type]:
    """Return the classes in a value that extend a declared class, each with that class."""
    found: dict[type, type] = {}
    left = [(value, declared)]
    seen = set[int]()
    while left:
        value, declared = left.pop()
        if id(value) in seen:
            continue
        seen.add(id(value))
        kind = value.__class__
        if kind in declared or without_parameters(kind) in declared:
            for name, classes, is_generic in _record_fields(kind):
                left.append((getattr(value, name, None), classes | declared if is_generic else classes))
        elif issubclass(kind, (dict, *COLLECTIONS)):
            items = value.values() if issubclass(kind, dict) else value
            if any(each not in declared or _record_fields(each) for each in set(map(type, items))):
                left += [(each, declared) for each in items]
        elif base := next((each for each in kind.__mro__ if each in declared), None):
            found[kind] = base
    return found


def _declared_in(annotation: Any) -> _Classes:
    try:
        return _records_in(annotation)
    except TypeError:  # The annotation is not hashable.
        return _records_in.__wrapped__(annotation)


@lru_cache(MAX_CACHED_CLASSES)
def _records_in(annotation: Any) -> _Classes:
    """Return the record classes that an annotation names, without those in their fields."""
    records = [*filter(is_record, _outer_parts(annotation))]
    return frozenset([*records, *map(without_parameters, records)])


def _outer_parts(annotation: Any) -> Iterator[Any]:
    return parts_of(annotation, fields_of=lambda kind: not is_record(kind))


@lru_cache(MAX_CACHED_CLASSES)
def _record_fields(kind: Any) -> tuple[tuple[str, _Classes, bool], ...]:
    """Return the fields that may contain records: the name, the record classes, and whether it has a type variable."""
    if not is_record(kind):
        return ()
    fields = [
        (name, _declared_in(annotation), any(isinstance(each, TypeVar) for each in _outer_parts(annotation)))
        for name, annotation in field_types(kind).items()
    ]
    return tuple(field for field in fields if field[1] or field[2])
