"""Finds the classes that an annotation names, also in annotations that msgspec cannot read."""

import dataclasses
import typing
from collections.abc import Callable, Iterator, Mapping
from functools import lru_cache
from typing import Annotated, Any, Literal, NotRequired, Required, TypeAliasType, get_args, get_origin

from acemq._util.inspection import is_misread_alias, is_union, without_alias

MAX_CACHED_CLASSES = 1_000
"""Size of each cache. It has a limit because a program may create classes in a function."""
COLLECTIONS = (list, tuple, set, frozenset)
DICTS = (dict, frozendict)
_MARKS: tuple[Any, ...] = (Annotated, Required, NotRequired)
"""Forms that only add a mark to their first parameter."""


def is_pydantic(kind: Any) -> bool:
    """Whether it is a model or a dataclass of pydantic."""
    return _is_class(kind) and hasattr(kind, "__pydantic_validator__")


def is_model(kind: Any) -> bool:
    return is_pydantic(kind) and not hasattr(kind, "__dataclass_fields__")


def _is_class(kind: Any) -> bool:
    return isinstance(kind, type)


def is_record(kind: Any) -> bool:
    """Whether it is a class with named fields: a dataclass, or a class of msgspec, attrs or pydantic."""
    marks = ("__dataclass_fields__", "__struct_fields__", "__attrs_attrs__", "__pydantic_validator__")
    return _is_class(kind) and any(hasattr(kind, mark) for mark in marks)


def is_protobuf(kind: Any) -> bool:
    """Whether `protoc` has generated the class."""
    return _is_class(kind) and hasattr(kind, "SerializeToString")


def is_row(kind: Any) -> bool:
    """Whether SQLAlchemy maps the class to a table."""
    return _is_class(kind) and hasattr(kind, "__mapper__")


def without_parameters(kind: Any) -> Any:
    """Return `Page` for `Page[int]`, which pydantic makes a subclass. Other classes stay as they are."""
    return (is_model(kind) and kind.__pydantic_generic_metadata__["origin"]) or kind


def field_types(kind: Any) -> Mapping[str, Any]:
    """Return the annotations of the fields of a record, a `TypedDict` or a named tuple. Empty for other classes."""
    if is_model(kind):
        return {name: field.annotation for name, field in kind.model_fields.items()}
    names = field_names(kind) if _is_class(kind) else []
    if not names:
        return {}
    try:
        hints = typing.get_type_hints(kind, include_extras=True)
    except Exception:  # its objects can still be encoded
        hints = {}
    return {name: hints.get(name, Any) for name in names}


def field_names(kind: Any) -> list[str]:
    if hasattr(kind, "__dataclass_fields__"):
        return [field.name for field in dataclasses.fields(kind)]
    if hasattr(kind, "__attrs_attrs__"):
        return [field.name for field in kind.__attrs_attrs__]
    if hasattr(kind, "__required_keys__"):
        return [*kind.__required_keys__, *kind.__optional_keys__]
    return [*getattr(kind, "_fields" if tuple in kind.__mro__ else "__struct_fields__", ())]


def parts_of(annotation: Any, *, fields_of: Callable[[Any], bool] = lambda _: True) -> Iterator[Any]:
    """Yield an annotation and all that it is made of, also the fields of the classes that `fields_of` selects."""
    left = [annotation]
    seen = dict[int, Any]()
    while left:
        each = left.pop()
        if id(each) in seen:
            continue
        seen[id(each)] = each  # The part is kept, so that no other part gets its id.
        yield each
        left += inner_parts(each)
        if isinstance(each, type) and fields_of(each):
            left += field_types(each).values()


def recursive_alias_in(annotation: Any) -> TypeAliasType | None:
    """Return an alias that contains itself without a class in between. Those within a pydantic model do not count."""
    for part in parts_of(annotation, fields_of=lambda kind: not is_model(kind)):
        if isinstance(part, TypeAliasType) and part in parts_of(part.__value__, fields_of=lambda _: False):
            return part
    return None


def misread_alias_in(annotation: Any) -> TypeAliasType | None:
    """Return a generic alias that msgspec would misread. Those within a pydantic model do not count."""
    try:
        return _misread_alias_in(annotation)
    except TypeError:  # Some types are not hashable, such as `Annotated[int, ["x"]]`.
        return _misread_alias_in.__wrapped__(annotation)


@lru_cache(MAX_CACHED_CLASSES)
def _misread_alias_in(annotation: Any) -> TypeAliasType | None:
    parts = [*parts_of(annotation, fields_of=lambda kind: not is_model(kind))]
    # The arguments of a generic base are the types of inherited fields.
    classes = (each for part in parts if _is_class(part) for each in part.__mro__)
    bases = [base for each in classes for base in getattr(each, "__orig_bases__", ())]
    parts += (part for base in bases for part in parts_of(base, fields_of=lambda _: False))
    return next((get_origin(part) for part in parts if is_misread_alias(part)), None)


def extra_items_in(annotation: Any) -> type | None:
    """Return a `TypedDict` with `extra_items=` that msgspec would read. It drops those items."""
    try:
        return _extra_items_in(annotation)
    except TypeError:  # Some types are not hashable, such as `Annotated[int, ["x"]]`.
        return _extra_items_in.__wrapped__(annotation)


@lru_cache(MAX_CACHED_CLASSES)
def _extra_items_in(annotation: Any) -> type | None:
    return next(filter(_has_extra_items, parts_of(annotation, fields_of=lambda kind: not is_pydantic(kind))), None)


def _has_extra_items(kind: Any) -> bool:
    """Whether it is a `TypedDict` that declares or inherits `extra_items=`."""
    if not typing.is_typeddict(kind) or kind.__closed__:
        return False
    if kind.__extra_items__ is not typing.NoExtraItems:
        return kind.__extra_items__ not in (typing.Never, typing.NoReturn)
    return any(_has_extra_items(get_origin(base) or base) for base in kind.__orig_bases__)


def union_members(annotation: Any) -> list[Any]:
    """Return the members of a union, without aliases and `Annotated`. Any other annotation is its only member."""
    annotation = without_alias(annotation)
    if is_union(annotation):
        inner = get_args(annotation)
    else:
        inner = inner_parts(annotation) if get_origin(annotation) in (None, *_MARKS) else ()
    return [member for each in inner for member in union_members(each)] or [annotation]


def inner_parts(annotation: Any) -> tuple[Any, ...]:
    """Return the annotations directly within one: its parameters, or what its name stands for."""
    origin = get_origin(annotation)
    if origin in _MARKS:
        return get_args(annotation)[:1]
    if origin is not None:
        return () if origin is Literal else (origin, *get_args(annotation))
    if isinstance(annotation, typing.NewType):
        return (annotation.__supertype__,)
    return (annotation.__value__,) if isinstance(annotation, TypeAliasType) else ()
