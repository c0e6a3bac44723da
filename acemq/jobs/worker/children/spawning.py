"""Starts a child process, and ties it to the life of the worker. All that differs between systems is here."""

import os
import signal
import subprocess
import sys
from collections.abc import Generator
from contextlib import ExitStack, contextmanager, suppress
from typing import Any

from acemq._util.aio.forks import after_fork
from acemq.jobs.worker.children.messages import Channel

STOP_SIGNALS = (signal.SIGTERM, signal.SIGINT)
_PROGRAM = "import sys; sys.path[:] = sys.argv[3:]; from acemq.jobs.worker.children.main import main; main()"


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
