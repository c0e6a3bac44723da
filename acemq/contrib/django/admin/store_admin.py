"""The base of the admins whose rows come from a job store in place of a query.

It has their keys, actions, permissions and lists, and the page for a store that fails.
"""

from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import nullcontext
from datetime import datetime
from functools import partial, wraps
from typing import Any, NamedTuple

from django.conf import settings
from django.contrib import admin, messages
from django.contrib.admin import SimpleListFilter
from django.contrib.admin.helpers import ACTION_CHECKBOX_NAME, AdminForm
from django.contrib.admin.options import IncorrectLookupParameters
from django.contrib.admin.utils import quote, unquote
from django.contrib.admin.views.main import ChangeList
from django.core.exceptions import PermissionDenied
from django.db import Error, connections, transaction
from django.db.models import QuerySet
from django.forms import Form
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.template.response import TemplateResponse
from django.urls import URLPattern, reverse
from django.utils import formats, timezone

from acemq._util.urls import without_secrets
from acemq.contrib.django.models import StoredModel
from acemq.contrib.django.project import Project, projects
from acemq.errors import (
    AcemqError,
    ConfigurationError,
    EncodeError,
    JobError,
    JobRefusedError,
    StoreUnavailableError,
    UnknownScheduleError,
)
from acemq.jobs import Actor, Jobs
from acemq.jobs.limits import CREATED_BY_LIMIT
from acemq.ops.base.sources import reason_of
from acemq.ops.base.wording import counted

REFUSALS = (ConfigurationError, EncodeError, JobError)
"""Errors of a request. All others are errors of the store."""

PAGE_ROWS = 50
AFTER = "after"
"""The parameter with the position of a page."""


class AdminAct(NamedTuple):
    """An action of the list, and a button of the page."""

    label: str
    permission: str
    run: Callable[[Jobs, str, Actor], Awaitable[tuple[bool, str]]]
    """Returns whether it has changed something, and the outcome in a few words."""
    fits: Callable[[Any], bool] | None = None
    """Whether the page of this record has the button. `None`: each page has it."""


class RecordTable(NamedTuple):
    """A part of a page. Without `heads`, it has one text, or pairs of a name and a value."""

    title: str
    rows: Sequence[Sequence[object]] = ()
    heads: Sequence[str] = ()
    text: str | None = None


class StoreAdmin(admin.ModelAdmin):
    """The admin of jobs or of schedules.

    The key of a row is its id or name. In any entry of `TASKS` but the first, it begins with the alias and `:`.
    """

    acts: Mapping[str, AdminAct]
    search_fields = ("id",)
    sortable_by = ()
    show_facets = admin.ShowFacets.NEVER

    def listing(self, request: HttpRequest, search: str, after: str | None) -> Listing:
        raise NotImplementedError

    async def read(self, jobs: Jobs, name: str) -> object | None:
        raise NotImplementedError

    def page(self, request: HttpRequest, row: StoredModel) -> HttpResponse:
        raise NotImplementedError

    def __init__(self, model: type[StoredModel], admin_site: admin.AdminSite) -> None:
        super().__init__(model, admin_site)
        self.actions = [_as_action(name, act.label) for name, act in self.acts.items()]

    def get_urls(self) -> list[URLPattern]:
        patterns = super().get_urls()
        for pattern in patterns:
            pattern.callback = self._reporting_failures(pattern.callback)
        return patterns

    def _reporting_failures(self, view: Callable[..., HttpResponse]) -> Callable[..., HttpResponse]:
        @wraps(view)
        def reporting(request: HttpRequest, *args: object, **kwargs: object) -> HttpResponse:
            try:
                return view(request, *args, **kwargs)
            except AcemqError as error:
                title, status = ("Refused", 409) if isinstance(error, JobError) else ("No job store", 503)
                context = {**self._context(request, title), "reason": reason_of(error)}
                request.current_app = self.admin_site.name
                return TemplateResponse(request, "admin/acemq/failure.html", context, status=status)

        return reporting

    def get_changelist(self, request: HttpRequest, **kwargs: object) -> type[CursorList]:
        return CursorList

    def row(self, project: Project, name: str, record: object) -> StoredModel:
        row: StoredModel = self.model(pk=key_of(project, name))
        row.project = project
        row.record = record
        return row

    def get_object(self, request: HttpRequest, object_id: str, from_field: object = None) -> StoredModel | None:
        project, name = split_key(object_id)
        # Django reads the object before it checks a permission.
        if not (self.has_view_permission(request) or self.has_delete_permission(request)):
            raise PermissionDenied
        try:
            record = ask(project, lambda jobs: self.read(jobs, name))
        except JobRefusedError, UnknownScheduleError:
            return None
        return None if record is None else self.row(project, name, record)

    def change_view(self, request: HttpRequest, object_id: str, *_: object, **__: object) -> HttpResponse:
        if not self.has_view_permission(request):
            raise PermissionDenied
        if (row := self.get_object(request, key := unquote(object_id))) is None:
            self.message_user(request, f"There is no {self.opts.verbose_name} “{key}”.", messages.WARNING)
            return HttpResponseRedirect(self.address(self.model, "changelist"))
        if "action" not in request.POST:
            return self.page(request, row)
        self.act(request, request.POST["action"], [row])
        return HttpResponseRedirect(request.get_full_path())

    def render_page(
        self, request: HttpRequest, row: StoredModel | None, form: AdminForm | None, tables: Iterable[RecordTable] = ()
    ) -> HttpResponse:
        if row is None:
            verb = "Add"
        else:
            verb = "View" if form is None else "Change"
        form = form or AdminForm(Form(), [], {})
        context = {
            **self._context(request, f"{verb} {self.opts.verbose_name}"),
            "subtitle": row and str(row),
            "original": row,
            "adminform": form,
            "errors": form.form.errors,
            "media": self.media + form.media,
            "inline_admin_formsets": [],
            "is_popup": False,
            "preserved_filters": self.get_preserved_filters(request),
            "buttons": [
                (name, act.label)
                for name, act in self.acts.items()
                if row is not None and self.allows(request, name) and (act.fits is None or act.fits(row.record))
            ],
            "tables": [
                table._replace(rows=[[shown(cell) for cell in cells] for cells in table.rows])
                for table in tables
                if table.rows or table.text
            ],
        }
        return self.render_change_form(request, context, add=row is None, change=row is not None, obj=row)

    def _context(self, request: HttpRequest, title: str) -> dict[str, object]:
        return {**self.admin_site.each_context(request), "title": title, "opts": self.opts}

    def address(self, model: type[StoredModel], view: str, *keys: str) -> str:
        name = f"admin:acemq_{model.__name__.lower()}_{view}"
        return reverse(name, args=[quote(key) for key in keys], current_app=self.admin_site.name)

    def allows(self, request: HttpRequest, name: str) -> bool:
        return name in self.acts and request.user.has_perm(f"acemq.{self.acts[name].permission}")

    def get_actions(self, request: HttpRequest, action_location: object = None) -> dict[str, object]:
        """Leave out the actions of the whole site, as they work on a query."""
        return {name: action for name, action in super().get_actions(request).items() if self.allows(request, name)}

    def act(self, request: HttpRequest, name: str, rows: Iterable[StoredModel]) -> None:
        """Act on each row by itself, so that the audit of each names the user."""
        if not self.allows(request, name):
            raise PermissionDenied
        outcomes = Counter[tuple[bool, str]]()
        try:
            for row in rows:
                project, target = split_key(row.pk)
                try:
                    outcome = ask(project, partial(_run, self.acts[name], target, actor_for(request)))
                except REFUSALS as error:
                    outcome = False, reason_of(error)
                outcomes[outcome] += 1
                if outcome[0]:
                    self.log_change(request, row, f"{outcome[1].capitalize()}.")
        finally:  # If the store fails, the user still learns what is done.
            for (is_done, text), count in outcomes.items():
                subject = counted(count, self.opts.verbose_name)
                said = f"{subject} {text}." if is_done else f"{subject} skipped: {text}."
                self.message_user(request, said, messages.SUCCESS if is_done else messages.WARNING)


def ask[T](project: Project, work: Callable[[Jobs], Awaitable[T]]) -> T:
    """Make calls of `Jobs`. After a failure, a transaction of the request can still make the page that reports it."""
    alias = project.store.alias
    try:
        with transaction.atomic(alias) if connections[alias].in_atomic_block else nullcontext():
            return project.run(work)
    except Error as error:
        raise StoreUnavailableError(f"database {alias!r} has failed: {error}", transient=False) from error


def _run(act: AdminAct, name: str, actor: Actor, jobs: Jobs) -> Awaitable[tuple[bool, str]]:
    return act.run(jobs, name, actor)


def _as_action(name: str, label: str) -> Callable[..., None]:
    def action(self: StoreAdmin, request: HttpRequest, _: object) -> None:
        # Ids grow with time, so a job comes before those that wait for it.
        keys = sorted(set(request.POST.getlist(ACTION_CHECKBOX_NAME)))
        self.act(request, name, [self.model(pk=key) for key in keys])

    action.__name__ = name
    return admin.action(description=label)(action)


def key_of(project: Project, name: str) -> str:
    return name if project is projects()[0] else f"{project.alias}:{name}"


def split_key(key: str) -> tuple[Project, str]:
    """With an unknown alias, the whole key is the name. No record has it."""
    alias, _, name = key.rpartition(":")
    project, name = next(((each, name) for each in projects() if each.alias == alias), (projects()[0], key))
    project.import_tasks()  # The forms and `redact=` need the tasks.
    return project, name


def actor_for(request: HttpRequest) -> Actor:
    return Actor(by=str(request.user.get_username())[:CREATED_BY_LIMIT], via="admin")


def shown(value: object) -> object:
    """Write a time in the user's zone, with its seconds, and a text without the secrets of URLs."""
    if isinstance(value, datetime):
        zone = timezone.get_current_timezone() if getattr(settings, "USE_TZ", True) else None
        local = value.astimezone(zone)
        return f"{formats.date_format(local)}, {local:%H:%M:%S}"
    if type(value) is str:
        return without_secrets(value)
    return "" if value is None else value


# The list and its filters


class Listing(NamedTuple):
    rows: Sequence[StoredModel] = ()
    after: str | None = None
    """The position of the next page."""
    total: str = ""


def listed_project(request: HttpRequest) -> Project:
    """Return the entry of `TASKS` that the address of a list names. Default: the first."""
    for project in projects():
        if request.GET.get("backend") in (None, project.alias):
            project.import_tasks()
            return project
    raise IncorrectLookupParameters


class StoreFilter(SimpleListFilter):
    """A filter that only offers its choices. The store applies it."""

    def queryset(self, request: HttpRequest, queryset: QuerySet) -> QuerySet:
        return queryset


class OneOfFilter(StoreFilter):
    """A filter without "All". Its first choice is the default."""

    def value(self) -> str | None:
        return super().value() or self.lookup_choices[0][0]

    def choices(self, changelist: ChangeList) -> Iterable[object]:
        return list(super().choices(changelist))[1:]


class BackendFilter(OneOfFilter):
    title = parameter_name = "backend"

    def lookups(self, request: HttpRequest, model_admin: object) -> list[tuple[str, str]]:
        return [(project.alias, project.alias) for project in projects()]

    def has_output(self) -> bool:
        return len(self.lookup_choices) > 1


class CursorList(ChangeList):
    """Pages by the position of the last row, so a late page costs as little as the first."""

    model_admin: Any

    def get_queryset(self, request: HttpRequest, *args: Any, **kwargs: Any) -> QuerySet:
        # The links of filters and the search lead to the first page.
        for parameters in (self.params, getattr(self, "filter_params", self.params)):
            parameters.pop(AFTER, None)
        return super().get_queryset(request, *args, **kwargs)

    def get_results(self, request: HttpRequest) -> None:
        try:
            listing: Listing = self.model_admin.listing(request, self.query.strip(), request.GET.get(AFTER) or None)
        except JobRefusedError:  # nothing has such a name
            listing = Listing()
        self.result_list = listing.rows
        self.total = listing.total
        self.first_page = self.get_query_string() if AFTER in request.GET else None
        self.next_page = listing.after and self.get_query_string({AFTER: listing.after})
        # With a higher count, the admin would offer to select the rows of all pages.
        self.result_count = self.full_result_count = len(listing.rows)
        self.show_admin_actions = bool(listing.rows)
        self.show_full_result_count = self.can_show_all = self.multi_page = False
        self.paginator = self.model_admin.get_paginator(request, listing.rows, PAGE_ROWS)
