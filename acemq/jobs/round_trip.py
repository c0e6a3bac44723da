"""Finds data that a value has lost by being encoded and then decoded by an annotation.

Another form of the same data is no loss: a tuple may arrive as a list, a UUID as text, and a dataclass as a dict.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator
from typing import Any

import msgspec

from acemq.codec.foreign_classes import is_pydantic

_BYTES = (bytes, bytearray, memoryview)
_COLLECTIONS = (list, tuple, set, frozenset)


def are_equal(given: object, decoded: object) -> bool:
    try:
        return bool(given == decoded)
    except Exception:  # a class may compare in any way, as an array of NumPy does
        return False


def find_loss(name: str, given: object, decoded: object) -> str | None:
    """Describe the first loss, and its place within `name`. The text has no values, as they may be secret."""
    left: list[tuple[str, Any, Any]] = [(name, given, decoded)]
    seen: set[tuple[int, int]] = set()  # a part may refer to its parent, in a field that is not encoded
    while left:
        place, before, after = left.pop()
        if (pair := (id(before), id(after))) in seen or are_equal(before, after):
            continue
        seen.add(pair)
        if _is_garbled(before, after):
            return f"`{place}` is bytes, and would arrive as base64 text"
        if _is_garbled(after, before):
            return f"`{place}` is text, and would be decoded as base64 into other bytes"
        for inner, one, other in _parts(before, after):
            if other is msgspec.NODEFAULT:
                return f"`{place}{inner}` would be lost, as the annotation has no such field"
            left.append((place + inner, one, other))
    return None


def _is_garbled(data: Any, text: object) -> bool:
    # pydantic converts between the two by UTF-8.
    return isinstance(text, str) and issubclass(data.__class__, _BYTES) and data != text.encode(errors="replace")


def _parts(given: Any, decoded: Any) -> Iterator[tuple[str, object, object]]:
    """Yield the place of each part, the given part, and the decoded one. `NODEFAULT`: it has not arrived."""
    kinds: tuple[type, type] = given.__class__, decoded.__class__
    if all(issubclass(kind, _COLLECTIONS) for kind in kinds):
        yield from (("[…]", *pair) for pair in zip(given, decoded, strict=False))
    elif all(issubclass(kind, dict) for kind in kinds):
        converted = (key for key in decoded if key not in given)  # such as 1 to "1"; they keep their order
        for key, value in given.items():
            arrived = key if key in decoded else next(converted, msgspec.NODEFAULT)
            yield "[…]", key, arrived
            yield "[…]", value, decoded.get(arrived)
    elif (before := _fields(given)) is not None and (after := _fields(decoded)) is not None:
        # A class may leave its defaults out of a dict, and pydantic has aliases that other classes know nothing of.
        needs_all = not issubclass(kinds[1], dict) and is_pydantic(kinds[0]) == is_pydantic(kinds[1])
        for name, value in before.items():
            if value is not msgspec.UNSET and (needs_all or name in after):
                yield f".{name}", value, after.get(name, msgspec.NODEFAULT)


def _fields(value: Any) -> dict[Any, object] | None:
    kind: Any = value.__class__
    if issubclass(kind, msgspec.Struct):
        fields = dict(zip(value.__struct_encode_fields__, msgspec.structs.astuple(value), strict=True))
        config = value.__struct_config__
        return fields if config.tag_field is None else {**fields, config.tag_field: config.tag}
    if dataclasses.is_dataclass(kind):
        names = [field.name for field in dataclasses.fields(value)]
    elif hasattr(value, "__attrs_attrs__"):
        names = [field.name for field in value.__attrs_attrs__]
    elif is_pydantic(kind):
        names = [*getattr(kind, "model_fields", ())]
    else:
        return value if issubclass(kind, dict) else None
    return {name: getattr(value, name) for name in names if hasattr(value, name)}
