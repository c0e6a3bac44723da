"""The admin's list and its filters, with rows from a job store in place of a query."""

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from django.contrib.admin import SimpleListFilter
from django.contrib.admin.options import IncorrectLookupParameters
from django.contrib.admin.views.main import ChangeList
from django.db.models import QuerySet
from django.http import HttpRequest

from acemq.contrib.django.models import StoredModel
from acemq.contrib.django.project import Project, projects
from acemq.errors import JobRefusedError

PAGE_ROWS = 50
AFTER = "after"
"""The parameter with the position of a page."""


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
