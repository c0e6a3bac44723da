"""Encodes and decodes payload classes of pydantic and attrs, whose rules msgspec ignores."""

import copy
import dataclasses
import gc
import re
import sys
from collections.abc import Callable, Generator, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cached_property, lru_cache
from pathlib import PurePath
from typing import Any

import msgspec
from msgspec import inspect
lazy import pydantic
lazy from pydantic import EncodedBytes
lazy from pydantic.fields import FieldInfo
lazy from pydantic_core import ArgsKwargs

from acemq.codec.class_parts import COLLECTIONS, DICTS, MAX_CACHED_CLASSES, is_pydantic, is_row
from acemq.codec.not_finite import has_not_finite, paths_of_not_finite
from acemq.codec.pydantic_models import dump_model, refused_by_pydantic, validated
from acemq.codec.pydantic_types import StandIn, adapter_of, is_pydantic_type
from acemq.codec.unset_fields import lose_unset, mark_unset, omit_unset
from acemq.codec.written_keys import validated_as
from acemq.core.headers import to_builtin
from acemq.core.reasons import text_of

SECRET_MASK = b"**********"
"""Text that pydantic writes in place of a secret."""
_CONTAINERS = (*DICTS, *COLLECTIONS)
_NOT_FINITE = re.compile(rb"\xcb[\x7f\xff][\xf0-\xff]")
"""Finds infinity and NaN in MessagePack. In rare cases, other bytes match, too."""
_WRITES_PATHS = ContextVar("acemq_writes_paths", default=False)


_MAY_BE_EMPTY = (
    inspect.ListType,
    inspect.SetType,
    inspect.FrozenSetType,
    inspect.VarTupleType,
    inspect.DictType,
    inspect.FrozenDictType,
)


def _types_in(into: Any, *, needed: bool = False) -> Iterator[inspect.Type]:
    """Yield the type and those that it contains by its annotations. `needed`: only those that every value contains."""
    left = [inspect.type_info(into)]
    seen = set[int]()
    while left:
        node: Any = left.pop()
        if id(node) in seen:
            continue
        seen.add(id(node))
        yield node
        if needed and (isinstance(node, inspect.UnionType) or (len(seen) > 1 and isinstance(node, _MAY_BE_EMPTY))):
            continue
        for name in node.__struct_fields__:
            inner: Any = getattr(node, name)
            several: tuple[Any, ...] = inner if inner.__class__ is tuple else (inner,)
            for each in several:
                if isinstance(each, inspect.Type):
                    left.append(each)
                elif isinstance(each, inspect.Field) and (each.required or not needed):
                    left.append(each.type)


def unreadable_in(into: Any) -> type | None:
    """Return a class that every value of this type contains, and that neither msgspec nor pydantic can decode."""
    try:
        return _unreadable_in(into)
    except TypeError:  # Some types are not hashable, such as `Annotated[int, ["x"]]`.
        return _unreadable_in.__wrapped__(into)


@lru_cache(MAX_CACHED_CLASSES)
def _unreadable_in(into: Any) -> type | None:
    for each in _types_in(into, needed=True):
        kind: type | None = getattr(each, "cls", None)
        if is_pydantic(kind) or kind is object or isinstance(kind, StandIn) or _is_path(kind):
            continue
        if isinstance(each, inspect.CustomType) or (is_row(kind) and _has_mapped_fields(each)):
            return kind
    return None


def _is_path(kind: object) -> bool:
    return isinstance(kind, type) and issubclass(kind, PurePath)


@contextmanager
def writing_paths() -> Generator[None]:
    """Let each codec write a path as its text. Only for a caller that checks that it is read as a path again."""
    token = _WRITES_PATHS.set(True)
    try:
        yield
    finally:
        _WRITES_PATHS.reset(token)


def _has_mapped_fields(row: Any) -> bool:
    """Whether a dataclass has fields of the type `Mapped[…]`, as a `MappedAsDataclass` of SQLAlchemy has."""
    return any(
        isinstance(field.type, inspect.CustomType) and field.type.cls.__name__ == "Mapped" for field in row.fields
    )


def has_bytes(into: Any) -> bool:
    """Whether the type contains `bytes`, which JSON carries as base64."""
    return any(isinstance(each, inspect.BytesType | inspect.ByteArrayType) for each in _types_in(into))


def _classes_in(into: Any) -> Iterator[Any]:
    return (getattr(each, "cls", None) for each in _types_in(into))


# pydantic


def encode_foreign(value: Any) -> Any:
    """Encoding hook of msgspec: turn a value of an unknown class into one that msgspec can encode."""
    return dump_model(value) if is_pydantic(type(value)) else encode_single(value)


def encoding_hook(*, has_marks: bool, exclude_unset: bool) -> Callable[[Any], Any]:
    """Return the encoding hook of a codec. `has_marks`: its format can mark the unset fields that it writes."""
    finish = mark_unset if has_marks else lose_unset

    def encode(value: Any) -> Any:
        if not is_pydantic(type(value)):
            return encode_single(value)
        dumped = dump_model(value)
        return finish(value, omit_unset(value, dumped) if exclude_unset else dumped)

    return encode


def encode_single(value: Any) -> Any:
    """Convert a value that has no fields, such as a URL of pydantic."""
    kind: Any = value.__class__
    if _is_path(kind) and _WRITES_PATHS.get():
        return str(value)
    if issubclass(kind, (str, int, float)) or not is_pydantic_type(kind):
        return to_builtin(value)
    if hasattr(value, "get_secret_value"):
        raise TypeError(
            f"class {kind.__name__} is not supported, as it is written as asterisks; send the value that it hides"
        )
    return adapter_of(kind).dump_python(value, mode="json")


def decode_foreign(kind: Any, value: Any) -> Any:
    """Decoding hook of msgspec: make an object of an unknown class from a decoded value."""
    if kind is object:
        return value
    if is_pydantic(kind):
        return validated_as(kind, kind.__pydantic_validator__, value)
    if isinstance(kind, StandIn):
        return kind.read(value)
    if _is_path(kind):
        return kind(value)
    if is_pydantic_type(kind):
        return validated(adapter_of(kind), value)
    raise TypeError(f"a body cannot be decoded into {kind.__name__}")


def pydantic_reader(into: Any) -> Callable[[Any], Any] | None:
    """Return a function that validates types with pydantic dataclasses in them. `None`: this type has none."""
    if is_pydantic(into) and not hasattr(into, "__dataclass_fields__"):
        return None
    if not any(is_pydantic(kind) and hasattr(kind, "__dataclass_fields__") for kind in _classes_in(into)):
        return None
    make: Any = pydantic.TypeAdapter
    try:
        adapter = make(into)
    except pydantic.errors.PydanticSchemaGenerationError:  # it also has classes that only msgspec knows
        return None
    # acemq writes the names of the fields. Other services may write the aliases.
    return lambda value: validated_as(into, adapter, value, by_alias=True, by_name=True)


# attrs


PLAIN_CLASSES: dict[type, bool] = {str: False, int: False, float: True, bool: False, type(None): False}
"""Classes that contain no attrs or pydantic class, so that msgspec needs no help. The value: whether they can contain a
float."""
_BUILTINS = len(PLAIN_CLASSES)


def with_all_fields(payload: Any) -> Any:
    """Convert a payload so that msgspec encodes exactly the fields of attrs classes.

    msgspec itself omits fields whose names begin with an underscore, and adds cached properties.
    """
    if not gc.is_tracked(payload):
        return payload
    if issubclass(payload.__class__, _CONTAINERS) and "attr" not in sys.modules:
        return payload
    return _completed(payload) if _is_incomplete(payload) else payload


def _is_incomplete(payload: Any) -> bool:
    """Whether a payload contains an object that msgspec would not encode completely.

    Python's garbage collector finds the objects, level by level. A loop would take ten times as long.
    """
    level = [payload]
    for _ in range(sys.getrecursionlimit()):
        # Texts, numbers, and containers of nothing else are not tracked.
        level = [*filter(gc.is_tracked, level)]
        kinds = set[type](map(type, level))
        holding = set[type](filter(_is_holding, kinds.difference(PLAIN_CLASSES)))
        if any(map(_leads_to_incomplete, kinds.difference(PLAIN_CLASSES, holding))):
            return True
        if not holding:
            return False
        held = level if holding == kinds else [each for each in level if type(each) in holding]
        level = gc.get_referents(*dict(zip(map(id, held), held, strict=True)).values())
    return True  # The value is too deep to be encoded, so the next step raises an error.


def _is_holding(kind: type) -> bool:
    return issubclass(kind, _CONTAINERS)


@lru_cache(MAX_CACHED_CLASSES)
def _leads_to_incomplete(kind: Any) -> bool:
    try:
        types = [*_types_in(kind)]
    except Exception:  # its annotations cannot be read, but it may be possible to encode it
        return _hides_fields(kind)
    if any(_hides_fields(getattr(each, "cls", None)) for each in types):
        return True
    if not any(isinstance(each, (inspect.AnyType, inspect.CustomType)) for each in types):
        if len(PLAIN_CLASSES) >= MAX_CACHED_CLASSES:
            _leads_to_incomplete.cache_clear()  # otherwise a removed class would not be added again
            for each in [*PLAIN_CLASSES][_BUILTINS:]:
                PLAIN_CLASSES.pop(each, None)
        PLAIN_CLASSES[kind] = any(isinstance(each, inspect.FloatType) for each in types)
    return False


def _hides_fields(kind: Any) -> bool:
    fields = {field.name for field in _attrs_of(kind)}
    return any(name.startswith("_") for name in fields) or (
        bool(fields) and not fields.issuperset(_public_attributes(kind))
    )


def _public_attributes(kind: Any) -> Iterator[str]:
    """Yield the public names of a class's slots and cached properties."""
    for each in kind.__mro__:
        own: Mapping[str, Any] = each.__dict__
        slots: Any = own.get("__slots__", ())
        names = {slots} if slots.__class__ is str else set[str](slots)
        names |= {name for name, value in own.items() if isinstance(value, cached_property)}
        yield from (name for name in names if not name.startswith("_"))


def _completed(value: Any) -> Any:
    kind = value.__class__
    if issubclass(kind, DICTS):
        return {key: _completed(each) for key, each in value.items()}
    if issubclass(kind, COLLECTIONS):
        return [_completed(each) for each in value]
    if not _leads_to_incomplete(kind):
        return value
    if issubclass(kind, msgspec.Struct):
        copied = copy.copy(value)
        for name in kind.__struct_fields__:
            msgspec.structs.force_setattr(copied, name, _completed(getattr(value, name)))
        return copied
    names = _dataclass_fields(kind) or [field.name for field in kind.__attrs_attrs__]
    return {name: _completed(getattr(value, name)) for name in names}


def _dataclass_fields(kind: Any) -> list[str]:
    """Names of the fields, without class variables. Empty for other classes."""
    return [field.name for field in dataclasses.fields(kind)] if dataclasses.is_dataclass(kind) else []


def has_converters(into: Any) -> bool:
    return any(field.converter is not None for each in _classes_in(into) for field in _attrs_of(each))


def converted(value: Any) -> Any:
    """Replace decoded objects of attrs and pydantic by objects that their own classes make, so that their rules
    apply."""
    kind = value.__class__
    if kind in DICTS:
        return value.__class__({key: converted(each) for key, each in value.items()})
    if kind in COLLECTIONS:
        return value.__class__(map(converted, value))
    if fields := _attrs_of(kind):
        made = kind(**{field.alias: converted(getattr(value, field.name)) for field in fields if field.init})
        if not hasattr(kind, "__attrs_post_init__"):  # otherwise that method has set them
            for field in fields:
                if not field.init and hasattr(value, field.name):
                    object.__setattr__(made, field.name, converted(getattr(value, field.name)))
        return made
    if is_pydantic(kind) and hasattr(kind, "__dataclass_fields__"):
        return _made_by_pydantic(kind, value)
    is_struct = issubclass(kind, msgspec.Struct)
    change = msgspec.structs.force_setattr if is_struct else object.__setattr__
    for name in kind.__struct_fields__ if is_struct else _dataclass_fields(kind):
        change(value, name, converted(getattr(value, name)))
    return value


def _made_by_pydantic(kind: Any, value: Any) -> Any:
    given: dict[str, Any] = {}
    for name, field in kind.__pydantic_fields__.items():
        each = getattr(value, name)
        if field.init is False or isinstance(each, FieldInfo):  # a default of msgspec: the body lacks the field
            continue
        given[name] = converted(each)
        for rule in field.metadata:
            if isinstance(rule, EncodedBytes):  # pydantic would decode it a second time
                given[name] = rule.encode(given[name])
    made = kind.__new__(kind)
    try:
        kind.__pydantic_validator__.validate_python(ArgsKwargs((), given), self_instance=made, by_name=True)
    except ValueError as error:
        raise refused_by_pydantic(error) from None
    return made


def _attrs_of(kind: Any) -> tuple[Any, ...]:
    return () if kind is None else kind.__dict__.get("__attrs_attrs__", ())


# Errors without the refused value, which may be personal data


def without_refused_value(error: Exception) -> tuple[str, Exception | None]:
    """Return the text of a decoder's error without the refused value, and the error itself if it quotes no value."""
    text = text_of(error)
    said = _refused_by_attrs(error.__cause__ or error) or _QUOTED.sub(r"\1", text)
    return said, error if said == text else None


_QUOTED = re.compile(r"""^(Invalid (?:enum )?value) (?:'.*'|".*"|-?\d+)""", re.DOTALL)
"""Beginning of a msgspec error that quotes the refused value."""


def _refused_by_attrs(error: BaseException) -> str | None:
    """Return text about the field that a validator of attrs has refused; `None` for any other error."""
    trace = error.__traceback__
    while trace is not None and trace.tb_next is not None:
        trace = trace.tb_next
    if trace is None or trace.tb_frame.f_globals.get("__name__") != "attr.validators":
        return None
    field = trace.tb_frame.f_locals["attr"]
    return f"{field.name}: refused by {field.validator!r}"


# Values for which something else would be written


def check_secrets(payload: Any, kind: Callable[..., Any]) -> None:
    """Raise `ValueError` for a secret of pydantic that this kind of encoder would write as asterisks."""
    kind(enc_hook=_unmasked).encode(payload)


def check_numbers(payload: Any) -> None:
    """Raise `ValueError` for NaN and infinity, which JSON lacks and msgspec would write as null."""
    try:
        packed = _packer.encode(payload)
    except OverflowError:  # an integer that is too large for MessagePack, but not for JSON
        builtins = msgspec.to_builtins(payload, enc_hook=encode_foreign)
    else:
        if _NOT_FINITE.search(packed) is None:
            return
        builtins = msgspec.msgpack.decode(packed, strict=False)
    if has_not_finite(builtins):
        path = next(paths_of_not_finite(builtins), "")
        place = f" for `{path}`" if path else ""
        raise ValueError(f"JSON has neither NaN nor infinity; send None{place}, or use MsgpackCodec")


def _unmasked(value: Any) -> Any:
    written = encode_foreign(value)
    if is_pydantic(type(value)):
        _compare(value.model_dump(by_alias=True), written, type(value).__name__)
    return written


def _compare(value: Any, written: Any, path: str) -> None:
    kind = value.__class__
    if issubclass(kind, DICTS) and issubclass(written.__class__, dict):
        for name, each, other in zip(value, value.values(), written.values(), strict=False):
            _compare(each, other, f"{path}.{name}")
    elif issubclass(kind, COLLECTIONS) and issubclass(written.__class__, list):
        for each, other in zip(value, written, strict=False):
            _compare(each, other, path)
    elif hasattr(value, "get_secret_value") and written == SECRET_MASK.decode():
        raise ValueError(
            f"{path} is a secret, which pydantic writes as asterisks; to send it, give its class a field_serializer "
            "that returns get_secret_value()"
        )


_packer = msgspec.msgpack.Encoder(enc_hook=encode_foreign)
