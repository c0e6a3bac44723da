"""Finds data that is garbled when a value is encoded and then decoded by an annotation.

Another form of the same data is fine: a tuple may arrive as a list, a UUID as text, and a dataclass as a dict. An
object of a subclass must not arrive as its base class.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator
from typing import Any

import msgspec

from acemq.core.codec.class_parts import COLLECTIONS, is_pydantic, is_record, without_parameters

_BYTES = (bytes, bytearray, memoryview)


def are_equal(given: object, decoded: object) -> bool:
    if given.__class__ is not decoded.__class__ and is_record(decoded.__class__):
        return False  # a class may compare by its id alone
    try:
        return bool(given == decoded)
    except Exception:  # a class may compare in any way, as an array of NumPy does
        return False


def find_garbling(name: str, given: object, decoded: object) -> str | None:
    """Describe the first garbled part, and its place within `name`. The text has no values, as they may be secret."""
    left: list[tuple[str, Any, Any, bool]] = [(name, given, decoded, False)]
    seen: set[tuple[int, int]] = set()  # a part may refer to its parent, in a field that is not encoded
    while left:
        place, before, after, is_in_model = left.pop()
        if (pair := (id(before), id(after))) in seen or are_equal(before, after):
            continue
        seen.add(pair)
        if _is_garbled(before, after):
            return f"`{place}` is bytes, and would arrive as base64 text"
        if _is_garbled(after, before):
            return f"`{place}` is text, and would be decoded as base64 into other bytes"
        kind = without_parameters(before.__class__)
        arrived = without_parameters(after.__class__)
        # Unrelated classes with the same fields are another form of the data. In a model, they are members of a union.
        if (
            kind is not arrived
            and is_record(kind)
            and is_record(arrived)
            and (is_in_model or issubclass(kind, arrived))
        ):
            return f"`{place}` is of class {kind.__name__}, and would arrive as {arrived.__name__}"
        is_in_model = is_in_model or (kind is arrived and is_pydantic(kind))
        left += [(place + inner, one, other, is_in_model) for inner, one, other in _parts(before, after)]
    return None


def _is_garbled(data: Any, text: object) -> bool:
    # pydantic converts between the two by UTF-8.
    return isinstance(text, str) and issubclass(data.__class__, _BYTES) and data != text.encode(errors="replace")


def _parts(given: Any, decoded: Any) -> Iterator[tuple[str, object, object]]:
    """Yield the place of each part, the given part, and the decoded one."""
    kinds: tuple[type, type] = given.__class__, decoded.__class__
    if all(issubclass(kind, COLLECTIONS) for kind in kinds):
        yield from (("[…]", *pair) for pair in zip(given, decoded, strict=False))
    elif all(issubclass(kind, dict) for kind in kinds):
        # A codec may convert keys, such as 1 to "1". They keep their order.
        converted = (key for key in decoded if key not in given)
        for key, value in given.items():
            arrived = key if key in decoded else next(converted, None)
            yield "[…]", key, arrived
            yield "[…]", value, decoded.get(arrived)
    elif (before := _fields(given)) is not None and (after := _fields(decoded)) is not None:
        yield from ((f".{name}", value, after.get(name)) for name, value in before.items())


def _fields(value: Any) -> dict[Any, object] | None:
    kind: Any = value.__class__
    if issubclass(kind, msgspec.Struct):
        return dict(zip(value.__struct_encode_fields__, msgspec.structs.astuple(value), strict=True))
    if dataclasses.is_dataclass(kind):
        names = [field.name for field in dataclasses.fields(value)]
    elif hasattr(value, "__attrs_attrs__"):
        names = [field.name for field in value.__attrs_attrs__]
    elif is_pydantic(kind):
        names = [*getattr(kind, "model_fields", ())]
    else:
        return value if issubclass(kind, dict) else None
    return {name: getattr(value, name) for name in names if hasattr(value, name)}
