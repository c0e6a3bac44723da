"""Jobs for programs without an event loop."""

from collections.abc import Awaitable, Callable, Coroutine, Iterable, Iterator
from typing import Any, Self, overload

from acemq._util.aio.daemons import is_in_last_finalizer
from acemq._util.checks import check_kind
from acemq.core.clock import Duration
from acemq.errors import ConfigurationError
from acemq.jobs.jobs import Jobs, enqueuer_of, runtime_of
from acemq.jobs.limits import check_batch
from acemq.jobs.tasks.calls import Call
from acemq.jobs.tasks.client_runtime import ClientRuntime
from acemq.jobs.tasks.enqueueing import JobHandle
from acemq.jobs.tasks.task import ConfiguredTask
from acemq.jobs.tasks.watching import JobUpdate
from acemq.jobs.values import CancelResult, JobRecord


class BlockingJobs:
    """Makes the calls of `Jobs` without `await`, from any thread: `with BlockingJobs(jobs) as plain:`.

    To enqueue one job, `task.enqueue_sync(…)` suffices.

    Calls run in the event loop of a worker or of `async with jobs`, and otherwise in a background thread.
    A worker in that thread drains at the normal end of the program.

    Never block that event loop while you wait for a call, and make no call while a worker imports your module.
    In a test with a harness, call from a thread: `await asyncio.to_thread(view)`.
    """

    def __init__(self, jobs: Jobs) -> None:
        check_kind("jobs", jobs, Jobs)
        self._jobs = jobs
        self._runtime = runtime_of(jobs)
        self._has_opened = False

    @overload
    def enqueue[**P, T](
        self, task: ConfiguredTask[P, Awaitable[T]], /, *args: P.args, **kwargs: P.kwargs
    ) -> JobHandle[T]: ...
    @overload
    def enqueue[**P, T](self, task: ConfiguredTask[P, T], /, *args: P.args, **kwargs: P.kwargs) -> JobHandle[T]: ...
    def enqueue[**P](self, task: ConfiguredTask[P, object], /, *args: P.args, **kwargs: P.kwargs) -> JobHandle:
        """Store a call of the task. Returns once the store has committed it."""
        if isinstance(task, Call):
            raise ConfigurationError("enqueue() takes a task and its arguments; for task.call(), use enqueue_many()")
        check_kind("task", task, ConfiguredTask)
        call = task.call(*args, **kwargs)
        enqueuer = task._enqueuer.with_context_read()  # pyright: ignore[reportPrivateUsage]
        return self._write(enqueuer.runtime, lambda _: enqueuer.enqueue(call))

    def enqueue_many[T = Any](self, calls: Iterable[Call[T]]) -> list[JobHandle[T]]:
        """Store calls in one transaction, all or none. At most 10,000."""
        given = check_batch(calls)  # The iterable may read a database, so it is read in the caller's thread.
        enqueuer = enqueuer_of(self._jobs).with_context_read()
        return self._write(self._runtime, lambda _: enqueuer.enqueue_many(given))

    def get(self, job_id: str) -> JobRecord | None:
        """Return a job as the store has it."""
        return self.run(lambda jobs: jobs.get(job_id))

    def cancel(self, job_id: str, *, by: str, note: str = "", children: bool = False) -> CancelResult:
        """Cancel a job, as `Jobs.cancel` does. A running one is asked to stop, wherever it runs."""
        return self._write(self._runtime, lambda jobs: jobs.cancel(job_id, by=by, note=note, children=children))

    def signal(
        self, job_id: str, name: str, value: object = None, *, id: str | None = None, by: str | None = None
    ) -> bool:
        """Send a value to a wait of a job, as `Jobs.signal` does."""
        return self._write(self._runtime, lambda jobs: jobs.signal(job_id, name, value, id=id, by=by))

    def wait(self, handle: JobHandle, timeout: Duration | None = None) -> JobRecord:
        """Return the job once it has succeeded or is dead. Raises `TimeoutError`."""
        _check_handle(handle)
        return self.run(lambda _: handle.wait(timeout))

    def result[T](self, handle: JobHandle[T], timeout: Duration | None = None) -> T:
        """Wait for the job, and return what its handler has returned. Raises what `JobHandle.result` does."""
        _check_handle(handle)
        return self.run(lambda _: handle.result(timeout))

    def watch(self, handle: JobHandle) -> Iterator[JobUpdate]:
        """Yield how far the job has come, as `JobHandle.watch` does."""
        _check_handle(handle)
        updates = handle.watch()
        return iter(lambda: self.run(lambda _: anext(updates, None)), None)

    def run[T](self, work: Callable[[Jobs], Awaitable[T]]) -> T:
        """Make any other call: `plain.run(lambda jobs: jobs.queues.all())`.

        Under `once`, its calls join the transaction as they would in an `async` function.
        """
        self._note_opening()
        return self._runtime.run_from_thread(lambda: work(self._jobs))

    def close(self) -> None:
        """Drain workers and close the store, if this object has opened it in the background. Safe to repeat."""
        if is_in_last_finalizer():
            return
        has_opened, self._has_opened = self._has_opened, False
        store_loop = self._runtime.store_loop
        if has_opened and store_loop.has_background and not store_loop.is_in_program_loop:
            self._runtime.call_from_thread(self._jobs.close)

    def _write[T](self, runtime: ClientRuntime, work: Callable[[Jobs], Coroutine[Any, Any, T]]) -> T:
        self._note_opening()
        return runtime.write_from_thread(lambda: work(self._jobs))

    def _note_opening(self) -> None:
        if not self._runtime.is_open or self._runtime.store_loop.is_in_program_loop:
            self._has_opened = True

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _check_handle(handle: object) -> None:
    if not isinstance(handle, JobHandle):
        raise ConfigurationError(f"handle={handle!r} must be a JobHandle; for the id of a job, use task.handle(id)")
