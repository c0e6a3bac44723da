import asyncio

from acemq import FatalError, MemoryJobStore
from acemq.jobs import Jobs

jobs = Jobs(MemoryJobStore())


@jobs.task("mail.send.v1", redact=["token"])
async def send(to: str, token: str) -> None:
    if "@" not in to:
        raise FatalError("no address")
    print("sent to", to)


async def main() -> None:
    async with jobs, jobs.work("default"):
        handle = await send.enqueue("amy", token="t-123")
        job = await handle.wait()
        print(job.reason, job.arguments)

        corrected = {**(job.arguments or {}), "to": "amy@example.org"}
        await jobs.dead.edit(
            job.id, revision=job.revision, by="bob", arguments=corrected
        )
        await jobs.dead.requeue(job.id, by="bob")
        await handle.wait()
        print(*(event.kind for event in await jobs.read.explain(job.id)))


asyncio.run(main())
