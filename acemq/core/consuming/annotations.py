"""Checks by signature and annotations whether a handler can take its messages."""

from __future__ import annotations

import functools
import inspect
import logging
import typing
from collections.abc import Mapping
from typing import Any

from acemq._util.inspection import is_union, signature_of, type_name
from acemq.core.message import Message, callable_name
from acemq.errors import HandlerTypeError

log = logging.getLogger("acemq")


def check_handler(handler: Any, payload: Any, given: type = Message) -> None:
    """Refuse a handler that is not callable, does not take one argument, or is annotated for another payload class."""
    if not callable(handler):
        raise HandlerTypeError(
            f"{handler!r} is not a handler; pass a function that takes one {given.__name__}, without calling it"
        )
    if inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
        raise HandlerTypeError(
            f"handler {callable_name(handler)!r} has a `yield`, so calling it runs nothing; use `return`"
        )
    try:
        signature = signature_of(handler)
    except ValueError:
        return  # builtins without a signature cannot be checked
    try:
        signature.bind(None)
    except TypeError as error:
        raise HandlerTypeError(
            f"handler {callable_name(handler)!r} must take one argument, the {given.__name__}: {error}"
        ) from None
    parameter = next(iter(signature.parameters.values()))
    annotated = resolve_annotations(handler).get(parameter.name)
    if annotated is None or annotated is Any:
        return
    if is_union(annotated):
        kinds = [typing.get_origin(each) or each for each in typing.get_args(annotated)]
        if not any(is_assignable(given, each) or is_assignable(each, given) for each in kinds):
            raise _takes_payload(handler, type_name(annotated), given)
        return
    origin = typing.get_origin(annotated) or annotated
    if not (isinstance(origin, type) and (issubclass(given, origin) or issubclass(origin, given))):
        if isinstance(origin, type):
            raise _takes_payload(handler, origin.__name__, given)
        return
    (wanted,) = typing.get_args(annotated) or (Any,)
    if not is_assignable(payload, wanted):
        raise HandlerTypeError(
            f"handler {callable_name(handler)!r} takes {origin.__name__}[{type_name(wanted)}], "
            f"but the payload class is {type_name(payload)}"
        )


def _takes_payload(handler: Any, takes: str, given: type) -> HandlerTypeError:
    return HandlerTypeError(
        f"handler {callable_name(handler)!r} takes {takes}, but is given a {given.__name__}; "
        f"the payload of a message is its .payload"
    )


def is_assignable(gives: Any, takes: Any) -> bool:
    """Whether a value of class `gives` may be passed as `takes`. True where the classes do not tell."""
    if gives is Any or takes is Any:
        return True
    if is_union(gives):
        return all(is_assignable(kind, takes) for kind in typing.get_args(gives))
    if is_union(takes):
        return any(is_assignable(gives, kind) for kind in typing.get_args(takes))
    if not (isinstance(gives, type) and isinstance(takes, type)):
        return True
    if typing.is_typeddict(gives) or typing.is_typeddict(takes):
        return gives is takes or takes in (object, dict)
    try:
        return issubclass(gives, takes) or (gives, takes) == (int, float)
    except TypeError:  # a protocol, which only a type checker can compare
        return True


def resolve_annotations(handler: Any) -> Mapping[str, Any]:
    """Return the annotations of a callable as classes. Empty: they cannot be resolved."""
    while isinstance(handler, functools.partial):
        handler = handler.func
    given = getattr(handler, "__signature__", None)
    if isinstance(given, inspect.Signature):
        return {name: each.annotation for name, each in given.parameters.items() if each.annotation is not each.empty}
    target = handler if inspect.isroutine(handler) else getattr(handler, "__call__", handler)  # noqa: B004
    try:
        return typing.get_type_hints(target)
    except Exception:  # a type checker reports these; the payload class decides
        return {}
