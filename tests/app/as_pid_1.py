"""Runs a command as the first process of a container."""

import shutil
import subprocess

from tests.support.lacking import CannotBeHad

AS_PID_1 = ("unshare", "--pid", "--fork", "--kill-child", "--mount-proc")
"""As the first process of a container."""


def require_pid_1() -> None:
    if not shutil.which("unshare") or subprocess.run([*AS_PID_1, "true"], capture_output=True, check=False).returncode:
        raise CannotBeHad("only root on Linux can start a process as process 1")
