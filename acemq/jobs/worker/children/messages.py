"""The messages between a worker and its child. Values of the program are pickled apart, as they may not load."""

import pickle
import threading
from contextlib import suppress
from datetime import datetime
from typing import Any, Literal

import msgspec

from acemq.jobs.values import FetchedJob, Progress
from acemq.jobs.worker.children.pickling import MainModule

# Messages to the child


class Setup(msgspec.Struct, frozen=True):
    """The first message. It has no reply."""

    argv: list[str]
    main: MainModule


class Load(msgspec.Struct, frozen=True):
    """Import the function of a task."""

    task: str
    function: bytes
    hooks: bytes
    log_levels: dict[str, int]


class CallHook(msgspec.Struct, frozen=True):
    """Call `on_child_start`. It follows the first `Load`."""

    function: bytes
    log_levels: dict[str, int]


class RunTask(msgspec.Struct, frozen=True):
    """Run a job of a task that is loaded."""

    task: str
    job: FetchedJob
    worker: str
    arguments: bytes
    takes_context: bool
    keeps_result: bool
    deadline: datetime
    max_attempts: int | None
    results: tuple[str, ...]
    """Ids of the jobs whose results the child may ask for."""
    trace: dict[str, str]
    """The span of the run, as W3C headers."""


# Messages to the worker


class Reply(msgspec.Struct, frozen=True):
    """The end of a `Load`, `CallHook` or `RunTask`. The worker answers a `Question` with one, too."""

    value: bytes
    is_raised: bool
    memory: int = 0
    """Resident bytes of the child."""


class Question(msgspec.Struct, frozen=True):
    """Asks whether the worker has the lease, for the result of one job, or for the ids of all results."""

    about: Literal["lease", "result", "result_ids"]
    job_id: str = ""


class LogLine(msgspec.Struct, frozen=True):
    fields: dict[str, Any]
    error: bytes | None
    is_of_job: bool


class SentryFacts(msgspec.Struct, frozen=True):
    """The user and the tags of a run that has failed. The worker reports the failure with them."""

    user_and_tags: dict[str, Any]


type Message = Setup | Load | CallHook | RunTask | Reply | Question | LogLine | SentryFacts | Progress


class Channel:
    """A pipe in each direction. Its calls block. Any thread may send, and one at a time may receive."""

    def __init__(self, incoming: int, outgoing: int) -> None:
        # The pipes outlast this object: the worker takes their end for the end of the child.
        self._incoming = open(incoming, "rb", closefd=False)  # noqa: SIM115
        self._outgoing = open(outgoing, "wb", buffering=0, closefd=False)  # noqa: SIM115
        self._sending = threading.RLock()

    def send(self, message: Message | None) -> None:
        """`None` ends the exchange. It raises nothing if the other process has ended, since `receive` tells that."""
        rest = memoryview(pickle.dumps(message, pickle.HIGHEST_PROTOCOL))
        with self._sending, suppress(OSError, ValueError):
            while rest:
                rest = rest[self._outgoing.write(rest) :]

    def receive(self) -> Message | None:
        """Return the next message, or `None` at the end."""
        try:
            message: Message | None = pickle.load(self._incoming)
        except Exception:  # a kill may cut a message off anywhere
            return None
        return message

    def close(self) -> None:
        """Send nothing more, so that the owner can close the pipes."""
        with self._sending:
            self._outgoing.close()
