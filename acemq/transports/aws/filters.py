"""Translates bindings into the filter policies of SNS, and back.

A filter is a set of clauses, of which one must match. A clause is a set of conditions, which must all hold.
Source of the syntax: SNS Developer Guide, "Amazon SNS subscription filter policies", "AND/OR logic" and "Filter
policy constraints in Amazon SNS".
"""

import json
from collections.abc import Iterator
from itertools import product
from typing import Any, NamedTuple, cast

from acemq.core.optional_parts import Unbinding
from acemq.core.topology import Binding, ExchangeKind
from acemq.errors import CapabilityError, TopologyError

from .capabilities import ILLEGAL_CHARACTER

KEY = "acemq.key"
TAIL = "acemq.tail"
"""The routing key once more: the conditions on one attribute are alternatives, so prefix and suffix need two."""
WORDS = "acemq.words"


class FilterCondition(NamedTuple):
    attribute: str
    operator: str
    value: str | int


type Clause = frozenset[FilterCondition]
type Filter = frozenset[Clause]

EVERYTHING: Filter = frozenset({frozenset()})


def attributes_of(key: str) -> dict[str, str | int]:
    """Return the attributes by which filters see a routing key. SNS refuses an empty MessageAttributeValue."""
    return {KEY: key, TAIL: key, WORDS: key.count(".") + 1} if key else {WORDS: 0}


def includes(clauses: Filter, wanted: Filter) -> bool:
    return clauses >= EVERYTHING or clauses >= wanted


# From bindings


def filter_for(binding: Binding, kind: ExchangeKind) -> Filter:
    """Return the filter that matches exactly the keys of a binding. Raises `CapabilityError` if there is none."""
    if kind == "fanout":
        return EVERYTHING
    key = binding.key
    if '"' in key or "\\" in key or ILLEGAL_CHARACTER.search(key):
        raise _inexpressible(binding, "quotes, backslashes and control characters in filters", "Choose another key")
    words = key.split(".")
    wild = [at for at, word in enumerate(words) if word in ("*", "#")] if kind == "topic" else []
    if not wild:
        return _one_of([FilterCondition(KEY, "is", key) if key else FilterCondition(WORDS, "=", 0)])
    head = words[: wild[0]]
    middle = words[wild[0] : wild[-1] + 1]
    tail = words[wild[-1] + 1 :]
    if len(middle) != len(wild):
        advice = "Bind a pattern with words only at its ends, such as 'a.*.z', and let the handler pass over the rest"
        raise _inexpressible(binding, "patterns with a word between two wildcards", advice)
    ends = [FilterCondition(KEY, "prefix", ".".join([*head, ""]))] if head else []
    if tail:
        ends.append(FilterCondition(TAIL if head else KEY, "suffix", ".".join(["", *tail])))
    if "*" in middle or (head and tail):
        count = FilterCondition(WORDS, ">=" if "#" in middle else "=", len(words) - middle.count("#"))
        return frozenset({frozenset([count, *ends])})
    if not ends:
        return EVERYTHING
    alone = ".".join(head or tail)  # `#` also stands for no word
    return _one_of([*ends, FilterCondition(KEY, "is", alone)] if alone else ends)


def filter_without(present: Filter, request: Unbinding, kind: ExchangeKind) -> Filter:
    """Return a subscription's filter without one binding. A filter does not say which bindings it was made from.

    Raises `TopologyError` if other bindings may be hidden in it, and the request names none.
    """
    binding = request.binding
    removed = filter_for(binding, kind)
    kept = frozenset[Clause]().union(*(filter_for(each, kind) for each in request.kept))
    if not (kept or request.force):
        if removed == EVERYTHING and kind == "topic":
            raise TopologyError(
                f"the filter of {binding.queue!r} passes all of {binding.exchange!r}, so SNS does not know its other "
                "bindings",
                advice="Remove the binding with the topology that has the others, or force it if there are none",
            )
        if len(removed) > 1:  # The key `order` belongs to the pattern `order.#`, but may also be a binding of its own.
            removed = frozenset(clause for clause in removed if all(each.operator != "is" for each in clause))
    rest = present - removed
    return rest | kept | {key for clause in rest if (key := _key_of_open_pattern(clause)) in present}


def _key_of_open_pattern(clause: Clause) -> Clause:
    """Return the clause for `order` if this is the other one of `order.#` or `#.order`, and else the same clause."""
    match list(clause):
        case [FilterCondition(_, "prefix", str(head))]:
            return frozenset([FilterCondition(KEY, "is", head[:-1])])
        case [FilterCondition(_, "suffix", str(tail))]:
            return frozenset([FilterCondition(KEY, "is", tail[1:])])
        case _:
            return clause


def _one_of(conditions: list[FilterCondition]) -> Filter:
    return frozenset(frozenset([condition]) for condition in conditions)


def _inexpressible(binding: Binding, capability: str, advice: str) -> CapabilityError:
    option = f"the binding of {binding.queue!r} to {binding.exchange!r} on {binding.key!r}"
    return CapabilityError("aws", capability, option, advice)


# To and from policies


def to_policy(clauses: Filter) -> str:
    """Return the FilterPolicy. The empty one lets all messages pass."""
    if clauses >= EVERYTHING:
        return "{}"
    alone: dict[str, list[object]] = {}
    combined: list[dict[str, list[object]]] = []
    for clause in sorted(map(sorted, clauses)):
        if len(clause) == 1:
            alone.setdefault(clause[0].attribute, []).append(_write_value(clause[0]))
        else:
            combined.append({condition.attribute: [_write_value(condition)] for condition in clause})
    choices = [*({name: values} for name, values in alone.items()), *combined]
    return json.dumps(choices[0] if len(choices) == 1 else {"$or": choices}, ensure_ascii=False)


def _write_value(condition: FilterCondition) -> object:
    _, test, value = condition
    if test == "is":
        return value
    return {"numeric": [test, value]} if isinstance(value, int) else {test: value}


def from_policy(text: str) -> Filter | None:
    """Read a FilterPolicy. `None`: it has a form that `to_policy` does not write."""
    try:
        policy: dict[str, Any] = json.loads(text or "{}")
        choices: list[dict[str, Any]] = policy["$or"] if policy.keys() == {"$or"} else [policy]
        return frozenset(
            frozenset(conditions)
            for choice in choices
            for conditions in product(*(_read_values(name, values) for name, values in choice.items()))
        )
    except ValueError, TypeError, AttributeError:
        return None


def _read_values(name: str, values: list[object]) -> Iterator[FilterCondition]:
    for value in values:
        is_text = name in (KEY, TAIL)
        match cast("Any", value):
            case str(text) if is_text:
                yield FilterCondition(name, "is", text)
            case {"prefix": str(text)} if is_text:
                yield FilterCondition(name, "prefix", text)
            case {"suffix": str(text)} if is_text:
                yield FilterCondition(name, "suffix", text)
            case {"numeric": ["=" | ">=" as test, int(count) | float(count)]} if name == WORDS and count == int(count):
                yield FilterCondition(name, test, int(count))
            case _:
                raise ValueError(name)
