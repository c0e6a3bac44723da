"""Compares the JSON that an operator has edited with its original.

acemq shows JSON without the marks of unset fields (`acemq.codec.unset_fields`), and an editor would not keep them.
"""

from collections import defaultdict, deque
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Any, cast

import msgspec

from acemq.codec import Payload, classes_of
from acemq.codec.defaults import Candidate, candidates_of
from acemq.codec.unset_fields import marked_fields
from acemq.core.marks import MARK, MARKED

MAX_COMPARED_ITEMS = 100
"""A changed item of an array is compared with so many items of the original."""

_read_object = msgspec.json.Decoder(dict[str, msgspec.Raw]).decode
_read_array = msgspec.json.Decoder(list[msgspec.Raw]).decode


def keeping_marks(original: bytes, edited: bytes) -> bytes:
    """Return the edited JSON in one line. A field that was unset, and still has its value, is unset again."""
    return _merged(original.lstrip(), msgspec.json.format(edited, indent=-1))


def _merged(old: bytes, new: bytes) -> bytes:
    if MARKED not in old or old[:1] != new[:1]:
        return new
    if new.startswith(b"["):
        items = [bytes(each) for each in _read_array(new)]
        origins = _origins([bytes(each) for each in _read_array(old)], items)
        return msgspec.json.encode([msgspec.Raw(_merged(*pair)) for pair in zip(origins, items, strict=True)])
    before = _read_object(old)
    unset = marked_fields(old)
    fields = _read_object(new)
    for key in fields.keys() & before.keys():
        was = bytes(before[key])
        value = bytes(fields[key])
        is_unset = key in unset and _spelling(was) == _spelling(value)
        fields[key] = msgspec.Raw(MARK + was if is_unset else _merged(was, value))
    return msgspec.json.encode(fields)


def _origins(olds: Sequence[bytes], news: Sequence[bytes]) -> list[bytes]:
    """Return the original of each item of an array, in which the operator may have added, moved or removed some."""
    places = defaultdict[bytes, deque[int]](deque)
    for place, old in enumerate(olds):
        places[_spelling(old)].append(place)
    new_spellings = list(map(_spelling, news))
    origins: dict[int, bytes] = {}
    unmatched = dict(enumerate(olds))
    for place, (old, spelling) in enumerate(zip(olds, new_spellings, strict=False)):
        if len(olds) == len(news) and _spelling(old) == spelling:
            origins[place] = unmatched.pop(place)
    for place, spelling in enumerate(new_spellings):
        while place not in origins and places[spelling]:
            if (found := places[spelling].popleft()) in unmatched:
                origins[place] = unmatched.pop(found)
    changed = [place for place in range(len(news)) if place not in origins]
    is_in_order = len(changed) == len(unmatched)
    left = deque(unmatched.values())
    for place in changed:
        if left:
            origins[place] = left[0] if is_in_order else _most_alike(news[place], left)
            left.remove(origins[place])
    return [origins.get(place, b"") for place in range(len(news))]


def _most_alike(new: bytes, olds: deque[bytes]) -> bytes:
    parts = set(_spelling(new).split(b","))
    return max(islice(olds, MAX_COMPARED_ITEMS), key=lambda old: len(parts.intersection(_spelling(old).split(b","))))


def _spelling(value: bytes) -> bytes:
    """Return one spelling for all ways to write a value. Unlike in Python, `1` and `true` stay different."""
    return msgspec.json.encode(msgspec.json.decode(value), order="sorted")


def new_unknown_fields(original: object, edited: object, payload: Payload[Any]) -> list[str]:
    """Return the paths of the fields that the edit has added, and that the class would drop, as `$.items[].quantiy`."""
    candidates = candidates_of(classes_of(payload)[0])
    before = set(_unknown_fields(original, candidates, "$"))
    return [path for path in dict.fromkeys(_unknown_fields(edited, candidates, "$")) if path not in before]


def _unknown_fields(value: object, candidates: Sequence[Candidate], path: str) -> Iterator[str]:
    if isinstance(value, list):
        for place, item in enumerate(cast("list[object]", value)):
            if isinstance(item, list | dict):
                yield from _unknown_fields(cast("object", item), _inner(candidates, place), f"{path}[]")
    elif isinstance(value, dict) and (readers := [each for each in candidates if each.reads_objects]):
        for key, inner in cast("dict[str, object]", value).items():
            if any(each.has_field(key) for each in readers):
                yield from _unknown_fields(inner, _inner(readers, key), f"{path}.{key}")
            else:
                yield f"{path}.{key}"


def _inner(candidates: Sequence[Candidate], key: str | int) -> list[Candidate]:
    return [inner for each in candidates for inner in each.at(key)]
