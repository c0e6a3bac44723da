"""Finds NaN and infinity, for which msgspec and pydantic write null."""

import gc
from collections import deque
from collections.abc import Iterator
from math import isfinite
from typing import Any

from acemq.codec.class_parts import COLLECTIONS, DICTS

_CONTAINERS = (*DICTS, *COLLECTIONS, deque)


def is_not_finite(value: object) -> bool:
    return isinstance(value, float) and not isfinite(value)


def has_not_finite(builtins: Any) -> bool:
    level = [builtins]
    while level:
        if not all(map(isfinite, [each for each in level if isinstance(each, float)])):
            return True
        level = gc.get_referents(*[each for each in level if type(each) in _CONTAINERS])
    return False


def paths_of_not_finite(builtins: Any, path: str = "") -> Iterator[str]:
    """A key that is no name may be personal data, so it is left out."""
    kind: Any = builtins.__class__
    if is_not_finite(builtins):
        yield path.removeprefix(".")
    elif issubclass(kind, DICTS):
        for key, each in builtins.items():
            yield from paths_of_not_finite(each, f"{path}.{key}" if str(key).isidentifier() else f"{path}[…]")
    elif kind in _CONTAINERS:
        for position, each in enumerate(builtins):
            yield from paths_of_not_finite(each, f"{path}[{position}]")


def with_not_finite(written: Any, held: Any) -> Any:
    """Put the numbers of `held` back where its JSON form, `written`, has `None` for them."""
    kind: Any = held.__class__
    if written is None:
        return float(held) if is_not_finite(held) else None
    if written.__class__ is dict and issubclass(kind, DICTS):
        # A key that has become text is found by its position.
        in_order = held.values() if len(held) == len(written) else [None] * len(written)
        pairs = zip(written.items(), in_order, strict=True)
        return {key: with_not_finite(each, held.get(key, beside)) for (key, each), beside in pairs}
    if written.__class__ is not list or kind not in _CONTAINERS or len(held) != len(written):
        return written
    if kind in (set, frozenset):  # The two forms of a set may differ in their order.
        lost = (float(each) for each in held if is_not_finite(each))
        return [next(lost, None) if each is None else each for each in written]
    return [*map(with_not_finite, written, held, strict=True)]
