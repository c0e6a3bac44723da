import asyncio
from datetime import timedelta

from acemq import MemoryJobStore, RetryPolicy
from acemq.jobs import Dedupe, JobContext, Jobs

jobs = Jobs(MemoryJobStore())  # create_pool(RedisSettings())


@jobs.task(
    "count",  # WorkerSettings.functions = [count]
    retry=RetryPolicy.fixed(3, timedelta(seconds=0.1)),  # max_tries=3
    retry_after_crash=True,  # as every job in arq
    keep_result=timedelta(hours=1),
)
async def count(job: JobContext, text: str) -> int:
    if job.attempt == 1:  # ctx["job_try"]
        raise ConnectionError  # raise Retry(defer=0.1)
    return len(text.split())


async def main() -> None:
    async with jobs, jobs.work("default"):
        # redis.enqueue_job("count", "to be or not", _job_id="hamlet")
        once = count.options(dedupe=Dedupe("hamlet", until=timedelta(hours=1)))
        handle = await once.enqueue("to be or not")
        print(await handle.result(timedelta(seconds=30)), "words")


if __name__ == "__main__":
    asyncio.run(main())
