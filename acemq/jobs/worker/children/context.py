"""The `JobContext` of a function that runs in a child process."""

import threading
from collections.abc import Iterator, Mapping
from datetime import datetime
from typing import Any, NoReturn, cast

from acemq.errors import FatalError, JobStoppedError
from acemq.jobs.tasks.context import CancelReason, JobContext, RunControl
from acemq.jobs.values import JobRecord, Progress
from acemq.jobs.worker.children.messages import Channel, Question, Reply, RunTask
from acemq.jobs.worker.children.pickling import loads


def refuse_steps(task: str) -> NoReturn:
    raise FatalError(
        f"task {task!r} has process=True, and a child process cannot record steps or waits; "
        "make each step a job of its own with after=, or leave out process=True"
    )


def refuse_finish_in(task: str) -> NoReturn:
    raise FatalError(
        f"task {task!r} has process=True, and a child process cannot record the end of its job; "
        "make the work safe to repeat instead of calling finish_in, or leave out process=True"
    )


class ChildRun:
    """Stands for the run, which is in the worker."""

    cancelled: CancelReason | None = None
    """The worker kills the process instead."""
    has_new_attempts = False
    step_results: Mapping[str, Any] = frozendict()
    extra_seconds = 0.0
    restarts = 0

    def __init__(self, call: RunTask, arguments: Mapping[str, object], channel: Channel) -> None:
        self.call = call
        self.arguments = arguments
        self._channel = channel
        self.worker = call.worker
        self._progress: Progress | None = None
        self._talking = threading.Lock()
        self._is_over = False

    def close(self) -> None:
        """A thread that the function has left behind must not speak for the next job."""
        with self._talking:
            self._is_over = True

    def ask(self, question: Question) -> Any:
        with self._talking:
            if self._is_over:
                raise JobStoppedError(CancelReason.LEASE_LOST)
            self._channel.send(question)
            reply = self._channel.receive()
        if not isinstance(reply, Reply):
            raise JobStoppedError(CancelReason.SHUTDOWN)
        if reply.is_raised:
            raise loads(reply.value)
        return loads(reply.value)

    @property
    def has_lease(self) -> bool:
        return not self._is_over and bool(self.ask(Question("lease")))

    @property
    def results(self) -> Mapping[str, Any]:
        return _Results(self)

    def shares_worker_with(self, other: JobRecord) -> bool:
        """A child knows only one queue of its worker."""
        return not self._is_over and other.queue == self.call.job.queue

    def report_progress(self, progress: Progress) -> None:
        with self._talking:
            if not self._is_over and progress != self._progress:
                self._progress = progress
                self._channel.send(progress)

    @property
    def steps(self) -> NoReturn:
        refuse_steps(self.call.task)

    async def finish_in(self, within: object, result: object) -> None:
        refuse_finish_in(self.call.task)

    def finish_in_sync(self, within: object, result: object) -> None:
        refuse_finish_in(self.call.task)


class ChildContext(JobContext):
    """Takes the facts of the task from the call, as a child has only the function."""

    __slots__ = ("_call",)

    def __init__(self, run: ChildRun) -> None:
        super().__init__(run.call.job, cast("RunControl", run), run.call.deadline)
        self._call = run.call

    @property
    def deadline(self) -> datetime:
        return self._call.deadline

    @property
    def max_attempts(self) -> int | None:
        return self._call.max_attempts


class _Results(Mapping[str, Any]):
    """The worker decodes a result when it is read."""

    def __init__(self, run: ChildRun) -> None:
        self._run = run
        self._ids = run.call.results

    def __getitem__(self, job_id: str) -> Any:
        return self._run.ask(Question("result", job_id))

    def __contains__(self, job_id: object) -> bool:
        return job_id in self._ids

    def __iter__(self) -> Iterator[str]:
        ids: list[str] = self._run.ask(Question("result_ids"))  # The worker refuses that if a result is missing.
        return iter(ids)

    def __len__(self) -> int:
        return len(self._ids)
