"""A user's test of a schedule, on the clock of `JobsHarness`."""

import time
from datetime import timedelta

from acemq import MemoryJobStore
from acemq.jobs import Jobs
from acemq.testing import JobsHarness
from benches.running import Figures, Task, serve


async def day(_: Task) -> Figures:
    jobs = Jobs(MemoryJobStore())

    @jobs.task("poll")
    async def poll() -> None: ...

    jobs.schedule("poll", "* * * * *", poll.call())
    began, cpu = time.perf_counter(), time.process_time()
    async with JobsHarness(jobs) as harness:
        await harness.advance(timedelta(days=1))
    took = {"ms": time.perf_counter() - began, "cpu_ms": time.process_time() - cpu}
    assert [job.state for job in harness.enqueued(poll)] == ["succeeded"] * 1_440
    return {figure: round(seconds * 1_000, 1) for figure, seconds in took.items()}


if __name__ == "__main__":
    serve({"day": day})
