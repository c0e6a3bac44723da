"""`Depends`, which marks a parameter as a dependency, and how to recognise it and that of FastAPI."""

import inspect
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, ForwardRef, NoReturn

from acemq._util.annotations import Annotations, layers_of, origin_of
from acemq._util.checks import check_switch
from acemq.errors import HandlerTypeError


@dataclass(frozen=True, eq=False)
class Dependency:
    dependency: Any
    use_cache: bool
    may_block: bool = False
    """Whether it was marked for FastAPI, which calls a plain dependency in a thread."""

    def __getattr__(self, name: str) -> NoReturn:
        """A call that supplies no dependencies leaves this default value in the parameter."""
        raise AttributeError(
            f"Depends(…) has no attribute {name!r}, because this call has not supplied the dependency. Pass the value "
            "yourself; or, for a step, give the function once() and pass it to job.step without a lambda"
        )


def Depends(dependency: Callable[..., Any] | None = None, *, use_cache: bool = True) -> Any:
    """Ask for the value of a function: `session: Annotated[Session, Depends(get_session)]`, or as a default value.

    `dependency` is a function or a generator with one `yield`, and can be `async`. If you leave it out, the annotated
    class is called. Each run calls it once and shares the value, unless this parameter has `use_cache=False`. A
    dependency can ask for the current `Message`, `Batch`, `UnitOfWork` or `JobContext` by annotation.

    The code after the `yield` runs before the run counts as a success. If the run fails, its error is raised at the
    `yield`, and the run stays failed even if you catch it there. Generators end in the reverse order of their start.
    Their time counts towards the time limit of the run.

    If the handler is `async`, a plain dependency runs on the event loop. FastAPI's `Depends` works too, and runs it in
    a thread. With `process=True`, the dependencies of a task are called in the child process.

    Await every thread and task that uses a dependency before you return. The page "Shared sessions and unfinished
    threads" of the reference says what happens otherwise.
    """
    check_switch("use_cache", use_cache)
    return Dependency(dependency, use_cache)


def dependency_of(parameter: inspect.Parameter, annotations: Annotations) -> Dependency | None:
    """Return what a parameter depends on. `None`: it is not marked."""
    kind, metadata = annotations.resolve(parameter.annotation)
    for marker in (parameter.default, *reversed(metadata)):
        if isinstance(marker, Dependency) or is_of_fastapi(marker, "Depends"):
            if getattr(marker, "scope", None) == "lifespan" or getattr(marker, "max_concurrency", None) is not None:
                raise HandlerTypeError(
                    f"parameter {parameter.name!r}: a dependency is called anew in each run, so scope='lifespan' and "
                    "max_concurrency= would have no effect; use a Depends without them"
                )
            function = origin_of(kind) if marker.dependency is None else marker.dependency
            if isinstance(function, ForwardRef):  # A deferred annotation names a function that does not exist yet.
                function, _ = annotations.resolve(function)
            return Dependency(function, marker.use_cache, may_block=not isinstance(marker, Dependency))
    return None


def dependencies_among(function: Any, signature: inspect.Signature) -> set[str]:
    """Return the names of a function's parameters that are marked, without those that a `partial` supplies."""
    annotations = Annotations(function)
    marked = {name for name, each in signature.parameters.items() if dependency_of(each, annotations) is not None}
    return marked - bound_names(function)


def bound_names(function: Any) -> set[str]:
    """Return the names of the parameters that a `partial` supplies."""
    return {name for each in layers_of(function) if isinstance(each, partial) for name in each.keywords}


def is_of_fastapi(value: object, *classes: str) -> bool:
    """Whether a value is of one of these classes in `fastapi.params`, which need not be installed."""
    return any(each.__module__ == "fastapi.params" and each.__name__ in classes for each in type(value).__mro__)
