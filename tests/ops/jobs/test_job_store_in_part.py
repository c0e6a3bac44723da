"""A job store that answers in part is shown in part."""

import asyncio
from datetime import timedelta

from acemq.errors import StoreUnavailableError
from acemq.jobs import Jobs
from acemq.jobs.stores.memory import MemoryJobStore
from acemq.ops.attention.overview import read_overview
from acemq.ops.base.sources import Sources
from tests.support.waiting import LIMIT


async def overview_with(within=LIMIT, **calls):
    """Read a store with a paused queue, in which these calls are replaced."""
    store = MemoryJobStore()
    jobs = Jobs(store)

    @jobs.task("send", queue="mail")
    async def send() -> None: ...

    async with jobs:
        await send.enqueue()
        await jobs.queues.pause("mail", by="amy")
        vars(store).update(calls)
        found = await read_overview(Sources(jobs=jobs), within=within)
    return found.sources[0].text, [(each.what, each.detail) for each in found.entries]


async def refuse(*arguments, **options):
    raise StoreUnavailableError("no access", transient=False)


async def hang(*arguments, **options):
    await asyncio.Event().wait()


PAUSED = ("paused", "job queue mail is paused by amy")


async def test_a_part_that_fails_hides_no_other():
    unknown = ("unknown", "the job store's dead jobs, circuit breakers were not read: no access")
    assert await overview_with(faults=refuse, breakers=refuse) == ("read in part", [PAUSED, unknown])


async def test_parts_that_are_late_are_named():
    unknown = ("unknown", "the job store's retrying jobs, sagas were not read: the time was over")
    assert await overview_with(timedelta(seconds=0.5), page=hang) == ("read in part", [PAUSED, unknown])


async def test_a_store_of_which_no_part_is_read_has_no_answer():
    calls = dict.fromkeys(("queues", "faults", "page", "breakers", "workers", "live_workers", "audit"), refuse)
    assert await overview_with(**calls) == ("no answer", [("no answer", "job store: no access")])


async def test_parts_are_read_at_the_same_time_and_few_dead_jobs_by_one_call():
    together, calls = asyncio.Barrier(3), []

    async def meet(*arguments):
        calls.append(arguments)
        await together.wait()
        return []

    assert await overview_with(queues=meet, faults=meet, breakers=meet) == ("read", [])
    assert len(calls) == 3
