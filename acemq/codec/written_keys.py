"""Lets a pydantic model read the keys that it writes, although an alias of it works in one direction only.

Only the reader changes. So other languages get the same body as before, and stored bodies are read correctly, too.
"""

from collections.abc import Mapping
from contextlib import suppress
from functools import lru_cache
from typing import Any

import msgspec

from acemq.codec.class_parts import MAX_CACHED_CLASSES, is_model, is_pydantic, is_row, parts_of
from acemq.codec.defaults import Candidate, candidates_of
from acemq.codec.pydantic_models import validated

type KeyPath = tuple[str | int, ...]


class _Keys(msgspec.Struct, frozen=True):
    """The keys of one class of pydantic."""

    read: frozenset[str | int]
    """The keys whose whole value a field reads."""
    entered: frozenset[str | int]
    """The keys within whose value a field reads, by an `AliasPath`."""
    only_read: frozenset[str | int]
    only_written: frozenset[str]
    """Its serialization aliases that it does not read. Unlike the name of a field, they show who wrote an object."""
    moves: Mapping[str, KeyPath]
    """The keys that a field writes and does not read, with the place where it reads."""
    reads_input: bool
    """Whether the class has code that gets the whole object. That code may read the written keys by itself."""

    def has_written(self, value: Mapping[Any, object]) -> bool:
        """An object with a key that the class only reads is of another class, whose names may mean other things."""
        return (
            self.only_read.isdisjoint(value)
            and not any(isinstance(value.get(key), dict | list) for key in self.entered)
            and any(key in value and key not in self.read for key in self.moves)
        )


def validated_as(annotation: Any, validator: Any, value: Any, **names: bool) -> Any:
    """Validate a value by the validator of `annotation`.

    If it fails with moved keys, it is read as it is, unless one of those keys shows that its class has written it.
    """
    try:
        candidates = _one_way_candidates(annotation)
    except TypeError:  # Some types are not hashable, such as `Annotated[int, ["x"]]`.
        candidates = _one_way_candidates.__wrapped__(annotation)
    if not candidates:
        return validated(validator, value, **names)
    own_keys: set[str] = set()
    try:
        return validated(validator, _with_read_keys(value, candidates, own_keys), **names)
    except Exception:  # A validator may raise anything.
        if not own_keys:
            with suppress(Exception):
                return validated(validator, value, **names)
        raise


def has_lost(given: Any, arrived: Any, name: str) -> bool:
    """Whether a model has set a field with a one-way alias, and its decoded copy has not read that."""
    kind: Any = given.__class__
    if name not in given.model_fields_set or name in arrived.model_fields_set or name not in kind.model_fields:
        return False
    return (kind.model_fields[name].serialization_alias or name) in _keys_of(kind).moves


@lru_cache(MAX_CACHED_CLASSES)
def _one_way_candidates(annotation: Any) -> list[Candidate]:
    """Empty unless the annotation contains a class with a one-way alias."""
    has_moves = False
    for part in parts_of(annotation):
        if is_model(part):
            part.model_rebuild(raise_errors=False)  # Until its first use, a model may have unresolved annotations.
        has_moves = has_moves or (is_pydantic(part) and bool(_keys_of(part).moves))
    return candidates_of(annotation) if has_moves else []


@lru_cache(MAX_CACHED_CLASSES)
def _keys_of(kind: Any) -> _Keys:
    fields: Mapping[str, Any] = kind.__pydantic_fields__
    paths = {name: _read_paths(kind, name, field) for name, field in fields.items()}
    written = {field.serialization_alias or name: paths[name] for name, field in fields.items() if not field.exclude}
    staying = {key for key, own in written.items() if (key,) in own}
    read = frozenset(path[0] for own in paths.values() for path in own if len(path) == 1)
    entered = frozenset(path[0] for own in paths.values() for path in own) - read
    modes = {each.info.mode for each in kind.__pydantic_decorators__.model_validators.values()}
    computed: Mapping[str, Any] = getattr(kind, "__pydantic_computed_fields__", {})
    return _Keys(
        read=read,
        entered=entered,
        only_read=(read | entered).difference(written, (field.alias or name for name, field in computed.items())),
        only_written=frozenset(key for key in written if key not in fields and key not in read | entered),
        # A field that reads the key of another field is derived from that one, and must not overwrite it.
        moves={key: own[0] for key, own in written.items() if key not in staying and own[0][0] not in staying},
        reads_input=bool(modes - {"after"}) or getattr(kind, "__pydantic_custom_init__", False),
    )


def _read_paths(kind: Any, name: str, field: Any) -> list[KeyPath]:
    config: Mapping[str, object] = kind.model_config if is_model(kind) else kind.__pydantic_config__
    alias = (config.get("validate_by_alias", True) and field.validation_alias) or name
    paths = [tuple(getattr(each, "path", [each])) for each in getattr(alias, "choices", [alias])]
    is_by_name = config.get("populate_by_name") or config.get("validate_by_name") or is_row(kind)
    return [(name,), *paths] if is_by_name else paths


def _with_read_keys(value: Any, candidates: list[Candidate], own_keys: set[str]) -> Any:
    """Adds the moved keys that a class only writes to `own_keys`."""
    if not candidates:
        return value
    if value.__class__ is list:
        return [_with_read_keys(item, _at(candidates, index), own_keys) for index, item in enumerate(value)]
    if value.__class__ is not dict:
        return value
    if len(candidates) > 1:
        tag_keys = {key for each in candidates for key in each.tag_keys}
        tags = {key: msgspec.json.encode(item) if key in tag_keys else b"" for key, item in value.items()}
        candidates = [each for each in candidates if each.may_read(tags)]
    items: dict[Any, Any] = {
        key: _with_read_keys(item, _at(candidates, key), own_keys) if item.__class__ in (dict, list) else item
        for key, item in value.items()
    }
    for each in candidates:
        if is_pydantic(each.kind) and (keys := _keys_of(each.kind)).has_written(items):
            items = _moved(items, keys, [other for other in candidates if other is not each], own_keys)
    return items


def _moved(items: dict[Any, Any], keys: _Keys, others: list[Candidate], own_keys: set[str]) -> dict[Any, Any]:
    """A key stays if one of the `others` in the union reads it, because the object may be of that class."""
    moving = [key for key in keys.moves if key in items and not any(_reads(other, key) for other in others)]
    own_keys.update(keys.only_written.intersection(moving))
    kept = [key for key in moving if keys.reads_input and key not in keys.read | keys.entered]
    moved = {key: item for key, item in items.items() if key not in moving or key in kept}
    for key in moving:
        *way, last = keys.moves[key]
        outer = moved
        for step in way:
            outer = outer.setdefault(step, {})
        outer[last] = items[key]
    return moved


def _reads(candidate: Candidate, key: str) -> bool:
    return key in _keys_of(candidate.kind).read if is_model(candidate.kind) else candidate.has_field(key)


def _at(candidates: list[Candidate], key: str | int) -> list[Candidate]:
    """Nothing is declared within `Any`, so the search ends there unless it is one member of a union."""
    inner = [inner for each in candidates for inner in each.at(key)]
    return inner if any(each.kind is not Any for each in inner) else []
