"""Compares a value with the JSON Schema of a type, for a program that does not have the type itself.

It checks kinds, required fields, choices, bounds and common formats. The type's own decoder checks the rest.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import datetime
from decimal import Decimal
from operator import ge, gt, le, lt
from typing import Any, NamedTuple, cast
from uuid import UUID

_KINDS: dict[str, tuple[type, ...]] = {
    "null": (type(None),),
    "boolean": (bool,),
    "integer": (int,),
    "number": (int, float),
    "string": (str,),
    "array": (list,),
    "object": (dict,),
}
_FORMATS: dict[object, Callable[[str], object]] = {
    "decimal": Decimal,
    "uuid": UUID,
    "date": datetime.fromisoformat,
    "date-time": datetime.fromisoformat,
}
_BOUNDS: dict[str, Callable[[Any, Any], object]] = {
    "minimum": ge,
    "maximum": le,
    "exclusiveMinimum": gt,
    "exclusiveMaximum": lt,
}


class Subschema(NamedTuple):
    """The rules for one place in a value, with the definitions to which they refer."""

    rules: object
    named: Mapping[str, Any]

    def branches(self) -> Iterator[tuple[Mapping[str, Any], Mapping[str, Any]]]:
        """Yield the rules of each member of a union, with their definitions."""
        if not isinstance(schema := self.rules, dict):
            return
        rules = cast("dict[str, Any]", schema)
        named = {**self.named, **rules["$defs"]} if "$defs" in rules else self.named
        if "$ref" in rules:
            yield from Subschema(named.get(rules["$ref"].rpartition("/")[2]), named).branches()
        elif members := rules.get("anyOf") or rules.get("oneOf"):
            for each in members:
                yield from Subschema(each, named).branches()
        else:
            yield rules, named


def subschemas_at(schemas: Iterable[Subschema], key: str | int) -> list[Subschema]:
    """Return what any of the schemas says of a field of an object, or of an item of an array."""
    found = dict[int, Subschema]()
    for rules, named in (branch for each in schemas for branch in each.branches()):
        if isinstance(key, str):
            inner = rules.get("properties", {}).get(key, rules.get("additionalProperties"))
        else:
            first = rules.get("prefixItems", ())
            inner = first[key] if key < len(first) else rules.get("items")
        found[id(inner)] = Subschema(inner, named)
    return list(found.values())


def find_misfit(value: Any, schema: Mapping[str, Any]) -> str | None:
    """Return why a value of JSON types does not fit. The text shows no part of the value, which may be secret."""
    return _misfit(value, schema, {}, "the value")


def _misfit(value: Any, schema: object, named: Mapping[str, Any], place: str) -> str | None:
    if not isinstance(schema, dict):
        return None
    rules = cast("dict[str, Any]", schema)
    named = {**named, **rules["$defs"]} if "$defs" in rules else named
    if "$ref" in rules:
        return _misfit(value, named.get(rules["$ref"].rpartition("/")[2]), named, place)
    if branches := rules.get("anyOf") or rules.get("oneOf"):
        misfits = [_misfit(value, each, named, place) for each in branches]
        return None if None in misfits else ", or ".join(dict.fromkeys(map(str, misfits)))
    if value.__class__ in _KINDS["number"]:
        if rules.get("format") == "decimal":
            return None
        for rule, holds in _BOUNDS.items():
            if rule in rules and not holds(value, rules[rule]):
                return f"{place} is beyond its {rule} of {rules[rule]}"
    if value.__class__ is str and (form := rules.get("format")) in _FORMATS:
        try:
            _FORMATS[form](value)
        except ValueError, ArithmeticError:
            return f"{place} is not in the format {form}"
    choices = [rules["const"]] if "const" in rules else rules.get("enum")
    # A number may combine the members of a `Flag`.
    if choices and value not in choices and not (value.__class__ is int and choices[0].__class__ is int):
        return f"{place} must be one of {choices}"
    if isinstance(kind := rules.get("type"), str) and kind in _KINDS and value.__class__ not in _KINDS[kind]:
        return f"{place} must be of JSON type {kind}, not {value.__class__.__name__}"
    parts: list[tuple[Any, object, str]] = []
    if value.__class__ is dict:
        if missing := [name for name in rules.get("required", ()) if name not in value]:
            return f"{place} lacks the field {missing[0]!r}"
        fields = rules.get("properties", {})
        others = rules.get("additionalProperties")
        parts = [(value[name], fields[name], f"field {name!r}") for name in fields if name in value]
        parts += [(value[name], others, f"an item of {place}") for name in value if name not in fields]
    elif value.__class__ is list and "prefixItems" not in rules:
        parts = [(each, rules.get("items"), f"an item of {place}") for each in value]
    return next(filter(None, (_misfit(part, rule, named, where) for part, rule, where in parts)), None)
