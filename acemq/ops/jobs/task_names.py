"""The names of tasks from which an operator can choose."""

from acemq.jobs import JobFilter, Jobs, Place
from acemq.jobs.jobs import opened_store, tasks_of
from acemq.jobs.stores.rules import PAGE_LIMIT


async def known_tasks(jobs: Jobs, place: Place = Place.ACTIVE) -> list[str]:
    """Return the tasks of this program, of the workers, of the circuit breakers, and of the newest jobs of a place."""
    store = await opened_store(jobs)
    names = {each.name for each in tasks_of(jobs).values()}
    names.update(task for worker in await store.workers() for task in worker.tasks)
    names.update(each.task for each in await store.breakers())
    names.update(job.task for job in (await store.page(place, JobFilter(), None, PAGE_LIMIT)).rows)
    return sorted(names)
