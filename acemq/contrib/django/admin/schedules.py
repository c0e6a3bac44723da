"""The admin of schedules: their list, their form, and the actions run, pause and resume."""

from datetime import timedelta
from functools import partial
from typing import Any

import msgspec
from django import forms
from django.conf import settings
from django.contrib import admin
from django.contrib.admin.helpers import AdminForm
from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponse
from django.utils.html import format_html

from acemq.contrib.django.admin.store_admin import (
    PAGE_ROWS,
    REFUSALS,
    AdminAct,
    BackendFilter,
    Listing,
    RecordTable,
    StoreAdmin,
    actor_for,
    ask,
    key_of,
    listed_project,
    shown,
    split_key,
)
from acemq.contrib.django.entries import aliases
from acemq.contrib.django.models import Job, StoredModel
from acemq.contrib.django.project import Project, projects
from acemq.errors import ConfigurationError, ScheduleError
from acemq.jobs import Actor, Jobs, Misfire, Overlap, ScheduleRecord
from acemq.jobs.jobs import tasks_of
from acemq.jobs.tasks.calls import Call
from acemq.jobs.tasks.records import REDACTED
from acemq.ops.base.sources import reason_of
from acemq.ops.jobs import schedules as ops
from acemq.ops.jobs.schedules import ScheduleReport

HISTORY_ROWS = 20
_DECLARED = "in code. An edit lasts until a higher version is declared. If you delete it, a worker stores it anew."

_OF_CALL = ("task", "args", "kwargs")
_OF_EDIT = ("cron", "zone", "enabled", "misfire", "window", "overlap")
_WIDE = {"class": "vTextField"}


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
        ]
        if record.declared:
            facts.append(("declared", _DECLARED))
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


# The form


class _JsonField(forms.CharField):
    """A JSON list or object. `•••` stands for stored arguments that are not shown."""

    def __init__(self, kind: type[object], label: str, example: str) -> None:
        widget = forms.Textarea({"rows": 3, "class": "vLargeTextField"})
        super().__init__(label=label, help_text=f"JSON, such as {example}.", required=False, widget=widget)
        self._kind = kind
        self._example = example

    def clean(self, value: object) -> object:
        if (text := super().clean(value)) == REDACTED:
            return text
        try:
            return msgspec.json.decode(text, type=self._kind) if text else self._kind()
        except (msgspec.DecodeError, RecursionError) as error:
            raise forms.ValidationError(f"{error}. Enter JSON such as {self._example}.") from None


class ScheduleForm(forms.Form):
    """The form of a schedule. It converts the input, and `Jobs.schedules` checks it."""

    required_css_class = "required"

    name = forms.CharField(widget=forms.TextInput(_WIDE), help_text="Letters, digits, “.”, “_” and “-”.")
    task = forms.ChoiceField()
    args = _JsonField(list, "Positional arguments", '["eu", 30]')
    kwargs = _JsonField(dict, "Keyword arguments", '{"days": 30}')
    cron = forms.CharField(
        label="Expression",
        widget=forms.TextInput(_WIDE),
        help_text="CRON, such as “30 3 * * MON-FRI”, or an interval, such as “@every 90m”.",
    )
    zone = forms.CharField(label="Time zone", widget=forms.TextInput(_WIDE), help_text="Such as Europe/Paris.")
    enabled = forms.BooleanField(required=False, initial=True)
    misfire = forms.ChoiceField(
        label="If late",
        choices=[(Misfire.LATEST, "Run the newest"), (Misfire.ALL, "Run all"), (Misfire.SKIP, "Run none")],
    )
    window = forms.DurationField(
        label="At most this late", initial=timedelta(days=1), help_text="Days, then hours:minutes:seconds."
    )
    overlap = forms.ChoiceField(
        label="If the last job has not ended", choices=[(Overlap.SKIP, "Skip"), (Overlap.ALLOW, "Run")]
    )
    revision = forms.IntegerField(widget=forms.HiddenInput, min_value=1)

    def __init__(self, data: object, project: Project | None = None, stored: ScheduleRecord | None = None) -> None:
        """Without `stored`, it adds a schedule to the entry of `TASKS` that has the chosen task."""
        initial: dict[str, Any] = {"zone": getattr(settings, "TIME_ZONE", None) or "UTC"}
        tasks = [key for each in ([project] if project else projects()) for key in _offered_tasks(each)]
        absent: tuple[str, ...] = ("revision",)
        if project is not None and stored is not None:
            initial = {name: getattr(stored, name) for name in (*_OF_EDIT, "revision")} | _call_fields(project, stored)
            tasks = sorted({*tasks, key_of(project, stored.call.task)})
            absent = ("name", *_OF_CALL) if stored.declared else ("name",)
        super().__init__(data, initial=initial)
        self._project = project
        self._stored = stored
        self.fields["task"].choices = [("", "---------"), *((key, key) for key in tasks)]
        for name in absent:
            del self.fields[name]

    @property
    def fieldsets(self) -> list[tuple[str | None, dict[str, object]]]:
        groups = {None: ("name", *_OF_CALL), "Times": (*_OF_EDIT, "revision")}
        present = {title: [name for name in names if name in self.fields] for title, names in groups.items()}
        return [(title, {"fields": names}) for title, names in present.items() if names]

    def save(self, by: Actor) -> tuple[Project, ScheduleRecord] | None:
        """Store the schedule. `None`: it is refused, and the form has the reason."""
        if not self.is_valid():
            return None
        try:
            return self._save(self.cleaned_data, by)
        except REFUSALS as error:
            is_in_expression = isinstance(error, ScheduleError) and error.position is not None
            self.add_error("cron" if is_in_expression else None, reason_of(error))
            return None

    def _save(self, given: dict[str, Any], by: Actor) -> tuple[Project, ScheduleRecord]:
        project = self._project
        stored = self._stored
        options = {name: given[name] for name in _OF_EDIT}
        if project is not None and stored is not None and not set(_OF_CALL) & set(self.changed_data):
            # `edit` also takes a declared schedule, an unknown task and redacted arguments.
            changed = {name: value for name, value in options.items() if value != getattr(stored, name)}
            if changed:
                name = stored.name
                revision = given["revision"]
                stored = ask(project, lambda jobs: jobs.schedules.edit(name, revision=revision, by=by, **changed))
            return project, stored
        project, task = split_key(given["task"])
        call = _call_of(project, task, given["args"], given["kwargs"])
        if stored is None:
            options |= {"name": given["name"], "revision": 0}
        else:
            options |= {"name": stored.name, "revision": given["revision"], "tolerance": stored.tolerance}
            call = ops.with_stored_options(call, stored.call)
        return project, ask(project, lambda jobs: jobs.schedules.save(call=call, by=by, **options))


def _django_task(project: Project, name: str) -> Any:
    """Return the task of `django.tasks` with this name. `None`: it is one of acemq's own, or unknown."""
    declared = project.declared.by_name.get(name) if project.alias in aliases() else None
    return declared and declared.task


def _offered_tasks(project: Project) -> list[str]:
    """Each entry of `TASKS` can run the tasks of all others. A task is offered at its own."""
    project.import_tasks()
    others = set(aliases()) - {project.alias}
    return [
        key_of(project, name)
        for name in sorted({task.name for task in tasks_of(project.jobs).values()})
        if not name.startswith("acemq.") and getattr(_django_task(project, name), "backend", None) not in others
    ]


def _call_fields(project: Project, stored: ScheduleRecord) -> dict[str, str]:
    try:
        arguments = msgspec.json.decode(stored.call.payload, type=dict[str, Any])
    except msgspec.DecodeError, RecursionError:
        args = kwargs = REDACTED
    else:
        is_of_django = _django_task(project, stored.call.task) is not None
        parts = (arguments.get("args"), arguments.get("kwargs")) if is_of_django else (list[object](), arguments)
        args, kwargs = (msgspec.json.format(msgspec.json.encode(part), indent=0).decode() for part in parts)
    return {"task": key_of(project, stored.call.task), "args": args, "kwargs": kwargs}


def _call_of(project: Project, name: str, args: Any, kwargs: Any) -> Call:
    if REDACTED in (args, kwargs):
        raise ConfigurationError(f"the stored arguments are not shown; to change the call, replace each {REDACTED}")
    if (task := tasks_of(project.jobs).get(name)) is None:
        raise ConfigurationError(f"this program has no task {name!r}, so it cannot check the arguments; choose another")
    try:
        if (of_django := _django_task(project, name)) is None:
            return task.call(*args, **kwargs)
        configured, arguments = project.declared.call_of(of_django, args, kwargs)
        return configured.call(*arguments)
    except REFUSALS:
        raise
    except Exception as error:  # it may be `TypeError`, `ValueError`, or Django's `InvalidTask`
        raise ConfigurationError(str(error)) from error
