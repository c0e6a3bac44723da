"""Entries about job queues and tasks whose jobs retry, because most of their runs fail.

Only retries count as failures here. A job that has ended is either no failure, or has an entry as a dead job.
"""

import asyncio
from collections import Counter
from collections.abc import Container, Iterator, Mapping
from datetime import datetime, timedelta
from typing import NamedTuple

from msgspec.structs import replace

from acemq.jobs import DeadReason, JobFilter, JobRecord, Jobs, Place, Point
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.tasks.telemetry import error_line
from acemq.ops.attention.entries import Entry, NextStep
from acemq.ops.base.trend import ENOUGH_RUNS, MIN_FAILED_RUNS, Trend
from acemq.ops.base.wording import quoted
from acemq.ops.jobs.job_search import FoundJobs, JobQuery, failed_attempts, is_retrying, search_jobs
from acemq.ops.jobs.runs import MINUTE, TREND_MINUTES, first_step, grouped, trend_of

type Route = tuple[str, str]
"""A queue and a task."""

MAX_ACTIVE_JOBS = 1_000
SEARCH_SECONDS = 1.0
"""Time limit of the search for retrying jobs beyond the first `MAX_ACTIVE_JOBS`. No store has an index of them."""
OLDER_STEP = timedelta(minutes=TREND_MINUTES / 2)
MAX_OLDER_POINTS = 30_000
"""Most points, of one minute each, that are read for older runs. With more busy tasks, less of the day is read."""
_RETRIED_FOR = (DeadReason.TRANSIENT, None, DeadReason.TIMEOUT, DeadReason.THROTTLED)
"""The most likely first, as each read may pass many jobs. `None`: any."""


class Failing(NamedTuple):
    match: JobFilter
    failed: int
    runs: int


async def newest_retrying(jobs: Jobs, queue: str | None = None) -> FoundJobs:
    match = JobFilter(queue=queue)
    search = JobQuery(retrying=True)
    return await search_jobs(jobs, Place.ACTIVE, match, search, most=MAX_ACTIVE_JOBS, among=MAX_ACTIVE_JOBS)


async def failing_entries(
    store: JobStore,
    newest: FoundJobs,
    now: datetime,
    queue: str | None = None,
    listed: Container[tuple[str, str | None]] = (),
) -> list[Entry]:
    """`listed`: tasks that have another entry, each with the type of its error, or with `None` for all errors."""
    if not newest.rows and newest.next is None:
        return []
    retrying = {job.id: job for job in newest.rows}
    entries = list[Entry]()
    trends = await _trends(store, newest, now, queue)
    left = list(_mostly_failing(trends)) if newest.next else []
    try:
        async with asyncio.timeout(SEARCH_SECONDS):
            while left:
                retrying |= await _behind_newer_jobs(store, left[0].match)
                del left[0]
    except TimeoutError:
        names = quoted(", ".join(each.match.task or str(each.match.queue) for each in left))
        detail = f"most recent runs have failed, and jobs may still retry, of: {names}"
        step = NextStep("jobs ls", options={"--retrying": None})
        entries.append(Entry("job store", "unknown", str(left[0].match.queue), detail, step))

    attempts = Counter[Route]()
    last = dict[Route, JobRecord]()
    for job in sorted(retrying.values(), key=lambda job: job.due_at):
        attempts[job.queue, job.task] += failed_attempts(job)
        last[job.queue, job.task] = job
    judged = {route: Trend(trend.runs) for route, trend in trends.items()}  # without retries, its failures are over
    for route, count in attempts.items():
        trend = trends.get(route) or trend_of((), now)
        earlier = max(count - sum(trend.failed), 0)  # than the series that was read
        judged[route] = Trend((*trend.runs, earlier), (*trend.failed, earlier))

    errors: dict[Route, str] = {}
    queues = {each.match.queue for each in _mostly_failing(judged)}
    for route in (route for route in last if route[0] in queues):
        runs = [run for run in await store.attempts(last[route].id) if run.counted or run.reason]
        error_type, text = (runs[-1].error_type, runs[-1].text) if runs else (None, None)
        errors[route] = error_line(error_type, text) or "its worker was lost"
        if (route[1], None) in listed or (route[1], error_type or "") in listed:
            judged[route] = Trend()
    for match, failed, ended in _mostly_failing(judged):
        own = (route for route in errors if route[0] == match.queue and match.task in (None, route[1]))
        if worst := max(own, key=lambda route: sum(judged[route].failed), default=None):
            name, task = worst
            whose = f"job queue {name}" if match.task is None else f"{task} in job queue {name}"
            error = quoted(errors[worst])
            detail = f"{failed:,} of the last {ended:,} runs of {whose} have failed; {task}: {error}"
            # The store selects by the reason, so the list finds the jobs also behind many newer ones.
            reason = None if any(job.id == last[worst].id for job in newest.rows) else last[worst].reason
            given = {"--queue": name, "--task": match.task, "--reason": reason}
            options = {"--retrying": None, **{option: str(value) for option, value in given.items() if value}}
            step = NextStep("jobs ls", options=options)
            entries.append(Entry("job store", "failing", name, detail, step, quoted_error=error))
    return entries


async def _trends(store: JobStore, newest: FoundJobs, now: datetime, queue: str | None) -> dict[Route, Trend]:
    """Return the last minutes. If they may have too few runs to judge, longer steps of the last day follow."""

    async def read(since: datetime, step: timedelta) -> dict[Route, list[Point]]:
        points = await store.series(since, step, queue)
        return grouped((each for each in points if each.outcome != "dead"), lambda each: (each.queue, each.task))

    since = first_step(now, OLDER_STEP, 2)
    minutes = await read(since, MINUTE)
    trends = {route: trend_of(points, now) for route, points in minutes.items()}
    routes = {(job.queue, job.task) for job in newest.rows}
    if newest.next is None and all(sum(trends.get(route, Trend()).runs) >= ENOUGH_RUNS for route in routes):
        return trends
    affordable = (now - since) * MAX_OLDER_POINTS / (1 + sum(map(len, minutes.values())))
    steps = min(affordable, timedelta(days=1)) // OLDER_STEP + 1
    for route, points in (await read(first_step(now, OLDER_STEP, steps), OLDER_STEP)).items():
        older = trend_of((each for each in points if each.at < since), now, OLDER_STEP, steps)
        recent = trends.get(route) or trend_of((), now)
        # The successes of a long step may have come before its failures, so they do not outweigh enough of these.
        pairs = zip(older.runs, older.failed, strict=True)
        runs = tuple(failed if failed >= ENOUGH_RUNS else ended for ended, failed in pairs)
        trends[route] = Trend(recent.runs + runs, recent.failed + older.failed)
    return trends


def _mostly_failing(trends: Mapping[Route, Trend]) -> Iterator[Failing]:
    """Return each queue that fails as a whole, and the failing tasks of the others."""
    for queue in sorted({queue for queue, _ in trends}):
        tasks = {task: trend for (of, task), trend in sorted(trends.items()) if of == queue}
        if whole := Trend.sum_of(tasks.values()).failing(is_retrying=True):
            yield Failing(JobFilter(queue=queue), *whole)
            continue
        for task, trend in tasks.items():
            if part := trend.failing(is_retrying=True):
                yield Failing(JobFilter(queue=queue, task=task), *part)


async def _behind_newer_jobs(store: JobStore, match: JobFilter) -> dict[str, JobRecord]:
    found: dict[str, JobRecord] = {}
    for reason in _RETRIED_FOR:
        page = await store.page(Place.ACTIVE, replace(match, reason=reason), None, PAGE_LIMIT)
        found |= {job.id: job for job in page.rows if is_retrying(job)}
        if (reason is None and page.next is None) or len(found) >= MIN_FAILED_RUNS:
            break
    return found
