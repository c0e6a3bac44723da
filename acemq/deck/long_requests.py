"""Requests that read a long queue. They outlast the limit of a web server, so the browser gets a page of progress.

That page asks again each second, with a ticket in its address, until it gets the real answer. The work ends when
no page has asked for 30 s. A process that does not know the ticket only lets the browser ask again.
"""

import asyncio
import secrets
import time
from collections.abc import Callable, Coroutine
from typing import Any
from urllib.parse import quote, urlencode

from starlette.responses import Response

from acemq.deck.access import read_query
from acemq.deck.addresses import path_of, with_query
from acemq.deck.visit import TICKET_FIELDS, Visit
from acemq.ops.messages import looks

VIEW_WAIT_SECONDS = 5.0
ACT_WAIT_SECONDS = 15.0
"""An ordinary slice of a bulk act ends within this time."""
PACED_WAIT_SECONDS = 1.0
"""An act with a rate is slow by intent, so its operator soon gets the page that can stop it."""
UNWATCHED_SECONDS = 30

type Work = Callable[[], Coroutine[Any, Any, Response]]


class _LongRequest:
    def __init__(self, visit: Visit, work: Work) -> None:
        self.operator = visit.operator
        self.is_act = visit.request.method == "POST"
        self._stop = visit.stop
        self.progress: dict[str, looks.Extent] = {}
        with looks.reporting_to(self.progress.__setitem__):
            self.task = asyncio.create_task(work(), name="acemq Deck reads messages")
        self.expiry: asyncio.TimerHandle | None = None

    def stop(self) -> None:
        """End the work. A bulk act then answers with its final numbers."""
        if not self._stop.is_set():
            self._stop.set()
            self.task.cancel()


class LongRequests:
    """The long requests of one Deck, by ticket."""

    def __init__(self) -> None:
        self._running: dict[str, _LongRequest] = {}

    async def respond(self, visit: Visit, work: Work) -> Response:
        """Return the response of `work`, or a page that waits for it."""
        ticket = visit.fields.text("ticket")
        if ticket is None or visit.request.method == "POST":
            return await self._begin(visit, work)
        request = self._running.get(ticket)
        if request is not None and request.operator == visit.operator and not request.task.cancelled():
            if visit.fields.text("ticket_stop"):
                request.stop()
            return request.task.result() if request.task.done() else self._keep_waiting(visit, ticket, request)
        until = visit.fields.number("ticket_until", most=2**53) or 0
        if time.time() < until:
            return _progress_page(visit, ticket, until, None)
        return await self._begin(visit, work)  # For an act, this shows a new preview of what is left.

    async def _begin(self, visit: Visit, work: Work) -> Response:
        request = _LongRequest(visit, work)
        act_wait = PACED_WAIT_SECONDS if visit.fields.text("rate") else ACT_WAIT_SECONDS
        try:
            await asyncio.wait([request.task], timeout=act_wait if request.is_act else VIEW_WAIT_SECONDS)
        except asyncio.CancelledError:
            request.task.cancel()
            raise
        if request.task.done():
            return request.task.result()
        return self._keep_waiting(visit, secrets.token_urlsafe(), request)

    def _keep_waiting(self, visit: Visit, ticket: str, request: _LongRequest) -> Response:
        self._running[ticket] = request
        if request.expiry is not None:
            request.expiry.cancel()
        request.expiry = asyncio.get_running_loop().call_later(UNWATCHED_SECONDS, self._end, ticket)
        return _progress_page(visit, ticket, int(time.time() + UNWATCHED_SECONDS), request)

    def _end(self, ticket: str) -> None:
        """A cancelled look or act finishes its current messages, and returns the others to their places."""
        self._running.pop(ticket).task.cancel()


def _progress_page(visit: Visit, ticket: str, until: int, request: _LongRequest | None) -> Response:
    """The next address has the same path, because the links of the real answer are relative to it."""
    path = quote(path_of(visit.request).lstrip("/"), errors="replace")
    query = [pair for pair in read_query(visit.request) if pair[0] not in TICKET_FIELDS]
    again = f"{path}?{urlencode([*query, ('ticket', ticket), ('ticket_until', until)])}"
    stop = with_query(again, {"ticket_stop": 1}) if visit.fields.text("before") else None
    is_stopping = bool(visit.fields.text("ticket_stop"))
    progress = {} if request is None else request.progress
    again = stop if stop and is_stopping else again
    return visit.page("progress.html", 202, again=again, stop=stop, is_stopping=is_stopping, progress=progress)
