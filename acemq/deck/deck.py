"""`Deck`: the ASGI application."""

from __future__ import annotations

import asyncio
import time
from typing import TYPE_CHECKING

from msgspec.structs import replace
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from acemq.deck.access import Authorize, check_role, operator_of, read_form, read_query
from acemq.deck.addresses import path_of
from acemq.deck.fields import FormFields
from acemq.deck.problems import trouble_of
from acemq.deck.readings import SharedReadings
from acemq.deck.responses import STATIC_FILES, render, static_file
from acemq.deck.routes import route_of
from acemq.deck.sources import sources_of
from acemq.deck.visit import Visit
from acemq.errors import ConfigurationError
from acemq.ops.sources import Sources

if TYPE_CHECKING:
    from acemq.app import App
    from acemq.jobs import Jobs
    from acemq.mq import AceMQ
    from acemq.stores import OutboxKeeper
    from acemq.topology import Topology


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
        self._sources, self._authorize, self._title = sources_of(source, topology, jobs, outbox), authorize, title
        self._readings = SharedReadings()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "http":
            response = await self._respond(Request(scope, receive))
            await response(scope, receive, send)
        elif scope["type"] == "websocket":
            await send({"type": "websocket.close"})
        else:  # a lifespan, with nothing to start or stop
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
        began, names = time.monotonic(), list[str]()
        try:
            visit = replace(visit, sources=self._sources())
            route, names = route_of(request.method, path)
            check_role(operator, route.role)
            await visit.renew_counts()
            async with asyncio.timeout(route.seconds):
                form = await read_form(request) if route.method == "POST" else []
                visit = replace(visit, fields=FormFields([*read_query(request), *form]))
                return await route.respond(visit, *names)
        except ClientDisconnect:
            return Response(status_code=400)
        except Exception as error:
            trouble = trouble_of(error, round(time.monotonic() - began))
            if names and isinstance(error, ConfigurationError):  # the path names a job or a message that is not there
                trouble = replace(trouble, status=404)
            return visit.page("trouble.html", trouble.status, trouble=trouble)
