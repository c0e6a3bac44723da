"""Reads signatures, annotations and methods of the user's code."""

import functools
import inspect
import operator
import sys
import typing
import weakref
from annotationlib import Format, ForwardRef, call_evaluate_function, get_annotations
from collections.abc import Callable, Collection, Hashable, Mapping
from types import FunctionType, MethodType, SimpleNamespace, UnionType
from typing import Any, ParamSpec, TypeAliasType, TypeIs, TypeVar

from acemq.errors import ConfigurationError

_ANY_ARGUMENTS = inspect.Signature(
    [
        inspect.Parameter("args", inspect.Parameter.VAR_POSITIONAL),
        inspect.Parameter("kwargs", inspect.Parameter.VAR_KEYWORD),
    ]
)
_MISSING = sentinel("_MISSING")
_MAX_ALIASES = 50
"""Longest chain of aliases. The limit ends a cycle of them."""

# Annotations. Python evaluates them when they are read, and by default an unknown name raises `NameError` there.


def signature_of(call: Callable[..., Any], *, follow_wrapped: bool = True) -> inspect.Signature:
    """Return the signature, also if an annotation names a class that is imported for type checkers only.

    Its annotations are not resolved. Raises `TypeError` for a value that is not callable, and `ValueError` for a
    builtin without a signature.
    """
    try:
        return inspect.signature(call, follow_wrapped=follow_wrapped, annotation_format=Format.FORWARDREF)  # noqa: TID251
    except TypeError:
        if not callable(call):
            raise
        return _ANY_ARGUMENTS  # A proxy may answer each attribute, also `__signature__`.


def remembered[R](inspect_function: Callable[..., R], function: Callable[..., Any], *arguments: Hashable) -> R:
    """Return `inspect_function(function, *arguments)`. For a plain function, it may be the answer of an earlier call.

    A closure may be made for each call, so the number of answers is limited, and the function is not kept alive.
    The answer outlasts its function, so it must not refer to the function's data.
    """
    if type(function) is not FunctionType:
        return inspect_function(function, *arguments)
    answer: R = _answer_for(inspect_function, weakref.ref(function), arguments)
    return answer


@functools.lru_cache(maxsize=1024)
def _answer_for(
    inspect_function: Callable[..., Any], function: Callable[[], object], arguments: tuple[Any, ...]
) -> Any:
    return inspect_function(function(), *arguments)


def parameter_names(function: Callable[..., Any]) -> Collection[str]:
    """Return the names of its parameters, without loading the lazy imports that its annotations name."""
    return inspect.signature(function, annotation_format=Format.STRING).parameters  # noqa: TID251


def annotation_texts(kind: Any) -> Mapping[str, str]:
    """Return the annotations of a class as text. Other values have none."""
    return get_annotations(kind, format=Format.STRING) if isinstance(kind, type) else {}


def return_annotation(function: Any, *classes: type) -> Any:
    """Resolve the return annotation alone: those of the parameters may name classes that are not imported.

    `Any` if there is none. It may name `classes` that its module lacks. Raises what its expression raises.
    """
    alone = SimpleNamespace(__annotations__={"return": _written(function).get("return", Any)})
    type_parameters = {each.__name__: each for each in getattr(function, "__type_params__", ())}
    module = getattr(function, "__globals__", {})
    lacking = {each.__name__: each for each in classes if each.__name__ not in module}
    return typing.get_type_hints(alone, module, lacking | type_parameters, include_extras=True)["return"]


def _written(annotated: Any) -> Mapping[str, Any]:
    return get_annotations(annotated, format=Format.FORWARDREF)


def without_alias(annotation: Any) -> Any:
    """Return what the name of a `type` statement stands for, with its arguments. Other annotations stay as they are.

    A name that the module of the alias lacks becomes a `ForwardRef`.
    """
    for _ in range(_MAX_ALIASES):
        if (value := _meaning_of(annotation)) is _MISSING:
            break
        annotation = value
    return annotation


def is_misread_alias(annotation: Any) -> bool:
    """Whether it is a generic alias with arguments that msgspec would refuse, or put in the wrong places.

    msgspec gives them to the parameters in the order of their use, and not in the order of their declaration. It
    gives none to a generic model of pydantic.
    """
    alias = typing.get_origin(annotation)
    if not isinstance(alias, TypeAliasType):
        return False
    try:
        return bool(_value_of(alias)[typing.get_args(annotation)] != _meaning_of(annotation))
    except TypeError:
        return True


def without_misread_aliases(annotation: Any, _within: tuple[Any, ...] = ()) -> Any:
    """Replace the aliases that msgspec would misread, at any depth except in the fields of a class.

    An annotation without them stays the same object. `_within` ends the search in an alias that contains itself.
    """
    annotation = _map_arguments(annotation, lambda each: without_misread_aliases(each, _within))
    origin = typing.get_origin(annotation) or annotation
    if (value := _meaning_of(annotation)) is _MISSING or origin in _within:
        return annotation
    replaced = without_misread_aliases(value, (*_within, origin))
    return replaced if replaced is not value or is_misread_alias(annotation) else annotation


def _meaning_of(annotation: Any) -> Any:
    """Follow one alias. `_MISSING`: the annotation is no alias, or its arguments do not fit."""
    alias = typing.get_origin(annotation) or annotation
    if not isinstance(alias, TypeAliasType):
        return _MISSING
    value = _value_of(alias)
    return value if alias is annotation else _with_arguments(value, alias.__type_params__, typing.get_args(annotation))


def _value_of(alias: TypeAliasType) -> Any:
    try:
        return alias.__value__
    except NameError:
        return call_evaluate_function(alias.evaluate_value, Format.FORWARDREF, owner=alias)


def _with_arguments(value: Any, parameters: tuple[Any, ...], arguments: tuple[Any, ...]) -> Any:
    """Return the value of a generic alias with the arguments in place. `_MISSING`: they do not fit."""
    free = _parameters_in(value)
    try:
        if not all(isinstance(each, TypeVar | ParamSpec) for each in parameters):  # One takes several arguments.
            return value[arguments] if free == parameters else _MISSING
        if {*free} - {*parameters} or ({*free} != {*parameters} and _has_unresolved_name(value)):
            return _MISSING
        defaults = (each.__default__ for each in parameters[len(arguments) :])
        given = dict(zip(parameters, (*arguments, *defaults), strict=False))
        if free != parameters:  # The value names them in another order, or names only some.
            arguments = tuple(given[each] for each in free)
        if isinstance(value, TypeVar):
            return arguments[0]
        return _with_arguments_in_models(value[arguments] if free else value, given)
    except TypeError:  # A type checker reports this.
        return _MISSING


def _parameters_in(value: Any) -> tuple[Any, ...]:
    return (value,) if isinstance(value, TypeVar) else getattr(value, "__parameters__", ())


def _has_unresolved_name(annotation: Any) -> bool:
    """Python sees no parameter within such a name, so the alias may use more than it seems to."""
    inner = () if typing.get_origin(annotation) is typing.Literal else typing.get_args(annotation)
    return isinstance(annotation, str | ForwardRef) or any(map(_has_unresolved_name, inner))


def _with_arguments_in_models(annotation: Any, given: Mapping[Any, Any]) -> Any:
    """Python passes over `Page[T]` of pydantic, because that is a class."""
    if not isinstance(annotation, type):
        return _map_arguments(annotation, lambda each: _with_arguments_in_models(each, given))
    model: Any = annotation
    free = getattr(model, "__pydantic_generic_metadata__", {}).get("parameters", ())
    return model if given.keys().isdisjoint(free) else model[tuple(given.get(each, each) for each in free)]


def _map_arguments(annotation: Any, replace: Callable[[Any], Any]) -> Any:
    """Replace each argument of an annotation. If none changes, the annotation stays the same object."""
    written = typing.get_args(annotation)
    arguments = tuple(map(replace, written))
    origin: Any = typing.get_origin(annotation)
    return annotation if all(map(operator.is_, arguments, written, strict=True)) else origin[arguments]


def members_of(annotation: Any) -> list[Any]:
    """Return the members of a union, or the annotation alone. Each alias among them is followed."""
    kind = without_alias(annotation)
    return [member for each in typing.get_args(kind) for member in members_of(each)] if is_union(kind) else [kind]


def is_union(annotation: Any) -> bool:
    return isinstance(annotation, UnionType)


def type_name(kind: Any) -> str:
    """Return the name of a class or an annotation, for an error."""
    if is_union(kind):  # The `__name__` of a union is only "Union".
        return " | ".join(map(type_name, typing.get_args(kind)))
    return "None" if kind is type(None) else str(getattr(kind, "__name__", None) or kind)


# Functions


def class_names_of(value: object) -> frozenset[str]:
    """Return the package and name of its class and of each base, such as `sqlite3.Connection`."""
    return _names_of(type(value).__mro__)


@functools.lru_cache(maxsize=1024)
def _names_of(classes: tuple[type, ...]) -> frozenset[str]:
    return frozenset(f"{str(each.__module__).partition('.')[0]}.{each.__name__}" for each in classes)


def is_async(call: Any) -> bool:
    """Whether calling it gives a coroutine: functions, methods, partials and objects with an async `__call__`."""
    while isinstance(call, functools.partial):
        call = call.func
    return inspect.iscoroutinefunction(call) or inspect.iscoroutinefunction(getattr(call, "__call__", None))  # noqa: B004


def as_one_partial(call: Any) -> functools.partial[Any]:
    """Merge nested partials. Python does that by itself only as long as nothing has read their `__dict__`."""
    args: tuple[object, ...] = ()
    keywords: dict[str, object] = {}
    while isinstance(call, functools.partial):
        args = (*call.args, *args)
        keywords = call.keywords | keywords
        call = call.func
    return functools.partial(call, *args, **keywords)


def check_plain_function(option: str, function: object, task: str) -> None:
    """Refuse anything but a plain function for a callback that acemq does not await.

    `task`: what the function does, as in "a function that returns the key of a message".
    """
    if not callable(function):
        raise ConfigurationError(f"{option}={function!r} must be a function that {task}")
    if is_async(function):
        raise ConfigurationError(
            f"{option}={function!r} is `async def` and would never run, as acemq does not await it; "
            f"pass a plain function that {task}"
        )


def check_parameters(option: str, function: Callable[..., object], *parameters: str) -> None:
    """Refuse what cannot be called with these parameters. It would fail with each job or message."""
    try:
        signature_of(function, follow_wrapped=False).bind(*parameters)
    except TypeError, ValueError:
        raise ConfigurationError(f"{option}={function!r} must be a function of ({', '.join(parameters)})") from None


# Protocols


def is_function(value: object) -> bool:
    """Whether it is a function, a method, a `partial` or a cached function, and not just any callable object."""
    return isinstance(value, FunctionType | MethodType | functools.partial) or hasattr(value, "cache_clear")


def implements[T](value: object, protocol: Callable[..., T]) -> TypeIs[T]:
    """Whether the object has all members of a `Protocol`, also through `__getattr__`, as a forwarding wrapper has them.

    `isinstance` does not call `__getattr__`. A method that is set to `None` is missing.
    """
    for name, is_method in _members(protocol):
        member = getattr(value, name, _MISSING)
        if member is _MISSING or (is_method and member is None):
            return False
    return True


def missing_members(value: object, protocol: Callable[..., object]) -> list[str]:
    """Return the sorted names of the members of a `Protocol` that the object lacks.

    Beyond what `implements` sees, a member is missing if a subclass has only inherited its empty body.
    """
    missing: list[str] = []
    for name, is_method in _members(protocol):
        member = getattr(value, name, _MISSING)
        declared = getattr(protocol, name, _MISSING)
        if is_method:
            is_empty = member is None or getattr(member, "__func__", None) is declared
        else:
            is_empty = isinstance(declared, property) and getattr(type(value), name, None) is declared
        if member is _MISSING or is_empty:
            missing.append(name)
    return missing


@functools.cache
def _members(protocol: Any) -> tuple[tuple[str, bool], ...]:
    """The public names of a protocol, each with whether it is a method."""
    bases: tuple[type, ...] = protocol.__mro__
    names = {name for base in bases for name in (*base.__dict__, *_written(base)) if not name.startswith("_")}
    return tuple((name, callable(getattr(protocol, name, None))) for name in sorted(names))


def has_sqlalchemy() -> bool:
    """Whether version 2 or later is imported. A program without our SQL stores may use version 1."""
    return hasattr(sys.modules.get("sqlalchemy"), "Connection")
