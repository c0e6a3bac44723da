"""The probes at the end of a program."""

import subprocess
import sys

PROGRAM = """
import asyncio, atexit, sys, threading

def report():
    print(any(each.name == "acemq standby" for each in threading.enumerate()))

atexit.register(report)
import acemq
atexit.register(report)

from sqlalchemy.ext.asyncio import create_async_engine
from acemq._drivers.sql.watch import probe, thread

thread.TICK_SECONDS = probe._EXIT_WAIT_SECONDS = 600

async def main():
    engine = create_async_engine(sys.argv[1].replace("postgresql:", "postgresql+asyncpg:"))
    async with acemq.Jobs(acemq.DbJobStore(engine, create_schema=True)) as jobs:
        @jobs.task("t", keep_result=60)
        async def task() -> None: ...

        async with jobs.work("default"):
            await (await task.enqueue()).result()
    await engine.dispose()

asyncio.run(main())
"""


def test_a_probe_serves_the_exit_functions_and_ends_before_the_interpreter(postgres_url):
    ended = subprocess.run([sys.executable, "-c", PROGRAM, postgres_url], capture_output=True, text=True, check=False)
    assert (ended.returncode, ended.stdout.split(), ended.stderr) == (0, ["True", "False"], "")
