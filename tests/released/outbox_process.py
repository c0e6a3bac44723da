"""Runs a program with an outbox on this version or the last release."""

import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

ADDING, CLAIMING, RELAYING = (
    Path(__file__).with_name(f"{name}.py").read_text() for name in ("adding", "claiming", "relaying")
)


@contextmanager
def program(version, url, code=ADDING):
    """Runs until the block is left; gives what writes a line to it, and what reads one."""
    command = [sys.executable, "-W", "ignore", "-c", code, url]
    with subprocess.Popen(command, cwd=version, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as running:

        def tell(line):
            running.stdin.write(f"{line}\n")
            running.stdin.flush()

        def said():
            return running.stdout.readline().strip()

        try:
            assert said() == "ready"
            yield tell, said
        except BaseException:
            running.kill()  # Leaving the block waits for its end.
            raise
        running.stdin.close()
