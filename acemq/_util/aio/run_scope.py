"""The scope around each run of a handler, task or step, such as the database connections of a framework."""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from operator import call
from typing import Protocol


class ThreadScope(Protocol):
    def __call__[R](self, function: Callable[[], R], /) -> R: ...


class RunScope:
    """The scopes of this process. `import acemq` sets them."""

    def __init__(self) -> None:
        self.in_thread: ThreadScope = call
        """Calls a plain function, in a thread or a child process that acemq owns."""
        self.on_loop: AbstractContextManager[None] = nullcontext()
        """Is entered for each run of a function on the event loop, by several runs at once."""


run_scope = RunScope()
