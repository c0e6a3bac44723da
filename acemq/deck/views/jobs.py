"""The list of jobs, and one job beside it."""

from collections.abc import Sequence
from datetime import datetime
from functools import partial

from starlette.responses import Response

from acemq.deck.charts import TimeAxis
from acemq.deck.fields import FILTER_FIELDS, WrongField
from acemq.deck.job_story import ShownErrors
from acemq.deck.problems import trouble_of
from acemq.deck.responses import redirect
from acemq.deck.visibility import check_search_of_contents
from acemq.deck.visit import PAGE_ROWS, Visit
from acemq.jobs import JobRecord, TimelineEntry
from acemq.jobs.jobs import opened_store, tasks_of
from acemq.jobs.values import DeadReason, JobState, Place
from acemq.ops.attention import remedies
from acemq.ops.facts import has_stalled
from acemq.ops.jobs import jobs as ops
from acemq.ops.jobs import workflows
from acemq.ops.jobs.job_search import EVERY_JOB, JobQuery, arguments_text, search_jobs
from acemq.ops.jobs.task_names import known_tasks

SEARCH_FIELDS = ("retrying", "arg")
_PLACES = {JobState.DEAD: Place.DEAD, JobState.SUCCEEDED: Place.ARCHIVE}


async def show_list(visit: Visit) -> Response:
    fields = visit.fields
    is_dead = fields.only("fault", "reason", "where") and not fields.text("retrying")
    place = fields.choice("place", Place) or (Place.DEAD if is_dead else Place.ACTIVE)
    try:
        fields.job_filter()
    except WrongField as error:  # the form keeps the input
        return visit.page("jobs.html", 400, **_form(visit, place), page=None, job=None, trouble=trouble_of(error))
    return await _page(visit, place, None)


async def show_job(visit: Visit, id: str) -> Response:
    return await show_details(visit, await ops.details(visit.jobs, id))


async def show_details(visit: Visit, details: ops.JobDetails) -> Response:
    place = visit.fields.choice("place", Place) or _PLACES.get(details.job.state, Place.ACTIVE)
    return await _page(visit, place, details)


async def _page(visit: Visit, place: Place, details: ops.JobDetails | None) -> Response:
    jobs = visit.jobs
    match = visit.job_filter()
    search = JobQuery(bool(visit.fields.text("retrying")), (visit.fields.text("arg") or "").strip())
    if search.argument:
        check_search_of_contents(visit.operator)
    now = await (await opened_store(jobs)).now()
    page = await search_jobs(jobs, place, match, search, visit.fields.cursor(), most=PAGE_ROWS)
    meant = [] if page.rows or details or match.task is None else await _tasks_like(visit, place, match.task)
    if len(meant) == 1 and not visit.is_refresh:  # An act on all that match needs the whole name.
        return redirect(visit.request, visit.here(task=meant[0]))
    return visit.page(
        "jobs.html",
        **_form(visit, place),
        page=page,
        meant_tasks=meant,
        count=await jobs.read.count(place, match) if search == EVERY_JOB else None,
        arguments_text=arguments_text,
        store_now=now,
        details=details,
        job=details and details.job,
        has_lost_worker=details is not None and await _has_lost_worker(visit, details.job),
        ways_out_of_stall=await remedies.for_job(jobs, details.job) if details and has_stalled(details) else (),
        trouble=None,
        errors=ShownErrors(),
        **_timeline(visit, details.timeline if details else (), now),
    )


async def _has_lost_worker(visit: Visit, job: JobRecord) -> bool:
    if job.state is not JobState.RUNNING:
        return False
    return job.worker not in {each.id for each in await visit.jobs.store.live_workers()}


async def _tasks_like(visit: Visit, place: Place, text: str) -> list[str]:
    """Return the tasks whose names contain the text, unless it is a whole name itself."""
    known = await known_tasks(visit.jobs, place)
    return [] if text in known else [each for each in known if text.casefold() in each.casefold()]


def _timeline(visit: Visit, entries: Sequence[TimelineEntry], now: datetime) -> dict[str, object]:
    """A long timeline is folded. With the field `entries_from`, it shows one page from that entry on."""
    window = visit.window(entries, "entries_from") if visit.fields.text("entries_from") else None
    return {
        "entries": window.rows if window else workflows.folded(entries),
        "axis": TimeAxis(entries, partial(workflows.period_of, now=now)),
        "entry_window": window,
        "entry_summary": workflows.summary_of(entries),
    }


def _form(visit: Visit, place: Place) -> dict[str, object]:
    return {
        "place": place,
        "filter": visit.fields.only(*FILTER_FIELDS, *SEARCH_FIELDS),
        "reasons": list(DeadReason),
        "tasks": tasks_of(visit.jobs),
    }
