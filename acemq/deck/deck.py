"""`Deck`: the ASGI application."""

import asyncio
import os
import time
from collections.abc import Callable, Iterator
from functools import partial

from msgspec.structs import replace
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from acemq._util.inspection import implements
from acemq.app.app import App, program_of
from acemq.app.declarations import URL_VARIABLE
from acemq.app.no_broker import NO_BROKER_URL
from acemq.app.program import Program
from acemq.core.topology import Topology
from acemq.deck.access import Authorize, check_role, operator_of, read_form, read_query
from acemq.deck.addresses import path_of
from acemq.deck.fields import FormFields
from acemq.deck.long_requests import LongRequests
from acemq.deck.problems import trouble_of
from acemq.deck.readings import SharedReadings
from acemq.deck.responses import STATIC_FILES, render, static_file
from acemq.deck.routes import REQUEST_SECONDS, DeckRoute, route_of
from acemq.deck.services import redirect_to_owner
from acemq.deck.visit import Visit
from acemq.errors import ConfigurationError
from acemq.jobs import Jobs
from acemq.mq import AceMQ
from acemq.ops.base.sources import SourceName, Sources, unread_outbox
from acemq.stores import OutboxKeeper
from acemq.stores.outbox import check_outbox_store


class Deck:
    """A web page for operators, as an ASGI application: `web.mount("/deck", Deck(app, authorize=authorize))`.

    It works below any path, behind a proxy and in several processes. It closes none of its sources.
    """

    def __init__(
        self,
        source: App | AceMQ | Sources | None = None,
        /,
        *,
        topology: Topology | None = None,
        jobs: Jobs | None = None,
        outbox: OutboxKeeper | None = None,
        authorize: Authorize,
        title: str = "",
    ) -> None:
        """`source` is a running `App`, or an open connection whose queues `topology` names.

        `jobs` and `outbox` default to the first that the `App` works on. To enqueue and edit, `jobs` need the task.
        `authorize` gets each request, and returns its `Operator`. `None` or an exception refuses it with 403.
        `title` tells this Deck from others, such as "shop, production".
        """
        if not callable(authorize):
            raise ConfigurationError("authorize= must be a function that returns the Operator of a request, or None")
        if not isinstance(title, str):  # pyright: ignore[reportUnnecessaryIsInstance]
            raise ConfigurationError(f"title={title!r} must be a text")
        self._sources = sources_of(source, topology, jobs, outbox)
        self._authorize = authorize
        self._title = title
        self._readings = SharedReadings()
        self._long_requests = LongRequests()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "http":
            response = await self._respond(Request(scope, receive))
            await response(scope, receive, send)
        elif scope["type"] == "websocket":
            await send({"type": "websocket.close"})
        else:  # This is a lifespan, and the Deck has nothing to start or stop.
            for _ in ("startup", "shutdown"):
                await send({"type": f"{(await receive())['type']}.complete"})

    async def _respond(self, request: Request) -> Response:
        if (path := path_of(request)) in STATIC_FILES and request.method in ("GET", "HEAD"):
            return static_file(path)
        try:
            operator = await operator_of(request, self._authorize)
        except HTTPException as refusal:
            return render(request, "closed.html", refusal.status_code, title=self._title, reason=refusal.detail)
        visit = Visit(request, operator, FormFields(()), Sources(), self._readings, self._title)
        began = time.monotonic()
        try:
            visit = replace(visit, sources=self._sources())
            route, names = route_of(request.method, path)
            check_role(operator, route.role)
            await visit.renew_counts()
            async with asyncio.timeout(REQUEST_SECONDS):
                form = await read_form(request) if route.method == "POST" else []
            visit = replace(visit, fields=FormFields([*read_query(request), *form]))
            if elsewhere := redirect_to_owner(visit, names[0] if route.names_queue else visit.fields.text("source")):
                return elsewhere
            if route.seconds is None:
                return await self._long_requests.respond(visit, partial(_answer, route, visit, names))
            return await _answer(route, visit, names)
        except ClientDisconnect:
            return Response(status_code=400)
        except Exception as error:
            return _trouble_page(visit, error, began, is_missing=False)


async def _answer(route: DeckRoute, visit: Visit, names: list[str]) -> Response:
    began = time.monotonic()
    try:
        async with asyncio.timeout(route.seconds):
            return await route.respond(visit, *names)
    except Exception as error:  # Each failure becomes a page that names it.
        return _trouble_page(visit, error, began, is_missing=bool(names) and isinstance(error, ConfigurationError))


def _trouble_page(visit: Visit, error: Exception, began: float, *, is_missing: bool) -> Response:
    """`is_missing`: the path names a job or a message that is not there."""
    trouble = trouble_of(error, round(time.monotonic() - began))
    if is_missing:
        trouble = replace(trouble, status=404)
    return visit.page("trouble.html", trouble.status, trouble=trouble)


def sources_of(source: object, topology: object, jobs: object, outbox: object) -> Callable[[], Sources]:
    """Return a function, as an `App` can get handlers and workers after its Deck is made."""
    if not isinstance(topology, Topology | None):
        raise ConfigurationError(f"topology= must be a Topology, not {type(topology).__name__}")
    if not isinstance(jobs, Jobs | None):
        raise ConfigurationError(f"jobs= must be a Jobs, not {type(jobs).__name__}; write Jobs(store)")
    if outbox is not None:
        check_outbox_store("outbox", outbox)
        if not implements(outbox, OutboxKeeper):
            raise ConfigurationError(
                f"outbox={type(outbox).__name__} is not an OutboxKeeper, so it cannot show its records; leave it out"
            )
    given = Sources(topology=topology, jobs=jobs, outbox=outbox)
    if isinstance(source, App):
        return partial(_of_program, program_of(source), given)
    if isinstance(source, Sources):
        return lambda: source
    if isinstance(source, AceMQ):
        given = replace(given, broker=partial(_open_already, source))
    elif source is not None:
        raise ConfigurationError(f"a Deck shows an App or an open AceMQ, not {type(source).__name__}")
    elif jobs is None and outbox is None:
        raise ConfigurationError("this Deck has nothing to show; give it an App, an AceMQ, jobs= or outbox=")
    return lambda: given


async def _open_already(mq: AceMQ) -> AceMQ:
    return mq


def _of_program(program: Program, given: Sources) -> Sources:
    async def connection() -> AceMQ:
        return program.mq

    url = program.url or os.environ.get(URL_VARIABLE) or NO_BROKER_URL
    relayed = (each for each in dict.fromkeys(program.outbox_stores) if implements(each, OutboxKeeper))
    outboxes: Iterator[OutboxKeeper] = relayed if given.outbox is None else iter([given.outbox])
    further_jobs = () if given.jobs else tuple((each, None) for each in program.jobs[1:])
    unread: list[tuple[SourceName, str]] = [
        unread_outbox(each) for each in program.outbox_stores if not implements(each, OutboxKeeper)
    ]
    if further_jobs:
        unread.append(("job store", "Only the first job store of the App was searched."))
    return Sources(
        broker=connection if program.needs_broker or url != NO_BROKER_URL else None,
        topology=given.topology or program.topology,
        queues=tuple(each.source for each in program.handlers if not (each.is_private or each.partitions)),
        program=program,
        jobs=given.jobs or next(iter(program.jobs), None),
        further_jobs=further_jobs,
        outbox=next(outboxes, None),
        further_outboxes=tuple(outboxes),
        unread=tuple(unread),
    )
