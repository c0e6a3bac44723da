"""One request of an operator, with all that a view or an act needs."""

import asyncio
from collections import defaultdict
from collections.abc import Sequence
from typing import NamedTuple
from urllib.parse import quote, unquote, urlencode

import msgspec
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from acemq.deck.access import OWN_SESSION, Operator, is_from_own_page
from acemq.deck.addresses import address, path_of, with_query
from acemq.deck.fields import FormFields
from acemq.deck.formats import cut
from acemq.deck.next_steps import section_of, step_of
from acemq.deck.readings import COUNTS_KEPT_SECONDS, SharedReadings, Snapshot
from acemq.deck.responses import redirect, render
from acemq.deck.visibility import check_search_of_contents, sees_contents, visible_to
from acemq.jobs import Jobs
from acemq.jobs.values import Actor, JobFilter
from acemq.mq import AceMQ
from acemq.ops.base.sources import SourceName, Sources
from acemq.stores import OutboxKeeper

PAGE_ROWS = 50
REFRESH_HEADER = "acemq-refresh"
MAX_RESULT_CHARACTERS = 600
TICKET_FIELDS = ("ticket", "ticket_until", "ticket_stop")
"""These fields name a request of `long_requests`."""

_SECTIONS: tuple[tuple[str, str, tuple[SourceName, ...]], ...] = (
    ("", "Overview", ("broker", "job store", "outbox")),
    ("dead", "Dead letters", ("broker", "job store")),
    ("jobs", "Jobs", ("job store",)),
    ("schedules", "Schedules", ("job store",)),
    ("outbox", "Outbox", ("outbox",)),
    ("workers", "Workers", ("broker", "job store")),
    ("audit", "Audit", ("job store",)),
)


class RowWindow[T](msgspec.Struct, frozen=True):
    """One page of a list that was read whole."""

    rows: Sequence[T]
    total: int
    next: str | None
    """Address of the next page."""


class NavLink(NamedTuple):
    path: str
    name: str
    levels: set[str]
    """Levels of this view's entries in the attention list."""


class Visit(msgspec.Struct, frozen=True):
    request: Request
    operator: Operator
    fields: FormFields
    sources: Sources
    readings: SharedReadings
    title: str
    stop: asyncio.Event = msgspec.field(default_factory=asyncio.Event)
    """Set before the request is cancelled for an operator, who then still waits for its result."""

    @property
    def actor(self) -> Actor:
        return Actor(by=self.operator.name, via="deck")

    @property
    def is_refresh(self) -> bool:
        return REFRESH_HEADER in self.request.headers

    def way_to(self, service: str | None) -> str:
        """Return the address of the Deck of one of several services, as seen from the root of this one."""
        return "" if service is None or service == self.sources.service else f"../{quote(service)}/"

    @property
    def sees_contents(self) -> bool:
        return sees_contents(self.operator)

    @property
    def can_sign_out(self) -> bool:
        """Whether the session is the Deck's own. A mounted Deck leaves that to the login of its host."""
        return OWN_SESSION in self.request.scope

    def has(self, source: SourceName) -> bool:
        given = {"broker": self.sources.broker, "job store": self.sources.jobs, "outbox": self.sources.outbox}
        return given[source] is not None and source not in self.readings.absent

    @property
    def jobs(self) -> Jobs:
        return _given(self.sources.jobs, "job store")

    @property
    def audit_jobs(self) -> Jobs | None:
        """The `Jobs` whose store keeps the record of an act outside it."""
        return self.sources.jobs if self.has("job store") else None

    @property
    def outbox(self) -> OutboxKeeper:
        return _given(self.sources.outbox, "outbox")

    def job_filter(self) -> JobFilter:
        if (match := self.fields.job_filter()).error is not None:
            check_search_of_contents(self.operator)
        return match

    async def mq(self) -> AceMQ:
        return await _given(self.sources.broker, "broker")()

    async def snapshot(self) -> Snapshot:
        if "said" in self.fields.given:  # the act may have run in another process
            self.readings.forget()
        return await self.readings.read(self.sources, is_awaited=not self.is_refresh)

    async def snapshot_of_broker(self) -> Snapshot:
        """Return the snapshot for a page that has nothing to say while the broker is silent."""
        found = await self.snapshot()
        for silence in found.silence_of("broker"):
            raise HTTPException(503, silence.detail)
        return found

    async def renew_counts(self) -> None:
        """Keep the marks of the navigation from expiring, at a time when no operator waits."""
        if self.is_refresh and self.readings.recent(COUNTS_KEPT_SECONDS / 2) is None:
            await self.snapshot()

    def window[T](self, rows: Sequence[T], name: str = "from", size: int = PAGE_ROWS) -> RowWindow[T]:
        """`name`: the field that has the number of the first row."""
        start = self.fields.number(name) or 0
        start = start if start < len(rows) else 0
        has_more = start + size < len(rows)
        return RowWindow(rows[start : start + size], len(rows), self.here(**{name: start + size}) if has_more else None)

    def here(self, **changes: object) -> str:
        """Return the address of this page, with other values of some fields."""
        if self.request.method == "POST":
            return ""
        kept = urlencode([pair for pair in self.fields.pairs if pair[0] not in (*changes, *TICKET_FIELDS, "said")])
        path = quote(path_of(self.request).lstrip("/"), errors="replace")
        return with_query(f"{path}?{kept}" if kept else path, changes)

    def page(self, template: str, status: int = 200, /, **values: object) -> Response:
        levels = defaultdict[str, set[str]](set)
        for entry in self.readings.marked_entries():
            levels[self.way_to(entry.service) or section_of(entry)].add(entry.level)
        nav = [NavLink(path, name, levels[path]) for path, name, needs in _SECTIONS if any(map(self.has, needs))]
        ways = {each.service: self.way_to(each.service) for each in self.sources.other_services}
        services = [NavLink(way, f"Service {name}", levels[way]) for name, way in ways.items()]
        # A link from elsewhere must not put words into the page.
        said = self.fields.text("said") if is_from_own_page(self.request) else None
        common: dict[str, object] = {"title": self.title, "visit": self, "may": self.operator.may, "step_of": step_of}
        common |= {"nav": nav, "services": services, "said": said}
        return render(self.request, template, status, **common, **visible_to(self.operator, values))

    @property
    def tree(self) -> str | None:
        """The address of the tree from which the operator has come to an act."""
        id = self.fields.text("explain")
        return None if id is None else address("explain", unquote(id))

    @property
    def previous_view(self) -> str | None:
        """The whole address of the view that has led to this page, with its filters and its position."""
        referer = self.request.headers.get("referer", "")
        is_view = referer.startswith(("http://", "https://")) and "/acts/" not in referer
        return referer if is_view and is_from_own_page(self.request) else None

    def done(self, to: str, said: str) -> Response:
        """Answer an act. Its result travels in the address, as the next request may reach another process."""
        return redirect(self.request, with_query(self.tree or to, {"said": cut(said, MAX_RESULT_CHARACTERS)}))


def _given[T](source: T | None, name: SourceName) -> T:
    if source is None:
        raise HTTPException(404, f"This Deck has no {name}, which this address needs.")
    return source
