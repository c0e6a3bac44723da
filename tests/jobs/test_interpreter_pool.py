"""A task can use an `InterpreterPoolExecutor`, which is a thread pool that shares no objects."""

import asyncio
from concurrent.futures import InterpreterPoolExecutor
from datetime import timedelta

from acemq import MemoryJobStore, RetryPolicy
from acemq.jobs import Jobs


async def test_a_task_runs_a_function_in_another_interpreter() -> None:
    jobs = Jobs(MemoryJobStore())
    with InterpreterPoolExecutor(1) as pool:

        @jobs.task("square", keep_result=timedelta(hours=1), retry=RetryPolicy.none())
        async def square(number: int) -> int:
            return await asyncio.get_running_loop().run_in_executor(pool, pow, number, 2)

        async with jobs, jobs.work("default"):
            assert await (await square.enqueue(3)).result() == 9
