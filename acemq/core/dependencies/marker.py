"""`Depends`, which marks a parameter as a dependency, and how to recognise it and that of FastAPI."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, NoReturn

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

    `dependency` is a function or a generator with one `yield`, `async` or not. Default: the annotated class. It is
    called once in each run; with `use_cache=False`, again for this parameter. The code after its `yield` runs before
    the run counts as a success, and gets the error of a failed run. FastAPI's `Depends` works in its place.
    A plain dependency of an `async` function runs on the event loop; with FastAPI's `Depends`, it runs in a thread.

    A dependency can ask for the current `Message`, `Batch`, `UnitOfWork` or `JobContext` by annotation. Generators end
    in the reverse order of their start, and a failed run stays failed even if they swallow its error. Set-up and
    clean-up count towards the time limit. With `process=True`, a task's dependencies are called in the child process.

    An `async` function may fail and leave threads or tasks behind, as after an error in `gather`. The clean-up waits up
    to 30 s, beyond the time limit, for those that were given its session or connection; the tasks of a cancelled job
    get 3 s. If acemq sees uncommitted writes at the failure, it refuses their commit. Otherwise they can commit, and
    the retry repeats their work. Either way it repeats their calls of other services, so use idempotency keys. After
    the wait they lose the session, and the statement of a failed handler is interrupted.

    On a driver's own connection, acemq refuses only the work of a failed handler, not that of a step. It refuses no
    commit on sqlite3, on psycopg2 or in autocommit mode, and earlier commits stay. After the wait, it closes a
    connection of psycopg2, of psycopg in a `transaction()` block, or of PyMySQL in a statement. So use a pool that
    replaces closed connections, or connect in each run. It also cancels a task with a connection other than asyncpg's,
    so roll back if you catch the error of a step.

    In a step, after a success, on sqlite3 and in autocommit mode, a thread keeps a driver's connection. acemq awaits it
    to its end, like a plain handler, and the time limit counts again. So set timeouts on the thread's calls, and on
    its waits for the handler. The same holds for a connection that is neither a dependency nor an attribute of one,
    that another running handler has too, or that acemq sees others use. Threads that keep one connection keep all.

    If a handler, step or thread fails, acemq may ask a yielded connection for its status, or roll it back, without
    your locks. So do not share it with threads outside of handlers. From SQLite 3.52, a connection with
    `check_same_thread=False` shows acemq only the writes in its main database.

    Await all threads and tasks before you return or use their session, also after a timeout. A success waits only for
    threads that were given the session itself. If one of them then raises or outlasts the wait, and the session may
    have uncommitted writes, the run fails. With a driver's connection to MySQL, any open transaction counts as such.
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
