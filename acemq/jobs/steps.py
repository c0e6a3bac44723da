"""Recorded steps: the parts of a handler that a later attempt does not repeat."""

from __future__ import annotations

import asyncio
import inspect
import logging
import threading
from collections.abc import Awaitable, Callable, Coroutine, Generator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, TypeVar

from acemq._aio import run_to_end
from acemq.clock import sleep
from acemq.consuming.annotations import is_async
from acemq.errors import FatalError, HandlerTypeError, JobStoppedError, LeaseLostError, StoreUnavailableError
from acemq.jobs.results import ResultCodec
from acemq.stores.job_values import EncodedResult

if TYPE_CHECKING:
    from acemq.jobs.job_run import JobRun
    from acemq.jobs.running import Runs

log = logging.getLogger("acemq")

T = TypeVar("T")

MAX_STEPS_PER_JOB = 1_000
_RETRY_SECONDS = 1.0


class RecordedSteps:
    """The steps of one run. They may run side by side, in tasks or in threads."""

    def __init__(self, run: JobRun, runs: Runs) -> None:
        self._run, self._runs, self._job = run, runs, run.job.job
        self._recorded: dict[str, EncodedResult] = {}
        self._is_read = self._job.fence == 1  # the first run has nothing to read
        self._is_lost = False
        self._names: set[str] = set()
        """Of the steps that run or have returned."""
        self._names_lock, self._reading = threading.Lock(), asyncio.Lock()
        self._threads: set[asyncio.Future[object]] = set()

    async def run(self, name: str, call: Callable[[], Any]) -> Any:
        with self._step(name, call) as codec:
            if recorded := await self._find(name):
                return codec.decode(recorded, _result_of(name))
            if is_async(call):
                returned = call()
            else:
                thread = self._runs.threads.start(call)
                value = await run_to_end(self._record_when_done(name, thread, codec))
                returned = thread.result()  # raises here: in another task, `SystemExit` would end the event loop
                if not inspect.isawaitable(returned):
                    return value
            # A cancellation waits: a shutdown must not lose the record of a step that has had its effect.
            return await run_to_end(self._record(name, await returned, codec))

    def run_sync(self, name: str, call: Callable[[], Any]) -> Any:
        if threading.get_ident() == self._runs.loop_thread:
            raise FatalError(f"step {name!r}: step_sync() would block the event loop; use `await job.step(…)`")
        with self._step(name, call) as codec:
            if recorded := self._in_loop(self._find, name):
                return codec.decode(recorded, _result_of(name))
            return self._in_loop(self._record, name, call(), codec)

    def abandon_threads(self) -> None:
        for thread in self._threads:
            self._runs.threads.abandon(thread, self._run.job.task)

    @contextmanager
    def _step(self, name: str, call: Callable[[], Any]) -> Generator[ResultCodec]:
        if self._run.transaction is not None:
            raise FatalError(f"step {name!r} comes after finish_in(), which has ended the job; call that last")
        try:
            codec = ResultCodec(call, self._runs.codecs)
        except HandlerTypeError as error:
            raise FatalError(f"step {name!r} cannot be recorded: {error}") from error
        with self._names_lock:
            if name in self._names:
                raise FatalError(f"step {name!r} occurs twice in this run; in a loop, add the item's id to the name")
            self._names.add(name)
        try:
            yield codec
        except BaseException:
            with self._names_lock:
                self._names.remove(name)  # the handler may try it again
            raise

    async def _find(self, name: str) -> EncodedResult | None:
        """Return the recorded result. `None`: the step may run now."""
        async with self._reading:
            if not self._is_read:
                self._recorded = await self._ask(name, lambda: self._runs.store.steps(self._job.id))
                self._is_read = True
        if name in self._recorded:
            return self._recorded[name]
        self._check_not_lost()
        if self._run.cancelled is not None:
            raise JobStoppedError(self._run.cancelled)
        with self._names_lock:
            if len(self._names.union(self._recorded)) > MAX_STEPS_PER_JOB:
                raise FatalError(f"step {name!r}: a job has at most {MAX_STEPS_PER_JOB:,} steps; split it into jobs")
        return None

    async def _record_when_done(self, name: str, thread: asyncio.Future[object], codec: ResultCodec) -> Any:
        self._threads.add(thread)
        thread.add_done_callback(self._threads.discard)
        await asyncio.wait((thread,))
        # A lambda or a plain decorator around an `async def` has not done the work yet.
        if thread.exception() is not None or inspect.isawaitable(thread.result()):
            return None
        return await self._record(name, thread.result(), codec)

    async def _record(self, name: str, value: object, codec: ResultCodec) -> Any:
        if self._run.transaction is not None:  # the step has ended the job, whose row is locked or archived
            return value
        encoded = codec.encode(value, _result_of(name))
        if not await self._ask(name, lambda: self._runs.store.record_step(self._job, name, encoded)):
            self._is_lost = True
        self._check_not_lost()
        self._recorded[name] = encoded
        # After the write: once a wrong annotation is corrected, the requeued job does not repeat the step.
        return codec.read_back(value, encoded, _result_of(name))

    async def _ask(self, name: str, call: Callable[[], Awaitable[T]]) -> T:
        """Repeat a call of the store until the run is cancelled. To give up earlier would repeat a finished step."""
        is_logged = False
        while True:
            self._check_not_lost()
            try:
                return await call()
            except StoreUnavailableError as error:
                if not error.transient or self._run.cancelled is not None:
                    raise
                if not is_logged:
                    is_logged = True
                    log.warning("step %r of job %s waits for the job store: %s", name, self._job.id, error)
            await sleep(self._runs.clock, _RETRY_SECONDS)

    def _in_loop(self, work: Callable[..., Coroutine[Any, Any, T]], *args: object) -> T:
        self._check_not_lost()  # the event loop of an abandoned run may have ended
        return asyncio.run_coroutine_threadsafe(work(*args), self._runs.loop).result()

    def _check_not_lost(self) -> None:
        if self._is_lost or self._run.is_over:
            raise LeaseLostError(f"job {self._job.id}", self._job.fence)


def _result_of(name: str) -> str:
    return f"the result of step {name!r}"
