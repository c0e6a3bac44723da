"""Runs a handler with `once` on this version or the last release."""

import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

PROGRAM = Path(__file__).with_name("handling.py").read_text()


@contextmanager
def program(version, url, source=PROGRAM):
    """Runs until the block is left; gives what asks it to handle messages."""
    command = [sys.executable, "-c", source, url]
    with subprocess.Popen(
        command, cwd=version, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as running:

        def handled(*words):
            running.stdin.write(" ".join(words) + "\n")
            running.stdin.flush()
            return running.stdout.readline().strip() or running.stderr.read()

        yield handled
        running.stdin.close()
