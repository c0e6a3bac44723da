"""The entry `failing` and the trend of job queues. The tests play the worker, so that each run ends as they say."""

import asyncio

import pytest

from acemq.jobs import DeadReason, JobFilter, Place
from acemq.jobs.values import Bury, FailureText, Snooze
from acemq.ops.attention import failing_jobs
from acemq.ops.attention.overview import read_overview
from acemq.ops.base.sources import Sources
from acemq.ops.jobs import jobs as ops
from acemq.ops.jobs.job_search import JobQuery, search_jobs
from tests.jobs.schedules.conftest import fleet as fleet
from tests.jobs.schedules.fleet import DAY, HOUR, MINUTE, on
from tests.ops.attention.job_runs import DOWN, retry, run, succeed
from tests.support.waiting import LIMIT

pytestmark = on("memory", "sqlite", "redis", "postgresql", "mariadb")


def bury(reason, failure=DOWN):
    return lambda job: Bury(job=job, reason=reason, failure=failure)


async def entries(fleet):
    return (await read_overview(Sources(jobs=fleet.jobs), within=LIMIT)).entries


async def kinds(fleet):
    return [each.what for each in await entries(fleet)]


@pytest.mark.parametrize("apart", [3 * HOUR, 2 * DAY], ids=["hours", "days"])
async def test_a_queue_is_failing_until_its_retries_have_succeeded(fleet, apart):
    await run(fleet, "sms", retry(apart), 6)
    (entry,) = await entries(fleet)
    assert (entry.what, entry.subject) == ("failing", "default")
    assert entry.detail == (
        "6 of the last 6 runs of job queue default have failed; sms: ConnectionError: the gateway is down"
    )
    assert entry.next_step.options == {"--retrying": None, "--queue": "default"}
    await fleet.clock.advance(apart - MINUTE)
    assert await entries(fleet) == (entry,)
    await fleet.clock.advance(MINUTE)
    await run(fleet, "sms", retry(MINUTE))
    await fleet.clock.advance(MINUTE)
    await run(fleet, "sms", succeed)
    assert await entries(fleet) == ()


async def test_a_task_is_failing_inside_a_healthy_queue(fleet):
    await run(fleet, "mail", succeed, 20)
    await run(fleet, "sms", retry(), 5)
    (entry,) = await entries(fleet)
    assert entry.detail.startswith("5 of the last 5 runs of sms in job queue default have failed")
    assert entry.next_step.options["--task"] == "sms"


async def test_a_few_retries_of_a_burst_stay_quiet_after_it(fleet):
    await run(fleet, "mail", succeed, 20)
    await run(fleet, "mail", retry(), 6)
    assert await entries(fleet) == ()
    await fleet.clock.advance(2 * HOUR)
    assert await entries(fleet) == ()


@pytest.mark.full
async def test_waits_cancels_and_undone_sagas_are_no_failures(fleet):
    await run(fleet, "flow", retry(MINUTE), 6)
    await fleet.clock.advance(MINUTE)
    await run(fleet, "flow", lambda job: Snooze(job=job, delay=DAY, suspends=True))
    await run(fleet, "poll", lambda job: Snooze(job=job, delay=DAY), 6)
    await run(fleet, "trip", bury(DeadReason.COMPENSATED), 6)
    await run(fleet, "stop", bury(DeadReason.CANCELLED), 6)
    await run(fleet, "later", None, 6, delay=DAY)
    assert await entries(fleet) == ()

    await run(fleet, "stop", bury(DeadReason.FATAL), 1)
    await run(fleet, "stop", None, 1, delay=DAY)
    (waiting,) = (await fleet.jobs.read.page(Place.ACTIVE, JobFilter(task="stop"))).rows
    await fleet.jobs.cancel(waiting.id, by="amy")  # no run has ended with it
    (report,) = await ops.list_queues(fleet.jobs)
    assert (report.trend.runs[:3], report.trend.failed[:3]) == ((25, 6, 0), (1, 6, 0))


async def test_the_entry_of_dead_jobs_or_of_a_breaker_is_not_repeated(fleet):
    await run(fleet, "sms", bury(DeadReason.FATAL, FailureText(error_type="KeyError", text="to")), 1)
    await run(fleet, "sms", retry(), 6)
    assert await kinds(fleet) == ["dead jobs", "failing"]
    await fleet.jobs.store.force_breaker("sms", True, ops.Actor(by="amy"))
    assert await kinds(fleet) == ["dead jobs", "breaker open"]
    await fleet.jobs.store.force_breaker("sms", False, ops.Actor(by="amy"))
    await run(fleet, "sms", bury(DeadReason.TRANSIENT), 1)
    assert await kinds(fleet) == ["dead jobs", "dead jobs"]


async def test_retries_are_found_behind_many_newer_jobs(fleet, monkeypatch):
    monkeypatch.setattr(failing_jobs, "MAX_ACTIVE_JOBS", 3)
    monkeypatch.setattr(failing_jobs, "SEARCH_SECONDS", LIMIT.total_seconds())
    monkeypatch.setattr("acemq.ops.jobs.job_search.PAGE_LIMIT", 3)
    await run(fleet, "sms", retry(), 6)
    await fleet.clock.advance(2 * HOUR)
    await run(fleet, "sms", None, 6, delay=DAY)
    (entry,) = await entries(fleet)
    match = JobFilter(reason=DeadReason(entry.next_step.options["--reason"]))
    assert (await search_jobs(fleet.jobs, Place.ACTIVE, match, JobQuery(retrying=True), most=9, among=3)).rows

    monkeypatch.setattr(failing_jobs, "SEARCH_SECONDS", 0)
    monkeypatch.setattr(failing_jobs, "_behind_newer_jobs", lambda *_: asyncio.Event().wait())
    assert await kinds(fleet) == ["unknown"]


async def test_a_queue_is_unserved_if_a_lost_worker_has_taken_all_its_jobs(fleet):
    await run(fleet, "sms", None, 2)
    assert await entries(fleet) == ()
    await fleet.clock.advance(2 * MINUTE)
    (entry,) = await entries(fleet)
    assert (entry.what, "2 that lost workers have taken" in entry.detail) == ("unserved", True)


async def test_successes_shortly_before_the_failures_do_not_end_the_entry_later(fleet):
    await fleet.go_to("01-01T01:00")
    await run(fleet, "sms", succeed, 100)
    await fleet.clock.advance(5 * MINUTE)
    await run(fleet, "sms", retry(), 30)
    await fleet.clock.advance(HOUR)
    assert await kinds(fleet) == ["failing"]
