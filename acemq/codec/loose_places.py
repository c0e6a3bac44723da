"""Keeps the types of numbers, bytes and keys where a loose annotation, such as `dict[str, Any]`, reads them as text.

The places of such values are recorded, and the values are restored from them. Times, UUIDs and tuples keep their JSON
form as values, because programs expect that.
"""

import copy
from base64 import b64encode
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import date, datetime, time
from decimal import Decimal
from functools import lru_cache, partial
from typing import Any
from uuid import UUID

import msgspec

from acemq.codec.changes import are_equal, declared_in, field_values
from acemq.codec.class_parts import DICTS, MAX_CACHED_CLASSES, is_model, is_record
from acemq.codec.defaults import Candidate, candidates_of
from acemq.codec.not_finite import is_not_finite
from acemq.codec.pydantic_models import schema_nodes

type Step = str | int | None
"""A key or field, an index, or `None` for each item of a list."""
type Place = tuple[Step, ...]
"""The steps to a value, and then the name of its reader."""
type Readers = Mapping[str, tuple[type, Callable[[str], object]]]

# These names are stored, so they must not change.
_VALUE_READERS: Readers = {
    "Decimal": (Decimal, partial(msgspec.convert, type=Decimal)),
    "bytes": (bytes, partial(msgspec.convert, type=bytes)),
    "float": (float, float),
    "utf-8": (bytes, str.encode),  # pydantic writes bytes in this way.
}
_KEY_READERS: Readers = {
    f"keys {kind.__name__}": (kind, partial(msgspec.convert, type=kind, strict=False))
    for kind in (int, float, bool, Decimal, bytes, UUID, date, datetime, time)
}


def places_for(given: object, decoded: object, annotation: Any) -> Iterator[str]:
    """Yield texts for `restored`, the shorter one first. Neither converts a value that was given as text.

    In the shorter one, the items of a list share one place.
    """
    exact = dict.fromkeys(_places(given, decoded, (), is_shared=False))
    shared = dict.fromkeys(_places(given, decoded, (), is_shared=True))
    if shared != exact:
        with suppress(ValueError):  # An item may have another text at that place.
            read = _restored(decoded, shared, candidates_of(annotation))
            if exact.keys() >= {*_places(read, decoded, (), is_shared=False)}:
                yield msgspec.json.encode([*shared]).decode()
    yield msgspec.json.encode([*exact]).decode()


def restored(decoded: object, places: str, annotation: Any) -> Any:
    """Return the value with its types, except where the annotation asks for text. Raises `ValueError`."""
    return _restored(decoded, msgspec.json.decode(places, type=list[Place]), candidates_of(annotation))


def are_alike(given: object, read: object) -> bool:
    """NaN equals nothing, but its faithful copy has the same `repr`."""
    with suppress(Exception):  # The `repr` of a program's class may raise anything.
        return are_equal(given, read) or repr(given) == repr(read)
    return False


# Recording


def _places(given: Any, decoded: Any, way: Place, *, is_shared: bool) -> Iterator[Place]:
    if decoded.__class__ is str:
        yield from ((*way, name) for name in _readers_for([given], [decoded], _VALUE_READERS))
    elif _has_items(given) and _has_items(decoded):
        # A tuple is usually a row, whose items differ in their types.
        is_one_place = is_shared and not issubclass(given.__class__, tuple)
        for index, pair in enumerate(zip(given, decoded, strict=False)):
            yield from _places(*pair, (*way, None if is_one_place else index), is_shared=is_shared)
    elif _has_fields(given) and _has_fields(decoded):
        sent = field_values(given)
        arrived = field_values(decoded)
        yield from ((*way, name) for name in _readers_for([*sent], [*arrived], _KEY_READERS))
        in_order = sent.values() if len(sent) == len(arrived) else [None] * len(arrived)
        for (key, item), beside in zip(arrived.items(), in_order, strict=True):
            if not _is_unsent(decoded, key):
                yield from _places(sent.get(key, beside), item, (*way, str(key)), is_shared=is_shared)


def _readers_for(values: Sequence[Any], texts: Sequence[Any], readers: Readers) -> list[str]:
    """Return the name of the first reader that makes exactly these values from the texts, if there is one."""
    if values and all(each.__class__ is str for each in texts):
        for name, (kind, read) in readers.items():
            with suppress(ValueError):
                if all(each.__class__ is kind for each in values) and are_alike(values, [*map(read, texts)]):
                    return [name]
    return []


def _has_items(value: Any) -> bool:
    return issubclass(value.__class__, list | tuple)


def _has_fields(value: Any) -> bool:
    return issubclass(value.__class__, DICTS) or is_record(value.__class__)


def _is_unsent(record: Any, name: Any) -> bool:
    """A private attribute of a model is not in the body, and may refer to its parent."""
    return is_model(record.__class__) and name.startswith("_")


# Restoring


def _restored(value: Any, places: Iterable[Place], declared: list[Candidate]) -> Any:
    """The given value stays as it is. A place that it lacks is passed over, as its class may have changed."""
    inner = defaultdict[Step, list[Place]](list)
    names: list[Step] = []
    for first, *rest in places:
        if rest:
            inner[first].append(tuple(rest))
        elif first in _VALUE_READERS or first in _KEY_READERS:
            names.append(first)
        else:
            raise ValueError("a later version has written this place")

    def part(item: Any, own: list[Place], key: str | int) -> Any:
        return _restored(item, own, [each for outer in declared for each in outer.at(key)]) if own else item

    kind: Any = value.__class__
    if kind is str:
        read = _reader_among(names, _VALUE_READERS)
        return value if read is None or (declared and all(each.kind is str for each in declared)) else read(value)
    if _has_items(value):
        items = [part(item, inner[None] + inner[index], index) for index, item in enumerate(value)]
        return getattr(kind, "_make", kind)(items)
    if issubclass(value.__class__, DICTS):
        entries = {key: part(item, inner[str(key)], key) for key, item in value.items()}
        read = _reader_among(names, _KEY_READERS)
        if read is None or (declared and all(each.has_text_keys for each in declared if each.reads_objects)):
            return _with_entries(value, entries)
        return _with_entries(value, {read(key) if key.__class__ is str else key: item for key, item in entries.items()})
    return _with_restored_fields(value, inner) if is_record(kind) else value


def _with_entries(mapping: Any, entries: Mapping[Any, object]) -> Any:
    """A copy keeps what the constructor of a subclass would need, such as the factory of a `defaultdict`."""
    kind: Any = mapping.__class__
    if not issubclass(mapping.__class__, dict):
        return kind(entries)
    copied = copy.copy(mapping)
    copied.clear()
    for key, item in entries.items():
        copied[key] = item
    return copied


def _reader_among(names: Iterable[Step], readers: Readers) -> Callable[[str], object] | None:
    return next((read for name, (_, read) in readers.items() if name in names), None)


def _with_restored_fields(record: Any, places: Mapping[Step, list[Place]]) -> Any:
    kind: Any = record.__class__
    fields = {name: item for name, item in field_values(record).items() if name in places}
    return with_fields(
        record, {name: _restored(item, places[name], candidates_in(kind, name)) for name, item in fields.items()}
    )


def with_fields(record: Any, fields: Mapping[str, Any]) -> Any:
    """The constructor would run the validators again, so the fields are set in a copy."""
    kind: Any = record.__class__
    copied = copy.copy(record)
    for name, new in fields.items():
        if issubclass(kind, msgspec.Struct):
            msgspec.structs.force_setattr(
                copied, kind.__struct_fields__[kind.__struct_encode_fields__.index(name)], new
            )
        elif is_model(kind) and name == "model_extra":
            if new is not None:
                copied.model_extra.update(new)
        else:
            object.__setattr__(copied, name, new)
    return copied


@lru_cache(MAX_CACHED_CLASSES)
def candidates_in(kind: Any, name: str) -> list[Candidate]:
    return [each for member in declared_in(kind).get(name, ()) for each in candidates_of(member)]


# Values that a codec refuses: written as text, and restored like the others


def with_texts(value: Any, declared: list[Candidate]) -> Any:
    """Return a copy with text for NaN, infinity and bytes that are not UTF-8, which pydantic cannot write.

    Only loose places change, because other annotations could read the text as another value. If nothing changes, the
    value itself is returned.
    """
    kind: Any = value.__class__
    if issubclass(kind, list | tuple):
        return _with_changed_items(value, declared)
    if issubclass(kind, DICTS):
        entries = _changed(field_values(value), declared)
        return {**field_values(value), **entries} if entries else value
    if is_record(kind):
        fields = {
            name: new
            for name, item in field_values(value).items()
            if (inner := _declared_for(kind, name)) and (new := with_texts(item, inner)) is not item
        }
        return with_fields(value, fields) if fields else value
    return _text_for(value) if declared and all(each.kind in (Any, object) for each in declared) else value


def _with_changed_items(sequence: Any, declared: list[Candidate]) -> Any:
    given: list[Any] = [*sequence]
    items = _changed(dict(enumerate(given)), declared)
    if not items:
        return sequence
    make = getattr(sequence, "_make", sequence.__class__)  # A named tuple has the first.
    return make([items.get(index, item) for index, item in enumerate(given)])


def _declared_for(kind: Any, name: str) -> list[Candidate]:
    if is_model(kind) and name == "model_extra" and not any("extras_schema" in node for node in schema_nodes(kind)):
        return candidates_of(Any)
    return candidates_in(kind, name)


def _changed(items: dict[Any, Any], declared: list[Candidate]) -> dict[Any, Any]:
    return {
        key: new
        for key, item in items.items()
        if (new := with_texts(item, [each for outer in declared for each in outer.at(key)])) is not item
    }


def _text_for(value: Any) -> object:
    if value.__class__ is bytes and value.decode(errors="ignore").encode() != value:
        return b64encode(value).decode()
    return str(float(value)) if is_not_finite(value) else value
