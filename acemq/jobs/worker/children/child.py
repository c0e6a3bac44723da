"""A child process, as its worker sees it."""

import asyncio
import logging
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Generator
from contextlib import ExitStack, contextmanager, suppress
from contextvars import Context, copy_context
from typing import Any

import msgspec

from acemq._drivers import sentry
from acemq._util.aio import SingleThreadExecutor, wait_until_done
from acemq._util.aio.forks import after_fork
from acemq.errors import ChildDiedError
from acemq.jobs.tasks.context import RunControl
from acemq.jobs.values import Progress
from acemq.jobs.worker.children import logs
from acemq.jobs.worker.children.messages import Channel, LogLine, Message, Question, Reply, SentryFacts, Setup
from acemq.jobs.worker.children.pickling import MainModule, dumps
from acemq.jobs.worker.children.soft_timeouts import interrupt

log = logging.getLogger("acemq")

STOP_SIGNALS = (signal.SIGTERM, signal.SIGINT)
_PROGRAM = "import sys; sys.path[:] = sys.argv[3:]; from acemq.jobs.worker.children.main import main; main()"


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


# Starting a child, and tying it to the life of the worker. All that differs between systems is here.


@contextmanager
def spawned() -> Generator[tuple[subprocess.Popen[bytes], Channel]]:
    """Run a new interpreter within the block. Its end kills the process, and those that the process has started.

    Call it in a thread of its own, which then receives no signals.
    """
    with ExitStack() as stack:
        with ExitStack() as theirs:
            their_incoming, outgoing = _pipe(theirs, stack)
            incoming, their_outgoing = _pipe(stack, theirs)
            process = _start(their_incoming, their_outgoing, stack)
        channel = Channel(incoming, outgoing)
        stack.callback(channel.close)
        stack.callback(kill, process)  # The kill ends a write that waits for the process.
        yield process, channel


def _pipe(closes_reader: ExitStack, closes_writer: ExitStack) -> tuple[int, int]:
    reader, writer = os.pipe()
    closes_reader.callback(os.close, reader)
    closes_writer.callback(os.close, writer)
    return reader, writer


def _popen(incoming: int, outgoing: int, stack: ExitStack, **options: Any) -> subprocess.Popen[bytes]:
    # No public function gives the options of this interpreter, such as -O. `multiprocessing` calls this one.
    flags: list[str] = vars(subprocess)["_args_from_interpreter_flags"]()
    words = [sys.executable, *flags, "-c", _PROGRAM, str(incoming), str(outgoing), *map(str, sys.path)]
    process: subprocess.Popen[Any] = subprocess.Popen(words, stdin=subprocess.DEVNULL, **options)
    stack.callback(process.wait)
    stack.callback(kill, process)
    return process


if sys.platform == "win32":
    import ctypes
    import msvcrt

    _EXTENDED_LIMITS = 9
    _KILL_ON_JOB_CLOSE = 0x2000

    def _start(incoming: int, outgoing: int, stack: ExitStack) -> subprocess.Popen[bytes]:
        handles = [msvcrt.get_osfhandle(incoming), msvcrt.get_osfhandle(outgoing)]
        for handle in handles:
            os.set_handle_inheritable(handle, True)
        inherited = subprocess.STARTUPINFO(lpAttributeList={"handle_list": handles})
        flags = subprocess.CREATE_NEW_PROCESS_GROUP  # A new process group gets no Ctrl-C.
        process = _popen(handles[0], handles[1], stack, startupinfo=inherited, creationflags=flags)
        # Windows kills the processes of this job object when its handle closes, also by the end of the worker.
        kernel = ctypes.WinDLL("kernel32", use_last_error=True)
        job = kernel.CreateJobObjectW(None, None)
        stack.callback(kernel.CloseHandle, job)
        limits = (ctypes.c_uint32 * (36 if sys.maxsize > 2**32 else 28))(0, 0, 0, 0, _KILL_ON_JOB_CLOSE)
        if not (
            kernel.SetInformationJobObject(job, _EXTENDED_LIMITS, limits, ctypes.sizeof(limits))
            and kernel.AssignProcessToJobObject(job, int(vars(process)["_handle"]))
        ):
            raise ctypes.WinError(ctypes.get_last_error())
        return process

    def kill(process: subprocess.Popen[bytes]) -> None:
        process.kill()

    def inherited_pipe(word: str) -> int:
        return msvcrt.open_osfhandle(int(word), os.O_NOINHERIT)

else:
    import fcntl

    def _start(incoming: int, outgoing: int, stack: ExitStack) -> subprocess.Popen[bytes]:
        # The child inherits the mask, and lifts it once it has handlers: systemd signals each process of a service.
        signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
        with ExitStack() as theirs:
            # Only the worker can write to this pipe, so the system closes it when the worker ends.
            lifeline, held = _pipe(theirs, stack)
            after_fork(stack, lambda _: disconnect(held))
            stack.callback(after_fork, stack, lambda _: None)
            passed = (incoming, outgoing, lifeline)
            process = _popen(incoming, outgoing, stack, pass_fds=passed, start_new_session=True)
            _kill_when_closed(lifeline, process.pid, stack)
        return process

    def _kill_when_closed(lifeline: int, group: int, stack: ExitStack) -> None:
        """Needs no thread of the child, which could not run beside a function that spins in C."""
        if (set_signal := getattr(fcntl, "F_SETSIG", None)) is not None:  # Linux sends the signal itself
            fcntl.fcntl(lifeline, set_signal, signal.SIGKILL)
            fcntl.fcntl(lifeline, fcntl.F_SETOWN, -group)
            fcntl.fcntl(lifeline, fcntl.F_SETFL, os.O_ASYNC)
        else:
            script = f"trap '' TERM INT; read line; kill -s KILL -- -{group}"
            watcher = subprocess.Popen(["/bin/sh", "-c", script], stdin=lifeline, start_new_session=True)
            stack.callback(watcher.wait)
            stack.callback(watcher.kill)

    def kill(process: subprocess.Popen[bytes]) -> None:
        """Kill the process and its group. Once it is reaped, its id may belong to another."""
        if process.returncode is None:
            with suppress(ProcessLookupError, PermissionError):  # macOS refuses a group whose processes have ended
                os.killpg(process.pid, signal.SIGKILL)

    def inherited_pipe(word: str) -> int:
        os.set_inheritable(int(word), False)
        return int(word)


def disconnect(*pipes: int) -> None:
    """Let go of pipes after a fork. Their numbers stay in use, as objects still refer to them."""
    nothing = os.open(os.devnull, os.O_RDWR)
    for pipe in pipes:
        os.dup2(nothing, pipe, inheritable=False)
    os.close(nothing)
