import asyncio
import tempfile

import acemq
from acemq import DbJobStore, JobContext, Jobs, Topology

folder = tempfile.TemporaryDirectory()
jobs = Jobs(DbJobStore(f"sqlite:///{folder.name}/jobs.db"))


@jobs.task("imports.run.v1", queue="imports")
async def run(job: JobContext, files: list[str]) -> None:
    for done, file in enumerate(files, start=1):
        job.progress(100 * done // len(files), file)


async def main() -> None:
    async with acemq.connect("memory://") as mq, jobs, jobs.work("imports"):
        await mq.declare(Topology().queue("imports", dead_letter=True))
        receipt = await mq.send("imports", ["north.csv", "south.csv"])
        handle = run.tracked(receipt.message_id)  # in any process
        print(await handle.get())

        async with mq.consume("imports", list[str], run.tracking()):
            while await handle.get() is None:
                await asyncio.sleep(0.1)
            print((await handle.wait()).state)


with folder:
    asyncio.run(main())
