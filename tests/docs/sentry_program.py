"""Lets jobs die under the recipe for Sentry, and prints their names by id, and the events."""

import asyncio
import json
import logging
import runpy
from datetime import timedelta
from functools import partial

import sentry_sdk
import structlog

from acemq import MemoryJobStore, RetryPolicy
from acemq.jobs import Jobs
from acemq.testing import JobsHarness
from tests.docs.job_recipes import HOUR, RECIPES, lose_a_job

events = []
jobs = Jobs(MemoryJobStore(), retry=RetryPolicy.fixed(2, HOUR))


class InMemory(sentry_sdk.transport.Transport):
    def capture_envelope(self, envelope):
        events.extend(filter(None, [envelope.get_event()]))


@jobs.task("charge", redact=["card"])
def charge(card: str, field: str) -> None:
    structlog.get_logger().info("charging")
    try:
        raise KeyError(field) if field else ValueError("no field")
    except Exception:
        logging.getLogger("django.tasks").exception("Task failed")  # as Django does for one of its tasks
        raise


@jobs.task("ship")
async def ship() -> None: ...


async def main():
    async with JobsHarness(jobs) as h:
        handles = {"lost": await ship.enqueue()}
        await lose_a_job(jobs.store, "ship")
        handles["expired"] = await ship.options(expires_at=h.clock.now() - HOUR).enqueue()
        for name, field in (("first", "a"), ("second", "b"), ("other error", "")):
            handles[name] = await charge.enqueue("4111" * 4, field)
        handles["dependant"] = await ship.options(after=[handles["first"]]).enqueue()
        handles["cancelled"] = await ship.enqueue()
        await handles["cancelled"].cancel()
        await h.advance(timedelta(days=1))
        await jobs.store.recover(10)
    print(json.dumps([{handle.id: name for name, handle in handles.items()}, events]))


sentry_sdk.init = partial(sentry_sdk.init, transport=InMemory(), auto_enabling_integrations=False)
runpy.run_path(str(RECIPES / "reporting.py"))
asyncio.run(main())
