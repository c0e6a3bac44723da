"""The state that all parts of one `Jobs` share."""

from collections.abc import Callable, Generator
from contextlib import contextmanager
from typing import Any
from weakref import WeakSet

from acemq.codec import Codecs
from acemq.core.clock import Clock
from acemq.engine.telemetry import Reporter
from acemq.jobs.limits import JobLimits
from acemq.jobs.stores import JobStore
from acemq.jobs.tasks.calls import Call
from acemq.jobs.tasks.client_runtime import ClientRuntime
from acemq.jobs.tasks.enqueueing import JobHandle
from acemq.jobs.tasks.task import Task
from acemq.jobs.values import JobRecord

_runtimes: WeakSet[JobRuntime] = WeakSet()
_visitors: list[Callable[[JobRuntime], None]] = []


@contextmanager
def visiting_runtimes(visit: Callable[[JobRuntime], None]) -> Generator[None]:
    """Call `visit` with each runtime of this process, and with each that is made within the block."""
    _visitors.append(visit)
    try:
        for runtime in list(_runtimes):
            visit(runtime)
        yield
    finally:
        _visitors.remove(visit)


class JobRuntime(ClientRuntime):
    """The store of one `Jobs`, with the tasks and hooks that its workers run."""

    def __init__(self, store: JobStore, codecs: Codecs, limits: JobLimits, clock: Clock, report: Reporter) -> None:
        self._tasks: dict[str, Task[..., Any]] = {}
        super().__init__(store, codecs, limits, clock, report)
        self.omits_none: set[str] = set()
        """The names of the tasks that keep their results, but store nothing for `None`."""
        self.handle_makers: dict[type, Callable[[Any], JobHandle]] = {}
        """Maps a framework's own class for an enqueued job, such as Django's `TaskResult`, to its conversion."""
        self.death_hooks: dict[str, Callable[[JobRecord], Call]] = {}
        """Functions that return the call that follows a dead job, by the names of the tasks that have a hook."""
        self.on_child_start: Callable[[], object] | None = None
        self.worker_contexts: WeakSet[Any] = WeakSet()
        """The contexts of its workers, also of ended ones."""
        _runtimes.add(self)
        for visit in tuple(_visitors):
            visit(self)

    @property
    def tasks(self) -> dict[str, Task[..., Any]]:
        return self._tasks
