"""Process that cleans up after a killed test session: it ends its servers and removes their files."""

import atexit
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterable
from contextlib import suppress
from functools import cache


class _CleanupProcess:
    """Child process that lives a moment longer than this one, and then cleans up.

    A closed pipe tells it that this process has ended, also by SIGKILL. PR_SET_PDEATHSIG would not do: it reports the
    end of the thread that started the child, and a thread of a pool may start a server.
    """

    def __init__(self) -> None:
        self._process = subprocess.Popen(
            [sys.executable, "-I", __file__],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,  # otherwise a reader of this session's output would wait for its end
            stderr=subprocess.DEVNULL,
            text=True,
            start_new_session=True,
        )
        atexit.register(self._end)

    def _end(self) -> None:
        """Without this, Python ends some runs with warnings of a running child and an open pipe."""
        with suppress(subprocess.TimeoutExpired):  # A forked process may still have the pipe.
            self._process.communicate(timeout=60)

    def keep(self, kind: str, what: object) -> None:
        self._tell(f"+ {kind} {what}")

    def forget(self, kind: str, what: object) -> None:
        self._tell(f"- {kind} {what}")

    def _tell(self, line: str) -> None:
        assert self._process.stdin is not None
        self._process.stdin.write(line + "\n")
        self._process.stdin.flush()


cleanup_process = cache(_CleanupProcess)
"""The cleanup process of this session. The first server starts it."""


def _clean_up(lines: Iterable[str]) -> None:
    """Read the list until the pipe closes, then end and remove what is on it."""
    left: set[tuple[str, str]] = set()
    for line in lines:
        sign, kind, what = line.rstrip("\n").split(" ", 2)
        (left.add if sign == "+" else left.discard)((kind, what))
    for kind, what in left:
        if kind == "group":
            with suppress(ProcessLookupError):
                os.killpg(int(what), signal.SIGKILL)
        elif kind == "container":
            with suppress(FileNotFoundError):
                subprocess.run(["docker", "rm", "--force", "--volumes", what], check=False)
    for kind, what in left:
        if kind == "folder":
            shutil.rmtree(what, ignore_errors=True)


if __name__ == "__main__":
    _clean_up(sys.stdin)
