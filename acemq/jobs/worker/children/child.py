"""A child process, as its worker sees it."""

import asyncio
import logging
import subprocess
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from contextvars import Context, copy_context

import msgspec

from acemq._drivers import sentry
from acemq._util.aio import SingleThreadExecutor, wait_until_done
from acemq.errors import ChildDiedError
from acemq.jobs.tasks.context import RunControl
from acemq.jobs.values import Progress
from acemq.jobs.worker.children import logs
from acemq.jobs.worker.children.messages import Channel, LogLine, Message, Question, Reply, SentryFacts, Setup
from acemq.jobs.worker.children.pickling import MainModule, dumps
from acemq.jobs.worker.children.soft_timeouts import interrupt
from acemq.jobs.worker.children.spawning import kill, spawned

log = logging.getLogger("acemq")


class NotStartedError(Exception):
    """The system has no process, file or thread left. That is no failure of a job."""


type _Outcome = Reply | ChildDiedError | NotStartedError


class _Request(msgspec.Struct, frozen=True):
    outcome: asyncio.Future[_Outcome]
    run: RunControl | None
    context: Context


class TaskProcess:
    """One thread writes to the process and one reads, so that neither it nor a log handler blocks the event loop."""

    def __init__(self, on_end: Callable[[TaskProcess], object]) -> None:
        """The process starts with the first request. `on_end` is called on the event loop."""
        self._loop = asyncio.get_running_loop()
        self._on_end = on_end
        self.pid = 0
        self.is_usable = True
        self.is_interrupted = False
        self.ended: asyncio.Future[ChildDiedError | NotStartedError] = self._loop.create_future()
        self._request: _Request | None = None
        self._process: subprocess.Popen[bytes] | None = None
        self._channel: Channel | None = None
        self._writer: SingleThreadExecutor | None = None
        self._is_killed = False

    async def request(self, message: Message, run: RunControl | None = None) -> Reply:
        """Return the reply. Raises `ChildDiedError`. A cancellation kills the process, and waits for its end."""
        if self.ended.done():
            raise self.ended.result()
        outcome: asyncio.Future[_Outcome] = self._loop.create_future()
        self._request = _Request(outcome, run, Context() if run is None else copy_context())
        try:
            if self._writer is None:
                self._start(message)
            else:
                self._send(message)
            await wait_until_done(outcome, on_cancel=self.kill)
        except asyncio.CancelledError:
            if run is None or not (outcome.done() and isinstance(outcome.result(), Reply)):
                raise  # otherwise the job has ended before the kill, and must not run again
        finally:
            self._request = None
        if isinstance(reply := outcome.result(), Exception):
            raise reply
        return reply

    def stop(self) -> None:
        """Let an idle process end as a program does, with its `atexit` functions."""
        if self.is_usable:
            self.is_usable = False
            self._send(None)

    def interrupt(self) -> None:
        """Raise `SoftTimeoutError` in the function that runs."""
        self.is_interrupted = True
        if self._process is not None and self._process.returncode is None:
            with suppress(ProcessLookupError):
                interrupt(self.pid)

    def kill(self) -> None:
        self.is_usable = False
        self._is_killed = True
        if self._process is not None:
            kill(self._process)

    def _start(self, first: Message) -> None:
        try:
            self._writer = SingleThreadExecutor("acemq writes to a child")
            threading.Thread(target=self._live, args=(first,), name="acemq reads from a child", daemon=True).start()
        except RuntimeError as error:
            self._ended(NotStartedError(str(error)))

    def _send(self, message: Message | None) -> None:
        if self._writer is not None and self._channel is not None:
            self._writer.submit(self._channel.send, message)

    def _replied(self, outcome: _Outcome) -> None:
        if self._request is not None and not self._request.outcome.done():
            self._request.outcome.set_result(outcome)

    def _ended(self, why: ChildDiedError | NotStartedError) -> None:
        if self.is_usable and self._request is None:
            log.warning("between two jobs, %s", why)
        self.is_usable = False
        if self._writer is not None:
            self._writer.shutdown()
        self._replied(why)
        self.ended.set_result(why)
        self._on_end(self)

    # Methods that run in the reading thread

    def _live(self, first: Message) -> None:
        why: ChildDiedError | NotStartedError
        try:
            with spawned() as (process, channel):
                self._process = process
                self._channel = channel
                self.pid = process.pid
                if self._is_killed:
                    self.kill()
                self._send(Setup(sys.argv, MainModule.of_this_process()))
                self._send(first)
                while (message := channel.receive()) is not None:
                    self._receive(message)
            why = ChildDiedError(process.pid, process.returncode)
        except (OSError, ValueError) as error:
            why = NotStartedError(str(error))
        self._tell_loop(self._ended, why)

    def _receive(self, message: Message) -> None:
        request = self._request
        run = None if request is None else request.run
        match message:
            case Reply():
                self._tell_loop(self._replied, message)
            case Progress() if run is not None:
                run.report_progress(message)
            case Question() if run is not None:
                self._send(_answer(message, run))
            case SentryFacts() if request is not None:
                request.context.run(sentry.adopt, message.user_and_tags)
            case LogLine():
                try:
                    (request.context if request and message.is_of_job else Context()).run(logs.write, message)
                except Exception:  # A filter or handler of the program has failed.
                    log.exception("a log line of child process %d cannot be written", self.pid)
            case _:
                pass

    def _tell_loop(self, call: Callable[..., None], value: _Outcome) -> None:
        with suppress(RuntimeError):  # the event loop has ended
            self._loop.call_soon_threadsafe(call, value)


def _answer(question: Question, run: RunControl) -> Reply:
    try:
        match question.about:
            case "lease":
                return Reply(dumps(run.has_lease), False)
            case "result":
                return Reply(dumps(run.results[question.job_id]), False)
            case "result_ids":
                return Reply(dumps(list(run.results)), False)
    except Exception as error:
        return Reply(dumps(error), True)
