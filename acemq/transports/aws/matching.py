"""Evaluates a filter policy of SNS, also one of another program. A rule that is not understood counts as a match.

Source: SNS Developer Guide, "Amazon SNS subscription filter policies" and "Key matching".
"""

import operator
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from .envelope import Attributes

type FilterPolicy = Mapping[str, list[Any]]
"""The rules for each attribute, of which one must hold. `$or` has policies instead. The empty one matches all."""

_COMPARISONS: dict[str, Callable[[float, float], bool]] = {
    "=": operator.eq,
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}


def may_match(policy: FilterPolicy, attributes: Attributes) -> bool:
    return all(
        any(may_match(rule, attributes) if name == "$or" else _may_hold(rule, attributes.get(name)) for rule in rules)
        for name, rules in policy.items()
    )


def names_in(policy: FilterPolicy) -> Iterator[str]:
    """Yield the attributes on which the policy depends."""
    for name, rules in policy.items():
        yield from (each for choice in rules for each in names_in(choice)) if name == "$or" else (name,)


def _may_hold(rule: Any, attribute: Mapping[str, str] | None) -> bool:
    if attribute is None:
        return bool(rule == {"exists": False})
    value = attribute["StringValue"]
    match attribute["DataType"], rule:
        case _, {"exists": bool(exists)}:
            return exists
        case "String", str(text):
            return value == text
        case "String", {"anything-but": str(text)}:
            return value != text
        case "String", {"anything-but": [*texts]}:
            return value not in texts
        case "String", {"equals-ignore-case": str(text)}:
            return value.casefold() == text.casefold()
        case "String", {"prefix": str(text)}:
            return value.startswith(text)
        case "String", {"suffix": str(text)}:
            return value.endswith(text)
        case "Number", {"numeric": [str(test), int(number) | float(number)]} if test in _COMPARISONS:
            return _COMPARISONS[test](float(value), number)
        case _:
            return True
