"""Moves the clock of a test from one instant to the next, and lets messages and jobs finish their work at each."""

import asyncio
from collections.abc import Awaitable, Callable, Generator, Hashable, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta

from acemq._util.checks import check_kind
from acemq.core.clock import Clock, Duration, MovableClock, check_duration, waits_for_clock
from acemq.core.transport import Delivery
from acemq.engine.connection import Runtime
from acemq.engine.consuming.consumer import Consumer
from acemq.jobs import JobHandle
from acemq.jobs.admin.readers import JobReader
from acemq.jobs.limits import check_span
from acemq.jobs.tasks.records import readable
from acemq.jobs.values import JobRecord, JobView
from acemq.patterns.ordered.partition_consumer import PartitionConsumer
from acemq.testing import stepped_worker
from acemq.testing.message_crashes import MessageCrashes
from acemq.testing.outboxes import PacedRelays
from acemq.testing.patience import Patience
from acemq.testing.recording import Log
from acemq.testing.stepped_worker import SteppedWorker, deleted_jobs


class Timeline:
    """A clock, and the jobs and messages that run on it."""

    def __init__(self, clock: MovableClock, workers: Sequence[SteppedWorker]) -> None:
        self._clock = clock
        self._workers = workers
        self._messages = MessageWork.on(clock)
        self._job_due: datetime | None = None
        self._relays_woken_at: int | None = None
        """The progress when the relays were last woken. Whatever has run since may have committed records."""

    async def settle(self) -> None:
        """Do all work of this instant. A job may publish a message, whose handler enqueues the next job."""
        first = self._progress()
        while True:
            before = self._progress()
            await self._clock.advance(timedelta())
            due = [(await each.run_due(), each.clock) for each in self._workers]
            is_quiet = not await self._wait_for_messages() and self._progress() == before and not self._wake_relays()
            if is_quiet and not any(each.release_repeats() for each in self._messages):
                self._job_due = min((at for at, clock in due if at and clock is self._clock), default=None)
                return
            if self._progress() - first > 2 * stepped_worker.MAX_RUNS_PER_INSTANT:
                raise AssertionError("messages and jobs cause each other while the clock stands; give one a delay")

    async def _wait_for_messages(self) -> bool:
        if self._messages and self._workers:
            await self._clock.rest()  # a handler may have ended during a call of a job store
        return any([await each.wait() for each in self._messages])

    def _wake_relays(self) -> bool:
        """Return whether it was necessary."""
        if not self._messages or self._relays_woken_at == self._progress():
            return False
        self._relays_woken_at = self._progress()
        for each in self._messages:
            each.wake_relays()
        return True

    def ahead(self) -> timedelta | None:
        """Return the time to the next instant at which something can happen, as of the last `settle`."""
        spans = [] if self._job_due is None else [self._job_due - self._clock.now()]
        if (timer := self._clock.next()) is not None and timer < stepped_worker.NEVER / 2:
            # `next` adds a microsecond against rounding, which would add up along a chain of delays.
            spans.append(max(timer - timedelta.resolution, timedelta.resolution))
        return min(spans, default=None)

    def has_job_until(self, end: datetime) -> bool:
        """Whether a job runs, or is due by `end`, as of the last `settle`."""
        return any(each.has_runs for each in self._workers) or (self._job_due is not None and self._job_due <= end)

    async def advance(self, by: Duration) -> None:
        by = (check_span if self._workers else check_duration)("by", by, zero=True)
        if by > datetime.max.replace(tzinfo=UTC) - self._clock.now():
            await self._clock.advance(by)  # The clock refuses this value.
        end = self._clock.now() + by
        await self.settle()
        while await self._step(end):
            pass
        # A timer is due at the end, and the rounding of the steps has missed it.
        if self._clock.next() == timedelta.resolution:
            await self._clock.advance_to_next()
            await self.settle()

    async def finish(self, unfinished: Callable[[datetime], Awaitable[Sequence[JobRecord]]], bound: Duration) -> None:
        """Advance until no job is `unfinished`, which gets the end of `bound`. Raises `AssertionError` at that end."""
        bound = check_span("bound", bound, zero=True)
        end = self._clock.now() + bound
        await self.settle()
        while left := await unfinished(end):
            if not await self._step(end):
                raise AssertionError(f"unfinished after bound={bound}: {'; '.join(map(describe, left))}")

    async def run(self, handle: JobHandle, bound: Duration) -> JobRecord:
        """Advance until this job has ended, and return it."""

        async def read() -> JobRecord:
            runtime = handle._runtime  # pyright: ignore[reportPrivateUsage]
            if deleted := deleted_jobs(runtime).get(handle.id):
                return readable(deleted, runtime.tasks)
            if (job := await handle.get()) is None:
                raise AssertionError(f"{handle!r} is not in the store of this harness; enqueue it within the block")
            return job

        async def unfinished(end: datetime) -> Sequence[JobRecord]:
            job = await read()
            reader = JobReader(handle._runtime)  # pyright: ignore[reportPrivateUsage]
            # Another job may send the signal. If none can, the clock stays, so that the test can send it in time.
            is_quiet = (ahead := self.ahead()) is None or ahead > min(end - self._clock.now(), stepped_worker.NEVER / 2)
            if is_quiet and (name := await awaited_signal(reader, job, end)):
                raise AssertionError(
                    f"job {job.id} of {job.task!r} waits for signal {name!r} beyond bound={bound}; "
                    "send it with jobs.signal(), or advance to its timeout"
                )
            return [] if job.finished_at else [job]

        check_kind("handle", handle, JobHandle)
        await self.finish(unfinished, bound)
        return await read()

    async def _step(self, end: datetime) -> bool:
        """Move to the next instant, and settle it. `False`: the clock is at `end` already."""
        if (left := end - self._clock.now()) <= timedelta():
            return False
        await self._clock.advance(min(self.ahead() or left, left))
        await self.settle()
        return True

    def _progress(self) -> int:
        return sum(each.progress for each in self._workers) + sum(each.progress for each in self._messages)


async def awaited_signal(reader: JobReader, job: JobRecord, end: datetime) -> str | None:
    """Return the name of a signal without which the job stays suspended until after `end`."""
    waits = await reader.waits(job.id) if job.view is JobView.SUSPENDED else []
    is_timed = any(wait.until is not None and wait.until <= end for wait in waits)
    return None if is_timed else next((name for wait in waits for name in wait.signal_names), None)


def describe(job: JobRecord) -> str:
    until = f" until {job.until:%Y-%m-%d %H:%M:%S} UTC" if job.until else ""
    error = f" ({job.last_error})" if job.last_error else ""
    return f"job {job.id} of {job.task!r} is {job.view or job.state}{until}{error}"


_open: list[MessageWork] = []


class MessageWork:
    """The handlers, steps and relays of one connection of a `MessageHarness`, for which its clock waits."""

    def __init__(self, runtime: Runtime, log: Log, patience: timedelta, crashes: MessageCrashes | None) -> None:
        self._runtime = runtime
        self._crashes = crashes
        self._log = log
        self._patience = Patience(patience, self._busy)
        self._relays = PacedRelays(runtime)

    @staticmethod
    def on(clock: Clock) -> list[MessageWork]:
        """Return the work of the open harnesses with this clock, which a `JobsHarness` may share."""
        return [each for each in _open if each._runtime.clock is clock]

    @contextmanager
    def on_its_clock(self) -> Generator[None]:
        _open.append(self)
        try:
            yield
        finally:
            _open.remove(self)

    @property
    def progress(self) -> int:
        """Grows when a handler ends."""
        return self._log.progress

    def wake_relays(self) -> None:
        self._relays.wake()

    def release_repeats(self) -> bool:
        return self._crashes is not None and self._crashes.release_repeats()

    def has_record_until(self, end: datetime) -> bool:
        """Whether a delayed outbox record is due by `end`."""
        return self._relays.has_record_until(end)

    async def wait(self) -> bool:
        """Wait in real time for what is busy now. `False`: nothing is."""
        return await self._patience.wait()

    def _busy(self) -> dict[Hashable, str]:
        busy: dict[Hashable, str] = {(relay, relay.counters.sweeps): relay.name for relay in self._relays.busy()}
        for consumer in self._runtime.consumers:
            if isinstance(consumer, Consumer):
                # A worker also calls stores before and after the handler, for claims and large payloads.
                for worker, work in consumer._workers.running.items():  # pyright: ignore[reportPrivateUsage]
                    if not (waits_for_clock(worker) or (isinstance(work, Delivery) and self._log.is_looping(work))):
                        busy[work, *_attempt_of(worker)] = f"handler {consumer.handler} of {consumer.queue!r}"
            held = consumer.head.held_worker if isinstance(consumer, PartitionConsumer) else None
            if held is not None and not all(task.done() or waits_for_clock(task) for task in held.tasks):
                busy[held, *held.running, self.progress] = f"the held keys of {consumer.queue!r}"
        return busy


def _attempt_of(worker: asyncio.Task[object]) -> tuple[object, ...]:
    """Each attempt has a task of its own. One that is cancelled gets the patience once more, to clean up."""
    handling: asyncio.Future[object] | None = getattr(worker, "_fut_waiter", None)
    return (handling, handling.cancelling()) if isinstance(handling, asyncio.Task) else ()
