"""The list of schedules, and one schedule."""

from starlette.responses import Response

from acemq.deck.visit import PAGE_ROWS, Visit
from acemq.errors import JobRefusedError
from acemq.jobs.schedules.planning import cron_of
from acemq.ops.attention.jobs import schedule_entries
from acemq.ops.jobs import schedules as ops

OCCURRENCES_SHOWN = 30
TIMES_SHOWN = 5


async def show_list(visit: Visit) -> Response:
    start = (visit.fields.text("name") or "").strip()
    after = visit.fields.text("after")
    try:
        found = await ops.beginning_with(visit.jobs, start, after, PAGE_ROWS + 1)
    except JobRefusedError:  # no name begins so
        found = []
    entries = await visit.readings.schedule_entries(visit.jobs)
    return visit.page(
        "schedules.html",
        reports=found[:PAGE_ROWS],
        after=found[PAGE_ROWS - 1].record.name if len(found) > PAGE_ROWS else None,
        start=start,
        entries=[each for each in entries if each.subject.startswith(start)],
        store_now=await visit.jobs.store.now(),
    )


async def show_schedule(visit: Visit, name: str) -> Response:
    jobs = visit.jobs
    report = await ops.find(jobs, name)
    now = await jobs.store.now()
    record = report.record
    times = [] if record.unreadable else jobs.schedules.next(record, TIMES_SHOWN, after=now)
    return visit.page(
        "schedule.html",
        report=report,
        entries=await schedule_entries(jobs, record),
        times=[at.astimezone(cron_of(record).tzinfo) for at in times],
        history=(await ops.history(jobs, name, OCCURRENCES_SHOWN)).rows,
        store_now=now,
    )
