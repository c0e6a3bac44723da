import asyncio
import tempfile
from dataclasses import dataclass
from datetime import timedelta

from acemq import DbJobStore
from acemq.jobs import JobContext, Jobs

DAY = timedelta(days=1)
folder = tempfile.TemporaryDirectory()
jobs = Jobs(DbJobStore(f"sqlite:///{folder.name}/jobs.db"))


@dataclass
class Approval:
    by: str


async def tell(text: str) -> None:
    print(text)


@jobs.task("order.fulfil.v1", retry_after_crash=True)
async def fulfil(job: JobContext, order: str) -> None:
    await job.step("reserve", tell, f"reserved {order}")
    try:
        approval = await job.wait_for("approval", Approval, timeout=3 * DAY)
    except TimeoutError:
        await job.step("release", tell, f"released {order}")
        return
    await job.sleep("cool-off", timedelta(seconds=0.1))
    await job.step("ship", tell, f"shipped {order}, approved by {approval.by}")


async def main() -> None:
    async with jobs, jobs.work("default"):
        handle = await fulfil.enqueue("o-7")
        # Later, in any process. Keep handle.id with the order.
        await jobs.signal(handle.id, "approval", Approval(by="amy"))
        await handle.wait(timedelta(seconds=30))


with folder:
    asyncio.run(main())
