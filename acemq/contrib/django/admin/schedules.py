"""The list of schedules, the page of one, and the actions run, pause and resume."""

from functools import partial

from django.contrib import admin
from django.contrib.admin.helpers import AdminForm
from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponse
from django.utils.html import format_html

from acemq.contrib.django.admin.lists import PAGE_ROWS, BackendFilter, Listing, listed_project
from acemq.contrib.django.admin.schedule_form import ScheduleForm
from acemq.contrib.django.admin.store_admin import AdminAct, RecordTable, StoreAdmin, actor_for, ask, key_of, shown
from acemq.contrib.django.models import Job, StoredModel
from acemq.jobs import Actor, Jobs
from acemq.ops.jobs import schedules as ops
from acemq.ops.jobs.schedules import ScheduleReport

HISTORY_ROWS = 20
_DECLARED = "in code. An edit lasts until a higher version is declared. If you delete it, a worker stores it anew."


async def _run_now(jobs: Jobs, name: str, by: Actor) -> tuple[bool, str]:
    await ops.trigger(jobs, name, by=by, force=False, node=None)
    return True, "triggered"


async def _set_enabled(enabled: bool, jobs: Jobs, name: str, by: Actor) -> tuple[bool, str]:
    if await ops.set_enabled(jobs, name, enabled, by=by):
        return True, "resumed" if enabled else "paused"
    return False, "not paused" if enabled else "paused already"


def _is_enabled(enabled: bool, report: ScheduleReport) -> bool:
    return report.record.enabled == enabled


class ScheduleAdmin(StoreAdmin):
    """The admin of the model `Schedule`."""

    acts = {  # noqa: RUF012 - never changed
        "run": AdminAct("Run now", "run_schedule", _run_now),
        "pause": AdminAct("Pause", "change_schedule", partial(_set_enabled, False), partial(_is_enabled, True)),
        "resume": AdminAct("Resume", "change_schedule", partial(_set_enabled, True), partial(_is_enabled, False)),
    }
    list_display = ("name", "task", "expression", "zone", "enabled", "next_run")
    list_filter = (BackendFilter,)
    search_help_text = "The beginning of a name."

    def listing(self, request: HttpRequest, search: str, after: str | None) -> Listing:
        project = listed_project(request)
        found = ask(project, lambda jobs: ops.beginning_with(jobs, search, after, PAGE_ROWS + 1))
        rows = [self.row(project, report.record.name, report) for report in found[:PAGE_ROWS]]
        return Listing(rows, found[PAGE_ROWS - 1].record.name if found[PAGE_ROWS:] else None)

    async def read(self, jobs: Jobs, name: str) -> ScheduleReport:
        return await ops.find(jobs, name)

    def add_view(self, request: HttpRequest, *_: object, **__: object) -> HttpResponse:
        if not self.has_add_permission(request):
            raise PermissionDenied
        form = ScheduleForm(request.POST or None)
        if (saved := form.save(actor_for(request))) is None:
            return self.render_page(request, None, AdminForm(form, form.fieldsets, {}))
        project, record = saved
        self.log_addition(request, row := self.row(project, record.name, None), "Added.")
        return self.response_add(request, row)

    def page(self, request: HttpRequest, row: StoredModel) -> HttpResponse:
        shown_form = None
        if self.has_change_permission(request, row):
            form = ScheduleForm(request.POST or None, row.project, row.record.record)
            if form.save(actor_for(request)):
                self.log_change(request, row, self.construct_change_message(request, form, None))
                return self.response_change(request, row)
            shown_form = AdminForm(form, form.fieldsets, {})
        elif request.method == "POST":
            raise PermissionDenied
        links_jobs = self.admin_site.is_registered(Job) and request.user.has_perm("acemq.view_job")
        return self.render_page(request, row, shown_form, self._tables(row, links_jobs))

    def _tables(self, row: StoredModel, links_jobs: bool) -> list[RecordTable]:
        report: ScheduleReport = row.record
        record = report.record
        project = row.project

        def job(id: str | None) -> object:
            if id is None or not links_jobs:
                return id
            return format_html('<a href="{}">{}</a>', self.address(Job, "change", key_of(project, id)), id)

        facts = [
            ("next run", self.next_run(row)),
            ("times", f"{record.cron} in {record.zone}"),
            ("task", record.call.task),
            ("queue", record.call.queue),
            ("arguments", record.call.payload),
            *([("declared", _DECLARED)] if record.declared else []),
        ]
        past = ask(project, lambda jobs: ops.history(jobs, record.name, HISTORY_ROWS)).rows
        occurrences = [(each.due_at, each.outcome, job(each.job_id), each.triggered_by) for each in past]
        acts = ask(project, lambda jobs: ops.audit_of(jobs, record.name, HISTORY_ROWS))
        audit = [(each.at, each.action.removesuffix("_schedule"), each.by, each.detail) for each in acts]
        return [
            RecordTable("Schedule", facts),
            RecordTable("Last occurrences", occurrences, ("Due", "Outcome", "Job", "Triggered by")),
            RecordTable("Audit", audit, ("Time", "Action", "By", "Detail")),
        ]

    def get_deleted_objects(self, objs: list[StoredModel], request: HttpRequest) -> tuple[object, ...]:
        return [f"Schedule: {row}" for row in objs], {"schedules": len(objs)}, set[str](), list[str]()

    def delete_model(self, request: HttpRequest, obj: StoredModel) -> None:
        record = obj.record.record
        by = actor_for(request)
        ask(obj.project, lambda jobs: jobs.schedules.remove(record.name, revision=record.revision, by=by))

    def name(self, row: StoredModel) -> object:
        return row.record.record.name

    def task(self, row: StoredModel) -> object:
        return row.record.record.call.task

    def expression(self, row: StoredModel) -> object:
        return row.record.record.cron

    def zone(self, row: StoredModel) -> object:
        return row.record.record.zone

    @admin.display(boolean=True)
    def enabled(self, row: StoredModel) -> object:
        return row.record.record.enabled

    def next_run(self, row: StoredModel) -> object:
        report: ScheduleReport = row.record
        if report.overdue_since is not None:
            worker = "declares it, or remove it" if report.record.declared else "has its task"
            return f"overdue since {shown(report.overdue_since)}; start a worker that {worker}"
        return report.record.unreadable or (shown(report.next_due) if report.record.enabled else "paused")
