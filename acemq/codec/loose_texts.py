"""Turns what a codec refuses in a loose place of a result into text, which `loose_places` brings back."""

from base64 import b64encode
from typing import Any

from acemq.codec.changes import field_values
from acemq.codec.class_parts import DICTS, is_model, is_record
from acemq.codec.defaults import Candidate, candidates_of
from acemq.codec.loose_places import candidates_in, with_fields
from acemq.codec.not_finite import is_not_finite
from acemq.codec.pydantic_models import schema_nodes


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
