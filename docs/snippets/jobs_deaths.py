import asyncio

from acemq import Diagnostic, FatalError, MemoryJobStore
from acemq.jobs import Jobs

deaths = {}


def on_diagnostic(event: Diagnostic) -> None:
    if event.name == "acemq.job.dead":  # event.message_id is the job's id
        deaths[event.task] = event.reason, event.failure


jobs = Jobs(MemoryJobStore(), on_diagnostic=on_diagnostic)


@jobs.task("charge.v1")
async def charge() -> None:
    raise FatalError("no such card")


@jobs.task("ship.v1")
async def ship() -> None: ...


async def main() -> None:
    shipping = await ship.options(after=[await charge.enqueue()]).enqueue()
    async with jobs, jobs.work("default"):
        await shipping.wait()
    print(deaths["charge.v1"], deaths["ship.v1"], sep="\n")


asyncio.run(main())
