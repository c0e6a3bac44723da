"""The repairs of one job, for a Deck on any store and in any host."""

from tests.deck.confirming import confirm


async def edit_requeue_and_cancel(visitor, jobs, id):
    """The job is pending, and its task has the parameter `to`."""
    page = await visitor.press(await visitor.open(f"jobs/{id}"), "Cancel this job")
    assert (await jobs.get(id)).reason == "cancelled"
    form = await visitor.press(page, "Edit")
    page = await visitor.press(form, "Save", arguments='{"to": "ben"}')
    assert (await visitor.press(form, "Save", arguments='{"to": "eve"}')).status == 409
    await confirm(visitor, await visitor.press(page, "Requeue"), "requeue 1")
    job = await jobs.get(id)
    assert (job.state, job.arguments) == ("pending", {"to": "ben"})
