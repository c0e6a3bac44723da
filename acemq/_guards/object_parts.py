"""Looks into the objects of an application without running their code. A lazy proxy would load its target."""

import gc
import sys
from collections import deque
from collections.abc import Iterable
from contextlib import suppress
from datetime import date, time, timedelta, tzinfo
from enum import Enum
from functools import partial
from itertools import islice
from numbers import Number
from pathlib import PurePath
from re import Pattern
from types import (
    BuiltinMethodType,
    CoroutineType,
    EllipsisType,
    FunctionType,
    GetSetDescriptorType,
    MemberDescriptorType,
    MethodType,
    ModuleType,
    NoneType,
    SimpleNamespace,
)
from typing import Any, cast

import msgspec

_CONSTANTS = (NoneType, EllipsisType, str, bytes, Number, date, time, timedelta, tzinfo, Enum, PurePath, Pattern, type)
_COLLECTIONS: tuple[Any, ...] = (list, tuple, set, frozenset, deque)
_CALLS = (partial, MethodType, FunctionType)
_BUILT_IN_DESCRIPTORS = (GetSetDescriptorType, MemberDescriptorType)


def is_constant(value: object) -> bool:
    return issubclass(type(value), _CONSTANTS)


def is_transparent(value: object) -> bool:
    """Whether its parts are all of its state. Those of a socket, a file or another class written in C are not."""
    if _is_proxy(value):
        return False
    kind = type(value)
    if issubclass(kind, (dict, SimpleNamespace, msgspec.Struct, *_COLLECTIONS, *_CALLS)):
        return True
    return kind.__new__ is object.__new__ and (hasattr(kind, "__slots__") or kind.__dictoffset__ != 0)


def parts_of(value: Any, most_items: int | None = None) -> list[object]:
    """Return the arguments, enclosed variables, items and attributes. Another thread may cause a `RuntimeError`."""
    kind = type(cast("object", value))
    if kind is FunctionType:
        enclosed = gc.get_referents(*value.__closure__ or ())
        return [*enclosed, *(value.__defaults__ or ()), *(value.__kwdefaults__ or {}).values()]
    if issubclass(kind, MethodType | BuiltinMethodType):
        return [value.__self__]
    if issubclass(kind, getattr(sys.modules.get("sqlite3"), "Cursor", ())):
        return [value.connection]
    if kind is CoroutineType:
        return [*(value.cr_frame.f_locals.values() if value.cr_frame else ()), value.cr_await]
    if issubclass(kind, partial):
        return [value.func, *value.args, *value.keywords.values()]
    items = [item for each in _items_of(value) for item in list(islice(each, most_items))]
    return [*items, *attributes_of(value)]


def attributes_of(value: object) -> list[object]:
    found: list[object] = []
    if is_constant(value) or type(value) is ModuleType or _is_proxy(value):
        return found
    for kind in type(value).__mro__:
        members = vars(kind)
        if "__slots__" in members:
            for slot in [each for each in list(members.values()) if type(each) is MemberDescriptorType]:
                with suppress(AttributeError, TypeError):
                    found.append(slot.__get__(value))
        if (own := members.get("__dict__")) is not None and type(own) in _BUILT_IN_DESCRIPTORS:
            with suppress(Exception):  # A proxy written in C asks its target.
                found += own.__get__(value).values()
    return found


def _is_proxy(value: object) -> bool:
    """It poses as its target, and may load that even for its `__dict__`."""
    return any("__class__" in vars(each) for each in type(value).__mro__[:-1])


def _items_of(value: Any) -> list[Iterable[object]]:
    kind = type(cast("object", value))
    if issubclass(kind, dict):
        return [dict[object, object].keys(value), dict[object, object].values(value)]
    return [each.__iter__(value) for each in _COLLECTIONS if issubclass(kind, each)]
