"""Every address of the Deck, with the role that it needs."""

import re
from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from typing import NamedTuple
from urllib.parse import unquote

from starlette.exceptions import HTTPException
from starlette.responses import Response

from acemq.deck.access import Role
from acemq.deck.acts import BULK_ACTS, SINGLE_ACTS, bulk, single
from acemq.deck.views import audit, dead, explain, job_queue, jobs, outbox, overview, queues, schedules, theme, workers
from acemq.ops.base.sources import SOURCE_LIMIT

ONE_SOURCE_SECONDS = SOURCE_LIMIT.total_seconds()
REQUEST_SECONDS = 20.0


class DeckRoute(NamedTuple):
    method: str
    pattern: str
    """Each group becomes an argument of `respond`, after the `Visit`."""
    role: Role
    respond: Callable[..., Awaitable[Response]]
    seconds: float | None = REQUEST_SECONDS
    """A view of several sources limits each by itself, and shows the others.

    `None`: it reads whole queues, so it runs as one of the `long_requests`.
    """
    names_queue: bool = False
    """Whether its first argument is a queue of the broker."""


def _routes_of_acts() -> Iterator[DeckRoute]:
    for name, act in SINGLE_ACTS.items():
        seconds = None if act.reads_queue else REQUEST_SECONDS
        yield DeckRoute("POST", f"/acts/{name}", act.role, partial(single.carry_out, act), seconds)
        if act.form is not None:
            yield DeckRoute("GET", f"/acts/{name}", act.role, partial(single.ask, act), seconds)
    for name, many in BULK_ACTS.items():
        seconds = None if many.reads_queue else REQUEST_SECONDS
        yield DeckRoute("GET", f"/acts/{name}", many.role, partial(bulk.show_preview, name, many), seconds)
        yield DeckRoute("POST", f"/acts/{name}", many.role, partial(bulk.carry_out, name, many), seconds)
        yield DeckRoute("GET", f"/acts/{name}/result", many.role, partial(bulk.show_result, name, many))


ROUTES = (
    DeckRoute("GET", "/?", "view", overview.show),
    DeckRoute("GET", "/queues/jobs/(.+)", "view", job_queue.show, ONE_SOURCE_SECONDS),
    DeckRoute("GET", "/queues/(?:broker|ordered)/(.+)", "view", queues.show_broker_queue, names_queue=True),
    DeckRoute("GET", "/queues/pipeline/(.+)", "view", queues.show_pipeline),
    DeckRoute("GET", "/dead", "view", dead.show, None),
    DeckRoute("GET", "/dead/([^/]+)/(.+)", "view", dead.show_message, None, names_queue=True),
    DeckRoute("GET", "/jobs", "view", jobs.show_list, ONE_SOURCE_SECONDS),
    DeckRoute("GET", "/jobs/(.+)", "view", jobs.show_job, ONE_SOURCE_SECONDS),
    DeckRoute("GET", "/schedules", "view", schedules.show_list, ONE_SOURCE_SECONDS),
    DeckRoute("GET", "/schedules/(.+)", "view", schedules.show_schedule, ONE_SOURCE_SECONDS),
    DeckRoute("GET", "/outbox", "view", outbox.show_list, ONE_SOURCE_SECONDS),
    DeckRoute("GET", "/outbox/(.+)", "view", outbox.show_record, ONE_SOURCE_SECONDS),
    DeckRoute("GET", "/workers", "view", workers.show_workers),
    DeckRoute("GET", "/audit", "view", audit.show_audit, ONE_SOURCE_SECONDS),
    DeckRoute("GET", "/explain", "view", explain.find),
    DeckRoute("GET", "/explain/(.+)", "view", explain.show_explanation, None),
    DeckRoute("POST", "/theme", "view", theme.keep),
    *_routes_of_acts(),
)


def has_page(path: str) -> bool:
    """A form is sent to its own address. An act that is only a button has no page."""
    return any(route.method == "GET" and re.fullmatch(route.pattern, path, re.DOTALL) for route in ROUTES)


def route_of(method: str, path: str) -> tuple[DeckRoute, list[str]]:
    """Return the route and its arguments."""
    found = [(route, match) for route in ROUTES if (match := re.fullmatch(route.pattern, path, re.DOTALL))]
    for route, match in found:
        if route.method == ("GET" if method == "HEAD" else method):
            return route, [unquote(each) for each in match.groups()]
    if found:
        raise HTTPException(405, f"This address takes only {' and '.join(route.method for route, _ in found)}.")
    raise HTTPException(404, "The Deck has no such address.")
