"""Runs `purging.py` in a process of either version."""

import asyncio
import sys
from contextlib import asynccontextmanager
from pathlib import Path
from subprocess import PIPE

PROGRAM = Path(__file__).with_name("purging.py").read_text()


@asynccontextmanager
async def worker(folder, broker, url, name):
    command = [sys.executable, "-c", PROGRAM, broker, url, name]
    process = await asyncio.create_subprocess_exec(*command, cwd=folder, stdin=PIPE, stdout=PIPE)
    try:
        assert await process.stdout.readline() == b"ready\n"
        yield
    finally:
        await process.communicate(b"")
    assert process.returncode == 0
