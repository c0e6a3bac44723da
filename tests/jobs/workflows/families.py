"""A workflow with children and grandchildren."""

from datetime import timedelta

from acemq.jobs import JobContext


def family(jobs, do):
    """A job of depth 0 does its work after a day. Any other has two children."""
    leaf = jobs.task("leaf")(do).options(delay=timedelta(days=1))

    @jobs.task("parent", retry_after_crash=True)
    async def parent(job: JobContext, name: str, depth: int, waits: bool = True):
        calls = [parent.call(name + each, depth - 1, waits) if depth > 1 else leaf.call(name + each) for each in "12"]
        children = await job.step("start", jobs.enqueue_many, calls)
        if waits:
            await job.wait_for_jobs("all", children)

    return parent
