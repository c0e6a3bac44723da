"""Jobs for programs without an event loop."""

from __future__ import annotations

import threading
from collections.abc import Awaitable, Callable, Iterable
from datetime import timedelta
from typing import ParamSpec, Self, TypeVar, overload

from acemq._aio import LoopThread, Portal
from acemq._checks import check_kind
from acemq.jobs.enqueueing import JobHandle
from acemq.jobs.jobs import Jobs
from acemq.jobs.limits import check_batch
from acemq.jobs.task import Call, ConfiguredTask
from acemq.stores.job_values import CancelResult, JobRecord

P = ParamSpec("P")
T = TypeVar("T")


class BlockingJobs:
    """Enqueues and reads jobs with plain calls, from any thread: `with BlockingJobs(jobs) as plain:`.

    The first call opens the store on an event loop in a thread of its own. Make that call after a fork, not before.
    If the jobs are open already, as in a handler that is a plain function, calls use their event loop.
    """

    def __init__(self, jobs: Jobs) -> None:
        check_kind("jobs", jobs, Jobs)
        self._jobs, self._thread, self._lock = jobs, LoopThread("acemq jobs loop"), threading.Lock()
        self._runtime = jobs._runtime  # pyright: ignore[reportPrivateUsage]
        self._portal: Portal | None = None

    @overload
    def enqueue(self, task: ConfiguredTask[P, Awaitable[T]], /, *args: P.args, **kwargs: P.kwargs) -> JobHandle[T]: ...
    @overload
    def enqueue(self, task: ConfiguredTask[P, T], /, *args: P.args, **kwargs: P.kwargs) -> JobHandle[T]: ...
    def enqueue(self, task: ConfiguredTask[P, object], /, *args: P.args, **kwargs: P.kwargs) -> JobHandle:
        """Store a call of the task. Returns once the store has committed it."""
        check_kind("task", task, ConfiguredTask)
        return self.run(lambda _: task.enqueue(*args, **kwargs))

    def enqueue_many(self, calls: Iterable[Call]) -> list[JobHandle]:
        """Store calls in one transaction, all or none. At most 10,000."""
        given = check_batch(calls)  # in this thread: the iterable may read a database
        return self.run(lambda jobs: jobs.enqueue_many(given))

    def get(self, job_id: str) -> JobRecord | None:
        """Return a job as the store has it."""
        return self.run(lambda jobs: jobs.get(job_id))

    def cancel(self, job_id: str, *, by: str, note: str = "") -> CancelResult:
        """Cancel a job. A running one is asked to stop, wherever it runs."""
        return self.run(lambda jobs: jobs.cancel(job_id, by=by, note=note))

    def wait(self, handle: JobHandle, timeout: timedelta | None = None) -> JobRecord:
        """Return the job once it has succeeded or is dead. Raises `TimeoutError`."""
        return self.run(lambda _: handle.wait(timeout))

    def result(self, handle: JobHandle[T], timeout: timedelta | None = None) -> T:
        """Wait for the job, and return what its handler has returned. Raises what `JobHandle.result` does."""
        return self.run(lambda _: handle.result(timeout))

    def run(self, work: Callable[[Jobs], Awaitable[T]]) -> T:
        """Make any other call: `plain.run(lambda jobs: jobs.queues.all())`."""
        if (portal := self._runtime.portal) is None:
            with self._lock:
                portal = self._portal = self._portal or Portal(self._thread.start(), repr(self._jobs))
        return portal.call(lambda: work(self._jobs))

    def close(self) -> None:
        """Close the store and end the thread, if this object has opened them. Safe to repeat."""
        with self._lock:
            portal, self._portal = self._portal, None
            if portal is not None and not portal.is_of_parent:
                try:
                    portal.call(self._jobs.close)
                finally:
                    self._thread.stop()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
