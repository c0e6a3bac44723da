"""Checks of arguments: the range of a number, the kind of a value, and the names of keyword options."""

from annotationlib import Format, get_annotations
from collections.abc import Callable, Collection, Iterable, Mapping
from difflib import get_close_matches
from functools import cache, wraps
from inspect import markcoroutinefunction
from typing import Any, cast

from acemq._util.inspection import check_plain_function, is_async, parameter_names
from acemq.errors import ConfigurationError


def check_range(option: str, number: float, least: int, most: int | None = None) -> None:
    """Refuse a number outside the limits, which are inclusive."""
    if most is None:
        if number < least:
            raise ConfigurationError(f"{option}={number} must be {least} or more")
    elif not least <= number <= most:
        raise ConfigurationError(f"{option}={number} must lie between {least:,} and {most:,}")


def check_count(option: str, count: object, *, least: int = 1, most: int = 2**31 - 1) -> int:
    """Refuse a value that is not a whole number within the limits. The default `most` fits an integer column."""
    if not isinstance(count, int) or isinstance(count, bool) or count < least:
        raise ConfigurationError(f"{option}={count!r} must be a whole number, {least} or more")
    if count > most:
        raise ConfigurationError(f"{option}={count} must be at most {most:,}")
    return count


def check_kind(option: str, value: object, kind: type) -> None:
    if not isinstance(value, kind):
        raise ConfigurationError(f"{option}={value!r} must be a {kind.__name__}")


def check_switch(option: str, value: object) -> None:
    """Refuse a value that may count as the opposite of what it says, such as "false". 0, 1 and `None` pass."""
    if value not in (True, False, None):
        _refuse_text(option, value, "True or False")
        raise ConfigurationError(f"{option}={value!r} must be True or False")


def _refuse_text(option: str, value: object, step: str) -> None:
    if isinstance(value, str | bytes):
        raise ConfigurationError(f"{option}={value!r} is text, as variables of the environment are; pass {step}")


def check_option_names(
    call: str, given: Mapping[str, object], known: Collection[str], advice: Mapping[str, str] | None = None
) -> None:
    """Raise the `TypeError` that Python raises for an unknown keyword, with its `advice` or the known keywords."""
    if unknown := given.keys() - known:
        name, *others = sorted(unknown)
        problem = f"{call}() got an unexpected keyword argument {name!r}"
        if advice and name in advice:
            further = dict.fromkeys(advice[each] for each in others if advice.get(each, advice[name]) != advice[name])
            raise TypeError(f"{problem}; {'. Also, '.join([advice[name], *further])}")
        nearest = "".join(f". Did you mean {each!r}?" for each in get_close_matches(name, known, n=1, cutoff=0.7))
        raise TypeError(f"{problem}; known: {', '.join(sorted(known))}{nearest}")


def checks_option_names[F: Callable[..., Any]](advice: Mapping[str, str]) -> Callable[[F], F]:
    """Decorate a method that spells out its keywords, so that `check_option_names` refuses any other."""

    def decorate(method: F) -> F:
        known = frozenset(parameter_names(method)) - {"self"}
        call = method.__qualname__.removesuffix(".__init__").rpartition(".")[2]

        @wraps(method)
        def checked(*args: object, **options: object) -> Any:
            check_option_names(call, options, known, advice)
            return method(*args, **options)

        return cast("F", markcoroutinefunction(checked) if is_async(method) else checked)

    return decorate


def check_option_types(given: Mapping[str, object], options: type) -> None:
    """Refuse text for a number, and a wrong value for a switch. `options` is the `TypedDict` that describes them."""
    for name, wanted in _numbers(options).items():
        if wanted is bool:
            check_switch(name, given.get(name))
        else:
            _refuse_text(name, given.get(name), "int(…)")


def check_option_kinds(given: Mapping[str, object]) -> None:
    """Refuse another value for a name, a codec, a clock and so on, which would fail much later."""
    name = given.get("name") or ""
    if not isinstance(name, str) or name.encode(errors="ignore").decode() != name:
        raise ConfigurationError(f"name={name!r} must be text that UTF-8 can encode")
    for option in _OBJECTS.keys() & given.keys():
        check_object(option, given[option])
    if (hook := given.get("on_diagnostic")) is not None:
        check_plain_function("on_diagnostic", hook, "takes a Diagnostic")
    interceptors = given.get("interceptors", ())
    if not isinstance(interceptors, Iterable):
        raise ConfigurationError(f"interceptors={interceptors!r} must be a list, also for one: interceptors=[…]")


def check_object(option: str, value: object) -> None:
    """Refuse a value without the methods that acemq calls, and a class in place of an object."""
    methods, example = _OBJECTS[option]
    if isinstance(value, type) or not all(callable(getattr(value, method, None)) for method in methods):
        raise ConfigurationError(f"{option}={value!r} cannot be used; pass an object such as {example}")


_OBJECTS = {
    "codec": (("can_decode", "encode", "decode"), "JsonCodec()"),
    "registry": (("register", "by_id"), "DbSchemaRegistry(engine)"),
    "clock": (("now", "monotonic", "call_later"), "MovableClock()"),
    "reconnect": (("pause",), "Backoff()"),
}
"""Options that are objects, each with the methods that acemq calls and an example."""


@cache
def _numbers(options: Any) -> Mapping[str, type]:
    # Compared as text: some annotations name classes that are imported for type checkers only.
    written = get_annotations(options, format=Format.STRING)
    return {name: _BY_TEXT[text] for name, text in written.items() if text in _BY_TEXT}


_BY_TEXT = {"int": int, "int | None": int, "bool": bool}


def needs_parentheses[F: Callable[..., Any]](method: F) -> F:
    """Decorate a method that takes only keywords and returns a decorator, so that it refuses to be used as one."""

    @wraps(method)
    def checked(self: object, *args: object, **options: object) -> object:
        if args and callable(args[0]):
            name = method.__name__
            raise ConfigurationError(f"{name} takes options, not the handler; decorate with parentheses: {name}()")
        return method(self, *args, **options)

    return cast("F", checked)
