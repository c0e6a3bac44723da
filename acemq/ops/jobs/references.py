"""Finds the jobs whose ends or results unfinished jobs may still ask for, so that a deletion can spare them."""

import asyncio
import re

from acemq.jobs import JobFilter, Jobs, Place
from acemq.jobs.jobs import opened_store, runtime_of
from acemq.ops.base.mentions import PayloadReader

_JOBS_PER_CALL = 50
_JOB_ID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")


async def ids_referred_to(jobs: Jobs, call_seconds: float | None) -> set[str]:
    """Return the ids in the dependencies, arguments and steps of all unfinished jobs.

    A workflow records the ids of its children as plain text, so these are found without its codec.
    """
    store = await asyncio.wait_for(opened_store(jobs), call_seconds)
    payloads = PayloadReader(runtime_of(jobs).codecs)
    ids = set[str]()
    after = None
    while True:
        page = await asyncio.wait_for(store.page(Place.ACTIVE, JobFilter(), after, _JOBS_PER_CALL), call_seconds)
        for job in page.rows:
            steps = await asyncio.wait_for(store.steps(job.id), call_seconds)
            values = [await payloads.read_stored(each.payload, each.content_type) for each in steps.values()]
            values.append(await payloads.read_stored(job.payload, job.content_type))
            ids.update(job.after, _JOB_ID.findall(repr(values)))
        if (after := page.next) is None:
            return ids
