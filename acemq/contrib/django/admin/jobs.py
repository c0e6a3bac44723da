"""The list of jobs, the page of one, and the actions retry and cancel."""

from contextlib import suppress
from datetime import datetime
from functools import partial

import msgspec
from django.contrib import admin
from django.contrib.admin.options import IncorrectLookupParameters
from django.http import HttpRequest, HttpResponse

from acemq._util.urls import without_secrets
from acemq.contrib.django.admin.store_admin import (
    PAGE_ROWS,
    AdminAct,
    BackendFilter,
    Listing,
    OneOfFilter,
    RecordTable,
    StoreAdmin,
    StoreFilter,
    ask,
    listed_project,
    shown,
)
from acemq.contrib.django.models import StoredModel
from acemq.errors import JobRefusedError
from acemq.jobs import Actor, CancelResult, Cursor, JobFilter, JobRecord, Jobs, JobState, Place
from acemq.jobs.jobs import tasks_of
from acemq.jobs.stores.rules import needs_inspection
from acemq.jobs.stores.signals import BUILT_IN_TASKS
from acemq.jobs.tasks.telemetry import error_line
from acemq.ops.base.wording import counted, quoted
from acemq.ops.facts import job_facts, state_of
from acemq.ops.jobs import jobs as ops
from acemq.ops.jobs.job_search import JobQuery, arguments_text, search_jobs, with_plain_arguments
from acemq.ops.messages.excerpts import format_body

_SHOWN_ID_CHARACTERS = 8
_CUT = "…\N{WORD JOINER}"
_STATES = {
    "active": ("Not ended", Place.ACTIVE, None),
    "pending": ("Pending", Place.ACTIVE, JobState.PENDING),
    "running": ("Running", Place.ACTIVE, JobState.RUNNING),
    "succeeded": ("Succeeded", Place.ARCHIVE, None),
    "dead": ("Dead", Place.DEAD, None),
}
"""A store pages each place by itself, so no choice has all jobs."""
_CANCELLED = {
    CancelResult.DONE: (True, "cancelled"),
    CancelResult.REQUESTED: (True, "asked to stop"),
    CancelResult.TOO_LATE: (False, "ended already"),
    CancelResult.UNKNOWN: (False, "not in this store"),
}
_SKIPPED = {
    **ops.SKIP_REASONS,
    "needs_inspection": "the work may be half done; check its effects, then choose “Retry after inspection”",
}


class StateFilter(OneOfFilter):
    title = parameter_name = "state"

    def lookups(self, request: HttpRequest, model_admin: object) -> list[tuple[str, str]]:
        return [(value, label) for value, (label, _, _) in _STATES.items()]


class QueueFilter(StoreFilter):
    title = parameter_name = "queue"

    def lookups(self, request: HttpRequest, model_admin: object) -> list[tuple[str, str]]:
        return [(name, name) for name in listed_project(request).queues()]


class TaskFilter(StoreFilter):
    title = parameter_name = "task"

    def lookups(self, request: HttpRequest, model_admin: object) -> list[tuple[str, str]]:
        return [
            (name, name) for name in sorted(tasks_of(listed_project(request).jobs)) if not name.startswith("acemq.")
        ]


async def _retry(jobs: Jobs, job_id: str, by: Actor, *, inspected: bool = False) -> tuple[bool, str]:
    acted = await jobs.dead.requeue(job_id, by=by, inspected=inspected)
    return (True, "requeued") if acted.affected else (False, ", ".join(_SKIPPED[each] for each in acted.skipped))


async def _cancel(jobs: Jobs, job_id: str, by: Actor) -> tuple[bool, str]:
    try:
        return _CANCELLED[await jobs.cancel(job_id, by=by)]
    except JobRefusedError as error:
        return False, error.rule


def _is_dead(job: JobRecord, *, in_doubt: bool = False) -> bool:
    doubt = needs_inspection(job.reason, abandoned=job.abandoned, retry_after_crash=job.retry_after_crash)
    return job.state is JobState.DEAD and doubt == in_doubt


def _can_be_cancelled(job: JobRecord) -> bool:
    return job.finished_at is None and job.task not in BUILT_IN_TASKS


class JobAdmin(StoreAdmin):
    """The admin of the model `Job`."""

    acts = {  # noqa: RUF012 - never changed
        "retry": AdminAct("Retry", "retry_job", _retry, _is_dead),
        "retry_inspected": AdminAct(
            "Retry after inspection", "retry_job", partial(_retry, inspected=True), partial(_is_dead, in_doubt=True)
        ),
        "cancel": AdminAct("Cancel", "cancel_job", _cancel, _can_be_cancelled),
    }
    list_display = ("task", "short_id", "arguments", "state", "queue", "enqueued", "ended", "error")
    list_filter = (BackendFilter, StateFilter, QueueFilter, TaskFilter)
    search_help_text = (
        "A whole id. Within the chosen state, also the end of an id as shown, or a text in the arguments."
    )

    def has_add_permission(self, request: HttpRequest, obj: object = None) -> bool:
        return False

    has_change_permission = has_delete_permission = has_add_permission

    def listing(self, request: HttpRequest, search: str, after: str | None) -> Listing:
        project = listed_project(request)
        given = request.GET
        with suppress(JobRefusedError):  # no id looks like this text
            if search and (job := ask(project, lambda jobs: jobs.get(search))):
                return Listing([self.row(project, job.id, with_plain_arguments(job))])
        try:
            _, place, state = _STATES[given.get("state") or "active"]
            cursor = None if after is None else _cursor(after)
        except (KeyError, ValueError) as error:
            raise IncorrectLookupParameters from error
        match = JobFilter(queue=given.get("queue") or None, task=given.get("task") or None, state=state)
        ending = search.lstrip(_CUT)
        query = JobQuery(argument=search, id_ending=ending if len(ending) >= _SHOWN_ID_CHARACTERS else "")
        page = ask(project, lambda jobs: search_jobs(jobs, place, match, query, cursor, most=PAGE_ROWS))
        if search:
            total = f"{len(page.rows)} found among {counted(page.looked_at, 'job')}"
        else:
            count = ask(project, lambda jobs: jobs.read.count(place, match))
            total = f"{'' if count.exact else 'Over '}{counted(count.value, 'job')}"
        return Listing(
            [self.row(project, job.id, job) for job in page.rows],
            None if page.next is None else f"{page.next.at.isoformat()}~{page.next.id}",
            total,
        )

    async def read(self, jobs: Jobs, name: str) -> JobRecord | None:
        return await jobs.get(name)

    def page(self, request: HttpRequest, row: StoredModel) -> HttpResponse:
        return self.render_page(request, row, None, ask(row.project, partial(_tables, row.record.id)))

    def task(self, row: StoredModel) -> object:
        return row.record.task

    @admin.display(description="id")
    def short_id(self, row: StoredModel) -> str:
        return f"{_CUT}{row.record.id[-_SHOWN_ID_CHARACTERS:]}"  # jobs of one minute share the beginning

    def arguments(self, row: StoredModel) -> str:
        return quoted(arguments_text(row.record))

    def state(self, row: StoredModel) -> str:
        job: JobRecord = row.record
        has_progress = job.state is JobState.RUNNING and job.progress is not None
        return state_of(job) + (f", {job.progress} %" if has_progress else "")

    def queue(self, row: StoredModel) -> object:
        return row.record.queue

    def enqueued(self, row: StoredModel) -> object:
        return shown(row.record.created_at)

    def ended(self, row: StoredModel) -> object:
        return shown(row.record.finished_at)

    @admin.display(description="last error")
    def error(self, row: StoredModel) -> str:
        return quoted(error_line(row.record.error_type, row.record.last_error))


def _cursor(text: str) -> Cursor:
    at, _, job_id = text.partition("~")
    time = datetime.fromisoformat(at)
    if time.tzinfo is None or not 1970 <= time.year < 9999:
        raise ValueError(text)
    return Cursor(time, job_id)


async def _tables(job_id: str, jobs: Jobs) -> list[RecordTable]:
    details = await ops.details(jobs, job_id)
    job = details.job
    facts = job_facts(details)
    arguments = job.payload.encode() if job.arguments is None else msgspec.json.encode(job.arguments)
    history = [(each.at, each.kind, each.by, each.attempt, each.detail) for each in details.history]
    timeline = [
        (each.at, f"{each.kind} {each.name}", each.state, each.attempts, each.error) for each in details.timeline
    ]
    return [
        RecordTable("Job", [fact for fact in facts if fact[0] != "arguments"]),
        RecordTable("Arguments", text=format_body(arguments)),
        RecordTable("Result", text=await ops.result_text(jobs, job_id)),
        RecordTable("Timeline", timeline, ("Time", "What", "State", "Attempts", "Last error")),
        RecordTable("Attempts and audit", history, ("Time", "Event", "By", "Attempt", "Detail")),
        RecordTable("Traceback", text=without_secrets(job.traceback or "")),
    ]
