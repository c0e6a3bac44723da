"""Carries in JSON which fields of a pydantic model are unset, so that a partial update stays partial.

An unset field is written with its value, because consumers may rely on all fields. A blank and a tab before the value
mark it. Every JSON parser skips them. A header would not do: it does not stay with the body in a stored job, a nested
envelope or a delayed message, and it would outlive the body when a handler forwards another payload.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from functools import lru_cache
from operator import attrgetter
from typing import Any

import msgspec

from acemq.core.codec.class_parts import MAX_CACHED_CLASSES
from acemq.core.codec.pydantic_models import Layout, layout_of

log = logging.getLogger("acemq")

_MARK = b" \t"
_MARKED = b'":' + _MARK
"""It can only be the end of a key, as a text of JSON contains no raw tab."""
_MARKED_NULL = msgspec.Raw(_MARK + b"null")
_SUFFIX = "\0"
"""Ends the keys of marked fields in a parsed body."""
_MARKED_BY_SUFFIX = b'\\u0000":'
_fields_set_of = attrgetter("__pydantic_fields_set__")


def mark_unset(model: Any, dumped: Any) -> Any:
    """Mark the unset fields in the dump of a model, and in that of the models within it."""
    _visit_models(model, dumped, _mark)
    return dumped


def _mark(model: Any, layout: Layout, dumped: dict[str, Any]) -> None:
    given = model.__pydantic_fields_set__
    for name, key in layout.optional:
        if name not in given and key in dumped:
            value = dumped[key]
            dumped[key] = _MARKED_NULL if value is None else msgspec.Raw(_MARK + msgspec.json.encode(value))


def _are_all_set(models: Any, layout: Layout) -> bool:
    names = frozenset(name for name, _ in layout.optional)
    return not names or all(map(names.issubset, map(_fields_set_of, models)))


def without_marks(body: bytes) -> bytes:
    """Return a body without the marks of unset fields, as released versions wrote it."""
    return body.replace(_MARKED, b'":') if body.startswith((b"{", b"[")) else body


def keeping_unset(decode: Callable[[bytes], Any]) -> Callable[[bytes], Any]:
    """Wrap a decoder of JSON, so that marked fields do not count as set."""

    def read(body: bytes) -> Any:
        if body.find(_MARKED) < 0:
            return decode(body)
        parsed = msgspec.json.decode(body.replace(_MARKED, _MARKED_BY_SUFFIX))
        try:
            payload = decode(body)
        except Exception:  # a model may refuse the `None` that is its own default, as `name: str = None` does
            payload = decode(msgspec.json.encode(_without_marked_nulls(parsed)))
        _visit_models(payload, parsed, _unset)
        return payload

    return read


def _unset(model: Any, layout: Layout, parsed: dict[str, Any]) -> None:
    for name, key in layout.optional:
        if key + _SUFFIX in parsed:
            model.__pydantic_fields_set__.discard(name)


def _without_marked_nulls(parsed: Any) -> Any:
    if parsed.__class__ is dict:
        return {
            key.removesuffix(_SUFFIX): _without_marked_nulls(value)
            for key, value in parsed.items()
            if value is not None or not key.endswith(_SUFFIX)
        }
    return [*map(_without_marked_nulls, parsed)] if parsed.__class__ is list else parsed


def _visit_models(value: Any, plain: Any, visit: Callable[[Any, Layout, dict[str, Any]], None]) -> None:
    """Visit each model with optional fields, inner ones first. `plain` is the value as dicts and lists.

    Parts that a validator or serializer has given another shape are left out, and so are sets, which have no order.
    """
    kind = value.__class__
    shape = plain.__class__
    if (layout := layout_of(kind)) is not None:
        if layout.is_root:
            _visit_models(value.root, plain, visit)
        elif shape is dict:
            for name, key in layout.nested:
                if inner := plain.get(key) or plain.get(key + _SUFFIX):
                    _visit_models(getattr(value, name, None), inner, visit)
            if layout.optional:
                visit(value, layout, plain)
    elif shape is list and issubclass(kind, (list, tuple)) and len(value) == len(plain):
        kinds = set[type](map(type, value))
        layout = layout_of(kinds.pop()) if len(kinds) == 1 else None
        flat = layout if layout and not layout.nested else None  # the usual long list, which needs no recursion
        if flat is not None and visit is _mark and _are_all_set(value, flat):
            return
        for each, inner in zip(value, plain, strict=True):
            if flat is not None and inner.__class__ is dict:
                visit(each, flat, inner)
            else:
                _visit_models(each, inner, visit)
    elif shape is dict and issubclass(kind, dict):
        in_order = plain.values() if len(value) == len(plain) else [None] * len(value)
        for (key, each), inner in zip(value.items(), in_order, strict=True):
            # Keys such as UUIDs are text in `plain`, and keep their order.
            _visit_models(each, plain.get(key, inner), visit)


def warn_of_unset(model: Any, format_name: str) -> None:
    """Warn once if a format without marks gets a partial update: a model with unset fields and no required one."""
    kind = model.__class__
    if len(model.__pydantic_fields_set__) < _fields_if_all_optional(kind):
        _warn_once(kind, format_name)


@lru_cache(MAX_CACHED_CLASSES)
def _fields_if_all_optional(kind: Any) -> int:
    fields = kind.model_fields.values()
    return 0 if any(field.is_required() for field in fields) else len(fields)


@lru_cache(MAX_CACHED_CLASSES)
def _warn_once(kind: Any, format_name: str) -> None:
    log.warning(
        "the unset fields of %s arrive as set, because %s cannot mark them. For a partial update, use JSON or send "
        "model_dump(exclude_unset=True)",
        *(kind.__name__, format_name),
    )
