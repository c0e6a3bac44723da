import asyncio
import tempfile
from datetime import timedelta

from acemq import DbJobStore
from acemq.jobs import Jobs, Rate

folder = tempfile.TemporaryDirectory()
jobs = Jobs(DbJobStore(f"sqlite:///{folder.name}/jobs.db"))


@jobs.task("sms.send.v1", rate=Rate(2, per=timedelta(hours=1)))
async def send_sms(to: str) -> None:
    print("sent to", to)


async def main() -> None:
    async with jobs, jobs.work("default"):
        _, second, third = await jobs.enqueue_many(
            send_sms.call(to) for to in ("amy", "bob", "eve")
        )
        await second.wait(timedelta(seconds=30))
        if job := await third.get():
            print(job.arguments, "is", job.view)

        # A limit for all tasks of a queue, set while the workers run.
        await jobs.queues.limit("default", Rate(100, per=timedelta(minutes=1)))
        for queue in await jobs.queues.all():
            print(queue.name, "starts at most", queue.rate)


with folder:
    asyncio.run(main())
