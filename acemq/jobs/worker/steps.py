"""Recorded steps: the parts of a handler that a later attempt does not repeat."""

from __future__ import annotations

import asyncio
import inspect
import logging
import threading
from collections.abc import Awaitable, Callable, Coroutine, Generator, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

from acemq._util.aio import wait_until_done
from acemq._util.inspection import is_async
from acemq.core.clock import Duration, Timer, sleep
from acemq.errors import (
    AcemqError,
    FatalError,
    HandlerTypeError,
    JobStoppedError,
    LeaseLostError,
    StoreUnavailableError,
)
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.signals import is_step_or_wait
from acemq.jobs.values import EncodedResult
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.step_codec import StepCodec
from acemq.jobs.worker.waits import Suspended, Waits

if TYPE_CHECKING:
    from acemq.jobs.worker.job_run import JobRun

log = logging.getLogger("acemq")

T = TypeVar("T")

MAX_STEPS_PER_JOB = 1_000
_RETRY_SECONDS = 1.0


class RecordedSteps:
    """The steps of one run. They may run side by side, in tasks or in threads."""

    def __init__(self, run: JobRun, worker: WorkerContext) -> None:
        self._run = run
        self._worker = worker
        self._job = run.job.job
        self._recorded: dict[str, EncodedResult] = {}
        self._is_read = self._job.fence == 1  # the first run has nothing to read
        self._is_lost = False
        self._names: set[str] = set()
        """Names of the steps that run or have returned."""
        self._names_lock = threading.Lock()
        self._reading = asyncio.Lock()
        self._threads: set[asyncio.Future[object]] = set()
        self._callers: dict[asyncio.Future[None], asyncio.Task[Any] | None] = {}
        """Maps the end of each running step to the task that awaits it. `None` for a thread."""
        self._waits: set[asyncio.Future[None]] = set()
        self._limits: dict[asyncio.Timeout, Timer | None] = {}
        """The time limit of each call of the store, and the timer that ends it."""
        self._is_closed = False
        self.waits = Waits(self, self._job, worker)

    async def run(self, name: str, call: Callable[[], Any]) -> Any:
        with self._step(name, call) as codec, self.running():
            if recorded := await self._find(name):
                return codec.decode(recorded)
            returned = call() if is_async(call) else await self._call_in_thread(name, call, codec)
            # A lambda or a plain decorator around an `async def` has not done the work yet.
            return await self.record(name, await returned if inspect.isawaitable(returned) else returned, codec)

    def run_sync(self, name: str, call: Callable[[], Any]) -> Any:
        if threading.get_ident() == self._worker.loop_thread:
            raise FatalError(f"step {name!r}: step_sync() would block the event loop; use `await job.step(…)`")
        with self._step(name, call) as codec, self._running_in_thread():
            if recorded := self._in_loop(self._find, name):
                return codec.decode(recorded)
            return self._in_loop(self.record, name, call(), codec)

    async def wait(self, name: str, kind: Any, limit: Duration | None, saga_step: str | None) -> Any:
        return await self.waits.wait(name, kind, limit, saga_step)

    def wait_sync(self, name: str, kind: Any, limit: Duration | None) -> Any:
        if threading.get_ident() == self._worker.loop_thread:
            raise FatalError(f"wait {name!r} would block the event loop; await job.sleep(…) or job.wait_for(…)")
        return self._in_loop(self.waits.wait, name, kind, limit, None)

    async def read(self, name: str, *, again: bool = False) -> Mapping[str, EncodedResult]:
        """Return the recorded steps. `name` is the step that needs them. Only signals make it useful to read again."""
        async with self._reading:
            if again or not self._is_read:
                self._recorded.update(await self.ask(name, lambda store: store.steps(self._job.id)))
                self._is_read = True
        return self._recorded

    def check_may_begin(self) -> None:
        """Raise if the run is cancelled or has lost its job."""
        self._check_not_lost()
        if self._run.cancelled is not None:
            raise JobStoppedError(self._run.cancelled)

    def check_new(self, what: str, *, after_suspension: bool = False) -> None:
        """Raise if a step or wait without a record may not begin."""
        self.check_may_begin()
        if self.waits.is_suspended and not after_suspension:  # The call may come from a `finally` block.
            raise Suspended(f"{what} comes after a wait that has not ended")
        if self._is_closed:
            raise FatalError(f"{what} comes after the end of its handler; await it there")
        with self._names_lock:
            names = self._names.union(self._recorded)
        if len(names) > MAX_STEPS_PER_JOB and sum(map(is_step_or_wait, names)) > MAX_STEPS_PER_JOB:
            raise FatalError(f"{what}: a job has at most {MAX_STEPS_PER_JOB:,} steps; split it into jobs")

    def not_reached(self, prefix: str) -> list[str]:
        """Return the recorded names with this prefix that this run has not come to."""
        return [name for name in self._recorded if name.startswith(prefix) and name not in self._names]

    async def until_none_runs(self) -> None:
        while self._callers and not self._run.is_over:
            await self._end_of(next(iter(self._callers)))

    async def close(self) -> None:
        """Wait for the steps that outlast the handler, as after an error in `gather`. A retry would repeat them."""
        self._is_closed = True
        while self._callers and not self._run.is_over:
            try:
                await self.until_none_runs()
            except asyncio.CancelledError:  # the run has the reason, and its handler's outcome still counts
                for task in self._callers.values():
                    if task is not None and not task.cancelling():
                        task.cancel()

    def hurry(self) -> None:
        """Give calls of the store half of the time that the cancelled run has left. Its handler needs the rest."""
        clock = self._worker.clock
        grace = self._worker.settings.stop_grace.total_seconds()
        seconds = max(self._run.cancelled_at + grace - clock.monotonic(), 0) / 2
        for limit, timer in self._limits.items():
            self._limits[limit] = timer or clock.call_later(seconds, partial(limit.reschedule, 0))

    def abandon(self) -> None:
        """Stop waiting for steps, as the run is over."""
        for thread in self._threads:
            self._worker.threads.abandon(thread, self._run.job.task)
        for wait in self._waits:
            _end(wait)

    def _end_of(self, work: asyncio.Future[Any]) -> asyncio.Future[None]:
        """Return a future that ends with the work or the run. The end of the event loop would cancel a task."""
        wait: asyncio.Future[None] = self._worker.loop.create_future()
        self._waits.add(wait)
        wait.add_done_callback(self._waits.discard)
        work.add_done_callback(lambda _: _end(wait))
        return wait

    @contextmanager
    def running(self) -> Generator[None]:
        """The end of the run waits for the block."""
        end: asyncio.Future[None] = self._worker.loop.create_future()
        self._callers[end] = asyncio.current_task()
        try:
            yield
        finally:
            self._note_end(end)

    @contextmanager
    def _running_in_thread(self) -> Generator[None]:
        self._check_not_lost()
        loop = self._worker.loop
        end: asyncio.Future[None] = loop.create_future()
        loop.call_soon_threadsafe(self._callers.__setitem__, end, None)
        try:
            yield
        finally:
            with suppress(RuntimeError):  # the event loop of an abandoned run may have ended
                loop.call_soon_threadsafe(self._note_end, end)

    def _note_end(self, end: asyncio.Future[None]) -> None:
        del self._callers[end]
        _end(end)

    @contextmanager
    def _step(self, name: str, call: Callable[[], Any]) -> Generator[StepCodec]:
        try:
            codec = StepCodec(name, call, self._worker.runtime)
        except HandlerTypeError as error:
            raise FatalError(f"step {name!r} cannot be recorded: {error}") from error
        with self.named(name, f"step {name!r}"):
            yield codec

    @contextmanager
    def named(self, name: str, what: str) -> Generator[None]:
        """Take a name for the rest of the run, unless the block fails."""
        if self._run.transaction is not None:
            raise FatalError(f"{what} comes after finish_in(), which has ended the job; call that last")
        with self._names_lock:
            if name in self._names:
                raise FatalError(f"{what} occurs twice in this run; in a loop, add the item's id to the name")
            self._names.add(name)
        try:
            yield
        except Suspended:
            raise
        except BaseException:
            with self._names_lock:
                self._names.remove(name)  # the handler may try it again
            raise

    @contextmanager
    def freeing_names(self) -> Generator[None]:
        """If the block fails, it may run again in this run, with the same steps and waits."""
        before = self._names.copy()
        try:
            yield
        except BaseException:
            with self._names_lock:
                self._names = before
            raise

    async def _find(self, name: str) -> EncodedResult | None:
        """Return the recorded result. `None`: the step may run now."""
        if name in await self.read(name):
            return self._recorded[name]
        await self.waits.store_ends()
        self.check_new(f"step {name!r}")
        return None

    async def _call_in_thread(self, name: str, call: Callable[[], Any], codec: StepCodec) -> Any:
        """Nothing can cancel a thread, so a cancellation waits for it and records its result."""
        thread = self._worker.threads.start(call)
        self._threads.add(thread)
        thread.add_done_callback(self._threads.discard)
        try:
            await wait_until_done(self._end_of(thread))
        except asyncio.CancelledError:
            if thread.done() and thread.exception() is None and not inspect.isawaitable(thread.result()):
                await self._record_cancelled(name, thread.result(), codec)
            raise
        else:
            self._check_not_lost()
            return thread.result()
        finally:
            del thread  # The thread's error would otherwise keep itself alive, as its traceback has this frame.

    async def record(self, name: str, value: object, codec: StepCodec) -> Any:
        """Store a result, also if the run is cancelled meanwhile. Return it as a later run will read it."""
        try:
            return await self._write(name, value, codec)
        except asyncio.CancelledError:
            await self._record_cancelled(name, value, codec)
            raise

    async def _record_cancelled(self, name: str, value: object, codec: StepCodec) -> None:
        """Keep the record of a step that has had its effect."""

        async def write() -> None:
            with suppress(AcemqError, JobStoppedError):  # the caller gets its cancellation instead
                await self._write(name, value, codec)

        writing = self._worker.loop.create_task(write(), name="acemq worker records a step")
        try:
            await wait_until_done(self._end_of(writing))
        finally:
            writing.cancel()

    async def _write(self, name: str, value: object, codec: StepCodec) -> Any:
        if self._run.transaction is not None:  # the step has ended the job, whose row is locked or archived
            return value
        await self.write(name, encoded := codec.encode(value))
        # After the write: once a wrong annotation is corrected, the requeued job does not repeat the step.
        return codec.decode(encoded)

    def note(self, name: str, encoded: EncodedResult) -> EncodedResult:
        """Let this run read an entry that is not stored yet."""
        return self._recorded.setdefault(name, encoded)

    async def write(self, name: str, encoded: EncodedResult) -> None:
        if not await self.ask(name, lambda store: store.record_step(self._job, name, encoded)):
            self._is_lost = True
        self._check_not_lost()
        self._recorded[name] = encoded

    async def ask(self, name: str, call: Callable[[JobStore], Awaitable[T]]) -> T:
        """Make a call of the store. A slow one must not make the handler seem to ignore its cancellation."""
        limit = asyncio.timeout(None)
        self._limits[limit] = None
        try:
            async with limit:
                if self._run.cancelled is not None:
                    self.hurry()
                return await self._repeat(name, call)
        except TimeoutError:
            if self._run.cancelled is None:
                raise
            raise JobStoppedError(self._run.cancelled) from None
        finally:
            if (timer := self._limits.pop(limit)) is not None:
                timer.cancel()

    async def _repeat(self, name: str, call: Callable[[JobStore], Awaitable[T]]) -> T:
        """Repeat a call of the store until the run is cancelled. To give up earlier would repeat a finished step."""
        has_failed = False
        while True:
            self._check_not_lost()
            try:
                return await call(self._worker.store)
            except StoreUnavailableError as error:
                if not error.transient:
                    raise
                if has_failed and self._run.cancelled is not None:
                    raise JobStoppedError(self._run.cancelled) from error
                if not has_failed:
                    has_failed = True
                    log.warning("step %r of job %s waits for the job store: %s", name, self._job.id, error)
            await sleep(self._worker.clock, _RETRY_SECONDS)

    def _in_loop(self, work: Callable[..., Coroutine[Any, Any, T]], *args: object) -> T:
        self._check_not_lost()  # the event loop of an abandoned run may have ended
        return asyncio.run_coroutine_threadsafe(work(*args), self._worker.loop).result()

    def _check_not_lost(self) -> None:
        if self._is_lost or self._run.is_over:
            raise LeaseLostError(f"job {self._job.id}", self._job.fence)


def _end(wait: asyncio.Future[None]) -> None:
    if not wait.done():
        wait.set_result(None)
