"""Writes pydantic's models, and finds them in a payload. It also handles rows of SQLModel, which are such models."""

import sys
from collections.abc import Callable, Iterator, Mapping
from functools import lru_cache
from typing import Any, ForwardRef, TypeVar

import msgspec

from acemq.codec.class_parts import (
    COLLECTIONS,
    DICTS,
    MAX_CACHED_CLASSES,
    field_types,
    is_model,
    is_record,
    is_row,
    parts_of,
)
from acemq.codec.not_finite import has_not_finite, with_not_finite

_MAX_REFUSED = 10
"""Largest number of refused fields in an error. A list may have thousands."""


class Layout(msgspec.Struct, frozen=True):
    """The fields of a record class that need more than its own encoder. Each is its name and its key in the body."""

    optional: tuple[tuple[str, str], ...]
    """Fields of a model that may be unset."""
    nested: tuple[tuple[str, str], ...]
    """Fields that may contain a model with optional fields, or a row."""
    is_root: bool
    is_row: bool
    has_rows: bool
    has_json: bool
    """Whether it contains a field of the type `Json[…]`."""
    is_loose: bool
    """Whether pydantic may write a part of it by the class of the value, as in a field of the type `Any`."""


@lru_cache(MAX_CACHED_CLASSES)
def layout_of(kind: Any) -> Layout | None:
    """`None`: the class is no record."""
    if not is_record(kind):
        return None
    fields: Mapping[str, Any] = kind.model_fields if is_model(kind) else {}
    keys = {name: field.serialization_alias or name for name, field in fields.items()}
    if issubclass(kind, msgspec.Struct):
        keys = dict(zip(kind.__struct_fields__, kind.__struct_encode_fields__, strict=True))
    return Layout(
        optional=tuple((name, keys[name]) for name, field in fields.items() if not field.is_required()),
        nested=tuple(
            (name, keys.get(name, name))
            for name, annotation in field_types(kind).items()
            if any(map(_may_need_care, parts_of(annotation)))
        ),
        is_root=getattr(kind, "__pydantic_root_model__", False),
        is_row=is_model(kind) and is_row(kind),
        has_rows=contains_rows(kind),
        has_json=any(node.get("type").__class__ is str and node["type"] == "json" for node in schema_nodes(kind)),
        is_loose=_is_loose(kind),
    )


def _is_loose(kind: Any) -> bool:
    """A model has no schema as long as its annotations are unresolved."""
    nodes = [*schema_nodes(kind)]
    texts = {(key, each) for node in nodes for key, each in node.items() if key.__class__ is each.__class__ is str}
    return not nodes or not texts.isdisjoint({("type", "any"), ("extra_fields_behavior", "allow")})


def _may_need_care(part: Any) -> bool:
    if is_model(part):
        return is_row(part) or not all(field.is_required() for field in part.model_fields.values())
    return isinstance(part, ForwardRef | TypeVar)


def may_have_unset_fields(annotation: Any) -> bool:
    parts = [*parts_of(annotation)]
    return any(map(is_model, parts)) and any(map(_may_need_care, parts))


def contains_rows(annotation: Any) -> bool:
    return any(is_model(part) and is_row(part) for part in parts_of(annotation))


def schema_nodes(kind: Any) -> Iterator[Mapping[str, Any]]:
    """Yield each dict within the core schema of a class of pydantic. Other classes have none."""
    left: list[Any] = [getattr(kind, "__pydantic_core_schema__", None)]
    seen = set[int]()
    while left:
        node = left.pop()
        if node.__class__ in (dict, list, tuple) and id(node) not in seen:
            seen.add(id(node))
            if node.__class__ is dict:
                yield node
            left += node.values() if node.__class__ is dict else node


# Writing


def dump_model(model: Any, mode: str = "json") -> Any:
    """Return the fields of a model as builtins. Raises `ValueError` for a row that lacks values."""
    layout = layout_of(model.__class__)
    assert layout is not None
    if layout.has_rows:
        _visit_rows(model, _check_loaded)
    dumped = model.model_dump(mode=mode, by_alias=True)
    if layout.has_json:  # only `round_trip` writes such a field as text again, but it omits computed fields
        dumped = _overlaid(dumped, model.model_dump(mode=mode, by_alias=True, round_trip=True))
    if layout.is_loose and mode == "json" and msgspec.json.encode(dumped).find(b"null") >= 0:
        return _with_loose_numbers(model, dumped)
    return dumped


def _with_loose_numbers(model: Any, dumped: Any) -> Any:
    """In a loose place, pydantic turns NaN and infinity into `None`. The codec must send or refuse them."""
    try:
        held = model.model_dump(by_alias=True, warnings=False)
    except TypeError, ValueError:  # Some models have only a JSON form, as a set cannot hold the dicts of its models.
        return dumped
    return with_not_finite(dumped, held) if has_not_finite(held) else dumped


def _overlaid(under: Any, over: Any) -> Any:
    if under.__class__ is over.__class__ is dict:
        return {key: _overlaid(each, over[key]) if key in over else each for key, each in under.items()}
    if under.__class__ is over.__class__ is list and len(under) == len(over):
        return [*map(_overlaid, under, over, strict=True)]
    return over


# Reading


def validated(validator: Any, value: Any, **names: bool) -> Any:
    try:
        return validator.validate_python(value, **names)
    except ValueError:
        # In strict mode, pydantic accepts text as a date and a list as a tuple only if they come from JSON.
        try:
            return validator.validate_json(msgspec.json.encode(value), **names)
        except ValueError as error:
            raise refused_by_pydantic(error) from None


def refused_by_pydantic(error: ValueError) -> ValueError:
    """Return the error without the refused values, which may be personal data."""
    errors: Callable[..., list[dict[str, Any]]] | None = getattr(error, "errors", None)
    if errors is None:
        return error
    return ValueError("; ".join(map(_refusal, errors(include_url=False, include_input=False)[:_MAX_REFUSED])))


def _refusal(error: Mapping[str, Any]) -> str:
    where = ".".join(map(str, error["loc"]))
    tag = error.get("ctx", {}).get("tag")
    said = error["msg"] if tag is None else error["msg"].replace(f"'{tag}' ", "", 1)
    return f"{where}: {said}" if where else said


# Rows of SQLModel


def with_validated_rows(payload: Any) -> Any:
    """Give the fields of decoded rows their types. The constructor of a row takes any value as it is."""
    _visit_rows(payload, _validate_row)
    return payload


def _visit_rows(value: Any, visit: Callable[[Any], None]) -> None:
    kind = value.__class__
    if issubclass(kind, (*DICTS, *COLLECTIONS)):
        for each in value.values() if issubclass(kind, DICTS) else value:
            _visit_rows(each, visit)
    elif (layout := layout_of(kind)) is not None:
        if layout.is_row:
            visit(value)
        for name, _ in layout.nested:
            _visit_rows(getattr(value, name, None), visit)


def rows_in(payload: Any) -> list[Any]:
    rows: list[Any] = []
    _visit_rows(payload, rows.append)
    return rows


def lacking_fields(row: Any) -> list[str]:
    """Return the fields without whose values the codec refuses a row. Any other object has none."""
    layout = layout_of(row.__class__)
    if layout is None or not layout.is_row:
        return []
    return [
        name for name, field in row.__class__.model_fields.items() if name not in row.__dict__ and not field.exclude
    ]


def _check_loaded(row: Any) -> None:
    if lacking := lacking_fields(row):
        raise ValueError(
            f"this row of {row.__class__.__name__} has no value for {', '.join(lacking)}, as after a commit; "
            "send its id, refresh it first, or give the session expire_on_commit=False"
        )


def _validate_row(row: Any) -> None:
    """Restore the types. A row from a database need not pass the validators and constraints of its class."""
    given = {name: row.__dict__[name] for name in row.model_fields_set & row.__class__.model_fields.keys()}
    try:
        valid = _types_of(row.__class__).model_validate(given)
    except ValueError as error:
        raise refused_by_pydantic(error) from None
    for name in given:
        setattr(row, name, getattr(valid, name))


@lru_cache(MAX_CACHED_CLASSES)
def _types_of(table: Any) -> Any:
    """Return a model with the fields of a table class, and none of its rules. Any column may be NULL."""
    fields = {
        name: (field.annotation | None, ... if field.is_required() else None)
        for name, field in table.model_fields.items()
    }
    config = {"arbitrary_types_allowed": True, "protected_namespaces": ()}
    return sys.modules["pydantic"].create_model(table.__name__, __config__=config, **fields)
