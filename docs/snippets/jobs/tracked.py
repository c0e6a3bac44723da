from clients import catalog

from acemq import App, Topology
from acemq.jobs import JobContext, JobRecord, Jobs

app = App()
jobs = Jobs("sqlite:///jobs.db")


# [tracked]
@jobs.task("imports.run.v1", queue="imports")
async def run_import(job: JobContext, files: list[str]) -> None:
    for done, file in enumerate(files, start=1):
        await catalog.load(file)
        job.progress(100 * done // len(files), f"{done} of {len(files)} files")


app.declare(Topology().queue("imports", dead_letter=True))
app.consume("imports", list[str])(run_import.tracking())
app.work(jobs, "imports")


async def import_status(message_id: str) -> JobRecord | None:
    return await run_import.tracked(message_id).get()
