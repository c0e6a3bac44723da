"""A workflow with a child for each page of a document."""

from acemq.jobs import JobContext


def document_of(jobs, pages, due):
    """The first pages are due at once, and the others after an hour."""
    page = jobs.task("page", queue="pages")(lambda number: None)

    @jobs.task("document")
    async def document(job: JobContext):
        calls = [page.options(delay=3600 * (number >= due)).call(number) for number in range(pages)]
        await job.wait_for_jobs("pages", await job.step("start", jobs.enqueue_many, calls))

    return document
