"""Resolves the annotations of a function one by one, also where they name a class that its module lacks."""

import functools
import inspect
import sys
import typing
from collections.abc import Iterator, Mapping
from types import SimpleNamespace
from typing import Annotated, Any, ForwardRef, NewType, TypeAliasType, TypeVar, Union

from acemq._util.inspection import is_union, without_alias

_MAX_STEPS = 50
"""Limit of names that are missing in one annotation, and of aliases that stand for each other."""


class Unresolved:
    """Stands in for a name that only type checkers know, such as a local class or an import under `TYPE_CHECKING`."""

    def __init__(self, text: str, arguments: tuple[Any, ...] = ()) -> None:
        # Any other name could be one that an annotation asks for.
        self.__name__ = text
        self.__arguments__ = arguments

    def __getattr__(self, name: str) -> Unresolved:
        if name.startswith("_"):
            raise AttributeError(name)
        return Unresolved(f"{self.__name__}.{name}")

    def __getitem__(self, arguments: Any) -> Unresolved:
        return Unresolved(self.__name__, (*arguments,) if type(arguments) is tuple else (arguments,))  # pyright: ignore[reportUnknownArgumentType]

    def __call__(self, *_: object, **__: object) -> Unresolved:
        return self

    def __or__(self, other: Any) -> Any:
        return Union[self, other]  # noqa: UP007 - made at run time

    __ror__ = __or__

    def __repr__(self) -> str:
        return self.__name__


class Annotations:
    """Resolves annotations by the names that the module of a function has."""

    def __init__(self, function: Any) -> None:
        *_, written = layers_of(function)
        owner = written.__init__ if inspect.isclass(written) else written
        module = sys.modules.get(getattr(written, "__module__", ""))
        self._globals: dict[str, Any] = getattr(owner, "__globals__", None) or getattr(module, "__dict__", {})
        self._locals: dict[str, Any] = {each.__name__: each for each in getattr(written, "__type_params__", ())}

    def resolve(self, annotation: Any) -> tuple[Any, tuple[Any, ...]]:
        """Return what an annotation stands for, and its metadata from `Annotated`. Missing names are `Unresolved`."""
        metadata: tuple[Any, ...] = ()
        for _ in range(_MAX_STEPS):
            annotation = without_alias(annotation)
            origin = typing.get_origin(annotation)
            if isinstance(annotation, str | ForwardRef):
                annotation = self._evaluate(annotation)
            elif origin is Annotated:
                metadata = (*annotation.__metadata__, *metadata)
                annotation = annotation.__origin__
            elif isinstance(origin, TypeAliasType):  # Its value may name a missing class.
                annotation = origin
            else:
                break
        return annotation, metadata

    def members(self, annotation: Any) -> list[Any]:
        """Return the members of a union, or the annotation alone. A type variable stands for its bound."""
        kind, _ = self.resolve(annotation)
        if isinstance(kind, TypeVar):
            return self.members(kind.__bound__ or Any)
        if isinstance(kind, NewType):
            return self.members(kind.__supertype__)
        if is_union(kind):
            return [member for each in typing.get_args(kind) for member in self.members(each)]
        if kind is inspect.Parameter.empty:
            return [Any]
        return [type(None) if kind is None else kind]

    def hints(self, annotations: Mapping[str, Any], *, include_extras: bool = False) -> dict[str, Any]:
        """Resolve some annotations in all their parts. Raises what their expressions raise."""
        given = {name: each for name, each in annotations.items() if each is not inspect.Parameter.empty}
        holder = SimpleNamespace(__annotations__=given)
        return typing.get_type_hints(holder, self._globals, self._locals, include_extras=include_extras)

    def _evaluate(self, annotation: str | ForwardRef) -> Any:
        text = annotation if isinstance(annotation, str) else annotation.__forward_arg__
        names = dict(self._locals)
        for _ in range(_MAX_STEPS):
            try:
                if isinstance(annotation, str):
                    return eval(text, self._globals, names)
                return annotation.evaluate(globals=self._globals, locals=names)
            except NameError as error:
                if error.name is None or error.name in names:
                    break
                names[error.name] = Annotated if error.name == "Annotated" else Unresolved(error.name)
            except Exception:  # a type checker reports these
                break
        return Unresolved(text)


def layers_of(call: Any) -> Iterator[Any]:
    """Yield a callable and those that it passes its call on to: by `partial`, a decorator or `__call__`."""
    for _ in range(_MAX_STEPS):
        yield call
        if isinstance(call, functools.partial):
            call = call.func
        elif inspect.isclass(call):
            return
        elif hasattr(call, "__wrapped__"):
            call = call.__wrapped__
        elif not inspect.isroutine(call) and inspect.isfunction(type(call).__call__):
            call = call.__call__
        else:
            return


def origin_of(kind: Any) -> Any:
    """Return the class of `list[int]` and the like. Other annotations stay as they are."""
    return typing.get_origin(kind) or kind


def arguments_of(kind: Any) -> tuple[Any, ...]:
    return kind.__arguments__ if isinstance(kind, Unresolved) else typing.get_args(kind)


def short_name(kind: Unresolved) -> str:
    """Return the name without its module."""
    return kind.__name__.rpartition(".")[2]


def names_class(kind: Any, known: type) -> bool:
    """Whether an annotation is this class. An unresolved one is compared by its name."""
    return short_name(kind) == known.__name__ if isinstance(kind, Unresolved) else origin_of(kind) is known
